//! Copies function libraries to every primary of the target. Those with triggers wait for the end of the copy.

use std::collections::BTreeSet;

use seawall_base::protocol::client::Value;

use super::error::{Error, Result};
use super::link::Link;
use super::plan::{Existing, Libraries, Tally, compare_libraries};
use super::transfer::Transfer;
use super::values::Comparison;
use crate::replies::{field, printable};
use crate::triggers;

#[derive(Default)]
pub struct Functions {
    /// The names that both sides have had in this run. Their later changes are followed.
    copied: BTreeSet<Vec<u8>>,
    /// How many libraries the source has.
    pub count: usize,
    /// The source's libraries with triggers, which [`Functions::sync`] does not write.
    pub held_back: Libraries,
    leaves_out_triggers: bool,
}

/// A library that is not equal at the target's primary with this index.
type Difference = (usize, Vec<u8>, Comparison);

impl Functions {
    pub fn new(leaves_out_triggers: bool) -> Functions {
        Functions { leaves_out_triggers, ..Functions::default() }
    }

    pub fn inspect(&mut self, transfer: &mut Transfer, tally: &mut Tally) -> Result<()> {
        let mut seen = BTreeSet::new();
        for (_, name, comparison) in
            self.compare(transfer)?.1.into_iter().filter(|it| seen.insert(it.1.clone()))
        {
            tally.add(comparison, || format!("the function library '{}'", printable(&name)));
        }
        Ok(())
    }

    pub fn sync(&mut self, transfer: &mut Transfer) -> Result<()> {
        let (source, mut differences) = self.compare(transfer)?;
        self.check_replaceable(&differences, transfer.existing)?;
        self.check_triggers(transfer)?;
        let is_mirror = transfer.mirrors_all_databases();
        let may_delete = |name: &[u8]| is_mirror || self.copied.contains(name) && transfer.may_delete();
        differences.retain(|(_, name, _)| source.contains_key(name) || may_delete(name));
        differences.retain(|(_, name, _)| !self.held_back.contains_key(name));
        // Deletions come first, since a function may have moved to another library.
        differences.sort_by_key(|(_, name, _)| source.contains_key(name));
        self.copied.extend(source.keys().cloned());
        transfer.refresh().and_then(|()| transfer.check_target())?;
        transfer.has_sent |= !differences.is_empty();
        differences
            .iter()
            .try_for_each(|(index, name, _)| write(&mut transfer.target.links[*index], name, &source))
    }

    /// No key may be written after this.
    pub fn load_triggers(&self, transfer: &mut Transfer) -> Result<()> {
        transfer.has_sent = true;
        let load = |link: &mut Link| {
            self.held_back.values().try_for_each(|code| link.ask(&triggers::load_request(code)).map(drop))
        };
        transfer.target.links.iter_mut().try_for_each(load)
    }

    fn check_triggers(&self, transfer: &Transfer) -> Result<()> {
        let target = &transfer.target.endpoint;
        let Some(found) = target.first().filter(|_| !self.held_back.is_empty()) else { return Ok(()) };
        triggers::check_deployment(found, self.held_back.keys(), &target.search).map_err(Error::Fatal)
    }

    fn compare(&mut self, transfer: &mut Transfer) -> Result<(Libraries, Vec<Difference>)> {
        let mut with_triggers = BTreeSet::new();
        let (mut source, mut all) = (of_source(&mut transfer.source.links, &mut with_triggers)?, Vec::new());
        for (index, link) in transfer.target.links.iter_mut().enumerate() {
            all.extend(
                compare_libraries(&source, &list(link, &mut BTreeSet::new())?)
                    .into_iter()
                    .map(|(name, it)| (index, name, it)),
            );
        }
        if self.leaves_out_triggers {
            source.retain(|name, _| !with_triggers.contains(name));
            all.retain(|(_, name, _)| !with_triggers.contains(name));
            let text = |name: &Vec<u8>| {
                format!("the function library '{}', because of --no-triggers", printable(name))
            };
            transfer.left_out.extend(with_triggers.iter().map(text));
        }
        self.held_back =
            with_triggers.iter().filter_map(|it| Some((it.clone(), source.get(it)?.clone()))).collect();
        self.count = source.len();
        Ok((source, all))
    }

    fn check_replaceable(&self, differences: &[Difference], existing: Existing) -> Result<()> {
        let is_foreign =
            |(_, name, it): &&Difference| *it == Comparison::Different && !self.copied.contains(name);
        differences.iter().find(is_foreign).filter(|_| existing == Existing::Refuse).map_or(Ok(()), |(_, name, _)| {
            Err(Error::Fatal(format!(
                "The target has another function library with the name '{}'. --replace or --mirror replaces it.",
                printable(name)
            )))
        })
    }
}

fn write(link: &mut Link, name: &[u8], source: &Libraries) -> Result<()> {
    match source.get(name) {
        Some(code) => link.ask(&[b"FUNCTION", b"LOAD".as_slice(), b"REPLACE", code]).map(drop),
        None => link.ask(&[b"FUNCTION", b"DELETE".as_slice(), name]).map(drop),
    }
}

fn of_source(links: &mut [Link], with_triggers: &mut BTreeSet<Vec<u8>>) -> Result<Libraries> {
    let mut all = Libraries::new();
    for (name, code) in
        links.iter_mut().map(|it| list(it, with_triggers)).collect::<Result<Vec<_>>>()?.into_iter().flatten()
    {
        if *all.entry(name.clone()).or_insert_with(|| code.clone()) != code {
            return Err(Error::Fatal(format!(
                "The primaries of the source differ in the function library '{}'. Load one version at all of them, \
                 or use --no-functions.",
                printable(&name)
            )));
        }
    }
    Ok(all)
}

/// A server may refuse the command if INFO shows that it has no libraries, or if it does not know functions.
/// `with_triggers` gets the names of the libraries that have any.
fn list(link: &mut Link, with_triggers: &mut BTreeSet<Vec<u8>>) -> Result<Libraries> {
    let (reply, count) =
        (link.try_ask(&["FUNCTION", "LIST", "WITHCODE"])?, link.status.0.get("number_of_libraries"));
    let library = |it: &Value| (field(it, "library_name").to_vec(), field(it, "library_code").to_vec());
    let Some(text) = reply.as_error() else {
        with_triggers.extend(triggers::libraries_in(&reply));
        return Ok(reply.as_values().unwrap_or_default().iter().map(library).collect());
    };
    match Error::of_reply(&format!("{} refuses FUNCTION LIST", link.title), text) {
        Error::Fatal(_) if count.map_or(text.starts_with(b"ERR unknown"), |count| count == "0") => {
            Ok(Libraries::new())
        }
        Error::Fatal(why) => Err(Error::Fatal(format!("{why} --no-functions leaves functions out."))),
        interrupted => Err(interrupted),
    }
}
