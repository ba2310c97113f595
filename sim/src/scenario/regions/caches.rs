//! Full caches heal a cut, also if the temporary file of a merge fails. Each region is one server.

use std::ops::Range;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::regions::Figures;

use super::operator::tell;
use super::rest::STEP_MAX;
use super::setup::RegionRun;
use crate::deployment::Number;
use crate::events::Rule;
use crate::variation::HeldClients;
use crate::{Effect, Operation, Trap};

const EVICTS_NOTHING: Rule =
    Rule::new("region-merge-evicts", "A merge whose result fits into memory evicts no key.").of("P16");

const KEYS: usize = 100;
/// A merge keeps the names of its keys in memory, also if their values are in a file.
const NAME_BYTES: usize = 1000;
const VALUE_BYTES: usize = 2000;
/// The free memory of each cache. It is far less than the names or the values that a merge brings.
const FREE_BYTES: usize = 16 << 10;
/// Within this time the requests of held clients have their replies, and a server has freed what it no longer needs.
const SETTLING: Duration = Duration::from_millis(500);
/// What may fail on the temporary file of a merge.
const FAILING: [&[Operation]; 4] = [&[], &[Operation::Create], &[Operation::Write], &[Operation::Read]];

impl RegionRun {
    /// A region that is cut off overwrites half of the keys. That needs no more memory anywhere.
    pub async fn heal_full_caches(&self, node: Number) -> Result<(), String> {
        self.run.sim.count("full caches heal a cut");
        let _held = HeldClients::new();
        self.tell_all(&["CONFIG", "SET", "repl-backlog-size", "2kb", "maxmemory-policy", "allkeys-lru"])
            .await?;
        write(node, 0..KEYS, "a").await?;
        self.await_writes_of(node).await?;
        self.merge_when_full(node).await?;
        self.tell_all(&["CONFIG", "SET", "maxmemory", "0"]).await?;
        let names = Vec::from_iter((0..KEYS).map(name));
        tell(node, &Vec::from_iter(["DEL"].into_iter().chain(names.iter().map(String::as_str)))).await
    }

    async fn merge_when_full(&self, node: Number) -> Result<(), String> {
        self.run.pass(SETTLING).await?;
        // A connected peer would hold the backlog, and so need no merge.
        let cut = self.cut(|from, to| from == node || to == node);
        cut.links.iter().for_each(|(from, to)| _ = self.run.sim.reset_connections(*from, *to));
        write(node, 0..KEYS / 2, "b").await?;
        self.limit_memory().await?;
        cut.end(&self.run.sim);
        self.fail_merge_file(self.any_other(node), node).await?;
        self.await_merge(node).await?;
        match self.total(|engine| engine.stats.evicted_keys) {
            0 => Ok(()),
            count => Err(EVICTS_NOTHING.broken(format!("a merge that fits has evicted {count} keys")).into()),
        }
    }

    async fn limit_memory(&self) -> Result<(), String> {
        self.run.pass(SETTLING).await?;
        let limit = |engine: &Engine| engine.used_memory() - engine.memory_not_evictable() + FREE_BYTES;
        for node in self.run.deployment.members() {
            let limit = self.run.deployment.inspect(node, limit).unwrap_or(0).to_string();
            tell(node, &["CONFIG", "SET", "maxmemory", &limit]).await?;
        }
        Ok(())
    }

    /// A server that cannot write the file keeps its input in memory. One that cannot read it ends, and is started again.
    async fn fail_merge_file(&self, node: Number, writer: Number) -> Result<(), String> {
        let (run, operations, written) = (&self.run, self.run.pick(&FAILING), self.vector(writer));
        let trap =
            Trap { path: "temp-merge".into(), skip: run.below(2), ..Trap::on(operations, Effect::Fail) };
        run.sim.set_trap(run.machine(node), trap);
        let is_updated =
            || run.deployment.inspect(node, |it| !Figures::of(it).has_pending_keys()) == Some(true);
        let is_over = || {
            let may_have_ended = operations == [Operation::Read] && !run.deployment.is_up(node);
            let has_merged = is_updated() && self.vector(node).lacks(&written).is_none();
            (may_have_ended || has_merged).then_some(()).ok_or_else(|| format!("node {node} does not merge"))
        };
        run.shared.wait(STEP_MAX, "of full caches", is_over).await?;
        run.sim.clear_traps(run.machine(node));
        run.revive(node);
        Ok(())
    }

    async fn await_merge(&self, node: Number) -> Result<(), String> {
        self.await_writes_of(node).await?;
        let is_updated = |engine: &Engine| !Figures::of(engine).has_pending_keys();
        self.await_all("has not updated all keys", &self.run.deployment.members(), is_updated).await
    }

    async fn tell_all(&self, command: &[&str]) -> Result<(), String> {
        tell(0, command).await?;
        self.tell_others(0, command).await
    }
}

fn name(number: usize) -> String {
    format!("{number:0NAME_BYTES$}")
}

async fn write(node: Number, keys: Range<usize>, letter: &str) -> Result<(), String> {
    for number in keys {
        tell(node, &["SET", &name(number), &letter.repeat(VALUE_BYTES)]).await?;
    }
    Ok(())
}
