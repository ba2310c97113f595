//! Judges an order at a server after each poll that has written or applied one of its keys, and all orders now and then.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_data::keyspace::hash_slot;
use seawall_engine::command::{Command, Flag};
use seawall_engine::slot_jobs::Direction;
use seawall_engine::triggers::Triggers;
use seawall_engine::{Call, Engine};

use super::has_library;
use super::order::Order;
use crate::environment::Life;
use crate::events::{Finding, Rule, quoted};
use crate::features::count;
use crate::probe::{decline, unobserved};
use crate::world::World;
use crate::{replies, server};

const OUTBOX: Rule =
    Rule::new("outbox", "A node's outbox has one entry for each write and expiry in its data.");

/// Loads, and expiries that fire nothing, pass no handler. They show after this time.
const PERIOD: Duration = Duration::from_millis(500);
/// The wild client swaps the orders' database with others below this number.
const DATABASES: usize = 4;

#[derive(Default)]
struct State {
    orders: BTreeSet<Order>,
    /// The orders for which nothing is promised any more, at any node.
    excused: BTreeSet<Order>,
    servers: BTreeMap<Life, Server>,
    /// A client has removed the library somewhere.
    has_removal: bool,
    has_migrations: bool,
}

#[derive(Default)]
struct Server {
    unjudged: BTreeSet<Order>,
    judge_all_at: Duration,
    evicted_keys: u64,
}

thread_local!(static STATE: RefCell<State> = RefCell::default());

pub(in crate::features) fn watch() {
    server::watch(|life, engine| STATE.with_borrow_mut(|state| state.check(life, engine)), |_, _| ());
}

pub(in crate::features) fn after_command(command: &Command, call: &Call<'_>) {
    STATE.with_borrow_mut(|state| {
        state.note_evictions(World::current().life(), call.engine);
        state.check_import(command, call);
        match command.name {
            "cluster|migrateslots" => state.has_migrations = true,
            "function|flush" | "function|restore"
                if !call.engine.is_applying() && !has_library(call.engine) =>
            {
                state.has_removal = true;
                state.excuse_all("the library was removed");
            }
            _ if command.has(Flag::Write) => state.note_write(command, call),
            _ => {}
        }
    });
}

impl State {
    /// An import brings the entries that its source's triggers have made.
    fn check_import(&self, command: &Command, call: &Call<'_>) {
        let is_arriving = |slot| {
            !self.has_whole_slot(call.engine, slot)
                && call
                    .engine
                    .slot_jobs
                    .active()
                    .any(|job| job.direction == Direction::Import && job.slots.contains(slot))
        };
        if Triggers::of(call.engine).is_running()
            && let Some((key, _)) = command.keys_of(call.request).find(|(key, _)| is_arriving(hash_slot(key)))
        {
            let text = format!("a trigger writes {} in a slot that is being imported", quoted(key));
            replies::accuse(World::current().life().node, OUTBOX.broken(text).key(key));
        }
    }

    fn note_write(&mut self, command: &Command, call: &Call<'_>) {
        let Some(order) = command.keys_of(call.request).find_map(|(key, _)| Order::of_key(key)) else {
            return;
        };
        if !call.engine.is_applying() && !has_library(call.engine) {
            self.excuse(order.clone(), "written before the library was loaded");
        }
        self.servers.entry(World::current().life()).or_default().unjudged.insert(order.clone());
        self.orders.insert(order);
    }

    fn note_evictions(&mut self, life: Life, engine: &Engine) {
        let (server, evicted) = (self.servers.entry(life).or_default(), engine.stats.evicted_keys);
        if std::mem::replace(&mut server.evicted_keys, evicted) < evicted {
            self.excuse_all("eviction");
        }
    }

    fn excuse_all(&mut self, reason: &str) {
        std::mem::take(&mut self.orders).into_iter().for_each(|order| self.excuse(order, reason));
    }

    fn excuse(&mut self, order: Order, reason: &str) {
        if self.excused.insert(order) {
            decline(OUTBOX.name, reason);
        }
    }

    fn check(&mut self, life: Life, engine: &Engine) -> Option<Finding> {
        self.note_evictions(life, engine);
        if engine.persistence.loading().is_some() || engine.is_script_suspended() {
            return None;
        }
        let (server, (now, _)) = (self.servers.get_mut(&life)?, World::moment()?);
        if now >= server.judge_all_at {
            (server.judge_all_at, server.unjudged) = (now + PERIOD, self.orders.clone());
        }
        std::mem::take(&mut server.unjudged).into_iter().find_map(|order| self.check_order(order, engine))
    }

    fn check_order(&mut self, order: Order, engine: &Engine) -> Option<Finding> {
        let is_judged = !self.excused.contains(&order) && self.has_whole_slot(engine, order.slot());
        let databases = engine.keyspace.databases.iter().take(DATABASES).enumerate().filter(|_| is_judged);
        let tally = Vec::from_iter(databases.flat_map(|(db, _)| unobserved(|| order.tally(engine, db))));
        tally.first()?;
        // Its slot may have reached a target whose library was removed during the import.
        if self.has_removal && !has_library(engine) {
            self.excuse(order, "the library was removed");
            return None;
        }
        count("outboxes judged");
        let (entry, [demanded, found]) = tally.iter().find(|(_, [demanded, found])| demanded != found)?;
        let key = order.key("outbox");
        Some(
            OUTBOX
                .broken(format!("the outbox {key} has '{entry}' {found} times, and not {demanded}"))
                .key(key),
        )
    }

    /// The keys of a slot arrive and leave in steps. A replica in Cluster learns of owners apart from its data.
    fn has_whole_slot(&self, engine: &Engine, slot: u16) -> bool {
        match (engine.strong.state(), &engine.cluster) {
            (Some(shard), _) => shard.owned.contains(slot),
            (None, Some(cluster)) if self.has_migrations => cluster.myself().slots.contains(slot),
            (None, Some(cluster)) => cluster.my_head().slots.contains(slot),
            (None, None) => !engine.config.cluster.enabled,
        }
    }
}
