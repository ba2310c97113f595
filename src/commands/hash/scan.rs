//! HSCAN: iterates over the fields of a hash.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::Glob;
use seawall_data::keyspace::{Field, Hash};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

use super::lookup::peek;
use super::reply::write;
use crate::generic::scan::parse_cursor;

pub(super) const HSCAN: Command = Command {
    name: "hscan",
    arity: -3,
    group: Group::Hash,
    categories: &[Category::Hash],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "2.8.0",
    summary: "Returns the fields of a hash in batches, with a cursor for the next call.",
    complexity: "O(1) for each call, O(N) for a complete iteration",
    syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
    tips: &["nondeterministic_output"],
    handler: hscan,
    ..Command::DEFAULT
};

/// HSCAN visits at most this many buckets for each field of its COUNT. This bounds a call on a sparse table.
const BUCKETS_PER_FIELD: u64 = 10;

/// The options of HSCAN: which fields it returns, and how many it looks at.
struct Options<'a> {
    pattern: Option<Glob<'a>>,
    count: u64,
    values: bool,
}

impl<'a> Options<'a> {
    fn parse(call: &Call<'a>) -> Result<Options<'a>, Failure> {
        let mut options = Options { pattern: None, count: 10, values: true };
        let mut i = 3;
        while i < call.len() {
            let has_argument = i + 1 < call.len();
            if call.arg_is(i, "count") && has_argument {
                let count = call.integer(i + 1)?;
                options.count = u64::try_from(count).ok().filter(|n| *n > 0).ok_or(Failure::SYNTAX)?;
                i += 2;
            } else if call.arg_is(i, "match") && has_argument {
                options.pattern = Glob::of_scan(call.arg(i + 1));
                i += 2;
            } else if call.arg_is(i, "novalues") {
                options.values = false;
                i += 1;
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(options)
    }
}

/// The result of one HSCAN call, already encoded as reply elements.
struct Page {
    bulks: Vec<u8>,
    shown: usize,
    visited: u64,
}

impl Page {
    fn visit(&mut self, field: Field<'_>, options: &Options<'_>, reply: &Reply<'_>) {
        self.visited += 1;
        let admitted = options
            .pattern
            .as_ref()
            .is_none_or(|pattern| pattern.matches(field.name.text(&mut itoa::Buffer::new())));
        if !admitted {
            return;
        }
        let mut out = Reply::new(&mut self.bulks, reply.version());
        write(&mut out, field.name);
        if options.values {
            write(&mut out, field.value);
        }
        self.shown += 1 + usize::from(options.values);
    }
}

fn hscan(call: &mut Call<'_>) -> Result<(), Failure> {
    let tag = call.cursor_tag();
    let mut cursor = tag.position(parse_cursor(call.arg(2)).ok_or(Failure::fixed("ERR invalid cursor"))?);
    let (key, now_ms) = (call.key(1), call.now.wall.millis());
    // As in Redis, the options are not checked if the key does not exist.
    let options = match peek(call, &key)? {
        Some(_) => Options::parse(call)?,
        None => Options { pattern: None, count: 1, values: true },
    };
    let (hash, reply) = call.read_as::<Hash>(&key)?;
    let mut page = Page { bulks: Vec::new(), shown: 0, visited: 0 };
    let mut buckets_left = options.count.saturating_mul(BUCKETS_PER_FIELD);
    loop {
        cursor = hash.map_or(0, |hash| hash.scan(cursor, now_ms, |field| page.visit(field, &options, reply)));
        buckets_left -= 1;
        if cursor == 0 || buckets_left == 0 || page.visited >= options.count {
            break;
        }
    }
    reply.array(2);
    reply.bulk(itoa::Buffer::new().format(tag.cursor(cursor)).as_bytes());
    reply.array(page.shown);
    reply.raw(&page.bulks);
    Ok(())
}
