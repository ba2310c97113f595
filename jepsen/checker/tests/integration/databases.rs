//! Random histories of databases with different isolation levels, which a checker must tell apart.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_checker::transactions::{Key, Log, MicroOp, TransactionId};
use std::collections::BTreeMap;
use std::time::Duration;

/// How a database isolates transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// Each transaction is executed at one moment between call and reply.
    Strict,
    /// Reads see the state at the transaction's beginning. A transaction is refused if a list that it appends
    /// to has changed since.
    Snapshot,
    /// Like `Snapshot`, but no transaction is refused.
    Careless,
    /// Every read sees what is committed at that moment. An append locks its list against appends of other
    /// transactions.
    Committed,
    /// Appends are visible at once, even if their transaction is refused later. An append locks its list
    /// against appends of other transactions.
    Uncommitted,
}

/// The parameters of a run.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    pub isolation: Isolation,
    pub clients: u32,
    pub transactions: usize,
    /// Number of lists in use at a time.
    pub keys: usize,
    /// A list with this many elements is replaced by a new one.
    pub length_max: usize,
    pub ops_max: u32,
    /// Percentage of transactions with an unknown outcome. Half of them are executed, some of them late.
    pub unknown_percent: u32,
}

/// A transaction in progress.
struct Running {
    id: TransactionId,
    ops: Vec<MicroOp>,
    /// The lengths of all lists when it began.
    began: Vec<usize>,
    reads: Vec<Vec<i64>>,
    /// Number of executed operations. After the commit it is the number of all operations.
    done: usize,
    is_refused: bool,
}

struct World {
    random: ChaCha8Rng,
    shape: Shape,
    log: Log,
    lists: Vec<Vec<i64>>,
    /// The lists in use.
    keys: Vec<Key>,
    /// The transaction that has locked a list against other appends.
    locks: BTreeMap<Key, TransactionId>,
    /// Appends of transactions with an unknown outcome that will be executed later.
    late: Vec<Vec<MicroOp>>,
    now: Duration,
    next_element: i64,
}

/// Executes the clients in small steps. Each client sends one transaction after the other.
pub fn run(shape: Shape, seed: u64) -> Log {
    let mut world = World {
        random: ChaCha8Rng::seed_from_u64(seed),
        shape,
        log: Log::new(),
        lists: Vec::new(),
        keys: Vec::new(),
        locks: BTreeMap::new(),
        late: Vec::new(),
        now: Duration::ZERO,
        next_element: 0,
    };
    (0..shape.keys).for_each(|_| {
        let key = world.new_key();
        world.keys.push(key);
    });
    let mut clients: Vec<Option<Running>> = (0..shape.clients).map(|_| None).collect();
    while world.log.transactions().len() < shape.transactions || clients.iter().any(Option::is_some) {
        let client = world.below(shape.clients);
        let pause = 1 + world.below(5);
        world.now += Duration::from_nanos(pause.into());
        let running = clients[client as usize].take();
        clients[client as usize] = world.step(client, running);
    }
    world.log
}

impl World {
    fn below(&mut self, limit: u32) -> u32 {
        self.random.next_u32() % limit
    }

    fn new_key(&mut self) -> Key {
        self.lists.push(Vec::new());
        self.log.key(&(self.lists.len() - 1).to_string())
    }

    fn list(&mut self, key: Key) -> &mut Vec<i64> {
        let number: usize = self.log.name(key).parse().expect("lists are numbered");
        &mut self.lists[number]
    }

    fn step(&mut self, client: u32, running: Option<Running>) -> Option<Running> {
        let Some(mut running) = running else {
            return (self.log.transactions().len() < self.shape.transactions).then(|| self.begin(client));
        };
        if self.below(10) == 0
            && let Some(ops) = self.late.pop()
        {
            self.apply_unless_locked(&ops);
        }
        if running.done == 0 && self.below(100) < self.shape.unknown_percent {
            self.lose(running);
            return None;
        }
        if running.done < running.ops.len() {
            self.advance(&mut running);
            return Some(running);
        }
        match running.is_refused {
            true => self.log.refuse(running.id, self.now),
            false => self.log.acknowledge(running.id, running.reads, self.now),
        }
        None
    }

    fn begin(&mut self, client: u32) -> Running {
        let count = 1 + self.below(self.shape.ops_max);
        let ops: Vec<MicroOp> = (0..count).map(|_| self.op()).collect();
        let id = self.log.begin(client, ops.clone(), self.now);
        let began = ops.iter().map(|op| self.list(key(op)).len()).collect();
        Running { id, ops, began, reads: Vec::new(), done: 0, is_refused: false }
    }

    fn op(&mut self) -> MicroOp {
        let place = self.below(self.shape.keys as u32) as usize;
        if self.list(self.keys[place]).len() >= self.shape.length_max {
            self.keys[place] = self.new_key();
        }
        let key = self.keys[place];
        if self.below(2) == 0 {
            return MicroOp::Read(key);
        }
        self.next_element += 1;
        MicroOp::Append(key, self.next_element)
    }

    /// Executes one operation, or all that are left.
    fn advance(&mut self, running: &mut Running) {
        let is_at_once = self.shape.isolation == Isolation::Strict;
        for _ in 0..if is_at_once { running.ops.len() } else { 1 } {
            let op = running.ops[running.done];
            if let MicroOp::Read(key) = op {
                let found = self.read(key, running);
                running.reads.push(found);
            } else if !self.lock(key(&op), running.id) {
                running.is_refused = true;
                running.done = running.ops.len();
                break;
            } else if self.is_immediate() {
                self.apply(&op);
            }
            running.done += 1;
        }
        if running.done == running.ops.len() {
            self.commit(running);
            self.locks.retain(|_, holder| *holder != running.id);
        }
    }

    fn lock(&mut self, key: Key, by: TransactionId) -> bool {
        let locks = matches!(self.shape.isolation, Isolation::Committed | Isolation::Uncommitted);
        !locks || *self.locks.entry(key).or_insert(by) == by
    }

    fn is_immediate(&self) -> bool {
        matches!(self.shape.isolation, Isolation::Strict | Isolation::Uncommitted)
    }

    fn read(&mut self, of: Key, running: &Running) -> Vec<i64> {
        let position = running.done;
        let isolation = self.shape.isolation;
        let list = self.list(of).clone();
        let own = running.ops[..position].iter().filter_map(|op| match op {
            MicroOp::Append(key, element) if *key == of => Some(*element),
            _ => None,
        });
        match isolation {
            Isolation::Strict | Isolation::Uncommitted => list,
            Isolation::Committed => list.into_iter().chain(own).collect(),
            Isolation::Snapshot | Isolation::Careless => {
                list[..running.began[position]].iter().copied().chain(own).collect()
            }
        }
    }

    fn commit(&mut self, running: &mut Running) {
        match self.shape.isolation {
            Isolation::Strict => return,
            Isolation::Uncommitted => {
                running.is_refused |= self.below(20) == 0;
                return;
            }
            Isolation::Snapshot => {
                let lists = running.ops.iter().zip(&running.began);
                let appended: Vec<_> = lists.filter(|(op, _)| matches!(op, MicroOp::Append(..))).collect();
                running.is_refused =
                    appended.into_iter().any(|(op, began)| self.list(key(op)).len() != *began);
            }
            Isolation::Careless | Isolation::Committed => {}
        }
        if !running.is_refused {
            running.ops.iter().for_each(|op| self.apply(op));
        }
    }

    /// The client gives up on a transaction and continues with the next one.
    fn lose(&mut self, running: Running) {
        match self.below(4) {
            0 => self.apply_unless_locked(&running.ops),
            1 => self.late.push(running.ops),
            _ => {}
        }
        self.log.unknown(running.id, self.now);
    }

    fn apply_unless_locked(&mut self, ops: &[MicroOp]) {
        if !ops.iter().any(|op| self.locks.contains_key(&key(op))) {
            ops.iter().for_each(|op| self.apply(op));
        }
    }

    fn apply(&mut self, op: &MicroOp) {
        if let MicroOp::Append(key, element) = *op {
            self.list(key).push(element);
        }
    }
}

fn key(op: &MicroOp) -> Key {
    match op {
        MicroOp::Append(key, _) | MicroOp::Read(key) => *key,
    }
}
