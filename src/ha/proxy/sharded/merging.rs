//! Makes one reply of those that several shards have given.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::parse_i64;

use super::route::Piece;
use crate::proxy::relay::Loss;

/// How the replies to the parts of a request become one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Merge {
    /// How that is done if no part has failed.
    pub rule: Rule,
    /// The request changes data. An error would then deny the parts that have succeeded.
    pub writes: bool,
}

/// What the reply to the whole request is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rule {
    /// The elements of all replies, in the order of their keys (MGET).
    Values,
    /// The sum (DEL).
    Sum,
    /// The reply that all have given (MSET).
    Same,
    /// The elements of all replies (KEYS).
    Joined,
    /// For each place, 1 if all have 1 there (SCRIPT EXISTS).
    Everywhere,
    /// Any that is neither an error nor a null (RANDOMKEY, SCRIPT KILL).
    Any,
}

impl Merge {
    /// Appends the reply. `number` chooses among equal ones.
    pub(super) fn write(
        self,
        replies: &[&[u8]],
        pieces: &[Piece],
        number: u64,
        out: &mut Vec<u8>,
    ) -> Result<(), Loss> {
        let (errors, others): (Vec<&[u8]>, Vec<&[u8]>) =
            replies.iter().partition(|reply| reply.starts_with(b"-"));
        match errors.first() {
            _ if self.rule == Rule::Any => out.extend_from_slice(any(&others, &errors, number)),
            Some(_) if self.writes && !others.is_empty() => return Err(Loss::Partial),
            Some(error) => out.extend_from_slice(error),
            None => self.rule.write(replies, pieces, &mut Reply::new(out, Version::Resp2)),
        }
        Ok(())
    }
}

fn any<'a>(others: &[&'a [u8]], errors: &[&'a [u8]], number: u64) -> &'a [u8] {
    let values = Vec::from_iter(others.iter().filter(|it| !it.starts_with(b"_") && !it.starts_with(b"$-")));
    let chosen = values.get(number as usize % values.len().max(1)).copied();
    // A shard without a running script has less to say than one whose script cannot be stopped.
    let error = errors.iter().min_by_key(|error| error.starts_with(b"-NOTBUSY"));
    chosen.or(others.first()).or(error).copied().unwrap_or_default()
}

impl Rule {
    fn write(self, replies: &[&[u8]], pieces: &[Piece], out: &mut Reply<'_>) {
        match self {
            Rule::Sum => {
                out.integer(replies.iter().filter_map(|reply| head(reply)?.0).fold(0, i64::saturating_add))
            }
            Rule::Same | Rule::Any => out.raw(replies.first().copied().unwrap_or_default()),
            Rule::Values => write_array(&in_order_of_keys(replies, pieces), out),
            Rule::Joined => {
                write_array(&Vec::from_iter(replies.iter().flat_map(|reply| elements(reply))), out)
            }
            Rule::Everywhere => {
                let least =
                    |a: Vec<_>, b: Vec<_>| a.into_iter().zip(b).map(|(a, b)| Ord::min(a, b)).collect();
                let all = replies.iter().map(|reply| Vec::from_iter(elements(reply)));
                write_array(&all.reduce(least).unwrap_or_default(), out);
            }
        }
    }
}

fn in_order_of_keys<'a>(replies: &[&'a [u8]], pieces: &[Piece]) -> Vec<&'a [u8]> {
    let placed =
        pieces.iter().zip(replies).flat_map(|(piece, reply)| piece.places.iter().zip(elements(reply)));
    let mut placed = Vec::from_iter(placed);
    placed.sort_unstable_by_key(|(place, _)| **place);
    placed.into_iter().map(|(_, value)| value).collect()
}

fn write_array(elements: &[&[u8]], out: &mut Reply<'_>) {
    out.array(elements.len());
    elements.iter().for_each(|element| out.raw(element));
}

/// The number in the first line of a reply, if it has one, and the length of that line.
fn head(reply: &[u8]) -> Option<(Option<i64>, usize)> {
    let end = reply.iter().position(|byte| *byte == b'\n')?;
    Some((reply.get(1..end.saturating_sub(1)).and_then(parse_i64), end + 1))
}

/// The length of a reply that has no elements.
fn simple_bytes(reply: &[u8]) -> Option<usize> {
    let (number, line_bytes) = head(reply)?;
    let body_bytes = number.filter(|_| reply.starts_with(b"$")).and_then(|it| usize::try_from(it).ok());
    Some(body_bytes.map_or(line_bytes, |bytes| bytes.saturating_add(line_bytes + 2)))
}

/// The elements of an array. None of the merged replies has an array within an array.
fn elements(reply: &[u8]) -> impl Iterator<Item = &[u8]> {
    let (count, line_bytes) = head(reply).filter(|_| reply.starts_with(b"*")).unwrap_or_default();
    let mut rest = &reply[line_bytes..];
    (0..count.unwrap_or(0)).map_while(move |_| rest.split_off(..simple_bytes(rest)?))
}

/// The length of the reply with which some output begins. Published messages may follow it.
pub(super) fn reply_bytes(output: &[u8]) -> usize {
    let of_elements: usize = elements(output).map(<[u8]>::len).sum();
    simple_bytes(output).map_or(output.len(), |bytes| output.len().min(bytes.saturating_add(of_elements)))
}
