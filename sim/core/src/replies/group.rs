//! What the output of a group may show. Its state must be committed when a client gets it, and no older than what any
//! client had seen when the request ran. That is strict serializability, without a search.

use std::collections::BTreeMap;

use seawall_engine::{Call, Engine};
use seawall_ha::group::{Epoch, Membership, Position};
use seawall_ha::replication::ReplicationId;
use seawall_runtime::Monotonic;

use crate::answers::{OWN_ANSWERS, has_answered};
use crate::environment::Life;
use crate::events::{Finding, Rule};
use crate::server;

pub const NO_LEAK: Rule = Rule::new("no-leak", "No output shows what is not committed.").of("P14");
pub(super) const FRESH: Rule =
    Rule::new("fresh-read", "A read sees the last acknowledged write, whatever the clocks do.").of("P14");

/// The state on which a command has run.
#[derive(Clone)]
pub(super) struct Shown {
    id: ReplicationId,
    at: Position,
    /// Whether a client had seen a later state.
    is_old: bool,
    /// At the primary: when the command ran, and the members then.
    asked: Option<(Monotonic, Membership)>,
}

struct History {
    id: Option<ReplicationId>,
    committed_ends: BTreeMap<Epoch, u64>,
    /// The latest state that a reply has shown.
    seen: Position,
}

/// The groups whose commits are noted.
#[derive(Default)]
pub(super) struct Groups(Vec<History>);

impl Groups {
    pub fn note_commits(&mut self, id: Option<ReplicationId>, ends: &BTreeMap<Epoch, u64>) {
        match self.find(id) {
            Some(group) => group.committed_ends.clone_from(ends),
            None => self.0.push(History { id, committed_ends: ends.clone(), seen: Position::default() }),
        }
    }

    pub fn forget(&mut self, id: Option<ReplicationId>) {
        self.0.retain(|it| it.id != id);
    }

    fn find(&mut self, id: Option<ReplicationId>) -> Option<&mut History> {
        self.0.iter_mut().find(|it| it.id == id)
    }

    /// `None` outside a group.
    pub fn shown_by(&mut self, call: &Call<'_>) -> Option<Shown> {
        let ((id, at), is_primary) = (state_of(call.engine)?, call.engine.is_serving_group());
        let is_old = is_primary && self.find(Some(id)).is_some_and(|it| at < it.seen);
        let asked = members(call.engine).filter(|_| is_primary).map(|members| (call.now.mono, members));
        Some(Shown { id, at, is_old, asked })
    }

    /// A client has got output from this process, which `what` describes.
    pub fn judge(
        &mut self,
        life: Life,
        shown: &Shown,
        has_changed: bool,
        what: impl Fn() -> String,
    ) -> Option<Finding> {
        // Batches are committed whole, so their first byte stands for them.
        let state = Position { offset: shown.at.offset + u64::from(has_changed), ..shown.at };
        let group = self.find(Some(shown.id))?;
        group.seen = group.seen.max(state);
        let (rule, why) = if group.committed_ends.get(&state.epoch) < Some(&state.offset) {
            (NO_LEAK, "which is not committed")
        } else if shown.is_old {
            (FRESH, "and so answers a stale read")
        } else {
            shown.asked.as_ref().filter(|(since, members)| !is_confirmed(life, *since, members))?;
            (OWN_ANSWERS, "and may answer a stale read: no majority has answered since")
        };
        Some(rule.broken(format!("{} from {state:?}, {why}", what())))
    }
}

/// While the members change, either majority may confirm the primary.
fn is_confirmed(life: Life, since: Monotonic, then: &Membership) -> bool {
    let voters = then.iter().filter(|it| it.is_voter);
    2 * voters.clone().filter(|it| has_answered(&it.address.host, life, since)).count() > voters.count()
        || server::inspect(life.node, members).flatten().as_ref() != Some(then)
}

fn members(engine: &Engine) -> Option<Membership> {
    Some(engine.group.as_ref()?.group.membership())
}

/// The group and the position of a member's data.
fn state_of(engine: &Engine) -> Option<(ReplicationId, Position)> {
    let state = engine.group.as_ref().filter(|state| state.follows_log())?;
    let position = match state.serving_epoch() {
        Some(epoch) => Position { epoch, offset: engine.replication_offset() },
        None => state.group.raft()?.log().position(engine.replication.stream.offset())?,
    };
    Some((state.group.id()?, position))
}
