//! SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE.

use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::persistence::{IN_PROGRESS, Purpose, REWRITING};
use seawall_engine::{Call, Failure, Flow, Job};

const BASE: Command = Command {
    flags: &[Flag::Admin, Flag::NoScript, Flag::NoAsyncLoading],
    categories: &[Category::Admin, Category::Dangerous],
    group: Group::Server,
    ..Command::DEFAULT
};

pub(super) const SAVE: Command = Command {
    name: "save",
    arity: 1,
    flags: &[Flag::Admin, Flag::NoScript, Flag::NoAsyncLoading, Flag::NoMulti],
    summary: "Saves an RDB file and replies when it is complete.",
    complexity: "O(N) where N is the number of keys",
    handler: |call| begin(call, true),
    ..BASE
};

pub(super) const BGSAVE: Command = Command {
    name: "bgsave",
    arity: -1,
    summary: "Saves an RDB file in the background.",
    complexity: "O(1)",
    syntax: "[SCHEDULE]",
    handler: bgsave,
    ..BASE
};

pub(super) const BGREWRITEAOF: Command = Command {
    name: "bgrewriteaof",
    arity: 1,
    summary: "Rewrites the AOF in the background.",
    complexity: "O(1)",
    handler: rewrite,
    ..BASE
};

pub(super) const LASTSAVE: Command = Command {
    name: "lastsave",
    arity: 1,
    data_use: DataUse::ByFlags,
    flags: &[Flag::Loading, Flag::Stale, Flag::Fast],
    summary: "Returns the Unix time of the last successful save, in seconds.",
    complexity: "O(1)",
    tips: &["nondeterministic_output"],
    handler: lastsave,
    ..BASE
};

/// Begins a snapshot of the current data. With `waits` (SAVE) the client is answered when the file is
/// complete.
fn begin(call: &mut Call<'_>, waits: bool) -> Result<(), Failure> {
    let begun = if waits {
        call.engine.begin_save(Purpose::Dump, call.now)
    } else {
        call.engine.begin_save_in_background(call.now)
    };
    let head = Box::new(begun?);
    call.then(Flow::Job(Job::Save { head, waits }));
    Ok(())
}

fn bgsave(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 2 || call.len() == 2 && !call.arg_is(1, "schedule") {
        return Err(Failure::SYNTAX);
    }
    let under_way = call.engine.persistence.saving_for();
    match under_way {
        Some(Purpose::Dump | Purpose::Sync) => return Err(IN_PROGRESS),
        Some(Purpose::Base | Purpose::Backup) if call.len() == 1 => return Err(REWRITING),
        None if call.may_block() && !call.engine.has_export_snapshot() => return begin(call, false),
        // In a transaction or script the save is only scheduled, because a snapshot must not contain half of
        // it.
        None | Some(Purpose::Base | Purpose::Backup) => {}
    }
    call.engine.persistence.schedule();
    call.reply.simple("Background saving scheduled");
    Ok(())
}

fn rewrite(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.engine.aof.rewriting().is_some() {
        return Err(Failure::fixed("ERR Background append only file rewriting already in progress"));
    }
    // In a transaction or script the rewrite starts later, because the new AOF must not contain half of it.
    let begins =
        call.may_block() && !call.engine.persistence.is_saving() && !call.engine.has_export_snapshot();
    call.engine.aof.scheduled = true;
    call.reply.simple(if begins {
        "Background append only file rewriting started"
    } else {
        "Background append only file rewriting scheduled"
    });
    Ok(())
}

fn lastsave(call: &mut Call<'_>) -> Result<(), Failure> {
    let figures = call.engine.save_figures();
    call.reply.integer(figures.last_save);
    Ok(())
}
