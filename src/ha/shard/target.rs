//! What the primary of a move's target decides. A *move* passes hash slots from another shard, the *source*, to this
//! one.
//!
//! The source sends IMPORT, the keys, and SEAL on one connection. Then it decides, and sends TAKE or DROP on any
//! connection. The target answers a request by adding a record to its Raft log, and its reply leaves when that is
//! committed.
//!
//! What must hold:
//!
//! - Each request may come late, and more than once. The *version* of a move is above all earlier versions of its
//!   slots, so the versions that the target has recorded tell an old request from a new one.
//! - Before SEAL the target may drop the keys at any time. After it only the source decides, since it may have given
//!   the slots already.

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
    /// Whether the reply waits until the target's log is committed. Only an injected bug lets it leave earlier. The
    /// source takes a reply as a proof, so a failover of the target must not be able to undo it.
    pub fn awaits_commit(self) -> bool {
        !(self == Request::Seal && injected!("sealed-before-commit")
            || self == Request::Take && injected!("taken-before-commit"))
    }
}

/// The checksum of the keys that a move has sent, in the parts in which it has sent them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Checksum(pub u64);

impl Checksum {
    /// The checksum after one more part. An empty part changes nothing, since a request that runs in slices passes its
    /// bytes only the first time.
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

/// The record to commit before the reply OK, `None` if OK needs no record, or the error to reply with.
type Answer = Result<Option<Record>, &'static str>;

impl Target {
    /// The error for keys that no import awaits.
    pub const NO_IMPORT: &str = "ERR This connection has no import.";

    /// Answers a request of the source, which has come on the connection with this ID. Returns the record that must be
    /// committed before the reply OK, `None` if the work is done already, or the error.
    pub fn on_request(
        &mut self,
        state: &ShardState,
        connection: u64,
        request: Request,
        moved: &Move,
    ) -> Answer {
        // The source finds its target by a hint, and another shard may run at that address by now.
        if (moved.cluster, moved.target) != (state.cluster, state.id) || moved.source == state.id {
            return Err("ERR This server belongs to another shard.");
        }
        // The reply of a shard that may have lost records, or is only a copy, would prove nothing.
        if state.obstacle().is_some() {
            return Err("ERR This shard is removed, or needs 'seawall cluster repair'.");
        }
        let connection_before = self.connection;
        let answer = match request {
            Request::Import => self.on_import(state, connection, moved),
            Request::Seal if self.import_of(state, connection) == Some(moved) => Ok(Some(Record::Seal)),
            // On another connection, or at a new primary, some of the keys may be missing.
            Request::Seal => Err(Target::NO_IMPORT),
            Request::Take => on_take(state, moved),
            Request::Drop => Ok(Some(on_drop(state, moved))),
        };
        self.check_invariants(state, connection_before, &answer);
        answer
    }

    /// Answers IMPORT. If the import begins, it belongs to this connection.
    fn on_import(&mut self, state: &ShardState, connection: u64, moved: &Move) -> Answer {
        check_import(state, moved)?;
        self.connection = Some(connection);
        Ok(Some(Record::Import(moved.clone())))
    }

    /// Checks the answer to a request against the state that it has found. No request and no injected bug breaks these
    /// rules.
    fn check_invariants(&self, state: &ShardState, connection_before: Option<u64>, answer: &Answer) {
        debug_assert!(
            self.connection == connection_before || matches!(answer, Ok(Some(Record::Import(_)))),
            "only an import that begins gets the right to send keys"
        );
        match answer {
            Ok(Some(Record::Import(moved))) => debug_assert!(
                state.job.is_none() && !moved.slots.overlaps(&state.owned),
                "an import replaces no keys that the shard has"
            ),
            Ok(Some(Record::Take)) => {
                debug_assert!(
                    state.move_at(Stage::Sealed).is_some(),
                    "slots are taken only with all their keys"
                )
            }
            _ => {}
        }
    }

    /// The move whose keys may arrive on this connection. `None` unless the connection has begun the running import.
    pub fn import_of<'a>(&self, state: &'a ShardState, connection: u64) -> Option<&'a Move> {
        let is_own = self.connection == Some(connection) || injected!("import-survives-failover");
        if is_own { state.move_at(Stage::Importing) } else { None }
    }

    /// The record that drops an import whose connection has ended, since it can never be completed. A sealed import
    /// stays: the source may have given the slots, and they would be left without an owner.
    pub fn next(&self, state: &ShardState) -> Option<Record> {
        let drops_sealed = state.move_at(Stage::Sealed).is_some() && injected!("target-drops-by-timer");
        let is_abandoned = self.connection.is_none() && !injected!("import-survives-failover");
        let job = state.job.as_ref()?;
        if is_abandoned && (job.stage == Stage::Importing || drops_sealed) {
            Some(Record::Drop(job.moved.clone()))
        } else {
            None
        }
    }
}

/// Checks whether this shard may begin to import the keys of a move.
fn check_import(state: &ShardState, moved: &Move) -> Result<(), &'static str> {
    // The state has room for one job, and the keys of a job that is replaced would be deleted.
    if state.job.is_some() {
        return Err("TRYAGAIN This shard has another job.");
    }
    // A late IMPORT would begin a move again that has ended, or write old keys over those that this shard serves.
    let is_late = state.versions.values_of(&moved.slots).any(|version| version >= moved.version);
    if is_late && !injected!("no-version-check") || moved.slots.overlaps(&state.owned) {
        return Err("ERR This shard knows of a later move of these slots.");
    }
    Ok(())
}

/// Answers TAKE. After an OK the source deletes its keys.
fn on_take(state: &ShardState, moved: &Move) -> Answer {
    // A late TAKE of an earlier move must not complete the present one, whose source may still serve the slots.
    if state.move_at(Stage::Sealed).is_some_and(|sealed| sealed == moved || injected!("no-version-check")) {
        Ok(Some(Record::Take))
    } else if state.versions.values_of(&moved.slots).all(|version| version > moved.version) {
        // The slots were taken before, and may have moved on since. The source has only missed the reply.
        Ok(None)
    } else {
        // The source has the only copy now, so it must not get an OK.
        Err("ERR This shard has lost the keys that it had confirmed. Run 'seawall cluster repair'.")
    }
}

/// Answers DROP. The record names the move of the request, so that a late DROP does not delete the keys of a later
/// move.
fn on_drop(state: &ShardState, moved: &Move) -> Record {
    match state.move_at(Stage::Sealed) {
        Some(sealed) if injected!("no-version-check") => Record::Drop(sealed.clone()),
        _ => Record::Drop(moved.clone()),
    }
}
