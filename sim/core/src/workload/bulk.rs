//! The client of a [tight](crate::resources) run. It stores twice `maxmemory`, names all of that in single requests,
//! overwrites a key until the AOF has to be rewritten, and deletes its keys.

use std::time::Duration;

use seawall_runtime::Runtime;

use super::reading::UNNOTED;
use super::replicated::Shared;
use super::values;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Way, Words, words};

const KEYS: usize = 900;
const KEYS_PER_REQUEST: usize = 30;
/// It fits into half of the smallest segment of cold values.
const VALUE_BYTES_MAX: usize = 1700;
const OVERWRITE_BYTES: usize = 32 << 10;
/// Keys that a fault keeps from being deleted would make the rest of the run slow.
const TTL_SECONDS: &str = "8";
const SCRIPT: &str = "for _, key in ipairs(KEYS) do redis.call('SETRANGE', key, 0, 'b') end";

#[doc(hidden)]
pub struct BulkClient {
    shared: Shared,
    session: Session,
    /// It names the same keys at the same time.
    second: Session,
    random: Random,
    keys: Words,
}

impl BulkClient {
    pub fn new(shared: &Shared, way: Way, tags: &[&str]) -> BulkClient {
        let mut random = shared.deployment.sim().random("bulk", 0);
        let tag = random.pick(tags);
        let keys = (0..KEYS).map(|number| format!("{UNNOTED}{{{tag}}}bulk{number}").into()).collect();
        let [session, second] = [way.clone(), way].map(|way| Session::new(way, Duration::from_secs(3)));
        BulkClient { shared: shared.clone(), session, second, random, keys }
    }

    pub async fn work(mut self) {
        SimRuntime::sleep(Duration::from_millis(self.random.below(4000))).await;
        self.fill().await;
        for _ in 0..2 {
            let (one, other) = (self.wide_request(), self.wide_request());
            if !self.shared.stop.get() {
                tokio::join!(
                    self.session.request(&self.keys[0], &one),
                    self.second.request(&self.keys[0], &other)
                );
            }
        }
        self.overwrite().await;
        self.send(&[self.on_all(&["UNLINK"])]).await;
    }

    async fn fill(&mut self) {
        for keys in self.keys.clone().chunks(KEYS_PER_REQUEST) {
            let commands =
                keys.iter().map(|key| set(key, values::large(VALUE_BYTES_MAX, self.random.bits())));
            let commands = Vec::from_iter(commands);
            self.send(&commands).await;
        }
    }

    fn wide_request(&mut self) -> Vec<Words> {
        let change = |key: &Vec<u8>| vec![b"SETRANGE".into(), key.clone(), b"0".into(), b"a".into()];
        match self.random.below(4) {
            0 | 3 => vec![self.on_all(&["MGET"])],
            1 => vec![self.on_all(&["EVAL", SCRIPT, &KEYS.to_string()])],
            _ => [words(&["MULTI"])]
                .into_iter()
                .chain(self.keys.iter().map(change))
                .chain([words(&["EXEC"])])
                .collect(),
        }
    }

    /// Only the members of a group rewrite their AOF because the disk fills.
    async fn overwrite(&mut self) {
        let is_group =
            |node| self.shared.deployment.inspect(node, |it| it.config.group.is_enabled()) == Some(true);
        let bytes = if (0..self.shared.deployment.len()).all(is_group) { 12 << 20 } else { 2 << 20 };
        for _ in 0..self.random.pick(&[0, 0, bytes / OVERWRITE_BYTES]) {
            let value = values::incompressible(OVERWRITE_BYTES, self.random.bits());
            self.send(&[set(&self.keys[0], value)]).await;
        }
    }

    fn on_all(&self, command: &[&str]) -> Words {
        [words(command), self.keys.clone()].concat()
    }

    async fn send(&mut self, commands: &[Words]) {
        if !self.shared.stop.get() {
            let outcome = self.session.request(&self.keys[0], commands).await;
            let is_served =
                matches!(outcome, Outcome::Answered { replies, .. } if replies[0].as_error().is_none());
            SimRuntime::sleep(Duration::from_millis(if is_served { 5 } else { 200 })).await;
        }
    }
}

fn set(key: &[u8], value: Vec<u8>) -> Words {
    vec![b"SETEX".into(), key.into(), TTL_SECONDS.into(), value]
}
