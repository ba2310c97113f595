//! What a tool that searches each second keeps between its searches, for a minute.
//!
//! Each login and each denial is a record in a server's audit log. So the next search uses the same connections, and
//! does not repeat what was refused. After a minute all is forgotten, so that a changed password or right counts.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::node::{Failure, Node};
use super::visit::Session;

const AGE_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Kept(Mutex<State>);

#[derive(Default)]
struct State {
    /// When the oldest of the other fields' entries was made.
    since: Option<Instant>,
    sessions: Vec<Session>,
    /// Refusals of the login or of INFO, by address.
    refusals: BTreeMap<String, Failure>,
    has_tried_balancer: bool,
}

impl Kept {
    /// The owner calls this every few seconds.
    pub fn expire(&self, now: Instant) {
        let mut state = self.state();
        if state.since.is_some_and(|it| now.duration_since(it) >= AGE_MAX) {
            *state = State::default();
        }
    }

    /// A session at this address with another node than these.
    pub(super) fn take(&self, address: &str, others: &[Node]) -> Option<Session> {
        let is_new = |node: &Node| others.iter().all(|it| it.run_id() != node.run_id());
        let sessions = &mut self.state().sessions;
        let place = sessions.iter().position(|it| it.node.address == address && is_new(&it.node))?;
        Some(sessions.remove(place))
    }

    pub(super) fn keep(&self, session: Session) {
        let is_same = |it: &Node| it.address == session.node.address && it.run_id() == session.node.run_id();
        let mut state = self.changing();
        state.sessions.retain(|it| !is_same(&it.node));
        state.sessions.push(session);
    }

    pub(super) fn refusal(&self, address: &str) -> Option<Failure> {
        self.state().refusals.get(address).cloned()
    }

    pub(super) fn on_failure(&self, address: &str, failure: &Failure) {
        if ["NOPERM", "WRONGPASS"].iter().any(|code| failure.to_string().starts_with(code)) {
            self.changing().refusals.insert(address.into(), failure.clone());
        }
    }

    /// Whether a search may look for a balancer's other nodes with new connections. Only one may until all expires.
    pub(super) fn begin_balancer_tries(&self) -> bool {
        !std::mem::replace(&mut self.changing().has_tried_balancer, true)
    }

    fn changing(&self) -> MutexGuard<'_, State> {
        let mut state = self.state();
        state.since.get_or_insert_with(Instant::now);
        state
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_refusal_of_the_user_is_remembered_and_only_for_a_minute() {
        let (kept, start) = (Kept::default(), Instant::now());
        kept.on_failure("a:1", &Failure::Refused("NOPERM info".into()));
        kept.on_failure("b:1", &Failure::Refused("ERR max number of clients reached".into()));
        kept.expire(start + AGE_MAX / 2);
        assert_eq!(["a:1", "b:1"].map(|it| kept.refusal(it).is_some()), [true, false]);
        kept.expire(Instant::now() + AGE_MAX);
        assert_eq!(kept.refusal("a:1"), None);
    }
}
