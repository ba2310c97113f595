//! XDELEX and XACKDEL: they delete entries, and the caller chooses how references from consumer groups are
//! treated.
//!
//! Both are propagated as XACK and XDEL, which every server version knows.

use seawall_data::types::stream::{References, Removal, Removed, Stream, StreamId};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{DELETE, RW, UPDATE};
use seawall_engine::{Call, Class, Failure, LookupFlags};

use super::effects::{propagate_removed, record_removed};
use super::trim::{first_spared, references};
use super::{ids, write};

const BASE: Command = Command {
    flags: &[Flag::Write, Flag::Fast],
    since: "8.2.0",
    complexity: "O(1) for each ID, and more if consumer groups are checked",
    ..super::base::BASE
};

pub(super) const XDELEX: Command = Command {
    name: "xdelex",
    arity: -5,
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    summary: "Deletes entries of a stream, with a choice of what happens to their references in consumer groups.",
    syntax: "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
    handler: xdelex,
    ..BASE
};

pub(super) const XACKDEL: Command = Command {
    name: "xackdel",
    arity: -6,
    keys: &[KeySpec::one(1, &[RW, UPDATE, DELETE])],
    summary: "Acknowledges entries in a consumer group and deletes them from the stream.",
    syntax: "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
    handler: xackdel,
    ..BASE
};

/// The options of both commands.
struct Options {
    references: References,
    /// The range of arguments with IDs.
    ids: std::ops::Range<usize>,
}

impl Options {
    /// Parses the options from argument `i` on. As in Redis, the last IDS counts if there are several.
    fn parse(call: &Call<'_>, mut i: usize) -> Result<Options, Failure> {
        let (mut given, mut ids) = (None, None);
        while i < call.len() {
            if let Some(references) = references(call, i).filter(|_| given.is_none()) {
                given = Some(references);
                i += 1;
            } else if call.arg_is(i, "ids") && i + 2 < call.len() {
                let range = ids_behind(call, i)?;
                i = range.end;
                ids = Some(range);
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(Options { references: given.unwrap_or_default(), ids: ids.ok_or(Failure::SYNTAX)? })
    }

    /// Removes an entry, unless it is `spared` or follows that.
    fn remove(
        &self,
        stream: &mut Stream,
        id: StreamId,
        spared: Option<StreamId>,
        removed: &mut Removed,
    ) -> Removal {
        match spared {
            Some(first) if id >= first && stream.log().contains(id) => Removal::Referenced,
            _ => stream.remove(id, self.references, removed),
        }
    }

    /// Parses all IDs. This comes first, so that a request with an invalid one changes nothing.
    fn ids(&self, call: &Call<'_>) -> Result<Vec<StreamId>, Failure> {
        self.ids.clone().map(|i| ids::id(call.arg(i))).collect()
    }
}

/// The range of arguments with IDs that follow IDS at argument `i`.
fn ids_behind(call: &Call<'_>, i: usize) -> Result<std::ops::Range<usize>, Failure> {
    let count = call.integer(i + 1).ok().filter(|count| (1..=i64::from(i32::MAX)).contains(count));
    let count = count.ok_or(Failure::fixed("ERR Number of IDs must be a positive integer"))? as usize;
    if count > call.len() - i - 2 {
        return Err(Failure::fixed("ERR The `numids` parameter must match the number of arguments"));
    }
    Ok(i + 2..i + 2 + count)
}

fn xdelex(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call, 2)?;
    let spared = first_spared(call, &call.key(1), options.references);
    run(call, &options, |stream, id, removed| Some(options.remove(stream, id, spared, removed)))
}

fn xackdel(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call, 3)?;
    let group = call.arg(2);
    call.lookup(&call.key(1), LookupFlags::COUNT | LookupFlags::KEYMISS);
    let spared = first_spared(call, &call.key(1), options.references);
    run(call, &options, |stream, id, removed| {
        if !stream.edit_group(group)?.acknowledge(id) {
            return None;
        }
        removed.references.entry(group.into()).or_default().push(id);
        let removal = options.remove(stream, id, spared, removed);
        // The entry was acknowledged, so the result is success even if the entry was already deleted.
        Some(if removal == Removal::Missing { Removal::Done } else { removal })
    })
}

/// Runs `each` for every ID and replies with one number for each: -1 if there was nothing to do, 1 if the
/// entry is deleted, 2 if a group still refers to it.
fn run(
    call: &mut Call<'_>,
    options: &Options,
    mut each: impl FnMut(&mut Stream, StreamId, &mut Removed) -> Option<Removal>,
) -> Result<(), Failure> {
    let (key, ids) = (call.key(1), options.ids(call));
    call.check_not_feed(&key)?;
    let edited = call.edit(&key, |stream: &mut Stream, around| {
        let (ids, mut removed) = (ids?, Removed::default());
        around.reply.array(ids.len());
        for id in ids {
            around.reply.integer(match each(stream, id, &mut removed) {
                None | Some(Removal::Missing) => -1,
                Some(Removal::Done) => 1,
                Some(Removal::Referenced) => 2,
            });
        }
        Ok(removed)
    })?;
    let Some(edited) = edited else {
        write::same(&mut call.reply, options.ids.len(), -1);
        return Ok(());
    };
    let removed = edited.result?;
    record_removed(call, &key, &removed);
    let acknowledged: usize = removed.references.values().map(Vec::len).sum();
    call.engine.changes += acknowledged as u64;
    if !removed.entries.is_empty() {
        call.changed(Class::Stream, "xdel", &key);
        call.engine.changes += removed.entries.len() as u64 - 1;
    }
    propagate_removed(call, &key, &removed);
    Ok(())
}
