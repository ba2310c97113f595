//! Compares values of a loadable module whose payloads differ. A module may save equal values differently.
//!
//! | what is known | result |
//! |---|---|
//! | both servers give the type's digest | the digests decide |
//! | the payloads have the same fields, in another order | unknown |
//! | the target has saved other fields for a value of this type than it was just given | unknown |
//! | none of these | different |

use seawall_base::protocol::client::Value;

use super::error::Result;
use super::plan::{Route, key_title};
use super::side::Side;
use super::transfer::Transfer;
use super::values::{Comparison, Stored};
use crate::modules;

/// What an operator can do about keys that were not compared.
pub const ADVICE: &str = "A module may save equal values differently. To compare them, their type needs a digest callback, \
                          and both sides must allow DEBUG DIGEST-VALUE (enable-debug-command).";

/// A key with its states at the source and at the target, and what is known about them so far.
pub struct Pair<'a> {
    pub key: &'a [u8],
    pub source: Option<&'a Stored>,
    pub target: Option<&'a Stored>,
    pub comparison: Comparison,
    /// Whether the comparison is that of the digests. They were read after the payloads.
    pub is_by_digest: bool,
}

impl Transfer {
    /// Revises the pairs that differ only by the payloads of an opaque type. Both databases must be selected.
    pub(super) fn compare_opaque(&mut self, route: Route, pairs: &mut [Pair<'_>]) -> Result<()> {
        let is_doubtful = |it: &&mut Pair<'_>| self.doubtful_type(it).is_some();
        let mut pairs = Vec::from_iter(pairs.iter_mut().filter(is_doubtful));
        let keys = Vec::from_iter(pairs.iter().map(|it| it.key));
        let given = digests(&mut self.source, route.from, &keys)?;
        let kept = digests(&mut self.target, route.to, &keys)?;
        for (pair, both) in pairs.iter_mut().zip(given.into_iter().zip(kept)) {
            (pair.comparison, pair.is_by_digest) = match both {
                (Some(given), Some(kept)) if given == kept => (Comparison::Equal, true),
                (Some(_), Some(_)) => (Comparison::Different, true),
                _ => (self.compare_fields(pair), false),
            };
        }
        Ok(())
    }

    fn doubtful_type(&self, pair: &Pair<'_>) -> Option<&'static str> {
        let (source, target) =
            pair.source.zip(pair.target).filter(|_| pair.comparison == Comparison::Different)?;
        self.codec.common_opaque_type(source, target)
    }

    fn compare_fields(&self, pair: &Pair<'_>) -> Comparison {
        let is_reordered =
            || pair.source.zip(pair.target).is_some_and(|it| self.codec.have_same_fields(it.0, it.1));
        let name =
            self.doubtful_type(pair).filter(|name| self.unstable_types.contains(name) || is_reordered());
        name.map_or(Comparison::Different, Comparison::Unknown)
    }

    /// Revises the comparison of a value that was just sent with what the target has made of it.
    pub(super) fn compare_opaque_with_sent(&mut self, route: Route, pair: &Pair<'_>) -> Result<Comparison> {
        let Some((name, sent)) = self.doubtful_type(pair).zip(pair.source) else {
            return Ok(pair.comparison);
        };
        if !pair.is_by_digest {
            self.unstable_types.insert(name);
            return Ok(Comparison::Unknown(name));
        }
        // The source's digest is that of its present value, which need not be the one that was sent.
        let now = self.source.read_one(route.from, pair.key)?;
        let is_unchanged = now.is_some_and(|now| self.codec.have_same_fields(sent, &now));
        Ok(if is_unchanged { Comparison::Different } else { Comparison::Unknown(name) })
    }
}

/// `None` for a key whose type has no digest, or whose server refuses DEBUG. Such a server is not asked again.
fn digests(side: &mut Side, db: u64, keys: &[&[u8]]) -> Result<Vec<Option<Vec<u8>>>> {
    let mut shares = vec![Vec::new(); side.links.len()];
    keys.iter().enumerate().for_each(|(index, key)| shares[side.owner(key)].push(index));
    let mut all = vec![None; keys.len()];
    for (link, share) in side.links.iter_mut().zip(shares).filter(|(_, share)| !share.is_empty()) {
        if link.unknown_commands.contains("DEBUG") {
            continue;
        }
        let head = [b"DEBUG".as_slice(), b"DIGEST-VALUE"];
        link.queue(&Vec::from_iter(head.into_iter().chain(share.iter().map(|index| keys[*index]))));
        link.flush()?;
        let reply =
            link.receive_any(|| format!("DEBUG DIGEST-VALUE of {}", key_title(keys[share[0]], db)))?;
        link.unknown_commands.extend(reply.as_error().map(|_| "DEBUG"));
        let found = reply.as_values().unwrap_or_default().iter().map(Value::as_bytes);
        for (index, digest) in share.into_iter().zip(found) {
            all[index] = digest.filter(|it| !modules::is_blank_digest(it)).map(Vec::from);
        }
    }
    Ok(all)
}
