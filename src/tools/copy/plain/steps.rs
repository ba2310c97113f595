//! The commands that build a value, and a digest of them. Pure.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};

use crate::copy::error::Error;
use crate::copy::values::Comparison;
use crate::indexes::Words;

/// Why a value was not read or written to its end.
pub enum Stop {
    /// The key has gone, or has changed in a way that spoils what was read.
    Changed,
    /// What no plain command can build, as in `the type vectorset`.
    Unsupported(String),
    Failed(Error),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Failed(error)
    }
}

pub type Result<T> = std::result::Result<T, Stop>;

/// A command for one element of a collection, or for one piece of a string.
pub struct Step {
    /// The words before the key, with spaces between them.
    pub command: &'static str,
    pub arguments: Words,
    /// The expiry of a hash's field or a set's member, in Unix milliseconds.
    pub expiry_ms: Option<i64>,
    /// The idle time of a stream's pending entry. It keeps growing, so it is not compared.
    pub idle_ms: Option<i64>,
}

impl Step {
    pub fn new(command: &'static str, arguments: &[&[u8]]) -> Step {
        let arguments = arguments.iter().map(|it| it.to_vec()).collect();
        Step { command, arguments, expiry_ms: None, idle_ms: None }
    }

    pub fn bytes(&self) -> usize {
        self.arguments.iter().map(Vec::len).sum()
    }

    /// The field or member, in a collection without an order.
    pub fn member(&self) -> Option<&Vec<u8>> {
        match self.command {
            "HSET" | "SADD" => self.arguments.first(),
            "ZADD" => self.arguments.last(),
            _ => None,
        }
    }
}

/// What is kept of a value to compare it: a few numbers for each member, or one for all of an ordered value.
pub struct Digest {
    secret: RandomState,
    ordered: u64,
    /// The hash of the step and the expiry, by the hash of the member. A scan may give a member twice.
    members: BTreeMap<u64, (u64, Option<i64>)>,
}

impl Digest {
    pub fn new(secret: &RandomState) -> Digest {
        Digest { secret: secret.clone(), ordered: 0, members: BTreeMap::new() }
    }

    pub fn add(&mut self, page: &[Step]) {
        for step in page {
            let hash = self.secret.hash_one((step.command, &step.arguments));
            match step.member() {
                Some(member) => _ = self.members.insert(self.secret.hash_one(member), (hash, step.expiry_ms)),
                None => self.ordered = self.secret.hash_one((self.ordered, hash)),
            }
        }
    }

    /// Members that expire by `horizon_ms` may be gone at either side.
    pub fn compare(&self, other: &Digest, horizon_ms: i64) -> Comparison {
        let lasts =
            |(_, (_, expiry_ms)): &(&u64, &(u64, Option<i64>))| expiry_ms.is_none_or(|it| it > horizon_ms);
        if self.ordered != other.ordered {
            Comparison::Different
        } else if self.members == other.members {
            Comparison::Equal
        } else if self.members.iter().filter(lasts).eq(other.members.iter().filter(lasts)) {
            Comparison::Equivalent
        } else {
            Comparison::Different
        }
    }
}
