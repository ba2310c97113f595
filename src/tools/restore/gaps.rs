//! Refuses a time at which the node of an AOF was not current. The server records those times in its gap file.

use std::time::{Duration, Instant};

use seawall_data::persistence::aof::gaps::{Freshness, GapRecord};

use super::input::read_text;
use super::moment;
use super::source::Source;
use crate::storage::terminal::{note, refuse_unless};

/// A running server has verified a second within this many more.
const VERIFYING_SECONDS: u8 = 3;
const LISTED_MAX: usize = 20;

fn read(source: &Source) -> Option<GapRecord> {
    GapRecord::parse(&read_text(source.gap_file.as_ref()?).ok()?)
}

fn is_old(second: i64) -> bool {
    chrono::Utc::now().timestamp() - i64::from(VERIFYING_SECONDS) > second
}

fn freshness(source: &Source, second: i64) -> Option<Freshness> {
    let until = Instant::now() + Duration::from_secs(VERIFYING_SECONDS.into());
    loop {
        let found = read(source)?.at(second);
        if found != Some(Freshness::Gap) || is_old(second) || Instant::now() > until {
            return found;
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

pub fn check(source: &Source, second: i64, allows_stale: bool) -> Result<(), String> {
    let (name, time) = (&source.name, moment::text(second));
    let gap =
        format!("{name} may lack writes of {time}: its node was stopped, cut off, behind or replaced then.");
    let advice =
        "Restore from another node, best the primary of that time. --allow-stale takes what this one had.";
    match freshness(source, second) {
        Some(Freshness::Current) => {}
        Some(Freshness::Gap) => refuse_unless(allows_stale, &gap, advice)?,
        Some(Freshness::Unverified) | None => note(&format!(
            "{name} does not show whether its node was current at {time}. Writes are missing if it was a replica that \
             was behind, or a primary that had been replaced."
        )),
    }
    Ok(())
}

/// A line for each of the last gaps from `start` on.
pub fn text(source: &Source, start: i64) -> String {
    let Some(record) = read(source) else { return String::new() };
    let gaps = Vec::from_iter(record.gaps().filter(|it| *it.end() >= start));
    let (earlier, last) = gaps.split_at(gaps.len().saturating_sub(LISTED_MAX));
    let span =
        |first: i64, end| format!("a gap from {} to {}", moment::text(first.max(start)), moment::text(end));
    let count = (!earlier.is_empty()).then(|| format!("earlier gaps ({})", earlier.len()));
    let has_ended = record.at(i64::MAX).is_some() && is_old(record.through);
    let open = has_ended.then(|| format!("the time after {}", moment::text(record.through)));
    let all = count.into_iter().chain(last.iter().map(|it| span(*it.start(), *it.end()))).chain(open);
    all.map(|it| format!("\n  except {it}, when its node is not known to have been current")).collect()
}
