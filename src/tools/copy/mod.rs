//! `seawall copy`: copies keys with SCAN, DUMP and RESTORE, follows their changes, and compares both sides.
//!
//! It transfers states and never commands, so any step can be repeated. Success rests on the last comparison alone:
//! it has seen each key equal, and no primary has changed its role, its slots or a whole database meanwhile.
//!
//! | file, from the top layer down | what it does |
//! |---|---|
//! | `run`, `options` | the stages, and the attempts after an interruption |
//! | `admission`, `regions`, `following` | checks before the first write; `--follow` |
//! | `functions`, `indexes`, `users` | function libraries; the definitions of search; shared users |
//! | `passes`, `changes` | which keys are transferred; the names that the source reports |
//! | `transfer` | reads, compares and writes a batch |
//! | `plain` | copies and compares a value with plain commands, if its payload cannot be read |
//! | `opaque` | compares the values of loadable modules |
//! | `blessings` | the protection of keys from eviction |
//! | `types` | finds keys of a type that cannot be copied |
//! | `side`, `scan` | a deployment as one keyspace; the names of its keys |
//! | `link`, `endpoint` | one primary; the search for the primaries |
//! | `plan`, `values`, `status`, `error` | the decisions, which are pure |

mod admission;
mod blessings;
mod changes;
mod endpoint;
mod error;
mod following;
mod functions;
mod indexes;
mod link;
mod opaque;
mod options;
mod passes;
mod plain;
mod plan;
mod regions;
mod run;
mod scan;
mod side;
mod status;
mod transfer;
mod types;
mod users;
mod values;

use std::process::ExitCode;

use crate::rate::RateLimit;
use crate::replies::{counted, with_definitions};
use crate::storage::terminal::print;
use options::{Behaviour, SourceLogin, TargetLogin};
use plan::Existing;
use run::{Outcome, Run};
use side::Side;
use transfer::Transfer;

/// Copies live data from one deployment into another, and compares both
///
/// Each side is a server, a sentinel, a node of a cluster or a member of a group, of Seawall, Redis or Valkey. The
/// source is only read, and needs neither SYNC nor CONFIG. The passwords can be in SEAWALL_SOURCE_PASSWORD and
/// SEAWALL_TARGET_PASSWORD.
#[derive(clap::Args)]
pub struct Arguments {
    /// Any node of the source: HOST:PORT, a socket or a URL. A database in the URL limits the copy to it
    source: String,
    /// Any node of the target. Without --mirror or --replace, it may only have keys that are equal in the source
    target: String,
    #[command(flatten)]
    behaviour: Behaviour,
    #[command(flatten)]
    patterns: plan::Patterns,
    #[command(flatten)]
    rate: RateLimit,
    #[command(flatten)]
    source_login: SourceLogin,
    #[command(flatten)]
    target_login: TargetLogin,
}

pub fn run(arguments: Arguments) -> Result<ExitCode, String> {
    let mut behaviour = arguments.behaviour;
    let source = arguments.source_login.endpoint(&arguments.source, behaviour.timeout())?;
    let target = arguments.target_login.endpoint(&arguments.target, behaviour.timeout())?;
    if behaviour.follows() {
        following::catch_signals().map_err(|e| format!("Cannot wait for signals: {e}"))?;
    }
    let side = |endpoint| Side::new(endpoint, arguments.patterns.clone(), arguments.rate.clone());
    let mut transfer = Transfer::new(side(source), side(target), behaviour.existing());
    leave_out_definitions(&mut behaviour, &mut transfer);
    let outcome = Run::new(behaviour).complete(&mut transfer);
    if let count @ 1.. = transfer.source.evicted_keys() {
        print(&format!(
            "The source has evicted at least {} meanwhile, as it is at its maxmemory.",
            counted(count, "key")
        ));
    }
    let outcome = outcome.map_err(|why| format!("{why}\n{}", state_after_failure(&transfer)))?;
    transfer.left_out.extend(unmatched(&outcome, &transfer));
    transfer.left_out.iter().for_each(|what| print(&format!("Left out: {what}.")));
    outcome.tally.not_compared_lines().for_each(|line| print(&line));
    if !outcome.tally.not_compared.is_empty() {
        print(opaque::ADVICE);
    }
    if behaviour.compare {
        Ok(report_comparison(&outcome))
    } else {
        report_copy(&outcome, &transfer, behaviour)
    }
}

/// Libraries and indexes belong to no key, so a copy of some keys must leave those of the target alone.
fn leave_out_definitions(behaviour: &mut Behaviour, transfer: &mut Transfer) {
    for (is_off, what, option) in [
        (&mut behaviour.no_functions, "function libraries", "--no-functions"),
        (&mut behaviour.no_indexes, "search indexes", "--no-indexes"),
    ] {
        let option = if *is_off { option } else { "--pattern" };
        *is_off |= !transfer.source.patterns.select_all();
        transfer.left_out.extend(is_off.then(|| format!("{what}, because of {option}")));
    }
}

fn unmatched(outcome: &Outcome, transfer: &Transfer) -> Option<String> {
    let keys = counted(outcome.tally.unmatched, "key");
    (!transfer.source.patterns.select_all()).then(|| format!("{keys} of the source, because of --pattern"))
}

/// No command lists scripts, and few users may read ACLs, so only INFO is asked.
fn never_copied(source: &Side, behaviour: Behaviour) -> String {
    let scripts =
        match source.links.iter().filter_map(|it| it.status.0.number("number_of_cached_scripts")).max() {
            Some(count @ 1u64..) => counted(count, "loaded script"),
            _ => "loaded scripts".into(),
        };
    let users = if behaviour.users { "Local users" } else { "Users" };
    format!("{users}, configuration and {scripts} stay behind.")
}

/// It must not advise --mirror for a target that has data of its own, or their only copy.
fn state_after_failure(transfer: &Transfer) -> &'static str {
    let is_shared = transfer.target.links.iter().any(|link| link.has_other_writers);
    match transfer.existing {
        _ if !transfer.has_sent => "Nothing was changed.",
        _ if transfer.is_source_doubted => {
            "The copy is not complete. Check that the source still has its data."
        }
        Existing::Refuse if !is_shared => {
            "The copy is not complete. With --mirror, another run continues it."
        }
        _ => "The copy is not complete.",
    }
}

fn contents(outcome: &Outcome) -> String {
    let users = outcome.users.map(|count| format!(", {}", counted(count, "shared user")));
    with_definitions(
        counted(outcome.tally.keys, "key") + &users.unwrap_or_default(),
        outcome.libraries,
        outcome.indexes,
    )
}

fn report_comparison(outcome: &Outcome) -> ExitCode {
    if outcome.is_source_written {
        print("Clients have written to the source during the comparison.");
    }
    if outcome.tally.differences() == 0 {
        let is_sure = outcome.tally.not_compared.is_empty();
        let verdict = if is_sure { "Both sides are equal" } else { "No difference was found" };
        print(&format!("{verdict}: {}.", contents(outcome)));
        return ExitCode::SUCCESS;
    }
    print(&format!("{}\n{}.", outcome.tally.examples.join("\n"), outcome.tally.summary()));
    ExitCode::FAILURE
}

fn report_copy(outcome: &Outcome, transfer: &Transfer, behaviour: Behaviour) -> Result<ExitCode, String> {
    if outcome.tally.different > 0 {
        return Err(format!(
            "Plain commands cannot read a large value that keeps changing. Stop the writers of {}:\n{}\n{}",
            counted(outcome.tally.different, "key"),
            outcome.tally.examples.join("\n"),
            state_after_failure(transfer)
        ));
    }
    print(&never_copied(&transfer.source, behaviour));
    print(&format!("{} written, {} deleted.", counted(transfer.written, "key"), transfer.deleted));
    let (contents, others) = (contents(outcome), outcome.tally.only_in_target);
    if others > 0 {
        print(&format!("The target keeps {} that the source does not have.", counted(others, "key")));
    }
    let later =
        "Clients still write to the source, and the target may lack their writes since the comparison began.";
    let is_all_compared = transfer.source.patterns.select_all()
        && transfer.source.evicted_keys() == 0
        && outcome.tally.not_compared.is_empty();
    match (outcome.is_source_written, others) {
        (true, _) if behaviour.follows() => {
            return Err(format!("{later}\n{}", state_after_failure(transfer)));
        }
        (true, _) => {
            print(&format!("Copied and compared: {contents}.\n{later} --follow keeps copying them."))
        }
        (false, 0) if is_all_compared => {
            print(&format!("The copy is complete, and both sides are equal: {contents}."))
        }
        (false, _) => print(&format!("The copy is complete: {contents}.")),
    }
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests;
