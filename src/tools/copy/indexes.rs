//! Copies the definitions of search indexes, with aliases and dictionaries. The target builds the indexes itself.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::error::{Error, Result};
use super::link::{Link, broken};
use super::plan::{Existing, Tally};
use super::transfer::Transfer;
use super::values::Comparison;
use crate::indexes::asking::{self, Failure, NOT_SHOWN};
use crate::indexes::{Catalog, Name, Words};
use crate::replies::printable;

/// No server reports a change of a definition.
const POLL: Duration = Duration::from_secs(1);
const REMEDY: &str = "--no-indexes leaves search indexes out.";

#[derive(Default)]
pub struct Indexes {
    is_wanted: bool,
    /// The names that both sides have had in this run. Their later changes are followed.
    copied: BTreeSet<Name>,
    /// Those that keep their number. Only their indexes are copied.
    databases: BTreeSet<u64>,
    /// `None` after a refusal, which a server would count and log each time.
    next_poll: Option<Instant>,
    /// How many indexes are copied.
    pub count: usize,
}

impl Indexes {
    pub fn new(is_wanted: bool) -> Indexes {
        Indexes { is_wanted, ..Indexes::default() }
    }

    pub fn inspect(&mut self, transfer: &mut Transfer, tally: &mut Tally) -> Result<()> {
        let (Some(source), mut seen) = (self.of_source(transfer)?, BTreeSet::new()) else { return Ok(()) };
        for place in 0..transfer.target.links.len() {
            let Some((source, target)) = self.of_target(transfer, place, &source)? else { break };
            for name in source.differences(&target).into_iter().filter(|it| seen.insert(it.clone())) {
                tally.add(comparison(&name, &source, &target), || name.to_string());
            }
        }
        Ok(())
    }

    pub fn poll(&mut self, transfer: &mut Transfer) -> Result<()> {
        if self.next_poll.is_some_and(|at| at <= Instant::now()) { self.sync(transfer) } else { Ok(()) }
    }

    /// Most clusters pass a definition on to all primaries, so each is read after the one before it was written.
    pub fn sync(&mut self, transfer: &mut Transfer) -> Result<()> {
        let Some(source) = self.of_source(transfer)? else { return Ok(()) };
        if source.is_empty() && self.copied.is_empty() && transfer.existing != Existing::Mirror {
            return Ok(());
        }
        for place in 0..transfer.target.links.len() {
            let Some((source, target)) = self.of_target(transfer, place, &source)? else { break };
            let commands = source.changes(&target, &self.names_to_change(transfer, &source, &target)?);
            self.copied.extend(source.names().cloned());
            write(transfer, place, &commands)?;
        }
        self.copied.retain(|name| source.has(name));
        Ok(())
    }

    fn names_to_change(
        &self,
        transfer: &Transfer,
        source: &Catalog,
        target: &Catalog,
    ) -> Result<BTreeSet<Name>> {
        let mut names = source.differences(target);
        let is_foreign = |name: &&Name| source.has(name) && target.has(name) && !self.copied.contains(*name);
        if let Some(name) = names.iter().find(is_foreign).filter(|_| transfer.existing == Existing::Refuse) {
            return Err(Error::Fatal(format!(
                "The target has another version of {name}. --replace or --mirror replaces it."
            )));
        }
        let is_mirror = transfer.existing == Existing::Mirror;
        names.retain(|name| {
            source.has(name) || is_mirror || self.copied.contains(name) && transfer.may_delete()
        });
        Ok(names)
    }

    /// `None` if indexes are no part of this copy.
    fn of_source(&mut self, transfer: &mut Transfer) -> Result<Option<Catalog>> {
        (self.next_poll, self.count) = (None, 0);
        let routes = transfer.routes()?;
        if !self.is_wanted || routes.is_empty() {
            return Ok(None);
        }
        let Some(mut source) = read_source(transfer)? else { return Ok(None) };
        source.leave_out_temporary();
        self.databases = routes.iter().filter(|it| it.from == it.to).map(|it| it.from).collect();
        // A database without keys has no route.
        if transfer.source.databases().named.or(transfer.target.databases().named).is_none() {
            self.databases.extend(source.names().chain(&self.copied).map(|name| name.2));
        }
        let mut others = source.keep_databases(|db| self.databases.contains(&db));
        others.retain(|name| routes.iter().any(|it| it.from == name.2));
        transfer
            .left_out
            .extend(others.iter().map(|it| format!("{it}, because its database goes into another")));
        (self.next_poll, self.count) = (Some(Instant::now() + POLL), source.index_count());
        transfer.left_out.extend(source.unsupported());
        transfer.left_out.extend((source.is_partial && self.count > 0).then(|| NOT_SHOWN.into()));
        Ok(Some(source))
    }

    /// What the target can hold of the source's catalog, and its own.
    fn of_target(
        &mut self,
        transfer: &mut Transfer,
        place: usize,
        source: &Catalog,
    ) -> Result<Option<(Catalog, Catalog)>> {
        let found = read(&mut transfer.target.links[place], source.names().chain(&self.copied).collect())?;
        if let Err(why) = &found {
            (self.next_poll, self.count) = (None, 0);
            transfer.left_out.extend(source.names().map(|name| format!("{name}, because the target {why}")));
        }
        let Ok(mut target) = found else { return Ok(None) };
        target.keep_databases(|db| self.databases.contains(&db));
        let (fitted, lost) = source.fitted_to(&target);
        transfer.left_out.extend(lost);
        Ok(Some((fitted, target)))
    }
}

fn comparison(name: &Name, source: &Catalog, target: &Catalog) -> Comparison {
    match (source.has(name), target.has(name)) {
        (true, true) => Comparison::Different,
        (true, false) => Comparison::Missing,
        (false, _) => Comparison::OnlyInTarget,
    }
}

/// Primaries differ for a moment while a definition is passed on.
fn read_source(transfer: &mut Transfer) -> Result<Option<Catalog>> {
    let mut all: Option<Catalog> = None;
    for link in &mut transfer.source.links {
        match read(link, BTreeSet::new())?.map(|own| all.get_or_insert_default().merge(own).pop()) {
            Ok(None) | Err(Failure::NoSearch) => {}
            Ok(Some(name)) => {
                return Err(Error::Interrupted(format!(
                    "The primaries of the source differ in {name}. {REMEDY}"
                )));
            }
            Err(why) => {
                transfer
                    .left_out
                    .insert(format!("search indexes, if there are any, because the source {why}"));
                return Ok(None);
            }
        }
    }
    Ok(all)
}

/// After the inner failure, the copy goes on without indexes.
fn read(link: &mut Link, expected: BTreeSet<&Name>) -> Result<std::result::Result<Catalog, Failure>> {
    link.select(0)?;
    let found = asking::catalog(&mut link.connection, &link.status.0, expected);
    match &found {
        Err(Failure::Broken(error)) => Err(broken(&link.title, error)),
        Err(Failure::Refused(command, text)) => {
            match Error::of_reply(&format!("{} refuses {command}", link.title), text) {
                Error::Fatal(_) => Ok(found),
                interrupted => Err(interrupted),
            }
        }
        _ => Ok(found),
    }
}

fn write(transfer: &mut Transfer, place: usize, commands: &[Words]) -> Result<()> {
    if !commands.is_empty() {
        transfer.refresh().and_then(|()| transfer.check_target())?;
        transfer.has_sent = true;
    }
    let link = &mut transfer.target.links[place];
    commands.iter().try_for_each(|words| {
        link.queue(words);
        match link.flush().and_then(|()| link.receive(|| printable(&words[..2].join(&b' ')))) {
            Err(Error::Fatal(why)) => Err(Error::Fatal(format!("{why} {REMEDY}"))),
            other => other.map(drop),
        }
    })
}
