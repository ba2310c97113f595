//! What is checked before anything is written: at the start, and after each interruption.

use super::error::{Error, Result};
use super::link::{Link, broken};
use super::opaque;
use super::plan::{Existing, Mode, Route, Tally};
use super::regions;
use super::scan::Scan;
use super::transfer::Transfer;
use super::types;
use crate::connection::is_refusal;
use crate::deployment::history::shares;
use crate::deployment::owners;
use crate::replies::counted;
use crate::storage::terminal::{Progress, note};
use crate::triggers;

/// Connects to the primaries of both sides.
pub fn connect(transfer: &mut Transfer) -> Result<()> {
    transfer.is_source_doubted = true;
    let source = transfer.source.open()?;
    transfer.is_source_doubted = transfer.source.discontinued(&source).is_some();
    if let Some(address) = transfer.source.discontinued(&source) {
        let why = format!(
            "The source {address} has restarted or was replaced, and writes may have been lost with it. The target may \
             hold their only copy, so check the source before another run."
        );
        // A failover may yet bring them back.
        return Err(if transfer.source.endpoint.has_failovers() {
            Error::Interrupted(why)
        } else {
            Error::Fatal(why)
        });
    }
    transfer.source.adopt(source);
    let target = transfer.target.open()?;
    target.iter().try_for_each(|link| check_distinct(transfer, link))?;
    check_same_target(transfer, &target)?;
    if let Some(first) = transfer.target.endpoint.first().filter(|_| transfer.existing != Existing::Refuse) {
        owners::check_named_owner(first).map_err(|why| Error::Fatal(format!("The target {why}")))?;
    }
    transfer.target.adopt(target);
    Ok(())
}

fn check_distinct(transfer: &Transfer, target: &Link) -> Result<()> {
    let is_same =
        |it: &Link| it.node.is_same(&target.node) || shares(&it.status.0, &target.status.0, "master_replid");
    match transfer.source.links.iter().any(is_same) {
        true => Err(Error::Fatal(format!(
            "Source and target are the same deployment: both have the primary {}.",
            target.node.address
        ))),
        false => Ok(()),
    }
}

/// After REPLICAOF, the target's address leads to a primary whose keys the operator has not offered.
fn check_same_target(transfer: &Transfer, links: &[Link]) -> Result<()> {
    let first = transfer.target.endpoint.first();
    let is_known = |it: &Link| first.is_some_and(|first| owners::is_offered(first, &it.node));
    match links.iter().find(|link| !is_known(link)).filter(|_| transfer.target.discontinued(links).is_some())
    {
        Some(link) => {
            Err(Error::Fatal(format!("The target now follows {}, which has other data.", link.node.address)))
        }
        None => Ok(()),
    }
}

/// Fails unless the target can take the source's databases, and the operator has decided about its keys.
pub fn admit(transfer: &mut Transfer) -> Result<()> {
    if let Some(link) = transfer.target.links.iter().find(|link| !link.format.is_supported()) {
        return Err(Error::Fatal(format!(
            "{} is older than Redis 7.0, which is the oldest target.",
            link.title
        )));
    }
    let routes = transfer.routes()?;
    routes.iter().try_for_each(|route| transfer.target.require_database(route.to))?;
    regions::admit(transfer, &routes)?;
    types::check_no_graphs(&mut transfer.source, &routes)?;
    transfer.had_keys = transfer.target.scan_count(routes.iter().map(|it| it.to), 1)? > 0;
    if transfer.had_keys {
        check_existing(transfer, &routes)?;
    }
    transfer.clock_warning().iter().for_each(|text| note(text));
    Ok(())
}

/// Fails if copied keys would fire triggers.
pub fn check_no_triggers(link: &mut Link) -> Result<()> {
    triggers::check_none(&mut link.connection, &link.status.0).map_err(|e| match is_refusal(&e) {
        true => Error::Fatal(format!("{}: {e}", link.title)),
        false => broken(&link.title, &e),
    })
}

fn check_existing(transfer: &mut Transfer, routes: &[Route]) -> Result<()> {
    let total = transfer.target.key_count(routes.iter().map(|it| it.to));
    let progress = Progress::new("Checking the keys of the target", Some(total));
    match transfer.existing {
        Existing::Refuse => routes.iter().try_for_each(|route| check_subset(transfer, *route, &progress)),
        Existing::Mirror if transfer.source.scan_count(routes.iter().map(|it| it.from), 1)? == 0 => {
            Err(Error::Fatal(match transfer.source.patterns.select_all() {
                true => format!(
                    "The source is empty, so --mirror would delete the target's {}. Are they in the wrong order? \
                     FLUSHALL empties a server.",
                    counted(total, "key")
                ),
                false => {
                    "No key of the source matches, so --mirror would delete all that match in the target."
                        .into()
                }
            }))
        }
        Existing::Mirror | Existing::Replace => Ok(()),
    }
}

fn check_subset(transfer: &mut Transfer, route: Route, progress: &Progress) -> Result<()> {
    let (mut scan, mut tally) = (Scan::checked(), Tally::default());
    while let Some(keys) = transfer.target.scan(route.to, &mut scan)? {
        transfer.sync(route, &keys, Mode::Inspect, &mut tally)?;
        if tally.differences() > 0 {
            return Err(Error::Fatal(format!(
                "The target has data that the source does not have:\n{}\n--mirror makes the target equal to the \
                 source, as after an earlier copy. --replace overwrites keys of the same name, and keeps the others.",
                tally.examples.join("\n")
            )));
        } else if let Some(name) = tally.not_compared.keys().next() {
            return Err(Error::Fatal(format!(
                "The target has keys of the type {name}, which may differ from the source's. {}\n--mirror makes the \
                 target equal to the source. --replace overwrites keys of the same name, and keeps the others.",
                opaque::ADVICE
            )));
        }
        progress.advance(scan.page_keys as u64);
    }
    Ok(())
}

/// Notes the databases that the source's URL excludes.
pub fn note_left_out(transfer: &mut Transfer) -> Result<()> {
    let databases = transfer.source.databases();
    databases.named.map_or(Ok(()), |db| transfer.source.require_database(db))?;
    let others = databases.with_keys.iter().filter(|db| databases.named.is_some_and(|named| named != **db));
    transfer
        .left_out
        .extend(others.map(|db| format!("database {db}, because the source's URL names another")));
    Ok(())
}
