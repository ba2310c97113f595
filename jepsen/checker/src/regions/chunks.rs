//! Bitmaps and sketches: strings that are written in chunks. The live writes of a chunk join by the maximum of each
//! *level*. A level is the generation of a bit, or a register. A generation is twice the number of times that the
//! bit was cleared, plus its value.

use std::collections::BTreeMap;

use super::bits;
use super::commands::Step;
use super::edit::Change;
use super::element::parse;
use super::hyperloglog::{self, REGISTERS};
use super::key::KeyState;
use super::shown::{Element, Kind, Shown};
use super::writes::Operation;

/// The bytes of a bitmap in one chunk, or the registers of a sketch.
const CHUNK: usize = 64;

/// The joined levels of each live chunk, by its index.
type Joined = BTreeMap<usize, Vec<u32>>;

/// The writes of a command that leaves a key of this kind. `None` if the string is no sound sketch.
pub(super) fn changes<'a>(kind: Kind, step: &Step<'_, '_>) -> Option<Vec<Change<'a>>> {
    let Step { command, model, before, after, .. } = *step;
    let (new, is_first) = (content_of(kind, after)?, model.kind != Some(kind));
    let joined = if is_first { Joined::new() } else { joined(model) };
    let old = content(kind, &joined);
    let whole = before.filter(|_| is_first && model.kind.is_some()).and_then(|it| content_of(kind, it));
    let cleared = match kind {
        Kind::Sketch => BTreeMap::new(),
        _ => bits::cleared(command, whole.as_ref().unwrap_or(&old), &new),
    };
    let always = match kind {
        Kind::Sketch => is_first.then_some(0),
        _ => (new.len() > old.len()).then(|| (new.len() - 1) / CHUNK),
    };
    let has_changed = |index: usize, bytes: &[u8]| {
        (index * CHUNK..).zip(bytes).any(|(at, byte)| *byte != old.get(at).copied().unwrap_or(0))
            || cleared.keys().any(|bit| bit / 8 / CHUNK == index)
    };
    let written = new.chunks(CHUNK).enumerate().filter(|it| always == Some(it.0) || has_changed(it.0, it.1));
    let write = |(index, bytes): (usize, &[u8])| {
        let levels = levels(kind, joined.get(&index).map_or(&[], Vec::as_slice), bytes, |bit| {
            cleared.get(&(8 * CHUNK * index + bit)).copied().unwrap_or(0)
        });
        let chunk = Element { name: index.to_string().into(), ..Element::default() };
        Change::Write(kind, chunk, Operation::Chunk(levels))
    };
    Some(written.map(write).collect())
}

/// Compares a string with the live chunks.
pub(super) fn check(kind: Kind, model: &KeyState<'_>, shown: &Shown) -> Result<(), String> {
    let found = content_of(kind, shown).ok_or("it must be a HyperLogLog")?;
    let expected = content(kind, &joined(model));
    if found.len() != expected.len() {
        return Err(format!("the bitmap must have {} bytes", expected.len()));
    }
    let unit = if kind == Kind::Sketch { "register" } else { "byte" };
    let wrong = (0..found.len()).find(|at| found[*at] != expected[*at]);
    wrong.map_or(Ok(()), |at| Err(format!("{unit} {at} must be {}, and is {}", expected[at], found[at])))
}

fn joined(model: &KeyState<'_>) -> Joined {
    let mut all = Joined::new();
    for (_, update) in model.writes() {
        let (Operation::Chunk(levels), Some(index)) = (&update.operation, parse(&update.result.name)) else {
            continue;
        };
        let joined = all.entry(index).or_default();
        joined.resize(joined.len().max(levels.len()), 0);
        joined.iter_mut().zip(levels).for_each(|(joined, level)| *joined = (*joined).max(*level));
    }
    all
}

/// The bytes of a bitmap, or the registers of a sketch.
fn content_of(kind: Kind, shown: &Shown) -> Option<Vec<u8>> {
    let string = &shown.elements.first()?.value;
    if kind == Kind::Sketch { hyperloglog::registers(string) } else { Some(string.clone()) }
}

fn content(kind: Kind, joined: &Joined) -> Vec<u8> {
    let byte = |bits: &[u32]| bits.iter().fold(0, |byte, level| 2 * byte + (level % 2) as u8);
    let mut all = Vec::new();
    for (index, levels) in joined {
        all.resize(index * CHUNK, 0);
        match kind {
            Kind::Sketch => all.extend(levels.iter().map(|level| *level as u8)),
            _ => all.extend(levels.chunks(8).map(byte)),
        }
    }
    all.resize(if kind == Kind::Sketch { REGISTERS } else { all.len() }, 0);
    all
}

/// The levels of a chunk that had the `old` ones, and now has this content. `cleared` says how often a command has
/// cleared each of its bits.
fn levels(kind: Kind, old: &[u32], content: &[u8], cleared: impl Fn(usize) -> u32) -> Vec<u32> {
    if kind == Kind::Sketch {
        return content.iter().map(|register| u32::from(*register)).collect();
    }
    let bits = content.iter().flat_map(|byte| (0..8).rev().map(move |shift| u32::from(byte >> shift & 1)));
    let old = old.iter().copied().chain(std::iter::repeat(0));
    bits.zip(old).enumerate().map(|(at, (bit, level))| 2 * (level / 2 + cleared(at)) + bit).collect()
}
