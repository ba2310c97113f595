//! With a typed module, a child makes each snapshot. It begins when the save does, so it has the data of that moment.

use std::io::{self, Write};

use seawall_base::sometimes;
use seawall_ha::replication::Parts;

use super::contract::{Child, Event, Stage};
use super::events::{fire, notify, settle};
pub use super::state::Order;
use super::state::{Hosted, has_types};
use crate::Engine;
use crate::durability::persistence::{Purpose, SaveHead};

/// Says what the snapshot that begins next should have, if that is not the whole RDB file.
pub fn order_snapshot(engine: &mut Engine, order: Option<Order>) {
    engine.hosted.iter_mut().for_each(|hosted| hosted.order = order);
}

/// `begin_walk` runs in the child, after the modules have had the chance to add keys.
pub(crate) fn fork(engine: &mut Engine, head: &SaveHead, begin_walk: fn(&mut Engine, &mut SaveHead)) {
    sometimes!("module: child makes a snapshot");
    let hosted = Hosted::of(engine);
    let (host, write, is_for_aof) =
        (hosted.host().clone(), hosted.callbacks().write_snapshot, head.purpose == Purpose::Base);
    let order = hosted.order.unwrap_or(Order { parts: Parts::ALL, streamed: None });
    let begun = (engine.stopwatch)();
    let child = host.fork(engine, &mut |engine: &mut Engine, out: &mut dyn Write| {
        let mut head = head.clone();
        Hosted::of(engine).is_child = true;
        settle(engine);
        fire(engine, Event::Save { stage: Stage::Begun, is_for_aof });
        begin_walk(engine, &mut head);
        let written = write(engine, head, order, out);
        fire(
            engine,
            Event::Save { stage: if written.is_ok() { Stage::Ended } else { Stage::Failed }, is_for_aof },
        );
        Hosted::of(engine).is_child = false;
        written
    });
    engine.stats.private.latest_fork_us = ((engine.stopwatch)() - begun).as_micros() as u64;
    engine.stats.private.forks += u64::from(child.is_ok());
    Hosted::of(engine).child = Some(child);
}

/// Tells modules of a save that has no child to do so.
pub(crate) fn announce(engine: &mut Engine, stage: Stage, purpose: Purpose) {
    if !has_types(engine) {
        notify(engine, Event::Save { stage, is_for_aof: purpose == Purpose::Base });
    }
}

/// The child of the save that has begun, or why there is none. `None` if the node makes the snapshot itself.
pub fn take_child(engine: &mut Engine) -> Option<io::Result<Box<dyn Child>>> {
    engine.hosted.as_mut()?.child.take()
}

/// The child has written this number of keys.
pub fn note_progress(engine: &mut Engine, keys: u64) {
    engine.persistence.note_shown(keys);
}
