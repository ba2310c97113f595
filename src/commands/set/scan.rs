//! SSCAN: iterates over the members of a set.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::Glob;
use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::Item;
use seawall_data::keyspace::set::Live;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::proxy::CursorTag;
use seawall_engine::{Call, Failure};

use super::value::{answer, read};
use crate::generic::scan::parse_cursor;

pub(super) const SSCAN: Command = Command {
    name: "sscan",
    arity: -3,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    categories: &[Category::Set],
    group: Group::Set,
    since: "2.8.0",
    summary: "Returns the members of a set in batches, with a cursor for the next call.",
    complexity: "O(1) for each call, O(N) for a complete iteration",
    syntax: "key cursor [MATCH pattern] [COUNT count]",
    tips: &["nondeterministic_output"],
    handler: sscan,
    ..Command::DEFAULT
};

/// SSCAN visits at most this many buckets for each member of its COUNT. This bounds a call on a sparse table.
const BUCKETS_PER_MEMBER: u64 = 10;

/// The options of SSCAN.
struct Wish<'a> {
    pattern: Option<Glob<'a>>,
    count: u64,
}

impl<'a> Wish<'a> {
    fn parse(request: seawall_base::protocol::request::Request<'a>) -> Result<Wish<'a>, Failure> {
        let mut wish = Wish { pattern: None, count: 10 };
        let mut i = 3;
        while i < request.len() {
            let (word, value) = (request.arg(i), request.get(i + 1));
            match value {
                Some(count) if word.eq_ignore_ascii_case(b"count") => {
                    let count = parse_i64(count).ok_or(Failure::NOT_INTEGER)?;
                    wish.count =
                        u64::try_from(count).ok().filter(|count| *count > 0).ok_or(Failure::SYNTAX)?;
                }
                Some(pattern) if word.eq_ignore_ascii_case(b"match") => wish.pattern = Glob::of_scan(pattern),
                _ if word.eq_ignore_ascii_case(b"novalues") => {
                    return Err(Failure::fixed("ERR NOVALUES option can only be used in HSCAN"));
                }
                _ => return Err(Failure::SYNTAX),
            }
            i += 2;
        }
        Ok(wish)
    }

    fn admits(&self, member: Item<'_>) -> bool {
        self.pattern.as_ref().is_none_or(|pattern| pattern.matches(member.text(&mut itoa::Buffer::new())))
    }
}

fn sscan(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = parse_cursor(call.arg(2)).ok_or(Failure::fixed("ERR invalid cursor"))?;
    let (key, request, tag) = (call.key(1), call.request, call.cursor_tag());
    let (set, reply) = read(call, &key)?;
    // As in Redis, the options are not checked if the key does not exist.
    let Some(set) = set else {
        reply.array(2);
        reply.bulk(b"0");
        reply.array(0);
        return Ok(());
    };
    show(reply, set, (tag.position(cursor), tag), &Wish::parse(request)?);
    Ok(())
}

/// Writes the next cursor and the members that were found.
fn show(reply: &mut Reply<'_>, set: Live<'_>, (mut cursor, tag): (u64, CursorTag), wish: &Wish<'_>) {
    let (mut bulks, mut shown, mut visited) = (Vec::new(), 0, 0);
    let mut buckets_left = wish.count.saturating_mul(BUCKETS_PER_MEMBER);
    loop {
        cursor = set.scan(cursor, |member| {
            visited += 1;
            if wish.admits(member) {
                answer(&mut Reply::new(&mut bulks, reply.version()), member);
                shown += 1;
            }
        });
        buckets_left -= 1;
        if cursor == 0 || buckets_left == 0 || visited >= wish.count {
            break;
        }
    }
    reply.array(2);
    reply.bulk(itoa::Buffer::new().format(tag.cursor(cursor)).as_bytes());
    reply.array(shown);
    reply.raw(&bulks);
}
