//! The tokens of links and of open tabs.
//!
//! Only their hashes are kept and compared, so the time of a lookup tells nothing about a token.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

const IDLE_MAX: Duration = Duration::from_secs(30 * 60);
const SESSIONS_MAX: usize = 1000;
const UNUSED_LINKS_MAX: usize = 16;
const RECENT_WRITES_MAX: usize = 4096;

type Hash = [u8; 32];

pub struct Sessions<T> {
    /// The newest comes first.
    unused_links: VecDeque<Hash>,
    /// Each with the time of its last input.
    open: BTreeMap<Hash, (T, Instant)>,
    /// The IDs that pages have given their latest writes.
    recent_writes: VecDeque<Hash>,
}

impl<T: Clone> Sessions<T> {
    pub fn new() -> Sessions<T> {
        Sessions { unused_links: VecDeque::new(), open: BTreeMap::new(), recent_writes: VecDeque::new() }
    }

    pub fn add_link(&mut self, token: &str) {
        self.unused_links.push_front(hash(token));
        self.unused_links.truncate(UNUSED_LINKS_MAX);
    }

    /// Whether this was the token of an unused link.
    pub fn take_link(&mut self, token: &str) -> bool {
        let place = self.unused_links.iter().position(|it| *it == hash(token));
        place.and_then(|it| self.unused_links.remove(it)).is_some()
    }

    /// At the limit, the session that has been idle longest ends.
    pub fn open(&mut self, token: &str, state: T, now: Instant) {
        let longest_idle = self.open.iter().min_by_key(|(_, (_, input_at))| *input_at).map(|it| *it.0);
        if let Some(hash) = longest_idle.filter(|_| self.open.len() == SESSIONS_MAX) {
            self.open.remove(&hash);
        }
        self.open.insert(hash(token), (state, now));
    }

    /// A call that a page makes by itself is no input, and does not keep the session open.
    pub fn find(&mut self, token: &str, is_input: bool, now: Instant) -> Option<T> {
        self.expire(now);
        let (state, input_at) = self.open.get_mut(&hash(token))?;
        *input_at = if is_input { now } else { *input_at };
        Some(state.clone())
    }

    pub fn all(&mut self, now: Instant) -> Vec<T> {
        self.expire(now);
        self.open.values().map(|it| it.0.clone()).collect()
    }

    fn expire(&mut self, now: Instant) {
        self.open.retain(|_, (_, input_at)| now.duration_since(*input_at) < IDLE_MAX);
    }

    /// Notes the ID of a write, and returns whether it is new.
    pub fn note_write(&mut self, id: &str) -> bool {
        let is_new = !self.recent_writes.contains(&hash(id));
        self.recent_writes.push_front(hash(id));
        self.recent_writes.truncate(RECENT_WRITES_MAX);
        is_new
    }

    pub fn close(&mut self, token: &str) {
        self.open.remove(&hash(token));
    }
}

fn hash(token: &str) -> Hash {
    Sha256::digest(token).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_ends_thirty_minutes_after_its_last_input_although_the_page_polls() {
        let (mut sessions, start) = (Sessions::new(), Instant::now());
        sessions.open("token", (), start);
        let calls = [(29, true), (58, false), (59, true)];
        let found = calls.map(|(minute, is_input)| {
            sessions.find("token", is_input, start + Duration::from_secs(minute * 60))
        });
        assert_eq!(found, [Some(()), Some(()), None]);
    }
}
