//! With a typed module, a forked child makes each snapshot, because the module's values can be neither frozen nor saved
//! in slices. The child begins when the save does, so it has the data of that moment.

use std::io::{self, Write};

use seawall_base::sometimes;
use seawall_config::Config;
use seawall_data::keyspace::{Begun, ObjectRef, Part, Shown, Value};
use seawall_data::types::Frozen;
use seawall_data::types::module::Piece;
use seawall_ha::replication::Parts;

use super::contract::{Child, Event, Stage};
use super::events::{fire, settle};
use super::hosted::{Hosting, Order};
use super::state::has_types;
use crate::Engine;
use crate::durability::persistence::{Purpose, SaveHead};

/// A longer text is not compressed, so it can be passed on in pieces.
const TEXT_BYTES_MAX: usize = 1 << 20;

impl Hosting {
    /// Says what the snapshot that begins next should have, if that is not the whole RDB file. A child must know that at
    /// the fork, since nothing can be told to it later.
    pub fn order_snapshot(&mut self, order: Option<Order>) {
        if let Some(hosted) = &mut self.0 {
            hosted.order = order;
        }
    }

    /// Tells modules of the beginning or end of a save, unless it has a child that does so.
    pub(crate) fn announce_save(&mut self, config: &Config, stage: Stage, purpose: Purpose) {
        if !has_types(config) {
            self.notify(Event::Save { stage, is_for_aof: purpose == Purpose::Base });
        }
    }

    /// The child of the save that has begun, or why there is none. `None` if the node makes the snapshot itself.
    pub fn take_child(&mut self) -> Option<io::Result<Box<dyn Child>>> {
        self.0.as_mut()?.child.take()
    }
}

/// Starts the child for a save that has begun, and keeps it for [`Hosting::take_child`]. `begin_walk` lets the data
/// remember their moment. It runs in the child, after the modules have had the chance to add keys.
pub(crate) fn fork(engine: &mut Engine, head: &SaveHead, begin_walk: fn(&mut Engine, &mut SaveHead)) {
    sometimes!("module: child makes a snapshot");
    let host = engine.hosting.state().host().clone();
    let order = engine.hosting.state().order.unwrap_or(Order { parts: Parts::ALL, streamed: None });
    let begun = (engine.stopwatch)();
    let child =
        host.fork(engine, &mut |engine, out| save_in_child(engine, head.clone(), order, begin_walk, out));
    engine.stats.private.latest_fork_us = ((engine.stopwatch)() - begun).as_micros() as u64;
    engine.stats.private.forks += u64::from(child.is_ok());
    engine.hosting.state().child = Some(child);
}

/// Writes the snapshot to `out`, between the events of its beginning and end. As in Redis, modules get those in the child.
fn save_in_child(
    engine: &mut Engine,
    mut head: SaveHead,
    order: Order,
    begin_walk: fn(&mut Engine, &mut SaveHead),
    out: &mut dyn Write,
) -> io::Result<()> {
    let (write, is_for_aof) =
        (engine.hosting.state().callbacks().write_snapshot, head.purpose == Purpose::Base);
    engine.hosting.state().is_child = true;
    settle(engine);
    fire(engine, Event::Save { stage: Stage::Begun, is_for_aof });
    begin_walk(engine, &mut head);
    let written = write(engine, head, order, out);
    let stage = if written.is_ok() { Stage::Ended } else { Stage::Failed };
    fire(engine, Event::Save { stage, is_for_aof });
    // The simulator cannot fork, and runs this on the node's own engine.
    engine.hosting.state().is_child = false;
    written
}

/// The server does not know how large a value of one of these `types` is, and its module saves it in one call. So its fields
/// are passed on as they come, or the child would hold a second copy of it.
pub fn show_in_parts(shown: Shown<'_>, types: &[&str], each: &mut dyn FnMut(Shown<'_>)) {
    let Shown::Whole(entry) = shown else { return each(shown) };
    let Value::Object(ObjectRef::Module(value)) = entry.value() else { return each(shown) };
    let frozen = types.contains(&value.value_type().name).then(|| Frozen::of(entry.value())).flatten();
    let Some(mut frozen) = frozen else { return each(shown) };
    let (key, expiry, clock) = (entry.key(), entry.expiry(), entry.clock());
    each(Shown::Begin(Begun { key, expiry, clock, head: frozen.head() }));
    while !frozen.show(1, |part| split_long_text(part, &mut |part| each(Shown::Part(part)))) {}
}

fn split_long_text(part: Part<'_>, each: &mut dyn FnMut(Part<'_>)) {
    match part {
        Part::Module(Piece::Text(text)) if text.len() > TEXT_BYTES_MAX => {
            each(Part::Module(Piece::Length(text.len() as u64)));
            text.chunks(TEXT_BYTES_MAX).for_each(|bytes| each(Part::Module(Piece::Raw(bytes))));
        }
        _ => each(part),
    }
}

/// Notes for INFO that the child has written this number of keys.
pub fn note_progress(engine: &mut Engine, keys: u64) {
    engine.persistence.note_shown(keys);
}
