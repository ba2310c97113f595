//! A client of a cluster. It stays with a node as long as that answers, so primaries that have been replaced get
//! writes, too. Each write appends a value of its own to one list, or to two.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::Effect;

use super::nodes::pass;
use crate::loadable;
use crate::random::Random;
use crate::session::{Session, Way, Words, words};
use crate::workload::recorded::write;
use crate::workload::replicated::Shared;

/// The hash tags of the keys. With three or five shards, each has some.
pub const TAGS: [&str; 6] = ["a", "b", "c", "d", "f", "g"];
const KEYS_PER_TAG: u64 = 4;
const PATIENCE: Duration = Duration::from_secs(5);
pub const SCRIPT: &str = "for _, key in ipairs(KEYS) do redis.call('RPUSH', key, ARGV[1]) end return 1";

/// A client that writes with plain commands, transactions and scripts.
pub struct Writer {
    shared: Shared,
    random: Random,
    session: Session,
    /// The number of its writes that were acknowledged.
    answers: Rc<Cell<u64>>,
}

impl Writer {
    pub fn new(shared: &Shared, way: Way, random: Random, answers: Rc<Cell<u64>>) -> Writer {
        let session = Session::new(way, PATIENCE).connecting_within(PATIENCE / 10);
        Writer { shared: shared.clone(), random, session, answers }
    }

    /// Writes with pauses of up to this number of milliseconds, until the run stops its clients.
    pub async fn run(mut self, pause_max_ms: Rc<Cell<u64>>) {
        let client = self.shared.new_connection();
        while !self.shared.stop.get() {
            let tag = self.random.pick(&TAGS);
            if crate::variation::keeps_round() {
                self.append(client, tag).await;
            }
            pass(self.random.below(pause_max_ms.get())).await;
        }
    }

    /// One write to keys with this hash tag.
    pub async fn append(&mut self, client: u32, tag: &str) {
        let (keys, value) = (self.keys(tag), self.shared.new_value());
        let commands = self.commands(&keys, &value);
        let append =
            |key: String| Effect::Append { key: key.into_bytes(), element: value.clone().into_bytes() };
        let effects = keys.into_iter().map(append).collect();
        let is_done = write(&self.shared, &mut self.session, client, effects, &commands, None).await;
        self.answers.set(self.answers.get() + u64::from(is_done));
    }

    fn keys(&mut self, tag: &str) -> Vec<String> {
        if let Some(kind) = loadable::draw_kind(&mut self.random) {
            return vec![format!("{kind}:{{{tag}}}0")];
        }
        let first = self.random.below(KEYS_PER_TAG - 1);
        (first..=first + self.random.below(2)).map(|number| format!("list:{{{tag}}}{number}")).collect()
    }

    fn commands(&mut self, keys: &[String], value: &str) -> Vec<Words> {
        let pushes = keys.iter().map(|key| {
            loadable::append(key.as_bytes(), value.as_bytes())
                .unwrap_or_else(|| words(&["RPUSH", key, value]))
        });
        match keys {
            [one, other] if self.random.percent(30) => vec![words(&["EVAL", SCRIPT, "2", one, other, value])],
            [_] => pushes.collect(),
            _ => [words(&["MULTI"])].into_iter().chain(pushes).chain([words(&["EXEC"])]).collect(),
        }
    }
}
