//! Shares function libraries and search indexes with the other regions, as *definitions* (`seawall_regions::store`).
//!
//! A command that changes some is propagated as on a plain server, and its batch also has their new contents. A primary
//! that gets a definition from a peer makes the change itself, and propagates that to its replicas.
//!
//! The first byte of a name says what it stands for. Contents begin with hashes of the last requests that have made them.
//! Applications send such requests to each region, and the second must not fail because the first has arrived.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hasher;

use seawall_base::time::Now;
use seawall_regions::store::Definition;
use siphasher::sip::SipHasher13;
use tracing::warn;

use super::figures::Figures;
use super::state::{Region, RegionState};
use super::writing::has_writer;
use crate::changes::batch::{Origin, in_batch};
use crate::scripting::script::Scripts;
use crate::state::holder::States;
use crate::{Call, Engine, Existing, Failure};

/// The rest of the name is that of the library, and the body is its text.
const LIBRARY: u8 = b'f';
/// The rest of the name is the note that removes an item of a module's state, and the body is the note that makes it.
const OF_MODULE: u8 = b'm';
const REQUESTS_MAX: usize = 16;

type Hash = [u8; 8];

/// The hashes of requests, and the body. That is empty for what was removed.
fn split(definition: &Definition) -> (&[Hash], &[u8]) {
    let parts = definition.contents.split_first();
    let parts =
        parts.and_then(|(count, rest)| rest.split_at_checked(usize::from(*count) * size_of::<Hash>()));
    parts.map(|(hashes, body)| (hashes.as_chunks().0, body)).unwrap_or_default()
}

/// The bodies of what this server has.
fn present(scripts: &Scripts, states: &States) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let libraries =
        scripts.libraries().iter().map(|(name, it)| ([&[LIBRARY], name].concat(), it.text.to_vec()));
    let of_modules = states.live().modules().flat_map(|module| module.shared_items());
    libraries.chain(of_modules.map(|(removal, note)| ([&[OF_MODULE], &removal[..]].concat(), note))).collect()
}

impl Region<'_> {
    /// Without a request, the definition is from before regions shared it.
    fn define(&mut self, name: &[u8], body: &[u8], request: Option<Hash>) {
        let known = self.state.store.as_ref().and_then(|it| it.definitions().get(name));
        let earlier = known.map_or(&[][..], |it| split(it).0);
        // What has made an item says nothing about it once it is removed, and the reverse.
        let is_alike = known.is_some_and(|it| split(it).1.is_empty() == body.is_empty());
        let hashes = request.iter().chain(earlier.iter().filter(|_| is_alike));
        let hashes = Vec::from_iter(hashes.copied().take(REQUESTS_MAX));
        let contents = [&[hashes.len() as u8], hashes.as_flattened(), body].concat();
        if self.open_batch()
            && let RegionState { store: Some(store), batch, .. } = &mut *self.state
        {
            store.define(batch, name, &contents, request.is_some());
        }
    }
}

/// Runs the handler of a command that may change definitions, and records those that it has changed.
pub(super) fn run(
    call: &mut Call<'_>,
    handler: fn(&mut Call<'_>) -> Result<(), Failure>,
) -> Result<(), Failure> {
    if !call.has_region_format_3() || !has_writer(call.engine) {
        return handler(call);
    }
    RegionState::of(call.engine).now = call.now;
    let (before, request) = (present(&call.engine.scripts, &call.engine.states), hash_of(call));
    if let Err(failure) = handler(call) {
        return answer_as_peer(call, request).ok_or(failure);
    }
    let after = present(&call.engine.scripts, &call.engine.states);
    let Some(mut region) = Region::of(call.engine) else { return Ok(()) };
    for name in BTreeSet::from_iter(before.keys().chain(after.keys())) {
        if before.get(name) != after.get(name) {
            region.define(name, after.get(name).map_or(&[][..], Vec::as_slice), Some(request));
        }
    }
    if let Some(dot) = region.state.batch.dot() {
        call.session().last_dot = Some(dot);
    }
    Ok(())
}

fn hash_of(call: &Call<'_>) -> Hash {
    let mut hasher = SipHasher13::new();
    hasher.write(&call.arg(0).to_ascii_lowercase());
    for word in call.request.iter_from(1).chain([&(call.db as u64).to_le_bytes()[..]]) {
        hasher.write(&(word.len() as u64).to_le_bytes());
        hasher.write(word);
    }
    hasher.finish().to_le_bytes()
}

/// Answers a request that has failed as another region has, if the same request has had its effect there.
fn answer_as_peer(call: &mut Call<'_>, request: Hash) -> Option<()> {
    let (store, own) = (Figures::of(call.engine).store()?, &call.engine.config.region.name);
    let is_its_effect = |(name, it): &(&[u8], &Definition)| {
        matches!(name, [LIBRARY | OF_MODULE, ..])
            && store.vector.region_of(it.stamp.writer) != own
            && split(it).0.contains(&request)
    };
    let (name, definition) = store.definitions().iter().find(is_its_effect)?;
    // It may have failed for the reason that keeps the definition from being in force.
    (present(&call.engine.scripts, &call.engine.states).get(name).map_or(&[][..], Vec::as_slice)
        == split(definition).1)
        .then_some(())?;
    let library =
        name.get(1..).filter(|_| call.arg_is(0, "function") && call.arg_is(1, "load")).map(<[u8]>::to_vec);
    match library {
        Some(name) => call.reply.bulk(&name),
        None => call.reply.ok(),
    }
    Some(())
}

/// Puts the definitions of other regions into force at a primary, and shares what it has had from before.
#[inline]
pub(super) fn update(engine: &mut Engine, now: Now) {
    let figures = Figures::of(engine);
    if figures.store().is_some_and(|it| !it.definitions().are_in_force)
        && figures.format() >= 3
        && figures.writer().is_some()
    {
        in_batch(engine, Origin::Node, now, |engine| put_into_force(engine, now));
    }
}

#[cold]
fn put_into_force(engine: &mut Engine, now: Now) {
    RegionState::of(engine).store.iter_mut().for_each(|it| it.definitions_mut().are_in_force = true);
    // A library may take a function from one that is replaced after it, and an alias needs its index.
    for is_last_try in [false, true] {
        for (name, body) in due_changes(Figures::of(engine), &present(&engine.scripts, &engine.states)) {
            if let (Err(why), true) = (change(engine, &name, &body, now), is_last_try) {
                warn!("The library '{}' of another region cannot be loaded: {why}", name[1..].escape_ascii());
            }
        }
    }
    let is_unknown = |(name, _): &(Vec<u8>, _)| {
        Figures::of(engine).store().is_some_and(|it| it.definitions().get(name).is_none())
    };
    for (name, body) in
        Vec::from_iter(present(&engine.scripts, &engine.states).into_iter().filter(is_unknown))
    {
        Region::of(engine).into_iter().for_each(|mut region| region.define(&name, &body, None));
    }
}

/// The names and bodies of the definitions that differ from what this server has. One from before regions shared it
/// replaces nothing, so that an upgrade takes no region's own away.
fn due_changes(figures: Figures<'_>, present: &BTreeMap<Vec<u8>, Vec<u8>>) -> Vec<(Vec<u8>, Vec<u8>)> {
    let all = figures.store().into_iter().flat_map(|it| it.definitions().iter());
    let is_due = |(name, it): &(&[u8], &Definition)| match present.get(*name) {
        Some(body) => it.stamp.time > 0 && body != split(it).1,
        None => matches!(name, [LIBRARY | OF_MODULE, ..]) && !split(it).1.is_empty(),
    };
    all.filter(is_due).map(|(name, it)| (name.to_vec(), split(it).1.to_vec())).collect()
}

fn change(engine: &mut Engine, name: &[u8], body: &[u8], now: Now) -> Result<(), Failure> {
    let db = engine.effects.selected().unwrap_or(0);
    match (name, body) {
        ([LIBRARY, name @ ..], []) => {
            engine.delete_library(name);
            engine.effects.push(db, &[b"FUNCTION", b"DELETE", name]);
        }
        ([LIBRARY, ..], text) => {
            engine.load_library(text, Existing::Goes)?;
            engine.effects.push(db, &[b"FUNCTION", b"LOAD", b"REPLACE", text]);
        }
        ([_, removal @ ..], []) => _ = engine.apply_note(removal, now),
        (_, note) => _ = engine.apply_note(note, now),
    }
    engine.changes += 1;
    Ok(())
}
