//! When a program has held its locks.
//!
//! A grant is a write that creates a key because it does not exist. The program holds the lock from the reply until it sends
//! a request that may release it, or until its process ends.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::log::Operation;
use crate::request;
use crate::session::Words;

/// Only this many holds of one key are followed at a time. A key that is never released has a hold for each grant.
const HOLDS_MAX: usize = 64;
/// A key with one of these words counts as a lock, even if it is never released.
const NAMES: [&str; 4] = ["lock", "mutex", "leader", "lease"];
/// A shorter value, such as 1, may stand in a request by chance.
const TOKEN_BYTES_MIN: usize = 8;
/// A token is looked for among this many words of a command, which may name thousands of keys.
const WORDS_MAX: usize = 256;

/// The time in which a process relies on having a lock.
pub(super) struct Hold<'a> {
    pub db: usize,
    pub key: &'a [u8],
    pub token: &'a [u8],
    pub grant: usize,
    /// The grant, or its last extension.
    pub basis: usize,
    pub from: Duration,
    /// When the TTL ends, counted from the request that has set it.
    pub expires: Duration,
    pub release: Option<usize>,
    /// Only a lock is released in that way. A plain DEL may also drop an entry of a cache.
    pub is_released_by_token: bool,
    /// Whether any client has deleted the key before it expired.
    pub is_deleted: bool,
}

/// What one operation has to do with one key.
#[derive(Default)]
struct Use<'a> {
    commands: Vec<&'a Words>,
    last_change: Option<&'a Change>,
}

/// All holds of a run, in the order of their grants.
pub(super) fn all<'a>(evidence: &Evidence<'a>) -> Vec<Hold<'a>> {
    let (mut all, mut open) = (Vec::<Hold<'a>>::new(), BTreeMap::<(usize, Vec<u8>), VecDeque<usize>>::new());
    let grants = |it: &Operation| it.changes.iter().any(|it| matches!(it.effect, Effect::Grants(_)));
    for (id, operation) in evidence.all().skip_while(|(_, it)| !grants(it)) {
        // A library loads the script and sends it again at once. Only then does it show whether it extends or releases.
        if operation.reply().and_then(|it| it.as_error()).is_some_and(|error| error.starts_with(b"NOSCRIPT"))
        {
            continue;
        }
        let uses = uses(operation);
        for (key, used) in &uses {
            let Some(holds) = open.get_mut(&(operation.db, key.clone())) else { continue };
            holds.retain(|hold| all[*hold].follow(evidence, id, used));
        }
        for hold in operation.changes.iter().filter_map(|it| Hold::begin(evidence, id, it, &uses[&it.key])) {
            push_bounded(open.entry((hold.db, hold.key.to_vec())).or_default(), all.len());
            all.push(hold);
        }
    }
    all.sort_by_key(|hold| hold.from);
    all
}

pub(super) fn push_bounded<T>(all: &mut VecDeque<T>, new: T) {
    all.push_back(new);
    all.drain(..all.len().saturating_sub(HOLDS_MAX));
}

fn uses(operation: &Operation) -> BTreeMap<Vec<u8>, Use<'_>> {
    let mut uses = BTreeMap::<_, Use<'_>>::new();
    for words in &operation.commands {
        request::keys(words).into_iter().for_each(|key| uses.entry(key).or_default().commands.push(words));
    }
    // A script may change keys that it has not declared.
    let undeclared = || Use { commands: vec![&operation.commands[0]], last_change: None };
    operation
        .changes
        .iter()
        .for_each(|it| uses.entry(it.key.clone()).or_insert_with(undeclared).last_change = Some(it));
    uses
}

impl<'a> Hold<'a> {
    fn begin(evidence: &Evidence<'a>, grant: usize, change: &'a Change, used: &Use<'_>) -> Option<Hold<'a>> {
        let (Effect::Grants(token), operation) = (&change.effect, evidence.operation(grant)) else {
            return None;
        };
        Some(Hold {
            db: change.db,
            key: &change.key,
            token,
            grant,
            basis: grant,
            from: operation.answered().filter(|_| evidence.is_acknowledged(grant))?,
            expires: used
                .last_change
                .filter(|it| it.exists)?
                .ttl
                .map_or(Duration::MAX, |ttl| operation.sent + ttl),
            release: None,
            is_released_by_token: false,
            is_deleted: false,
        })
    }

    /// A holder that never releases its lock is taken to know the TTL.
    pub fn end(&self, evidence: &Evidence<'_>) -> Duration {
        let unreleased = || self.expires.min(evidence.end_of_process(evidence.process(self.grant)));
        self.release.map_or_else(unreleased, |id| evidence.operation(id).sent)
    }

    pub fn has_name_of_lock(&self) -> bool {
        let name = request::pattern(self.key).to_ascii_lowercase();
        let name = ["block", "clock", "release"].iter().fold(name, |name, other| name.replace(other, ""));
        NAMES.iter().any(|word| name.contains(word))
    }

    /// Follows a later request that uses the key. Returns whether the hold goes on.
    fn follow(&mut self, evidence: &Evidence<'_>, id: usize, used: &Use<'_>) -> bool {
        let sent = evidence.operation(id).sent;
        self.is_deleted |= used.last_change.is_some_and(|it| !it.exists) && sent < self.expires;
        let Some(words) = used.commands.iter().find(|words| self.is_from_holder(evidence, id, words)) else {
            return true;
        };
        // After the TTL, an extension may have met the key of another holder.
        match used
            .last_change
            .and_then(|it| it.ttl)
            .filter(|_| sent < self.expires && evidence.is_acknowledged(id))
        {
            Some(ttl) => (self.basis, self.expires) = (id, sent + ttl),
            None => self.on_release(evidence, id, words),
        }
        self.release.is_none()
    }

    fn on_release(&mut self, evidence: &Evidence<'_>, id: usize, words: &Words) {
        let granting = &evidence.operation(self.grant).commands[0];
        let asks_again =
            || request::script_of(words).is_some_and(|it| Some(it) == request::script_of(granting));
        self.is_released_by_token =
            self.token.len() >= TOKEN_BYTES_MIN && self.has_token(words) && !asks_again();
        self.release = Some(id);
    }

    fn has_token(&self, words: &Words) -> bool {
        words.iter().take(WORDS_MAX).skip(2).any(|word| word == self.token)
    }

    /// The threads of a process differ by their tokens and connections. A shell script has a process for each request.
    fn is_from_holder(&self, evidence: &Evidence<'_>, id: usize, words: &Words) -> bool {
        let (operation, own) = (evidence.operation(id), evidence.connection(self.grant));
        let is_closed = own.closed.is_some_and(|at| at <= operation.sent);
        let is_own_process = evidence.process(id) == own.process;
        let is_own_connection = operation.connection == evidence.operation(self.grant).connection;
        match request::name(words) {
            "set" | "setnx" => false,
            "del" | "unlink" | "getdel" | "expire" | "pexpire" => {
                is_own_process || is_closed && evidence.end_of_process(own.process) <= operation.sent
            }
            // A holder that does not find its token sends no DEL.
            "get" if operation.reply().and_then(|it| it.as_bytes()) == Some(self.token) => false,
            "watch" if operation.has_succeeded() => false,
            "get" | "watch" => is_own_connection || is_own_process && is_closed,
            _ => (is_own_process || is_closed) && self.has_token(words),
        }
    }
}
