//! `--users`: copies shared users to every primary of the target.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::error::{Error, Result};
use super::link::{Link, broken};
use super::plan::{Existing, Tally};
use super::transfer::Transfer;
use super::values::Comparison;
use crate::connection::is_refusal;
use crate::replies::{counted, printable};
use crate::users::asking::{self, Listed};
use crate::users::{Rules, is_on_its_way, set_request};

#[derive(Default)]
pub struct Users {
    /// The names that both sides have had in this run. Their later changes are followed.
    copied: BTreeSet<Vec<u8>>,
    /// The shared users of the source at the last look.
    pub source: Rules,
}

/// What one primary of the target gets.
pub struct Plan {
    set: Rules,
    deleted: Vec<Vec<u8>>,
}

impl Users {
    pub fn inspect(&mut self, transfer: &mut Transfer, tally: &mut Tally) -> Result<()> {
        self.source = of_source(&mut transfer.source.links)?;
        let mut differences = BTreeMap::new();
        for link in &mut transfer.target.links {
            let own = list(link)?;
            let kind = |name: &[u8]| if own.has(name) { Comparison::Different } else { Comparison::Missing };
            differences.extend(own.lacking(&self.source).keys().map(|name| (name.clone(), kind(name))));
            differences.extend(self.only_in(&own).map(|name| (name, Comparison::OnlyInTarget)));
        }
        differences
            .iter()
            .for_each(|(name, it)| tally.add(*it, || format!("the shared user '{}'", printable(name))));
        Ok(())
    }

    /// Writes nothing, and fails unless each primary can take the users.
    pub fn plan(&mut self, transfer: &mut Transfer) -> Result<Vec<Plan>> {
        self.source = of_source(&mut transfer.source.links)?;
        let is_mirror = transfer.mirrors_all_databases() && transfer.source.patterns.select_all();
        transfer
            .target
            .links
            .iter_mut()
            .map(|link| self.plan_for(link, transfer.existing, is_mirror))
            .collect()
    }

    /// A user that this run has copied is deleted with the source's, since that is a revocation.
    fn plan_for(&self, link: &mut Link, existing: Existing, is_mirror: bool) -> Result<Plan> {
        let own = list(link)?;
        let set = own.lacking(&self.source);
        let deleted =
            Vec::from_iter(self.only_in(&own).filter(|name| is_mirror || self.copied.contains(name)));
        own.check_changes(&mut link.connection, &set, &deleted).map_err(|e| failure(link, &e))?;
        match set
            .keys()
            .find(|name| existing == Existing::Refuse && own.has(name) && !self.copied.contains(*name))
        {
            Some(name) => Err(Error::Fatal(format!(
                "The target has another shared user with the name '{}'. --replace or --mirror replaces it.",
                printable(name)
            ))),
            None => Ok(Plan { set, deleted }),
        }
    }

    pub fn write(&mut self, transfer: &mut Transfer, plans: &[Plan]) -> Result<()> {
        self.copied.extend(self.source.keys().cloned());
        for (link, Plan { set, deleted }) in transfer.target.links.iter_mut().zip(plans) {
            transfer.has_sent |= set.len() + deleted.len() > 0;
            deleted.iter().try_for_each(|name| change(link, &[b"ACL".as_slice(), b"DELUSER", name]))?;
            set.iter().try_for_each(|(name, rules)| change(link, &set_request(name, rules)))?;
        }
        Ok(())
    }

    fn only_in(&self, target: &Listed) -> impl Iterator<Item = Vec<u8>> {
        target.shared.keys().filter(|name| !self.source.contains_key(*name)).cloned()
    }
}

/// Without `--users`, the report names the shared users that the source has.
pub fn note_left_out(transfer: &mut Transfer) -> Result<()> {
    let Some(link) = transfer.source.links.first_mut() else { return Ok(()) };
    let count = asking::count(&mut link.connection, &link.status.0).map_err(|e| broken(&link.title, &e))?;
    let text = |count| format!("{}, because --users is not given", counted(count, "shared user"));
    transfer.left_out.extend(count.filter(|it| *it > 0).map(text));
    Ok(())
}

/// Shards hear of a change one after the other, so a difference may pass.
fn of_source(links: &mut [Link]) -> Result<Rules> {
    let mut all = links.iter_mut().map(|link| Ok(list(link)?.shared)).collect::<Result<Vec<Rules>>>()?;
    match all.windows(2).all(|two| two[0] == two[1]) {
        true => Ok(all.pop().unwrap_or_default()),
        false => Err(Error::Interrupted("The primaries of the source differ in their shared users.".into())),
    }
}

fn change(link: &mut Link, words: &[&[u8]]) -> Result<()> {
    match link.try_ask(words)?.as_error().filter(|text| !is_on_its_way(text)) {
        Some(text) => Err(Error::of_reply(&format!("{} refuses ACL", link.title), text)),
        None => Ok(()),
    }
}

fn list(link: &mut Link) -> Result<Listed> {
    asking::list_sharing(&mut link.connection, &link.status.0).map_err(|e| failure(link, &e))
}

fn failure(link: &Link, error: &io::Error) -> Error {
    match is_refusal(error) {
        true => {
            Error::of_reply(&format!("{} is unfit for --users", link.title), error.to_string().as_bytes())
        }
        false => broken(&link.title, error),
    }
}
