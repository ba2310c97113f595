//! When a program has held its locks.
//!
//! A *grant* is a write that creates a key because it does not exist. Its value is the *token*. The program *holds* the
//! lock from the reply until it sends a request that may release it. Without one, it holds the lock until the TTL or
//! its process ends. An *extension* is a request of the holder that sets a new TTL in time. Requests are named by their
//! places in the log.
//!
//! A hold that is too long would overlap the next one, and give a false alarm. So any request that may be the holder's
//! release ends the hold, when it is sent and whatever its reply.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::operation::Operation;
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
    /// The value that the grant has written, by which a holder recognises its own lock.
    pub token: &'a [u8],
    /// The request that was granted the lock.
    pub grant: usize,
    /// The request whose TTL the holder relies on: the grant, or its last extension.
    pub basis: usize,
    /// When the reply to the grant reached the program.
    pub from: Duration,
    /// When the TTL ends, counted from the request that has set it.
    pub expires: Duration,
    /// The request that has ended the hold.
    pub release: Option<usize>,
    /// Whether the release names the token. Only a lock is released in that way, while a plain DEL may also drop an
    /// entry of a cache.
    pub is_released_by_token: bool,
    /// Whether any client has deleted the key before it expired.
    pub is_deleted: bool,
}

/// What one operation has to do with one key.
#[derive(Default)]
struct Use<'a> {
    /// The operation's commands that name the key.
    commands: Vec<&'a Words>,
    /// The last change that the operation has made to the key. It tells whether the key exists afterwards, and its TTL.
    last_change: Option<&'a Change>,
}

/// All holds of a run, in the order in which they began.
pub(super) fn all<'a>(evidence: &Evidence<'a>) -> Vec<Hold<'a>> {
    let mut all = Vec::<Hold<'a>>::new();
    // For each database and key, the places in `all` of the holds that have no release yet.
    let mut open = BTreeMap::<(usize, Vec<u8>), VecDeque<usize>>::new();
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
            hold.check_invariants(evidence);
            push_bounded(open.entry((hold.db, hold.key.to_vec())).or_default(), all.len());
            all.push(hold);
        }
    }
    // Replies may arrive in another order than their requests were sent.
    all.sort_by_key(|hold| hold.from);
    all
}

/// Adds a hold to those of one key, and forgets the oldest beyond [`HOLDS_MAX`]. Without a bound, a key that is never
/// released would take quadratic time.
pub(super) fn push_bounded<T>(all: &mut VecDeque<T>, new: T) {
    all.push_back(new);
    all.drain(..all.len().saturating_sub(HOLDS_MAX));
}

/// The keys that an operation names or changes, each with what the operation does to it.
fn uses(operation: &Operation) -> BTreeMap<Vec<u8>, Use<'_>> {
    let mut uses = BTreeMap::<_, Use<'_>>::new();
    for words in &operation.commands {
        for key in request::keys(words) {
            uses.entry(key).or_default().commands.push(words);
        }
    }
    // A script may change keys that it has not declared.
    let undeclared = || Use { commands: vec![&operation.commands[0]], last_change: None };
    for change in &operation.changes {
        uses.entry(change.key.clone()).or_insert_with(undeclared).last_change = Some(change);
    }
    uses
}

impl<'a> Hold<'a> {
    /// The hold that begins with this change of the request `grant`. `None` if it gives the program no lock to rely on.
    fn begin(evidence: &Evidence<'a>, grant: usize, change: &'a Change, used: &Use<'_>) -> Option<Hold<'a>> {
        let Effect::Grants(token) = &change.effect else { return None };
        // Without a reply, or after a WAIT that has failed, the program does not take itself for the holder.
        if !evidence.is_acknowledged(grant) {
            return None;
        }
        // A script may set the TTL in a later command, or delete the key again. So its last change counts.
        let (operation, last_change) = (evidence.operation(grant), used.last_change?);
        if !last_change.exists {
            return None;
        }
        Some(Hold {
            db: change.db,
            key: &change.key,
            token,
            grant,
            basis: grant,
            from: operation.answered()?,
            expires: last_change.ttl.map_or(Duration::MAX, |ttl| operation.sent + ttl),
            release: None,
            is_released_by_token: false,
            is_deleted: false,
        })
    }

    /// When the holder stopped relying on the lock. With a release that may be after the TTL has ended.
    pub fn end(&self, evidence: &Evidence<'_>) -> Duration {
        match self.release {
            Some(release) => evidence.operation(release).sent,
            // A holder that never releases its lock is taken to know the TTL.
            None => self.expires.min(evidence.end_of_process(evidence.process(self.grant))),
        }
    }

    /// Whether the key's name has one of the words in [`NAMES`].
    pub fn has_name_of_lock(&self) -> bool {
        let name = request::pattern(self.key).to_ascii_lowercase();
        // These words contain "lock" or "lease" by chance.
        let name = ["block", "clock", "release"].iter().fold(name, |name, other| name.replace(other, ""));
        NAMES.iter().any(|word| name.contains(word))
    }

    /// Handles a later request that uses the key, and may extend or release the lock. Returns whether the hold goes on.
    fn follow(&mut self, evidence: &Evidence<'_>, id: usize, used: &Use<'_>) -> bool {
        debug_assert!(self.release.is_none(), "a hold ends with its first release");
        let sent = evidence.operation(id).sent;
        // After the TTL, a deletion or an extension may have met the key of another holder.
        let is_in_time = sent < self.expires;
        self.is_deleted |= is_in_time && used.last_change.is_some_and(|it| !it.exists);
        if let Some(words) = used.commands.iter().find(|words| self.is_from_holder(evidence, id, words)) {
            match used.last_change.and_then(|it| it.ttl) {
                Some(ttl) if is_in_time && evidence.is_acknowledged(id) => {
                    (self.basis, self.expires) = (id, sent + ttl)
                }
                // A holder whose extension has failed is taken to stop, as after a release.
                _ => self.on_release(evidence, id, words),
            }
        }
        self.check_invariants(evidence);
        self.release.is_none()
    }

    /// Checks what holds after each request that uses the key, whatever the program sends.
    fn check_invariants(&self, evidence: &Evidence<'_>) {
        debug_assert!(
            evidence.is_acknowledged(self.basis),
            "a holder relies only on a TTL that was confirmed"
        );
        debug_assert!(
            self.grant <= self.basis && self.release.is_none_or(|release| self.basis < release),
            "a grant, its extensions and its release are different requests, in this order"
        );
        debug_assert!(self.release.is_some() || !self.is_released_by_token, "only a release shows a token");
    }

    /// Ends the hold with the command `words` of the request `id`, and notes whether that is a release by token.
    fn on_release(&mut self, evidence: &Evidence<'_>, id: usize, words: &Words) {
        let granting = &evidence.operation(self.grant).commands[0];
        // The script that has granted the lock names the token too. Running it again is no release, and does not show
        // that the key is a lock.
        let asks_again =
            || request::script_of(words).is_some_and(|it| Some(it) == request::script_of(granting));
        self.is_released_by_token =
            self.token.len() >= TOKEN_BYTES_MIN && self.has_token(words) && !asks_again();
        self.release = Some(id);
    }

    /// Whether the token is among a command's words behind its name and first argument.
    fn has_token(&self, words: &Words) -> bool {
        words.iter().take(WORDS_MAX).skip(2).any(|word| word == self.token)
    }

    /// Whether a command of the request `id` is the holder's own release or extension. The threads of a process differ
    /// by their tokens and connections. A shell script has a process for each request.
    fn is_from_holder(&self, evidence: &Evidence<'_>, id: usize, words: &Words) -> bool {
        let (operation, own) = (evidence.operation(id), evidence.connection(self.grant));
        let is_closed = own.closed.is_some_and(|at| at <= operation.sent);
        let is_own_process = evidence.process(id) == own.process;
        let is_own_connection = operation.connection == evidence.operation(self.grant).connection;
        match request::name(words) {
            // This asks for the lock, as a rival does.
            "set" | "setnx" => false,
            // These name no token. Another process speaks for the holder only after the holder's has ended, as in a
            // shell script.
            "del" | "unlink" | "getdel" | "expire" | "pexpire" => {
                is_own_process || is_closed && evidence.end_of_process(own.process) <= operation.sent
            }
            // A holder may check its token before it sends DEL. If that check succeeds, the hold goes on until the DEL.
            "get" if operation.reply().and_then(|it| it.as_bytes()) == Some(self.token) => false,
            "watch" if operation.has_succeeded() => false,
            // A holder that does not find its token sends no DEL, so the failed check is its release.
            "get" | "watch" => is_own_connection || is_own_process && is_closed,
            // Any other command, such as a script, has to name the token.
            _ => (is_own_process || is_closed) && self.has_token(words),
        }
    }
}
