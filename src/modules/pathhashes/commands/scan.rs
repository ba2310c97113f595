//! Going through the paths, or through the fields at one path, page by page.

use std::ops::Range;

use seawall_base::protocol::reply::Reply;
use seawall_base::text::Glob;
use seawall_base::work::Work;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READING, at_least};
use super::reading::{Walk, answer, clone_value, slice, spend};
use crate::paths::PathHash;

const INVALID_CURSOR: Failure = Failure::fixed("ERR invalid cursor");
const DEFAULT_COUNT: usize = 10;
/// A cursor of PHPATHSCAN is this, and then the last path of its page in hexadecimal.
const CURSOR_START: &str = "1:";

/// Parses COUNT and the option `filter` from argument `first` on. Each may come once.
fn options<'a>(call: &Call<'a>, first: usize, filter: &str) -> Result<(usize, Option<&'a [u8]>), Failure> {
    let (mut count, mut text) = (None, None);
    for i in (first..call.len()).step_by(2) {
        if call.arg_is(i, "count") && count.is_none() {
            count = Some(at_least(call, i + 1, 1)?);
        } else if call.arg_is(i, filter) && text.is_none() && i + 1 < call.len() {
            text = Some(call.arg(i + 1));
        } else {
            return Err(Failure::SYNTAX);
        }
    }
    Ok((count.unwrap_or(DEFAULT_COUNT), text))
}

pub const PHSCAN: Command = Command {
    name: "phscan",
    arity: -4,
    summary: "Goes through the fields and values at a path of a path hash.",
    complexity: "O(log N + M) with the count",
    syntax: "key path cursor [MATCH pattern] [COUNT count]",
    handler: phscan,
    ..READING
};

fn phscan(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = str::from_utf8(call.arg(3)).ok().and_then(|it| it.parse().ok()).ok_or(INVALID_CURSOR)?;
    let (mut count, pattern) = options(call, 4, "match")?;
    let (key, path, glob) = (call.key(1), call.arg(2), pattern.and_then(Glob::of_scan));
    let (hash, reply) = call.read_as::<PathHash>(&key)?;
    let (mut texts, mut work) = (Vec::new(), slice());
    // COUNT is only a hint, so a page ends with its slice.
    let next = hash.and_then(|hash| hash.fields(path)).map_or(0, |fields| {
        fields.scan(cursor, &mut |(name, value)| {
            if glob.as_ref().is_none_or(|glob| glob.matches(name)) {
                texts.extend([name, value]);
            }
            count = count.saturating_sub(1);
            spend(&mut work, name.len() + value.len()) && count > 0
        })
    });
    reply.array(2);
    reply.bulk_integer(next as i64);
    reply.array(texts.len());
    texts.into_iter().for_each(|text| reply.bulk(text));
    Ok(())
}

pub const PHPATHSCAN: Command = Command {
    name: "phpathscan",
    arity: -3,
    summary: "Goes through the paths of a path hash in the order of their bytes.",
    complexity: "O(log N + M) with the count",
    syntax: "key cursor:string [PREFIX prefix] [COUNT count]",
    handler: phpathscan,
    ..READING
};

fn phpathscan(call: &mut Call<'_>) -> Result<(), Failure> {
    let (count, prefix) = options(call, 3, "prefix")?;
    let (last, prefix) = (last_path(call.arg(2))?, prefix.unwrap_or_default());
    if last.as_ref().is_some_and(|last| !last.starts_with(prefix)) {
        return Err(Failure::fixed("ERR cursor does not belong to the requested prefix"));
    }
    let hash = clone_value(call)?;
    let all = hash.ranks_with(prefix);
    let start = last.map_or(all.start, |last| hash.count_up_to(&last));
    let end = all.end.min(start.saturating_add(count));
    answer(call, hash, Paths { ranks: start..end, has_more: end < all.end, has_begun: false });
    Ok(())
}

/// The path after which a cursor goes on; `None` at the beginning.
fn last_path(cursor: &[u8]) -> Result<Option<Vec<u8>>, Failure> {
    if cursor == b"0" {
        return Ok(None);
    }
    let path = cursor.strip_prefix(CURSOR_START.as_bytes()).and_then(|digits| hex::decode(digits).ok());
    path.map(Some).ok_or(INVALID_CURSOR)
}

/// Writes a cursor, and the paths of these ranks.
#[derive(Debug)]
struct Paths {
    ranks: Range<usize>,
    has_more: bool,
    has_begun: bool,
}

impl Walk for Paths {
    fn step(&mut self, hash: &PathHash, work: &mut Work, reply: &mut Reply<'_>) -> bool {
        if !std::mem::replace(&mut self.has_begun, true) {
            let last =
                self.ranks.clone().next_back().filter(|_| self.has_more).and_then(|it| hash.records.get(it));
            let cursor = last.map_or("0".into(), |last| CURSOR_START.to_owned() + &hex::encode(&last.path));
            reply.array(2);
            reply.bulk(cursor.as_bytes());
            reply.array(self.ranks.len());
        }
        for record in hash.records.iter_from(self.ranks.start).take(self.ranks.len()) {
            reply.bulk(&record.path);
            self.ranks.start += 1;
            if !spend(work, record.path.len()) {
                break;
            }
        }
        self.ranks.is_empty()
    }
}
