//! What the primary of a move's target decides. Each request may come late, and more than once.

use super::state::{Move, Record, ShardState, Stage};
use seawall_base::injected;

/// What a source asks of its target.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Request {
    /// Keys follow on this connection.
    Import,
    /// All keys have been sent.
    Seal,
    /// The source has given the slots.
    Take,
    /// The source has aborted the move.
    Drop,
}

impl Request {
    /// Whether the reply waits until the target's log is committed. Only an injected bug lets it leave earlier.
    pub fn awaits_commit(self) -> bool {
        !(self == Request::Seal && injected!("sealed-before-commit")
            || self == Request::Take && injected!("taken-before-commit"))
    }
}

/// The checksum of the keys that a move has sent, in the parts in which it has sent them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Checksum(pub u64);

impl Checksum {
    /// The checksum after one more part.
    pub fn with(self, part: &[u8]) -> Checksum {
        if part.is_empty() { self } else { Checksum(xxhash_rust::xxh3::xxh3_64_with_seed(part, self.0)) }
    }
}

/// What a primary knows of its import beside the log. Each epoch begins with a new one.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Target {
    /// The connection that has begun the import, until it ends. Only on it are the keys known to arrive without a gap.
    pub connection: Option<u64>,
}

type Answer = Result<Option<Record>, &'static str>;

impl Target {
    /// The error for keys that no import awaits.
    pub const NO_IMPORT: &str = "ERR This connection has no import.";

    /// The record that must be committed before the reply OK, or the error.
    pub fn on_request(
        &mut self,
        state: &ShardState,
        connection: u64,
        request: Request,
        moved: &Move,
    ) -> Answer {
        if (moved.cluster, moved.target) != (state.cluster, state.id) || moved.source == state.id {
            return Err("ERR This server belongs to another shard.");
        } else if state.obstacle().is_some() {
            return Err("ERR This shard is removed, or needs 'seawall cluster repair'.");
        }
        match request {
            Request::Import => check_import(state, moved).inspect(|_| self.connection = Some(connection)),
            Request::Seal if self.import_of(state, connection) == Some(moved) => Ok(Some(Record::Seal)),
            Request::Seal => Err(Target::NO_IMPORT),
            Request::Take => on_take(state, moved),
            Request::Drop => Ok(Some(on_drop(state, moved))),
        }
    }

    /// The move for which keys may arrive on a connection.
    pub fn import_of<'a>(&self, state: &'a ShardState, connection: u64) -> Option<&'a Move> {
        let is_own = self.connection == Some(connection) || injected!("import-survives-failover");
        state.move_at(Stage::Importing).filter(|_| is_own)
    }

    /// The record that ends an import whose connection has ended.
    pub fn next(&self, state: &ShardState) -> Option<Record> {
        let sealed = state.move_at(Stage::Sealed).filter(|_| injected!("target-drops-by-timer"));
        let is_abandoned = self.connection.is_none() && !injected!("import-survives-failover");
        state.move_at(Stage::Importing).or(sealed).filter(|_| is_abandoned).cloned().map(Record::Drop)
    }
}

fn check_import(state: &ShardState, moved: &Move) -> Answer {
    let is_late = state.versions.values_of(&moved.slots).any(|version| version >= moved.version);
    if state.job.is_some() {
        Err("TRYAGAIN This shard has another job.")
    } else if is_late && !injected!("no-version-check") || moved.slots.overlaps(&state.owned) {
        Err("ERR This shard knows of a later move of these slots.")
    } else {
        Ok(Some(Record::Import(moved.clone())))
    }
}

fn on_take(state: &ShardState, moved: &Move) -> Answer {
    if state.move_at(Stage::Sealed).is_some_and(|sealed| sealed == moved || injected!("no-version-check")) {
        Ok(Some(Record::Take))
    } else if state.versions.values_of(&moved.slots).all(|version| version > moved.version) {
        Ok(None)
    } else {
        Err("ERR This shard has lost the keys that it had confirmed. Run 'seawall cluster repair'.")
    }
}

fn on_drop(state: &ShardState, moved: &Move) -> Record {
    let mistaken = state.move_at(Stage::Sealed).filter(|_| injected!("no-version-check"));
    Record::Drop(mistaken.unwrap_or(moved).clone())
}
