//! BACKUP: a snapshot and the writes after it, as files that can be copied while the server runs.

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::{BackupJob, Call, Failure, Flow, Job};

use crate::help;

pub(super) const BACKUP: Command = Command {
    name: "backup",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Server,
    since: "8.10.0",
    summary: "Groups the commands for making a backup.",
    complexity: "Depends on subcommand.",
    subcommands: &[ABORT, CLEANUP, HELP, LIST, SEAL, START, STATUS],
    ..Command::DEFAULT
};

const SUBCOMMAND: Command = Command {
    arity: 2,
    flags: &[Flag::Admin, Flag::NoScript],
    group: Group::Server,
    since: "8.10.0",
    complexity: "O(1)",
    ..Command::DEFAULT
};

const HELP: Command = Command {
    name: "backup|help",
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};

const START: Command = Command {
    name: "backup|start",
    summary: "Starts a backup in the directory backupdirname: a snapshot, and all writes until it is sealed.",
    handler: |call| leave_to_node(call, BackupJob::Start),
    ..SUBCOMMAND
};

const SEAL: Command = Command {
    name: "backup|seal",
    summary: "Completes the backup with the present data, and replies when its files are durable.",
    handler: |call| leave_to_node(call, BackupJob::Seal),
    ..SUBCOMMAND
};

const ABORT: Command = Command {
    name: "backup|abort",
    summary: "Gives up a backup that is not sealed, and removes its files.",
    handler: |call| leave_to_node(call, BackupJob::Abort),
    ..SUBCOMMAND
};

const CLEANUP: Command = Command {
    name: "backup|cleanup",
    summary: "Removes the files of a sealed backup, so that the next one can start.",
    handler: |call| leave_to_node(call, BackupJob::CleanUp),
    ..SUBCOMMAND
};

const STATUS: Command = Command {
    name: "backup|status",
    flags: &[Flag::Admin, Flag::Stale],
    summary: "Returns the state of the backup, its error, and the times of its start and its seal.",
    handler: status,
    ..SUBCOMMAND
};

const LIST: Command = Command {
    name: "backup|list",
    flags: &[Flag::Admin, Flag::Stale],
    summary: "Returns the paths of the backup's files that are complete.",
    handler: list,
    ..SUBCOMMAND
};

fn leave_to_node(call: &mut Call<'_>, job: BackupJob) -> Result<(), Failure> {
    call.then(Flow::Job(Job::Backup(job)));
    Ok(())
}

fn status(call: &mut Call<'_>) -> Result<(), Failure> {
    let backup = &call.engine.backup;
    call.reply.map(4);
    call.reply.text_field("state", backup.stage.word());
    call.reply.text_field("error", &backup.error);
    call.reply.text_field("start_time", backup.started.to_string());
    call.reply.text_field("end_time", backup.sealed().unwrap_or(0).to_string());
    Ok(())
}

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let files = call.engine.backup_files();
    call.reply.array(files.len());
    files.iter().for_each(|path| call.reply.bulk(path.as_os_str().as_encoded_bytes()));
    Ok(())
}
