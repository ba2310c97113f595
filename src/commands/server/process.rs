//! TIME, MONITOR and SHUTDOWN.

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::shutdown::Safeguards;
use seawall_engine::{Call, Failure, Flow, Job, Shutdown};

pub(super) const TIME: Command = Command {
    name: "time",
    arity: 1,
    data_use: DataUse::ByFlags,
    flags: &[Flag::Loading, Flag::Stale, Flag::Fast],
    group: Group::Server,
    since: "2.6.0",
    summary: "Returns the server's Unix time in seconds, and the microseconds of the current second.",
    tips: &["nondeterministic_output"],
    handler: time,
    ..Command::DEFAULT
};

fn time(call: &mut Call<'_>) -> Result<(), Failure> {
    let wall = call.clock().wall;
    call.reply.array(2);
    call.reply.bulk_integer(wall.seconds());
    call.reply.bulk_integer(wall.0.rem_euclid(1_000_000));
    Ok(())
}

pub(super) const MONITOR: Command = Command {
    name: "monitor",
    arity: 1,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale],
    group: Group::Server,
    summary: "Sends the connection every command that the server runs.",
    handler: monitor,
    ..Command::DEFAULT
};

fn monitor(call: &mut Call<'_>) -> Result<(), Failure> {
    // As in Redis, a second MONITOR on the same connection gets no reply.
    if !call.session().monitor {
        call.engine.start_monitor(call.client);
        call.reply.ok();
    }
    Ok(())
}

pub(super) const SHUTDOWN: Command = Command {
    name: "shutdown",
    arity: -1,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale, Flag::NoMulti, Flag::AllowBusy],
    group: Group::Server,
    summary: "Stops the server, after saving the data if configured.",
    complexity: "O(N) when saving, where N is the number of keys, otherwise O(1)",
    syntax: "[NOSAVE | SAVE] [NOW] [FORCE] [SAFE] [FAILOVER] [ABORT]",
    handler: shutdown,
    ..Command::DEFAULT
};

fn shutdown(call: &mut Call<'_>) -> Result<(), Failure> {
    let (mut nosave, mut save, mut force, mut abort, mut now) = (false, false, false, false, false);
    let mut safeguards = Safeguards::default();
    for word in call.request.iter_from(1) {
        let chosen = match word.to_ascii_lowercase().as_slice() {
            b"nosave" => &mut nosave,
            b"save" => &mut save,
            b"now" => &mut now,
            b"force" => &mut force,
            b"safe" => &mut safeguards.safe,
            b"failover" => &mut safeguards.failover,
            b"abort" => &mut abort,
            _ => return Err(Failure::SYNTAX),
        };
        *chosen = true;
    }
    let is_guarded = safeguards != Safeguards::default();
    if nosave && save || abort && (nosave || save || force || now || is_guarded) {
        return Err(Failure::SYNTAX);
    }
    if abort {
        call.then(Flow::Job(Job::AbortShutdown));
        return Ok(());
    }
    if !nosave {
        // The data cannot be saved in the middle of a script. So SHUTDOWN is refused then, unless the client
        // says NOSAVE.
        call.engine.refuse_while_script_runs()?;
    }
    let how = Shutdown { save: (save || nosave).then_some(save), now, force };
    call.then(Flow::Job(if is_guarded { Job::GuardedShutdown(how, safeguards) } else { Job::Shutdown(how) }));
    Ok(())
}
