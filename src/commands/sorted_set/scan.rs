//! ZSCAN: iterates over the elements of a sorted set.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::DoubleText;
use seawall_base::text::Glob;
use seawall_data::keyspace::{SortedSet, SortedSetRef};
use seawall_data::types::sorted_set::Element;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

use crate::generic::parse_cursor;

pub(super) const ZSCAN: Command = Command {
    name: "zscan",
    arity: -3,
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "2.8.0",
    summary: "Returns the members of a sorted set in batches, with a cursor for the next call.",
    complexity: "O(1) for each call, O(N) for a complete iteration",
    syntax: "key cursor [MATCH pattern] [COUNT count] [NOSCORES]",
    tips: &["nondeterministic_output"],
    handler: zscan,
    ..Command::DEFAULT
};

/// ZSCAN visits at most this many buckets for each element of its COUNT. This bounds a call on a sparse
/// table.
const BUCKETS_PER_ELEMENT: u64 = 10;

/// The options of ZSCAN: which elements it returns, and how many it looks at.
struct Options<'a> {
    pattern: Option<Glob<'a>>,
    count: u64,
    scores: bool,
}

impl<'a> Options<'a> {
    fn parse(call: &Call<'a>) -> Result<Options<'a>, Failure> {
        let mut options = Options { pattern: None, count: 10, scores: true };
        let mut i = 3;
        while i < call.len() {
            let has_value = i + 1 < call.len();
            if call.arg_is(i, "count") && has_value {
                let count = call.integer(i + 1)?;
                options.count =
                    u64::try_from(count).ok().filter(|count| *count > 0).ok_or(Failure::SYNTAX)?;
                i += 2;
            } else if call.arg_is(i, "match") && has_value {
                options.pattern = Glob::of_scan(call.arg(i + 1));
                i += 2;
            } else if call.arg_is(i, "noscores") {
                options.scores = false;
                i += 1;
            } else if call.arg_is(i, "novalues") {
                return Err(Failure::fixed("ERR NOVALUES option can only be used in HSCAN"));
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(options)
    }
}

fn zscan(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = parse_cursor(call.arg(2)).ok_or(Failure::fixed("ERR invalid cursor"))?;
    let (key, tag) = (call.key(1), call.cursor_tag());
    // As in Redis, errors in the options count only if the key exists. They are parsed here because `call` is
    // borrowed afterwards.
    let options = Options::parse(call);
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    let Some(set) = set else {
        reply.array(2);
        reply.bulk(b"0");
        reply.array(0);
        return Ok(());
    };
    let mut page = Page { options: options?, bulks: Vec::new(), shown: 0, visited: 0 };
    let cursor = tag.cursor(page.fill(set, tag.position(cursor)));
    reply.array(2);
    reply.bulk(itoa::Buffer::new().format(cursor).as_bytes());
    reply.array(page.shown);
    reply.raw(&page.bulks);
    Ok(())
}

/// The result of one ZSCAN call, already encoded as reply elements.
struct Page<'a> {
    options: Options<'a>,
    bulks: Vec<u8>,
    /// The number of bulk strings in `bulks`.
    shown: usize,
    visited: u64,
}

impl Page<'_> {
    /// Collects elements until enough were looked at. Returns the next cursor.
    fn fill(&mut self, set: SortedSetRef<'_>, mut cursor: u64) -> u64 {
        let mut buckets_left = self.options.count.saturating_mul(BUCKETS_PER_ELEMENT);
        loop {
            cursor = set.scan(cursor, |element| self.visit(element));
            buckets_left -= 1;
            if cursor == 0 || buckets_left == 0 || self.visited >= self.options.count {
                return cursor;
            }
        }
    }

    fn visit(&mut self, element: Element<'_>) {
        self.visited += 1;
        let mut digits = itoa::Buffer::new();
        let member = element.member.text(&mut digits);
        if self.options.pattern.as_ref().is_some_and(|pattern| !pattern.matches(member)) {
            return;
        }
        // In this reply scores are bulk strings, also in RESP3.
        let mut reply = Reply::new(&mut self.bulks, Default::default());
        reply.bulk(member);
        self.shown += 1;
        if self.options.scores {
            reply.bulk(&DoubleText::of(element.score));
            self.shown += 1;
        }
    }
}
