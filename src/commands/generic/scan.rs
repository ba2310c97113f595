//! SCAN, KEYS and RANDOMKEY.

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::Glob;
use seawall_data::flex::type_name;
use seawall_data::keyspace::{Database, EntryRef, hash_slot};
use seawall_engine::command::{Category, Command, Flag, Group, ValueUse};
use seawall_engine::{Call, Failure, LookupFlags};
use seawall_ha::cluster::SlotSet;

const BASE: Command = Command {
    group: Group::Generic,
    categories: &[Category::Keyspace],
    flags: &[Flag::ReadOnly],
    ..Command::DEFAULT
};

pub(super) const SCAN: Command = Command {
    name: "scan",
    arity: -2,
    since: "2.8.0",
    summary: "Returns the keys of the database in batches, with a cursor for the next call.",
    complexity: "O(1) for each call, O(N) for a complete iteration",
    syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
    tips: &["nondeterministic_output", "request_policy:special", "response_policy:special"],
    handler: scan,
    ..BASE
};

/// SCAN visits at most this many buckets for each key of its COUNT. This bounds a call on a sparse table.
const BUCKETS_PER_KEY: u64 = 10;

/// The options of SCAN: which keys it returns, and how many it looks at.
pub(crate) struct Filter<'a> {
    pub pattern: Option<Glob<'a>>,
    pub type_name: Option<&'a [u8]>,
    count: u64,
    /// Slots that are being imported.
    hidden: Option<Box<SlotSet>>,
}

impl<'a> Filter<'a> {
    /// `other` gets the position of each further option. A value follows it.
    pub fn parse(
        call: &Call<'a>,
        mut other: impl FnMut(usize) -> Result<(), Failure>,
    ) -> Result<Filter<'a>, Failure> {
        let mut filter = Filter {
            pattern: None,
            type_name: None,
            count: 10,
            hidden: call.engine.hidden_slots().map(Box::new),
        };
        for i in (2..call.len()).step_by(2) {
            if i + 1 == call.len() {
                return Err(Failure::SYNTAX);
            }
            if call.arg_is(i, "count") {
                filter.count = positive(call.integer(i + 1)?)?;
            } else if call.arg_is(i, "match") {
                filter.pattern = Glob::of_scan(call.arg(i + 1));
            } else if call.arg_is(i, "type") {
                filter.type_name = Some(call.arg(i + 1));
            } else {
                other(i)?;
            }
        }
        Ok(filter)
    }

    fn admits(&self, entry: EntryRef<'_>) -> bool {
        self.pattern.as_ref().is_none_or(|pattern| pattern.matches(entry.key()))
            && self.hidden.as_ref().is_none_or(|slots| !slots.contains(hash_slot(entry.key())))
            && self.type_name.is_none_or(|name| name.eq_ignore_ascii_case(type_name(entry).as_bytes()))
    }
}

fn positive(count: i64) -> Result<u64, Failure> {
    u64::try_from(count).ok().filter(|count| *count > 0).ok_or(Failure::SYNTAX)
}

/// The result of one SCAN call, already encoded as reply elements.
pub(crate) struct Page<'a> {
    filter: &'a Filter<'a>,
    now_ms: i64,
    /// The encoded elements of the reply's array.
    bulks: Vec<u8>,
    shown: usize,
    visited: u64,
    buckets_left: u64,
    /// Expired keys that the scan came across. They are removed after it.
    due: Vec<Vec<u8>>,
}

impl<'a> Page<'a> {
    pub fn new(filter: &'a Filter<'a>, call: &Call<'_>) -> Page<'a> {
        let (now_ms, buckets_left) = (call.now.wall.millis(), filter.count.saturating_mul(BUCKETS_PER_KEY));
        Page { filter, now_ms, bulks: Vec::new(), shown: 0, visited: 0, buckets_left, due: Vec::new() }
    }

    /// Returns the database's next cursor.
    pub fn add_bucket(&mut self, database: &Database, cursor: u64) -> u64 {
        self.buckets_left -= 1;
        database.scan(cursor, |entry| self.visit(entry))
    }

    pub fn is_full(&self) -> bool {
        self.buckets_left == 0 || self.visited >= self.filter.count
    }

    /// The size of the keys in the reply.
    pub fn bytes(&self) -> usize {
        self.bulks.len()
    }

    pub fn reply(self, call: &mut Call<'_>, cursor: &str) {
        remove_due(call, &self.due);
        call.reply.array(2);
        call.reply.bulk(cursor.as_bytes());
        call.reply.array(self.shown);
        call.reply.raw(&self.bulks);
    }

    fn visit(&mut self, entry: EntryRef<'_>) {
        self.visited += 1;
        if !self.filter.admits(entry) {
            return;
        }
        if is_due(entry, self.now_ms) {
            return self.due.push(entry.key().to_vec());
        }
        Reply::new(&mut self.bulks, Version::Resp2).bulk(entry.key());
        self.shown += 1;
    }
}

fn is_due(entry: EntryRef<'_>, now_ms: i64) -> bool {
    entry.expiry().is_some_and(|expiry_ms| expiry_ms < now_ms)
}

fn scan(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = parse_cursor(call.arg(1)).ok_or(Failure::fixed("ERR invalid cursor"))?;
    let filter = Filter::parse(call, |_| Err(Failure::SYNTAX))?;
    let mut page = Page::new(&filter, call);
    let next = if call.scans_cluster() {
        scan_slots(call, &mut page, cursor)?
    } else {
        scan_database(call, &mut page, cursor)
    };
    page.reply(call, itoa::Buffer::new().format(next));
    Ok(())
}

fn scan_database(call: &mut Call<'_>, page: &mut Page<'_>, cursor: u64) -> u64 {
    let tag = call.cursor_tag();
    let mut position = tag.position(cursor);
    loop {
        position = page.add_bucket(call.db(), position);
        if position == 0 || page.is_full() {
            return tag.cursor(position);
        }
    }
}

/// For a client of a proxy, which sends a cursor to the owner of the slot in its lowest bits. So the walk goes through all
/// slots in order, and misses no key of a slot that moves.
fn scan_slots(call: &mut Call<'_>, page: &mut Page<'_>, cursor: u64) -> Result<u64, Failure> {
    const SLOTS: u64 = SLOT_COUNT as u64;
    let (tag, first) = (call.cursor_tag(), cursor % SLOTS);
    if !call.engine.strong.serves(first as u16) {
        return Err(Failure::new(format!("MOVED {first}")));
    }
    let mut at = tag.position(cursor / SLOTS) * SLOTS + first;
    loop {
        let next = page.add_bucket(call.db(), at);
        let passed = at % SLOTS + 1..=if next == 0 { SLOTS - 1 } else { next % SLOTS };
        if let Some(elsewhere) = passed.into_iter().find(|slot| !call.engine.strong.serves(*slot as u16)) {
            return Ok(elsewhere);
        } else if next == 0 || page.is_full() {
            return Ok(tag.cursor(next / SLOTS) * SLOTS + next % SLOTS);
        }
        at = next;
    }
}

fn remove_due(call: &mut Call<'_>, due: &[Vec<u8>]) {
    let (db, now) = (call.db_index(), call.now);
    for key in due {
        let key = call.key_named(key);
        call.engine.expire_if_due(db, &key, now);
    }
}

/// Parses a cursor like newer servers, which use C's `strtoull`: spaces and a sign may precede the number,
/// and nothing may follow it.
pub(crate) fn parse_cursor(text: &[u8]) -> Option<u64> {
    let text = text.trim_ascii_start();
    let (negative, digits) = match text {
        [b'-', digits @ ..] => (true, digits),
        [b'+', digits @ ..] => (false, digits),
        digits => (false, digits),
    };
    if digits.is_empty() {
        return None;
    }
    let digit = |byte: &u8| byte.is_ascii_digit().then(|| u64::from(byte - b'0'));
    let value =
        digits.iter().try_fold(0u64, |value, byte| value.checked_mul(10)?.checked_add(digit(byte)?))?;
    (!negative || value == 0).then_some(value)
}

pub(super) const KEYS: Command = Command {
    name: "keys",
    arity: 2,
    categories: &[Category::Keyspace, Category::Dangerous],
    summary: "Returns all keys that match a pattern.",
    complexity: "O(N) with the number of keys",
    syntax: "pattern",
    tips: &["request_policy:all_shards", "nondeterministic_output_order"],
    handler: keys,
    ..BASE
};

fn keys(call: &mut Call<'_>) -> Result<(), Failure> {
    let filter = Filter {
        pattern: Glob::of_scan(call.arg(1)),
        type_name: None,
        count: u64::MAX,
        hidden: call.engine.hidden_slots().map(Box::new),
    };
    let now_ms = call.now.wall.millis();
    let (database, reply) = call.database_and_reply();
    let (mark, mut shown, mut cursor) = (reply.deferred_array(), 0, 0);
    loop {
        cursor = database.scan(cursor, |entry| {
            if filter.admits(entry) && !is_due(entry, now_ms) {
                reply.bulk(entry.key());
                shown += 1;
            }
        });
        if cursor == 0 {
            break;
        }
    }
    call.reply.close(mark, shown);
    Ok(())
}

pub(super) const RANDOMKEY: Command = Command {
    name: "randomkey",
    arity: 1,
    value_use: ValueUse::Never,
    summary: "Returns a random key of the database.",
    tips: &["request_policy:all_shards", "response_policy:special", "nondeterministic_output"],
    handler: randomkey,
    ..BASE
};

/// RANDOMKEY gives up after this many draws of expired keys that are only hidden, as at a replica and during a pause.
const HIDDEN_DRAWS_MAX: usize = 100;

fn randomkey(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut draws_left = HIDDEN_DRAWS_MAX;
    // Each draw succeeds, removes an expired key or is counted, so the loop ends.
    while let Some(key) = random_visible_key(call).filter(|_| draws_left > 0) {
        let key = call.key_named(&key);
        if call.lookup(&key, LookupFlags::NONE).0.is_some() {
            call.reply.bulk(key.bytes);
            return Ok(());
        }
        draws_left -= usize::from(call.db().get(&key).is_some());
    }
    call.reply.null();
    Ok(())
}

/// A random key. If that is in a slot that is being imported, the first key of another slot takes its place.
fn random_visible_key(call: &mut Call<'_>) -> Option<Vec<u8>> {
    let key = call.random_key()?;
    let Some(hidden) = call.engine.hidden_slots().filter(|slots| slots.contains(hash_slot(&key))) else {
        return Some(key);
    };
    let (database, mut key) = (call.db(), None);
    let slot = database.slots_with_keys().find(|slot| !hidden.contains(*slot))?;
    database.slot_keys(slot, 1, |entry| key = Some(entry.key().to_vec()));
    key
}

#[cfg(test)]
mod tests {
    use super::parse_cursor;

    #[test]
    fn cursors_are_read_as_newer_servers_do() {
        for (text, cursor) in [("17", 17), ("+5", 5), ("05", 5), (" 1", 1), ("-0", 0)] {
            assert_eq!(parse_cursor(text.as_bytes()), Some(cursor), "{text:?}");
        }
        assert_eq!(parse_cursor(b"18446744073709551615"), Some(u64::MAX));
        for text in ["", "-1", "18446744073709551616", "1 ", "1x", "-", "+", "--1"] {
            assert_eq!(parse_cursor(text.as_bytes()), None, "{text:?}");
        }
    }
}
