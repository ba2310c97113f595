//! Chooses which key to evict. Nothing is removed here: [`Pool::choose`] names a key, and the engine removes
//! it.
//!
//! The method is that of Redis. Policies that rank keys look at `maxmemory-samples` random keys of each
//! database, and keep the best candidates of several rounds in a pool of 16. Random policies take the
//! databases in turn. A blessed key is never chosen. If nearly all keys are blessed, the search may end without a key.

use super::access::Access;
use super::database::Database;
use super::key::{Hasher, hash_slot};
use crate::types::EntryRef;

/// How many candidates are remembered between rounds.
const POOL_LEN: usize = 16;
/// A random choice gives up after this many blessed keys in a row.
const BLESSED_DRAWS_MAX: usize = 64;

/// The values of `maxmemory-policy`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Policy {
    /// Evict nothing. Writes fail when memory is full.
    NoEviction,
    /// Evict the least recently used key.
    AllKeysLru,
    /// Evict the least recently used key that has an expiry.
    VolatileLru,
    /// Evict the least frequently used key.
    AllKeysLfu,
    /// Evict the least frequently used key that has an expiry.
    VolatileLfu,
    /// Evict a random key.
    AllKeysRandom,
    /// Evict a random key that has an expiry.
    VolatileRandom,
    /// Evict the key that expires next.
    VolatileTtl,
}

impl Policy {
    /// All policies, with the names that `maxmemory-policy` accepts.
    pub const NAMES: [(&'static str, Policy); 8] = [
        ("volatile-lru", Policy::VolatileLru),
        ("volatile-lfu", Policy::VolatileLfu),
        ("volatile-random", Policy::VolatileRandom),
        ("volatile-ttl", Policy::VolatileTtl),
        ("allkeys-lru", Policy::AllKeysLru),
        ("allkeys-lfu", Policy::AllKeysLfu),
        ("allkeys-random", Policy::AllKeysRandom),
        ("noeviction", Policy::NoEviction),
    ];

    /// Whether the access clock counts frequency under this policy.
    pub fn is_lfu(self) -> bool {
        matches!(self, Policy::AllKeysLfu | Policy::VolatileLfu)
    }

    /// Whether only keys with an expiry may be evicted.
    pub fn is_volatile(self) -> bool {
        use Policy::{VolatileLfu, VolatileLru, VolatileRandom, VolatileTtl};
        matches!(self, VolatileLru | VolatileLfu | VolatileRandom | VolatileTtl)
    }

    fn is_random(self) -> bool {
        matches!(self, Policy::AllKeysRandom | Policy::VolatileRandom)
    }

    /// How suitable an entry is for eviction. The highest score is evicted first.
    fn score(self, entry: EntryRef<'_>, access: Access, now_ms: i64) -> u64 {
        match self {
            Policy::VolatileTtl => i64::MAX.abs_diff(entry.expiry().unwrap_or(i64::MAX)),
            _ if self.is_lfu() => u64::from(255 - access.frequency(entry.clock(), now_ms)),
            _ => u64::from(access.idle_seconds(entry.clock(), now_ms)),
        }
    }
}

/// The settings that eviction depends on.
#[derive(Clone, Copy, Debug)]
pub struct Rules {
    /// `maxmemory-policy`.
    pub policy: Policy,
    /// `maxmemory-samples`.
    pub samples: usize,
    /// How to read the access clock. It must fit the policy.
    pub access: Access,
}

/// A key that should be evicted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Victim {
    /// The number of the database that holds the key.
    pub database: usize,
    /// The key.
    pub key: Vec<u8>,
}

struct Candidate {
    score: u64,
    victim: Victim,
}

/// The candidates of earlier rounds, and which database is next.
#[derive(Default)]
pub struct Pool {
    /// In order of rising score, at most `POOL_LEN`. A candidate may no longer exist in its database.
    candidates: Vec<Candidate>,
    next_database: usize,
}

impl Pool {
    /// Chooses a key to evict, which exists in its database. `None` if no key may be evicted. `hasher` must
    /// be the one that makes the keys of these databases.
    pub fn choose(
        &mut self,
        databases: &[Database],
        hasher: &Hasher,
        rules: Rules,
        now_ms: i64,
        mut random: impl FnMut() -> u64,
    ) -> Option<Victim> {
        if rules.policy == Policy::NoEviction || !databases.iter().any(|database| may_give(database, rules)) {
            return None;
        }
        if rules.policy.is_random() {
            return self.choose_random(databases, rules, &mut random);
        }
        // Unless keys are blessed, every round finds at least one candidate that still exists.
        for _ in 0..=POOL_LEN {
            for (number, database) in databases.iter().enumerate().filter(|(_, it)| may_give(it, rules)) {
                self.populate(number, database, rules, now_ms, &mut random);
            }
            while let Some(candidate) = self.candidates.pop() {
                if may_go(databases, hasher, rules, &candidate.victim) {
                    return Some(candidate.victim);
                }
            }
        }
        None
    }

    /// Forgets all candidates. Call it when the policy changes, because the old scores mean something else
    /// then.
    pub fn clear(&mut self) {
        self.candidates.clear();
    }

    fn choose_random(
        &mut self,
        databases: &[Database],
        rules: Rules,
        random: &mut impl FnMut() -> u64,
    ) -> Option<Victim> {
        for _ in 0..databases.len() {
            let number = self.next_database % databases.len();
            self.next_database = number + 1;
            if let Some(entry) = draw(&databases[number], rules, random) {
                return Some(Victim { database: number, key: entry.key().to_vec() });
            }
        }
        None
    }

    fn populate(
        &mut self,
        number: usize,
        database: &Database,
        rules: Rules,
        now_ms: i64,
        random: &mut impl FnMut() -> u64,
    ) {
        let mut offer = |entry: EntryRef<'_>| {
            if !database.is_blessed(entry.key()) {
                self.offer(rules.policy.score(entry, rules.access, now_ms), number, entry.key());
            }
        };
        if rules.policy.is_volatile() {
            (0..rules.samples).filter_map(|_| database.random_volatile(&mut *random)).for_each(offer);
        } else {
            database.sample(rules.samples, random, &mut offer);
        }
    }

    fn offer(&mut self, score: u64, database: usize, key: &[u8]) {
        // Keys often begin alike, and seldom end alike.
        let known = |Candidate { victim, .. }: &Candidate| {
            victim.key.last() == key.last() && victim.database == database && victim.key == key
        };
        if let Some(old) = self.candidates.iter().position(known) {
            self.candidates.remove(old);
        }
        let at = self.candidates.partition_point(|candidate| candidate.score < score);
        if self.candidates.len() < POOL_LEN {
            let victim = Victim { database, key: key.to_vec() };
            self.candidates.insert(at, Candidate { score, victim });
        } else if at > 0 {
            // The candidate with the lowest score is replaced. Its buffer is reused for the new key.
            self.candidates[..at].rotate_left(1);
            let slot = &mut self.candidates[at - 1];
            slot.score = score;
            slot.victim.database = database;
            slot.victim.key.clear();
            slot.victim.key.extend_from_slice(key);
        }
    }
}

/// [`Pool::choose`] while the keys of some hash slots must stay. It takes the best of one round.
#[doc(hidden)]
pub fn choose_outside(
    databases: &[Database],
    (rules, now_ms): (Rules, i64),
    is_spared: impl Fn(u16) -> bool,
    mut random: impl FnMut() -> u64,
) -> Option<Victim> {
    let mut drawn = Vec::new();
    let giving = databases
        .iter()
        .enumerate()
        .filter(|(_, it)| rules.policy != Policy::NoEviction && may_give(it, rules));
    for (number, database) in giving {
        let entries =
            (0..rules.samples).map_while(|_| draw_outside(database, rules, &is_spared, &mut random));
        drawn.extend(entries.map(|entry| (number, entry)));
    }
    let mut score = |entry| {
        if rules.policy.is_random() { random() } else { rules.policy.score(entry, rules.access, now_ms) }
    };
    let (database, entry) = drawn.into_iter().max_by_key(|(_, entry)| score(*entry))?;
    Some(Victim { database, key: entry.key().to_vec() })
}

fn draw_outside<'a>(
    database: &'a Database,
    rules: Rules,
    is_spared: &impl Fn(u16) -> bool,
    random: &mut impl FnMut() -> u64,
) -> Option<EntryRef<'a>> {
    let drawn = (0..POOL_LEN)
        .filter_map(|_| draw(database, rules, random))
        .find(|it| !is_spared(hash_slot(it.key())));
    let any = || database.any_outside(rules.policy.is_volatile(), is_spared, random);
    drawn.or_else(any).filter(|entry| !database.is_blessed(entry.key()))
}

fn may_give(database: &Database, rules: Rules) -> bool {
    database.len() > database.blessed_len() && (!rules.policy.is_volatile() || database.volatile_len() > 0)
}

/// Whether a candidate still exists and may still be evicted.
fn may_go(databases: &[Database], hasher: &Hasher, rules: Rules, victim: &Victim) -> bool {
    let database = databases.get(victim.database).filter(|database| !database.is_blessed(&victim.key));
    let entry = database.and_then(|database| database.get(&hasher.key(&victim.key)));
    entry.is_some_and(|entry| !rules.policy.is_volatile() || entry.expiry().is_some())
}

fn draw<'a>(database: &'a Database, rules: Rules, random: &mut impl FnMut() -> u64) -> Option<EntryRef<'a>> {
    let mut any = || match rules.policy.is_volatile() {
        true => database.random_volatile(&mut *random),
        false => database.random(&mut *random),
    };
    (0..BLESSED_DRAWS_MAX).map_while(|_| any()).find(|entry| !database.is_blessed(entry.key()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keyspace::{Entry, NewValue};

    const NOW_MS: i64 = 1_700_000_000_000;

    /// A database with the keys `k0` to `k99`. Key `n` was used `n` seconds ago. Those with an even `n`
    /// expire in `n` hours.
    fn database(hasher: &Hasher) -> Database {
        let mut database = Database::new(*hasher);
        for n in 0..100 {
            let name = format!("k{n}");
            let Entry::Vacant(vacant) = database.entry(&hasher.key(name.as_bytes())) else { panic!("new") };
            let clock = Access::Lru.clock_on_create(NOW_MS - n * 1000);
            let expiry = (n % 2 == 0).then_some(NOW_MS + n * 3_600_000);
            vacant.insert(NewValue::Int(n), expiry, clock);
        }
        database
    }

    /// The numbers of the keys in the order in which they are evicted.
    fn order(policy: Policy, cluster: bool) -> Vec<usize> {
        let hasher = Hasher::new(1, 2, cluster);
        let mut databases = [Database::new(hasher), database(&hasher)];
        let (mut pool, mut state, mut order) = (Pool::default(), 7_u64, Vec::new());
        let rules = Rules { policy, samples: 10, access: Access::Lru };
        let mut random = || {
            state = state.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
            state ^ state >> 33
        };
        while let Some(victim) = pool.choose(&databases, &hasher, rules, NOW_MS, &mut random) {
            let removed = databases[victim.database].remove(&hasher.key(&victim.key)).expect("present");
            order.push(std::str::from_utf8(&removed.key()[1..]).unwrap().parse().unwrap());
        }
        order
    }

    fn mean(order: &[usize]) -> usize {
        order.iter().sum::<usize>() / order.len()
    }

    #[test]
    fn the_idle_go_first_and_all_go_at_last() {
        for cluster in [false, true] {
            let order = order(Policy::AllKeysLru, cluster);
            assert_eq!(order.len(), 100);
            assert!(mean(&order[..25]) > 70, "{order:?}");
        }
    }

    #[test]
    fn volatile_policies_spare_what_does_not_expire() {
        for policy in [Policy::VolatileLru, Policy::VolatileTtl, Policy::VolatileRandom, Policy::VolatileLfu]
        {
            for cluster in [false, true] {
                let order = order(policy, cluster);
                assert!(order.len() == 50 && order.iter().all(|n| n % 2 == 0), "{policy:?} {order:?}");
            }
        }
        assert!(mean(&order(Policy::VolatileTtl, false)[..12]) < 30);
        assert!(order(Policy::NoEviction, false).is_empty());
    }
}
