//! Commands that show the sentinel's own state, and whether it could do a failover.

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Monotonic;
use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::{Call, Failure};
use seawall_ha::sentinel::{Job, Server};

use super::asked::sentinel;
use super::shared::{NO_SUCH_GROUP, SUBCOMMAND};
use crate::help;

pub(super) const CKQUORUM: Command = Command {
    name: "sentinel|ckquorum",
    arity: 3,
    summary: "Tells whether enough sentinels can be reached to fail a group over.",
    complexity: "",
    syntax: "master-name",
    handler: check_quorum,
    ..SUBCOMMAND
};

pub(super) const HELP: Command = Command {
    name: "sentinel|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    since: "6.2.0",
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};

pub(super) const INFO_CACHE: Command = Command {
    name: "sentinel|info-cache",
    arity: -3,
    since: "3.2.0",
    summary: "Returns the last INFO that each server of these groups has sent, with its age.",
    complexity: "O(N) where N is the number of instances",
    syntax: "nodename [nodename ...]",
    handler: info_cache,
    ..SUBCOMMAND
};

pub(super) const MYID: Command = Command {
    name: "sentinel|myid",
    arity: 2,
    since: "6.2.0",
    summary: "Returns the ID by which other sentinels know this one.",
    handler: my_id,
    ..SUBCOMMAND
};

pub(super) const PENDING_SCRIPTS: Command = Command {
    name: "sentinel|pending-scripts",
    arity: 2,
    summary: "Lists the notification and reconfiguration scripts that run or wait.",
    complexity: "",
    handler: pending_scripts,
    ..SUBCOMMAND
};

pub(super) const ROLE: Command = Command {
    name: "role",
    arity: 1,
    data_use: DataUse::ByFlags,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale, Flag::Fast],
    categories: &[Category::Admin, Category::Dangerous],
    group: Group::Server,
    since: "2.8.12",
    summary: "Returns the names of the monitored groups.",
    handler: role,
    ..Command::DEFAULT
};

fn check_quorum(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let sentinel = sentinel(call)?;
    let group = sentinel.group(&name).ok_or(NO_SUCH_GROUP)?;
    let unsaved = sentinel.saves().failure.clone();
    let up = group.members().filter(|(_, member)| member.down_since().is_none());
    let others_unsaved = up.filter_map(|(id, _)| sentinel.peer(id)).filter(|peer| peer.cannot_vote()).count();
    let usable = group.reachable_sentinels() - others_unsaved - usize::from(unsaved.is_some());
    let lacks_quorum = usable < group.options().quorum as usize;
    let lacks_majority = usable < group.members().len().div_ceil(2) + 1;
    if !lacks_quorum && !lacks_majority {
        call.reply.simple(&format!(
            "OK {usable} usable Sentinels. Quorum and failover authorization can be reached"
        ));
        return Ok(());
    }
    let mut text = format!("NOQUORUM {usable} usable Sentinels. ");
    if lacks_quorum {
        text.push_str("Not enough available Sentinels to reach the specified quorum for this master");
    }
    if lacks_majority {
        text.push_str(if lacks_quorum { ". " } else { "" });
        text.push_str("Not enough available Sentinels to reach the majority and authorize a failover");
    }
    if others_unsaved > 0 {
        text.push_str(&format!(". {others_unsaved} of the other Sentinels cannot save a vote"));
    }
    if let Some(reason) = unsaved {
        text.push_str(&format!(". This Sentinel cannot vote, because it cannot save its state: {reason}"));
    }
    Err(Failure::new(text))
}

fn info_cache(call: &mut Call<'_>) -> Result<(), Failure> {
    let names: Vec<String> =
        call.request.iter_from(2).map(|name| String::from_utf8_lossy(name).into_owned()).collect();
    let at = call.now.mono;
    let version = call.reply.version();
    let sentinel = sentinel(call)?;
    let now = sentinel.time(at);
    let groups: Vec<_> =
        sentinel.groups().filter(|group| names.iter().any(|name| name == group.name())).collect();
    let mut text = Vec::new();
    let mut reply = Reply::new(&mut text, version);
    reply.array(2 * groups.len());
    for group in groups {
        reply.bulk(group.name().as_bytes());
        reply.array(group.listed().count() + 1);
        write_info(&mut reply, group.primary(), now);
        group.listed().for_each(|(_, server)| write_info(&mut reply, server, now));
    }
    call.reply.raw(&text);
    Ok(())
}

/// The age of a server's last reply to INFO, and the reply.
fn write_info(reply: &mut Reply<'_>, server: &Server, now: Monotonic) {
    reply.array(2);
    match server.said_at() {
        Some(said) => {
            reply.integer((now - said).as_millis() as i64);
            reply.bulk(server.info_text());
        }
        None => {
            reply.integer(0);
            reply.null();
        }
    }
}

fn my_id(call: &mut Call<'_>) -> Result<(), Failure> {
    let id = sentinel(call)?.id().to_owned();
    call.reply.bulk(id.as_bytes());
    Ok(())
}

fn pending_scripts(call: &mut Call<'_>) -> Result<(), Failure> {
    let at = call.now.mono;
    let sentinel = sentinel(call)?;
    let now = sentinel.time(at);
    let jobs: Vec<_> = sentinel.scripts().jobs().cloned().collect();
    call.reply.array(jobs.len());
    jobs.iter().for_each(|job| write_job(&mut call.reply, job, now));
    Ok(())
}

fn write_job(reply: &mut Reply<'_>, job: &Job, now: Monotonic) {
    let (flags, time, duration) = match job.started {
        Some(started) => ("running", "run-time", now - started),
        None => ("scheduled", "run-delay", job.not_before.map_or_else(Default::default, |at| at - now)),
    };
    reply.map(5);
    reply.bulk(b"argv");
    reply.array(job.script.words.len());
    job.script.words.iter().for_each(|word| reply.bulk(word.as_bytes()));
    reply.bulk(b"flags");
    reply.bulk(flags.as_bytes());
    let numbers = [
        ("pid", u128::from(job.process.unwrap_or(0))),
        (time, duration.as_millis()),
        ("retry-num", u128::from(job.attempts)),
    ];
    for (name, number) in numbers {
        reply.bulk(name.as_bytes());
        reply.bulk(number.to_string().as_bytes());
    }
}

fn role(call: &mut Call<'_>) -> Result<(), Failure> {
    let names: Vec<_> = sentinel(call)?.groups().map(|group| group.name().to_owned()).collect();
    call.reply.array(2);
    call.reply.bulk(b"sentinel");
    call.reply.array(names.len());
    names.iter().for_each(|name| call.reply.bulk(name.as_bytes()));
    Ok(())
}
