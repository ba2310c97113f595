//! The links between the two ends of a rule.
//!
//! Each end names the other, and a link counts only while both do. So deleting, evicting or moving a key needs no work
//! here, and ends that MIGRATE or RESTORE bring together again are linked again. Only TS.CREATERULE, TS.DELETERULE and
//! RENAME forget broken links: reads change nothing.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_data::keyspace::Key;
use seawall_engine::module::Arrival;
use seawall_engine::{Call, Class, Failure};

use super::allowance::Allowance;
use crate::sample::Sample;
use crate::store::{Change, Effect, Rule, Series};

const APART: Failure =
    Failure::fixed("TRYAGAIN The series of a compaction rule are being moved to another node");
/// Up to these sizes, searching a source again costs less than remembering its rules.
const SEARCHED_RULES_MAX: usize = 32;
const SEARCHED_NAME_BYTES_MAX: usize = 1024;

fn find<'c>(call: &'c mut Call<'_>, name: &[u8]) -> Option<&'c Series> {
    let key = call.key_named(name);
    call.peek_as(&key).ok().flatten()
}

/// Runs `edit` on a series, if it exists. True if that returned true.
fn try_edit(call: &mut Call<'_>, key: &Key<'_>, edit: impl FnOnce(&mut Series) -> bool) -> bool {
    call.edit(key, |series, _| edit(series)).is_ok_and(|edited| edited.is_some_and(|it| it.result))
}

/// The source that writes a series, and its rule.
pub fn source(call: &mut Call<'_>, name: &[u8]) -> Option<(Vec<u8>, Rule)> {
    let source = find(call, name)?.source()?.to_vec();
    let rule = find(call, &source)?.rule_for(name)?.clone();
    Some((source, rule))
}

/// What LATEST adds to a series.
pub fn open_bucket(call: &mut Call<'_>, name: &[u8]) -> Option<Sample> {
    source(call, name)?.1.latest()
}

/// [`open_bucket`] for many series. It holds the results for all destinations of a source that is costly to search.
#[derive(Default)]
pub struct OpenBuckets(BTreeMap<Box<[u8]>, Option<Sample>>);

impl OpenBuckets {
    pub fn of(&mut self, call: &mut Call<'_>, name: &[u8]) -> Option<Sample> {
        if let Some(known) = self.0.get(name) {
            return *known;
        }
        let source = find(call, name)?.source()?.to_vec();
        if find(call, &source).is_some_and(|it| it.rules().len() <= SEARCHED_RULES_MAX)
            && source.len() <= SEARCHED_NAME_BYTES_MAX
        {
            return find(call, &source)?.rule_for(name)?.latest();
        }
        self.0.extend(rules(call, &source).iter().map(|rule| (rule.destination.clone(), rule.latest())));
        *self.0.entry(name.into()).or_default()
    }
}

/// Whether a destination names its source back.
pub fn is_linked(call: &mut Call<'_>, source: &[u8], destination: &[u8]) -> bool {
    find(call, destination).is_some_and(|it| it.source() == Some(source))
}

/// The rules of a series whose destinations name it back.
pub fn rules(call: &mut Call<'_>, name: &[u8]) -> Vec<Rule> {
    let mut rules = find(call, name).map(|series| series.rules().to_vec()).unwrap_or_default();
    rules.retain(|rule| is_linked(call, name, &rule.destination));
    rules
}

fn ends(call: &mut Call<'_>, name: &[u8]) -> Vec<Vec<u8>> {
    let Some(series) = find(call, name) else { return Vec::new() };
    series.rules().iter().map(|rule| &*rule.destination).chain(series.source()).map(<[u8]>::to_vec).collect()
}

/// Refuses a write while MIGRATE may have taken one end of a rule and not yet the other. A bucket would be lost.
pub fn check_together(call: &mut Call<'_>, key: &Key<'_>) -> Result<(), Failure> {
    if !call.is_slot_open(key.slot) || call.is_applying() {
        return Ok(());
    }
    let ends = ends(call, key.bytes);
    let is_apart = |end: &Vec<u8>| call.key_named(end).slot == key.slot && find(call, end).is_none();
    if ends.iter().any(is_apart) { Err(APART) } else { Ok(()) }
}

/// Deletes the expired keys at the other ends, before a write depends on them. A lookup may only hide such a key, and
/// a replica would then see it.
pub fn expire_ends(call: &mut Call<'_>, name: &[u8]) {
    for end in ends(call, name) {
        let key = call.key_named(&end);
        call.entry(&key);
    }
}

/// Changes destinations as the rules of a source want.
pub fn apply(call: &mut Call<'_>, source: &Key<'_>, effects: Vec<Effect>, allowance: &mut Allowance) {
    for (name, change) in effects {
        let (key, has_event) = (call.key_named(&name), matches!(change, Change::Close(_)));
        allowance.count_change(name.len() + source.bytes.len());
        let edit = |series: &mut Series| {
            allowance.count(series.samples.write_units(change.time()));
            series.source() == Some(source.bytes) && series.apply(change)
        };
        match try_edit(call, &key, edit) {
            true if has_event => call.changed(Class::Module, "ts.add:dest", &key),
            true => call.changed_quietly(&key),
            false => continue,
        }
        call.changed_through(source, &key);
    }
}

/// Links two series. Neither may have a source that counts, and the destination no rules that count.
pub fn link(call: &mut Call<'_>, source: &Key<'_>, rule: Rule) {
    let (mut rules, name) = (rules(call, source.bytes), rule.destination.clone());
    rules.push(rule);
    set_links(call, source, None, rules);
    set_links(call, &call.key_named(&name), Some(source.bytes), Vec::new());
}

/// Replaces the links of a series.
pub fn set_links(call: &mut Call<'_>, key: &Key<'_>, source: Option<&[u8]>, rules: Vec<Rule>) {
    _ = call.edit(key, |series: &mut Series, _| {
        series.set_source(source.map(Rc::from));
        series.edit_rules(|old| *old = rules);
    });
}

/// RENAME keeps links. A copy under another name has none.
pub fn on_arrival(call: &mut Call<'_>, db: usize, key: &Key<'_>, how: Arrival<'_>) {
    call.in_database(db, |call| {
        let has_name = find(call, key.bytes).is_some_and(|series| *series.name == *key.bytes);
        match how {
            Arrival::Renamed(old) => follow_rename(call, old.bytes, key),
            Arrival::Moved | Arrival::Restored if has_name => return,
            _ => set_links(call, key, None, Vec::new()),
        }
        _ = call.edit(key, |series: &mut Series, _| series.name = key.bytes.into());
    });
}

fn follow_rename(call: &mut Call<'_>, old: &[u8], key: &Key<'_>) {
    let (Some(series), new) = (find(call, key.bytes), key.bytes) else { return };
    let (source, mut rules) = (series.source().map(<[u8]>::to_vec), series.rules().to_vec());
    let source = source.filter(|name| update_end(call, name, |end| rename_destination(end, old, new)));
    let new = &Rc::from(new);
    rules.retain(|rule| update_end(call, &rule.destination, |end| rename_source(end, old, new)));
    set_links(call, key, source.as_deref(), rules);
}

fn update_end(call: &mut Call<'_>, name: &[u8], edit: impl FnOnce(&mut Series) -> bool) -> bool {
    let key = call.key_named(name);
    let is_linked = try_edit(call, &key, edit);
    if is_linked {
        call.changed_quietly(&key);
    }
    is_linked
}

fn rename_source(destination: &mut Series, old: &[u8], new: &Rc<[u8]>) -> bool {
    let is_linked = destination.source() == Some(old);
    if is_linked {
        destination.set_source(Some(new.clone()));
    }
    is_linked
}

fn rename_destination(source: &mut Series, old: &[u8], new: &[u8]) -> bool {
    let is_linked = source.rule_for(old).is_some();
    if is_linked {
        source.edit_rules(|rules| {
            rules.retain(|rule| *rule.destination != *new);
            rules.iter_mut().filter(|it| *it.destination == *old).for_each(|it| it.destination = new.into());
        });
    }
    is_linked
}
