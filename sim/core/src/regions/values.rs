//! Compares each server with the model and with the other servers: after its polls, and when a client reads.

use std::collections::BTreeSet;

use seawall_checker::regions::{Key, Vector};
use seawall_engine::command::{Command, Flag};
use seawall_engine::regions::Figures;
use seawall_engine::{Call, Engine};

use super::shown::{shown, vector_of};
use super::state::{Fingerprints, State, count, epoch_of, report};
use super::writers::{Checked, Primary};
use crate::events::Rule;
use crate::world::World;

const CAUSAL: Rule =
    Rule::new("region-causal", "A server shows whole batches, and with each all that its writer had seen.")
        .of("P16");
const ONE_ADOPTION: Rule =
    Rule::new("region-adoption", "Only the region that creates a deployment brings data into it.").of("P16");
const CAUGHT_UP: Rule =
    Rule::new("region-caught-up", "After a start, a region serves only when it has what a serving peer had.")
        .of("P16");
const SAME: Rule =
    Rule::new("region-same", "Servers with equal version vectors have equal keys and cells.").of("P16");

/// The keys of new batches are compared at once, and all keys after this time.
const PERIOD_NANOS: u64 = 500_000_000;
/// All keys are also compared at one in this many vectors, which are the same for all servers.
const SAMPLE: u64 = 31;
/// These look up all their keys, whatever their arguments.
const READS: [&str; 10] =
    ["get", "mget", "hgetall", "smembers", "zcard", "llen", "exists", "type", "pttl", "pfcount"];
/// These use keys that they do not name.
const WALKS: [&str; 4] = ["dbsize", "keys", "scan", "randomkey"];

impl State {
    pub fn on_poll(&mut self, node: usize, engine: &Engine) -> Checked {
        let vector = vector_of(engine).filter(|_| engine.persistence.loading().is_none());
        // A primary that is deposed within a script drops its data, and with them the script's writes.
        self.servers[node]
            .batch
            .take_if(|_| engine.persistence.loading().is_some() && engine.has_group_log());
        self.follow_role(node, engine, vector.as_ref())?;
        match vector {
            Some(_) if engine.is_script_suspended() => {}
            Some(vector) if !Figures::of(engine).has_pending_keys() => self.compare(node, engine, vector)?,
            _ => self.servers[node].compared = None,
        }
        Ok(())
    }

    fn follow_role(&mut self, node: usize, engine: &Engine, vector: Option<&Vector>) -> Checked {
        let (epoch, wall_ms, server) = (epoch_of(engine), self.wall_ms(node), &mut self.servers[node]);
        let is_primary =
            if engine.has_group_log() { epoch.is_some() } else { !engine.replication.is_replica() };
        let Some(vector) = vector.filter(|_| is_primary).cloned() else {
            (server.writer, server.primary) = (None, None);
            return Ok(());
        };
        self.writers.on_clock(node, wall_ms);
        let changed = Some(Primary { writer: server.writer, epoch, vector })
            .filter(|it| server.primary.as_ref() != Some(it));
        changed.map_or(Ok(()), |primary| self.writers.on_primary(node, server.primary.insert(primary)))
    }

    fn compare(&mut self, node: usize, engine: &Engine, vector: Vector) -> Checked {
        let now = World::current().on_env(|env| env.now);
        let is_sampled = || vector.dots().fold(0, |bits, dot| bits ^ dot.time).is_multiple_of(SAMPLE);
        let at = match self.servers[node].compared.take().filter(|(_, at)| now < at + PERIOD_NANOS) {
            Some((last, at)) if last == vector => at,
            Some((last, at)) if vector.lacks(&last).is_none() && !is_sampled() => self
                .check_keys(node, engine, &vector, self.model.batches.keys_between(&last, &vector))
                .map(|()| at)?,
            _ => self.check_all(node, engine, &vector).map(|()| now)?,
        };
        self.servers[node].compared = Some((vector, at));
        Ok(())
    }

    fn check_all(&mut self, node: usize, engine: &Engine, vector: &Vector) -> Checked {
        let whole = [engine.keyspace.fingerprint(), Figures::of(engine).fingerprint()];
        if self.fingerprints.get(vector).is_some_and(|first| first.whole == whole) {
            return Ok(());
        }
        let own = Fingerprints { node, whole, keys: engine.keyspace.fingerprints() };
        self.check_keys(node, engine, vector, self.model.keys().chain(own.keys.keys()).collect())?;
        let Some(first) = self.fingerprints.get(vector) else {
            self.fingerprints.insert(vector.clone(), own);
            return Ok(());
        };
        let what = if first.whole[0] == whole[0] { "cells" } else { "keys" };
        let differing =
            own.keys.keys().chain(first.keys.keys()).find(|key| first.keys.get(*key) != own.keys.get(*key));
        let example = differing.map(|key| self.model.history(vector, key, shown(engine, key).as_ref()));
        let (other, example) = (first.node, example.unwrap_or_default());
        let text = format!(
            "node {node} has other {what} than node {other} had with the same version vector\n{example}"
        );
        Err(SAME.broken(text).servers([node, other]).into())
    }

    fn check_keys(&self, node: usize, engine: &Engine, vector: &Vector, keys: BTreeSet<&Key>) -> Checked {
        self.model.batches.check_closed(vector).map_err(|why| CAUSAL.broken(format!("node {node} {why}")))?;
        self.check_adoptions(node, vector)?;
        keys.into_iter()
            .try_for_each(|key| report(node, key, self.model.check(vector, key, shown(engine, key).as_ref())))
    }

    fn check_adoptions(&self, node: usize, vector: &Vector) -> Checked {
        let import = self.imports.iter().find(|(dot, importer)| *importer != node && vector.covers(*dot));
        let what = match import {
            _ if self.adoptions.iter().filter(|dot| vector.covers(**dot)).count() > 1 => {
                "two adoptions".into()
            }
            Some((_, importer)) => format!("the backup from which node {importer} has started"),
            None => return Ok(()),
        };
        Err(ONE_ADOPTION.broken(format!("node {node} has the keys of {what}")).into())
    }

    pub fn check_caught_up(&mut self, node: usize, command: &Command, engine: &Engine) -> Checked {
        let uses_keys = !command.keys.is_empty() && (command.has(Flag::Write) || command.has(Flag::ReadOnly));
        let Some(peers) = uses_keys.then(|| self.catching_up.remove(&node)).flatten() else { return Ok(()) };
        let vector = vector_of(engine).unwrap_or_default();
        if peers.iter().any(|peer| vector.lacks(peer).is_none()) {
            return Ok(());
        }
        let text = format!("node {node} runs {} before it has caught up with any peer", command.name);
        Err(CAUGHT_UP.broken(text).servers([node]).into())
    }

    /// While keys are pending, only those that a command has looked up can be compared.
    pub fn check_read(&self, node: usize, command: &Command, call: &Call<'_>) -> Checked {
        if !Figures::of(call.engine).has_pending_keys() {
            return Ok(());
        }
        if WALKS.contains(&command.name) {
            return Err(CAUSAL
                .broken(format!("{} runs at node {node} while keys are pending", command.name))
                .into());
        }
        let mut keys = command.keys_of(call.request).filter(|_| READS.contains(&command.name));
        keys.try_for_each(|(name, _)| {
            self.check_looked_up(node, call.engine, &(call.db_index(), name.to_vec()))
        })
    }

    fn check_looked_up(&self, node: usize, engine: &Engine, key: &Key) -> Checked {
        count("reads compared while keys are pending");
        let shown = shown(engine, key);
        let judged = match self.servers[node].batch {
            Some(batch) => self.model.check_within(batch, key, shown.as_ref()),
            None => self.model.check(&vector_of(engine).unwrap_or_default(), key, shown.as_ref()),
        };
        report(node, key, judged)
    }
}
