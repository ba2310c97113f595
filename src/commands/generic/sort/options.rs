//! The options of SORT.

use seawall_data::keyspace::key::{hash_slot, hash_tag};
use seawall_engine::{Call, Failure};

/// The options of a SORT request.
pub(super) struct Options<'a> {
    /// BY with a pattern that contains `*`: values of other keys decide the order.
    pub by: Option<&'a [u8]>,
    /// BY with any other pattern: the elements are not sorted.
    pub unsorted: bool,
    /// LIMIT: how many elements to skip, and how many to return at most. A negative maximum returns all.
    pub limit: (i64, i64),
    /// The GET patterns.
    pub get: Vec<&'a [u8]>,
    /// DESC: from the greatest to the smallest.
    pub descending: bool,
    /// ALPHA: compare the elements as texts, not as numbers.
    pub alpha: bool,
    /// STORE: the index of the argument with the destination key.
    pub store: Option<usize>,
}

impl<'a> Options<'a> {
    pub(super) fn parse(call: &Call<'a>, may_store: bool) -> Result<Options<'a>, Failure> {
        let mut options = Options {
            by: None,
            unsorted: false,
            limit: (0, -1),
            get: Vec::new(),
            descending: false,
            alpha: false,
            store: None,
        };
        let mut at = 2;
        while at < call.len() {
            at += options.take(call, at, may_store)?;
        }
        options.check_permission(call)?;
        Ok(options)
    }

    /// A pattern may name any key.
    fn check_permission(&self, call: &Call<'_>) -> Result<(), Failure> {
        let by = self.by.filter(|pattern| pattern.contains(&b'*')).map(|_| "BY");
        match by.or(self.get.first().map(|_| "GET")).filter(|_| !call.may_read_any_key()) {
            Some(name) => Err(Failure::new(format!(
                "ERR {name} option of SORT denied due to insufficient ACL permissions."
            ))),
            None => Ok(()),
        }
    }

    /// Parses the option at argument `at`. Returns the number of arguments that it takes.
    fn take(&mut self, call: &Call<'a>, at: usize, may_store: bool) -> Result<usize, Failure> {
        let left = call.len() - at - 1;
        match call.arg(at).to_ascii_lowercase().as_slice() {
            b"asc" => self.descending = false,
            b"desc" => self.descending = true,
            b"alpha" => self.alpha = true,
            b"limit" if left >= 2 => {
                self.limit = (call.integer(at + 1)?, call.integer(at + 2)?);
                return Ok(3);
            }
            b"store" if left >= 1 && may_store => {
                self.store = Some(at + 1);
                return Ok(2);
            }
            b"by" if left >= 1 => {
                check_slot(call, at + 1, FOREIGN_BY)?;
                self.by = Some(call.arg(at + 1));
                // As in Redis, a BY without `*` turns off sorting even if another BY follows.
                self.unsorted |= !call.arg(at + 1).contains(&b'*');
                return Ok(2);
            }
            b"get" if left >= 1 => {
                check_slot(call, at + 1, FOREIGN_GET)?;
                self.get.push(call.arg(at + 1));
                return Ok(2);
            }
            _ => return Err(Failure::SYNTAX),
        }
        Ok(1)
    }

    /// The range that LIMIT selects from `len` elements.
    pub(super) fn window(&self, len: usize) -> std::ops::Range<usize> {
        let len = len as i64;
        let start = self.limit.0.clamp(0, len);
        let count = if self.limit.1 < 0 { len } else { self.limit.1.min(len) };
        start as usize..(start + count).min(len) as usize
    }
}

/// In a cluster, a pattern may only name keys in the slot of the sorted key. So its hash tag must come before `*`.
fn check_slot(call: &Call<'_>, pattern: usize, error: &'static str) -> Result<(), Failure> {
    let pattern = call.arg(pattern);
    let Some(fixed) = pattern.iter().position(|byte| *byte == b'*').map(|star| &pattern[..star]) else {
        return Ok(());
    };
    let stays = hash_tag(fixed) != fixed && hash_slot(fixed) == hash_slot(call.arg(1));
    if stays { Ok(()) } else { call.refuse_in_cluster(error) }
}

const FOREIGN_BY: &str =
    "ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.";
const FOREIGN_GET: &str = "ERR GET option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.";
