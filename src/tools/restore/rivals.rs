//! Checks that the AOF in a server's directory is not outdated, as after `appendonly no`, and has not begun without
//! the data of the RDB file beside it.
//!
//! Times alone do not tell: a sound directory often has an RDB file that is later than the last write.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

use seawall_data::persistence::rdb::Part;
use seawall_engine::regions::Dot;

use super::checksum::{self, Coverage};
use super::input::{Input, MORE};
use super::replay;
use super::source::{Source, candidate};
use super::survey::{Goal, Survey};
use crate::storage::terminal::{Progress, note};

pub fn check(source: &Source, survey: &Survey) -> Result<(), String> {
    let progress = Progress::new("Comparing the AOF with the RDB file", None);
    for rival in &source.rivals {
        let both = format!(
            "\n  {}\n  {}",
            candidate(&source.name, &source.inputs),
            candidate(&rival.name(), [rival])
        );
        match doubt(&source.inputs, survey, rival, &progress) {
            Ok(Some(why)) => return Err(format!("{why} Name one of these:{both}")),
            Ok(None) => {
                note(&format!("Reading the first of these, as a server with appendonly yes does:{both}"))
            }
            // If it is the AOF that is damaged, the restore fails later.
            Err(why) => note(&why),
        }
    }
    Ok(())
}

fn doubt(
    aof: &[Input],
    survey: &Survey,
    rival: &Input,
    progress: &Progress,
) -> Result<Option<&'static str>, String> {
    let alone = std::slice::from_ref(rival);
    let saved =
        (Survey::of(alone, &Goal::End, progress)?.base_time.unwrap_or(rival.modified.0), rival.modified);
    let modified = aof.iter().filter(|it| it.bytes > 0).map(|it| it.modified).max().unwrap_or_default();
    let written = if survey.last_write.is_some() { survey.last_time } else { survey.base_time };
    let is_later = saved.0 > written.unwrap_or(modified.0);
    let base = aof.first().map(|it| (survey.base_time.unwrap_or(it.modified.0), it.modified));
    Ok(match () {
        () if is_later && differ(aof, alone, progress)? => {
            Some("The RDB file is later than the AOF, and has other data.")
        }
        () if !is_later && survey.is_region && covers(aof, alone, progress)? => None,
        () if !is_later && lacks_keys(aof, rival, base > Some(saved), progress)? => {
            Some("The RDB file has keys that the AOF has never had.")
        }
        () => None,
    })
}

/// Whether a region's AOF has had all writes of an RDB file. Keys are no arguments there, but the version vectors tell.
fn covers(aof: &[Input], rival: &[Input], progress: &Progress) -> Result<bool, String> {
    let vector = |inputs| replay::load(inputs, None, progress).map(|it| it.vector);
    let Some(saved) = vector(rival)? else { return Ok(false) };
    let logged = vector(aof)?.unwrap_or_default();
    Ok(saved.iter().all(|dot: &Dot| logged.iter().any(|it| it.writer == dot.writer && it.time >= dot.time)))
}

/// One of the two is in memory at a time.
fn differ(one: &[Input], other: &[Input], progress: &Progress) -> Result<bool, String> {
    let (hasher, now_ms) = (RandomState::new(), chrono::Utc::now().timestamp_millis());
    let sum = |inputs| {
        let engine = replay::load(inputs, None, progress)?.engine;
        let mut sum =
            engine.scripts.libraries().iter().fold(0, |sum, (_, it)| sum ^ hasher.hash_one(&it.text[..]));
        replay::each_key(&engine, |db, it| {
            if it.expiry().is_none_or(|at_ms| at_ms >= now_ms)
                && let Some(value) =
                    checksum::of(it.value(), Coverage::Logged { horizon_ms: now_ms }, &hasher)
            {
                sum ^= hasher.hash_one((db, it.key(), it.expiry(), value));
            }
            Ok(())
        })
        .map(|()| sum)
    };
    Ok(sum(one)? != sum(other)?)
}

/// A base that is later than the RDB file lacks what was deleted in between. That counts only if it has no key at all,
/// and is the first of its AOF.
fn lacks_keys(
    aof: &[Input],
    rival: &Input,
    has_later_base: bool,
    progress: &Progress,
) -> Result<bool, String> {
    let is_rewritten =
        |base: &Input| base.name().rsplit_once(".base.").is_some_and(|(stem, _)| !stem.ends_with(".1"));
    let is_sound = |base: &Input| if is_rewritten(base) { Ok(true) } else { base.has_data(progress) };
    if has_later_base && aof.first().map_or(Ok(false), is_sound)? {
        return Ok(false);
    }
    let (hasher, mut unseen) = (RandomState::new(), HashSet::new());
    each_word(rival, progress, |key| _ = unseen.insert(hasher.hash_one(key)))?;
    aof.iter()
        .try_for_each(|it| each_word(it, progress, |word| _ = unseen.remove(&hasher.hash_one(word))))?;
    Ok(!unseen.is_empty())
}

/// The keys of the RDB data, and all arguments of the commands.
fn each_word(input: &Input, progress: &Progress, mut each: impl FnMut(&[u8])) -> Result<(), String> {
    let from = input.read_rdb(progress, |part| {
        if let Part::Entry { key, .. } = part {
            each(&key);
        }
        MORE
    })?;
    if input.has_commands() {
        input.read_commands(from, progress, |batch| {
            batch.commands().for_each(|command| command.iter_from(1).for_each(&mut each));
            MORE
        })?;
    }
    Ok(())
}
