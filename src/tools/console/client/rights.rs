//! Learns what the user may read from a few denials. Pure, given a function that asks the server.
//!
//! SCAN also names the keys that the user may not read, and only an administrator may ask a server for a user's rules.
//! Each denial is a record in the audit log, and pushes an older entry out of ACL LOG. So keys are tried by prefix, and
//! after one denial the other keys of that prefix stay *unchecked*.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use super::problem::{Problem, is_denial, is_key_denial};

/// After this time the rights are learned anew, since they may have changed.
const AGE_MAX: Duration = Duration::from_secs(5 * 60);
const PATTERNS_MAX: usize = 64;
const PREFIXES_MAX: usize = 10_000;
/// After this many denials, only prefixes that have been readable so far are tried.
const EXPLORING_DENIALS_MAX: usize = 8;
/// After this many denials, no key is tried.
const DENIALS_MAX: usize = 24;
/// The most keys that are tried in one pipeline, all of which may be denied.
const WINDOW_MAX: usize = 16;
/// A denied prefix with at most this many longer ones is tried again by those, as for a user with `~shop:eu:*`.
const BRANCHES_MAX: usize = 4;

/// What one node has denied.
#[derive(Clone, Default)]
pub struct Rights {
    /// The denials of whole commands.
    pub lacking: BTreeMap<&'static str, Value>,
    /// Whether any key has been denied.
    pub is_limited: bool,
    /// By the pattern of a search. A narrower search has tries of its own, and so can find what a wider one has left unchecked.
    searches: BTreeMap<Vec<u8>, Prefixes>,
}

/// By the IDs of nodes and by database.
#[derive(Default)]
pub struct KnownRights(BTreeMap<(String, u32), (Rights, Instant)>);

impl KnownRights {
    /// With the time at which learning them has begun.
    pub fn get(&mut self, node_id: &str, db: u32, now: Instant) -> Option<(Rights, Instant)> {
        self.0.retain(|_, (_, since)| now.duration_since(*since) < AGE_MAX);
        self.0.get(&(node_id.into(), db)).cloned()
    }

    pub fn set(&mut self, node_id: &str, db: u32, rights: Rights, since: Instant) {
        self.0.insert((node_id.into(), db), (rights, since));
    }
}

impl Rights {
    pub fn on_reply(&mut self, command: &'static str, reply: &Value) {
        if is_key_denial(reply) {
            self.is_limited = true;
        } else if is_denial(reply) {
            self.lacking.insert(command, reply.clone());
        }
    }

    pub fn of_search(&mut self, pattern: &[u8]) -> &mut Prefixes {
        if self.searches.len() >= PATTERNS_MAX && !self.searches.contains_key(pattern) {
            self.searches.clear();
        }
        self.searches.entry(pattern.into()).or_default()
    }
}

#[derive(Clone, Copy)]
enum Verdict {
    /// This many keys were tried, and none was denied.
    Readable(usize),
    Denied,
}

#[derive(Clone, Default)]
pub struct Prefixes {
    verdicts: BTreeMap<Vec<u8>, Verdict>,
    denials: usize,
}

/// Keys that were denied are in neither list.
#[derive(Default)]
pub struct Sorted<'a> {
    pub readable: Vec<&'a [u8]>,
    pub unchecked: Vec<&'a [u8]>,
}

/// A prefix, and the keys that begin with it.
type Group<'a> = (&'a [u8], Vec<&'a [u8]>);

impl Prefixes {
    /// `ask` sends a reading command for each key, and returns the replies.
    pub fn sort<'a>(
        &mut self,
        names: &[&'a [u8]],
        mut ask: impl FnMut(&[&[u8]]) -> Result<Vec<Value>, Problem>,
    ) -> Result<Sorted<'a>, Problem> {
        let (mut sorted, mut queue) = (Sorted::default(), VecDeque::from(groups(names, 0)));
        while let Some((prefix, members)) = queue.pop_front() {
            let rest = self.try_keys(prefix, &members, &mut ask, &mut sorted.readable)?;
            let branches = groups(rest, prefix.len());
            match branches.len() <= BRANCHES_MAX && branches.iter().all(|it| it.0.len() > prefix.len()) {
                true if self.denials < EXPLORING_DENIALS_MAX || self.has_longer(prefix) => {
                    queue.extend(branches)
                }
                _ => sorted.unchecked.extend(rest),
            }
        }
        Ok(sorted)
    }

    /// Tries keys up to the first denial, and returns the others.
    fn try_keys<'a, 'b>(
        &mut self,
        prefix: &[u8],
        mut names: &'b [&'a [u8]],
        ask: &mut impl FnMut(&[&[u8]]) -> Result<Vec<Value>, Problem>,
        readable: &mut Vec<&'a [u8]>,
    ) -> Result<&'b [&'a [u8]], Problem> {
        while let Some(passed) = self.passed(prefix).filter(|_| !names.is_empty()) {
            let window;
            (window, names) = names.split_at((1 + passed / WINDOW_MAX).min(WINDOW_MAX).min(names.len()));
            let before = readable.len();
            readable
                .extend(window.iter().zip(ask(window)?).filter(|it| !is_key_denial(&it.1)).map(|it| *it.0));
            self.note(prefix, passed + window.len(), window.len() - (readable.len() - before));
        }
        Ok(names)
    }

    /// How many keys of the prefix have been readable. `None` if no more may be tried.
    fn passed(&self, prefix: &[u8]) -> Option<usize> {
        match self.verdicts.get(prefix) {
            Some(Verdict::Readable(count)) => (self.denials < DENIALS_MAX).then_some(*count),
            Some(Verdict::Denied) => None,
            // Names that are random have many prefixes without a separator. Those must leave some tries to others.
            None if prefix.last().is_some_and(u8::is_ascii_alphanumeric) => {
                (self.denials < EXPLORING_DENIALS_MAX / 2).then_some(0)
            }
            None => (self.denials < EXPLORING_DENIALS_MAX).then_some(0),
        }
    }

    fn has_longer(&self, prefix: &[u8]) -> bool {
        self.verdicts.range(prefix.to_vec()..).nth(1).is_some_and(|it| it.0.starts_with(prefix))
    }

    fn note(&mut self, prefix: &[u8], tried: usize, denied: usize) {
        self.denials += denied;
        if denied > 0 || self.verdicts.len() < PREFIXES_MAX || self.verdicts.contains_key(prefix) {
            self.verdicts
                .insert(prefix.into(), if denied > 0 { Verdict::Denied } else { Verdict::Readable(tried) });
        }
    }
}

/// Groups names by their next segment. The largest group comes first, since a denial tells the most there.
fn groups<'a>(names: &[&'a [u8]], start: usize) -> Vec<Group<'a>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    names
        .iter()
        .for_each(|name| all.entry(&name[..start + segment_length(&name[start..])]).or_default().push(*name));
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|it| Reverse(it.1.len()));
    all
}

/// A segment is a run of letters or of digits, with the separator after it: `shop:`, `cache_`, or `job` in `job17`.
fn segment_length(name: &[u8]) -> usize {
    let is_alike = if name.first().is_some_and(u8::is_ascii_digit) {
        u8::is_ascii_digit
    } else {
        u8::is_ascii_alphabetic
    };
    let run = name.iter().take_while(|it| is_alike(it)).count();
    run + usize::from(name.get(run).is_some_and(|it| !it.is_ascii_alphanumeric()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The readable keys, the unchecked ones, and the number of denials, in steps as SCAN gives them.
    fn listing(
        prefixes: &mut Prefixes,
        names: &[String],
        allowed: &str,
    ) -> (Vec<String>, Vec<String>, usize) {
        let (mut readable, mut unchecked, mut denials) = (Vec::new(), Vec::new(), 0);
        let mut reply = |name: &&[u8]| match name.starts_with(allowed.as_bytes()) {
            true => Value::Null,
            false => {
                denials += 1;
                Value::Error(b"NOPERM No permissions to access a key".into())
            }
        };
        for step in names.chunks(250) {
            let step = Vec::from_iter(step.iter().map(String::as_bytes));
            let sorted = prefixes.sort(&step, |keys| Ok(keys.iter().map(&mut reply).collect())).unwrap();
            readable.extend(sorted.readable.iter().map(|it| String::from_utf8_lossy(it).into_owned()));
            unchecked.extend(sorted.unchecked.iter().map(|it| String::from_utf8_lossy(it).into_owned()));
        }
        (readable, unchecked, denials)
    }

    #[test]
    fn all_keys_of_an_allowed_prefix_are_found_and_a_second_listing_is_denied_nothing() {
        let prefixes = ["other:", "shop:us:", "job", "shop:eu:"];
        let names = Vec::from_iter((0..3000).map(|at| format!("{}{at}", prefixes[at % 4])));
        for (allowed, count) in [("shop:", 1500), ("shop:eu:", 750), ("job", 750)] {
            let mut known = Prefixes::default();
            let [first, second] = [(); 2].map(|()| listing(&mut known, &names, allowed));
            assert_eq!((first.0.len(), second.0.len(), second.2), (count, count, 0), "{allowed}");
            assert!(first.2 <= 5, "{allowed}: {}", first.2);
        }
    }

    #[test]
    fn a_rare_prefix_is_found_after_many_random_names() {
        let random = (0..3000_u64).map(|it| format!("{:x}", it.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
        let names = Vec::from_iter(random.chain(["shop:1".into()]));
        assert_eq!(listing(&mut Prefixes::default(), &names, "shop:").0, ["shop:1"]);
    }

    proptest! {
        #[test]
        fn denials_are_bounded_and_no_allowed_key_is_lost(
            names in prop::collection::vec("[a-d:0-1]{0,7}", 0..600),
            allowed in "[a-d:0-1]{0,3}",
        ) {
            let (readable, unchecked, denials) = listing(&mut Prefixes::default(), &names, &allowed);
            let count = |all: &[String]| all.iter().filter(|it| it.starts_with(&allowed)).count();
            prop_assert!(denials < DENIALS_MAX + WINDOW_MAX);
            prop_assert_eq!(count(&readable), readable.len());
            prop_assert_eq!(readable.len() + count(&unchecked), count(&names));
        }
    }
}
