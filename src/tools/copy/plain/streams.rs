//! Reads a stream with its consumer groups.
//!
//! XCLAIM can make only an existing entry pending. So a pending entry that was deleted or trimmed is added as a
//! placeholder, which is removed again at the end.

use std::collections::BTreeSet;

use seawall_base::protocol::client::Value;

use super::reading::{Reader, Reading, Sink, texts};
use super::steps::{Result, Step, Stop};
use crate::copy::plan::BATCH_KEYS_MAX;
use crate::indexes::info::{member, text};

type Id = (u64, u64);

/// The steps for all groups, and the IDs that are pending in any of them.
#[derive(Default)]
struct Groups {
    steps: Vec<Step>,
    pending: BTreeSet<Id>,
}

/// The entries that were passed on so far.
#[derive(Default)]
struct Entries {
    count: u64,
    /// The placeholders that follow a real entry. The others are trimmed, which does not count as a deletion.
    deletions: Vec<Step>,
    last_placeholder: Id,
}

impl Reader<'_> {
    /// The groups are read first and the last ID last, so that all fits together even if entries are added meanwhile.
    pub fn stream(&mut self, sink: Sink<'_>) -> Result<Reading> {
        let Groups { steps, pending } = self.groups()?;
        // No other command makes a stream without entries.
        let (create, destroy): (&[&[u8]], &[&[u8]]) = (&[b"new", b"0", b"MKSTREAM"], &[b"new"]);
        sink(vec![Step::new("XGROUP CREATE", create), Step::new("XGROUP DESTROY", destroy)])?;
        let entries = self.entries(pending, sink)?;
        let info = self.ask("XINFO STREAM", &[])?;
        let (before, after) = self.expect("XINFO STREAM", id_steps(&info, entries.last_placeholder))?;
        sink(vec![before])?;
        let trim = Step::new("XTRIM", &[b"MAXLEN", entries.count.to_string().as_bytes()]);
        in_pages(steps.into_iter().chain(entries.deletions).chain([trim]).chain(after), sink)?;
        let has_producers =
            member(&info, "pids-tracked").and_then(Value::as_integer).is_some_and(|it| it > 0);
        Ok(Reading { has_producers, ..Reading::default() })
    }

    fn groups(&mut self) -> Result<Groups> {
        let (reply, mut groups) = (self.ask("XINFO GROUPS", &[])?, Groups::default());
        for info in self.expect("XINFO GROUPS", reply.as_values())? {
            let (name, last_id) =
                self.expect("XINFO GROUPS", text(info, "name").zip(text(info, "last-delivered-id")))?;
            let mut create = Step::new("XGROUP CREATE", &[&name, &last_id]);
            create
                .arguments
                .extend(text(info, "entries-read").into_iter().flat_map(|it| ["ENTRIESREAD".into(), it]));
            groups.steps.push(create);
            self.add_consumers(&name, &mut groups)?;
            self.add_pending(&name, &mut groups)?;
        }
        Ok(groups)
    }

    fn add_consumers(&mut self, group: &[u8], groups: &mut Groups) -> Result<()> {
        let reply = self.ask("XINFO CONSUMERS", &[group])?;
        for info in self.expect("XINFO CONSUMERS", reply.as_values())? {
            let name = self.expect("XINFO CONSUMERS", text(info, "name"))?;
            groups.steps.push(Step::new("XGROUP CREATECONSUMER", &[group, &name]));
        }
        Ok(())
    }

    fn add_pending(&mut self, group: &[u8], groups: &mut Groups) -> Result<()> {
        let mut start = b"-".to_vec();
        loop {
            let reply =
                self.ask("XPENDING", &[group, &start, b"+", BATCH_KEYS_MAX.to_string().as_bytes()])?;
            let rows = self.expect("XPENDING", reply.as_values())?;
            for row in rows {
                let (id, claim) = self.expect("XPENDING", claim_step(group, row))?;
                if claim.idle_ms < Some(0) {
                    return Err(Stop::Unsupported("a stream with entries that XNACK has given back".into()));
                }
                groups.steps.push(claim);
                groups.pending.insert(id);
                start = after(id);
            }
            if rows.len() < BATCH_KEYS_MAX || start.is_empty() {
                return Ok(());
            }
        }
    }

    fn entries(&mut self, mut pending: BTreeSet<Id>, sink: Sink<'_>) -> Result<Entries> {
        let (mut start, mut entries) = (b"-".to_vec(), Entries::default());
        loop {
            let wanted = self.page_elements;
            let reply = self.ask("XRANGE", &[&start, b"+", b"COUNT", wanted.to_string().as_bytes()])?;
            let (rows, mut page) = (self.expect("XRANGE", reply.as_values())?, Vec::new());
            for row in rows {
                let (id, step) = self.expect("XRANGE", entry_step(row))?;
                while let Some(earlier) = pending.first().copied().filter(|it| *it <= id) {
                    pending.remove(&earlier);
                    page.extend((earlier < id).then(|| entries.placeholder(earlier)));
                }
                page.push(step);
                (start, entries.count) = (after(id), entries.count + 1);
            }
            self.emit(page, sink)?;
            if rows.len() < wanted || start.is_empty() {
                in_pages(pending.into_iter().map(|id| entries.placeholder(id)), sink)?;
                return Ok(entries);
            }
        }
    }
}

impl Entries {
    fn placeholder(&mut self, id: Id) -> Step {
        self.last_placeholder = id;
        if self.count > 0 {
            self.deletions.push(Step::new("XDEL", &[&id_text(id)]));
        }
        Step::new("XADD", &[&id_text(id), b"", b""])
    }
}

fn in_pages(mut steps: impl Iterator<Item = Step>, sink: Sink<'_>) -> Result<()> {
    loop {
        match Vec::from_iter(steps.by_ref().take(BATCH_KEYS_MAX)) {
            page if page.is_empty() => return Ok(()),
            page => sink(page)?,
        }
    }
}

fn entry_step(row: &Value) -> Option<(Id, Step)> {
    let [id, fields] = row.as_values()? else { return None };
    let id = id.as_bytes()?;
    Some((parse_id(id)?, Step::new("XADD", &[vec![id], texts(fields)?].concat())))
}

fn claim_step(group: &[u8], row: &Value) -> Option<(Id, Step)> {
    let [id, consumer, idle_ms, deliveries] = row.as_values()? else { return None };
    let (id, deliveries) = (id.as_bytes()?, deliveries.as_integer()?.to_string());
    let arguments =
        [group, consumer.as_bytes()?, b"0", id, b"RETRYCOUNT", deliveries.as_bytes(), b"FORCE", b"JUSTID"];
    Some((parse_id(id)?, Step { idle_ms: Some(idle_ms.as_integer()?), ..Step::new("XCLAIM", &arguments) }))
}

/// The XSETID that comes before the groups, and those that come after the placeholders are removed. The source's last ID
/// and greatest deleted ID may have been lowered below a pending entry, and XSETID refuses that while its placeholder
/// exists or counts as deleted.
fn id_steps(info: &Value, last_placeholder: Id) -> Option<(Step, Vec<Step>)> {
    let id = |name| parse_id(&text(info, name)?);
    let (last, added) = (id("last-generated-id")?, text(info, "entries-added")?);
    // Redis 7.0 lets the last ID go below the greatest deleted one.
    let deleted = id("max-deleted-entry-id")?.min(last);
    let set = |last, deleted| {
        Step::new("XSETID", &[&id_text(last), b"ENTRIESADDED", &added, b"MAXDELETEDID", &id_text(deleted)])
    };
    let highest = last.max(last_placeholder);
    let after =
        if last_placeholder > deleted { vec![set(highest, deleted), set(last, deleted)] } else { Vec::new() };
    Some((set(highest, deleted), after))
}

fn parse_id(text: &[u8]) -> Option<Id> {
    let (time, sequence) = str::from_utf8(text).ok()?.split_once('-')?;
    Some((time.parse().ok()?, sequence.parse().ok()?))
}

fn id_text((time, sequence): Id) -> Vec<u8> {
    format!("{time}-{sequence}").into()
}

/// The start of a range behind this ID. It is empty if no ID can follow.
fn after(id: Id) -> Vec<u8> {
    if id == (u64::MAX, u64::MAX) { Vec::new() } else { [b"(".to_vec(), id_text(id)].concat() }
}
