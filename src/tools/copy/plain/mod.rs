//! Copies and compares a value with plain commands, such as HSCAN and HSET, if its payload cannot be read.
//!
//! A value is read in pages of *steps*: the commands that build it again. They are sent to a temporary key, which
//! gets the key's name only when it is complete and has been read back.
//!
//! | file | what it does |
//! |---|---|
//! | `reading`, `streams` | turn a value into steps |
//! | `writing` | builds the temporary key, and renames it |
//! | `steps` | steps, and their digest, by which values are compared |

mod reading;
mod steps;
mod streams;
mod writing;

use super::error::{Error, Result};
use super::plan::{Route, Tally, key_title};
use super::transfer::Transfer;
use super::values::{CLOCK_TOLERANCE_MS, Comparison, Stored};
use reading::{Reader, Reading};
use steps::{Digest, Stop};
use writing::Temporary;

/// How often a value is read if it changes meanwhile.
const ATTEMPTS: usize = 3;

impl Transfer {
    /// Copies a key whose RESTORE has got `refusal`. A key that keeps changing is left, and counts as a difference.
    pub(super) fn copy_plainly(
        &mut self,
        route: Route,
        key: &[u8],
        refusal: &str,
        tally: &mut Tally,
    ) -> Result<()> {
        for _ in 0..ATTEMPTS {
            let Some(stored) = self.source.read_one(route.from, key)? else {
                return self.write(route.to, &mut vec![(key, None)]).map(drop);
            };
            let why = match self.attempt(route, key, &stored) {
                Ok(()) => return Ok(()),
                Err(Stop::Changed) => continue,
                Err(Stop::Failed(interrupted @ Error::Interrupted(_))) => return Err(interrupted),
                Err(Stop::Failed(Error::Fatal(why))) => format!("Plain commands have failed too. {why}"),
                Err(Stop::Unsupported(what)) => format!("Plain commands cannot copy {what}."),
            };
            return Err(Error::Fatal(format!("{refusal}\n{why} The target's key is unchanged.")));
        }
        tally.add(Comparison::Different, || key_title(key, route.to));
        Ok(())
    }

    fn attempt(&mut self, route: Route, key: &[u8], stored: &Stored) -> steps::Result<()> {
        let temporary = Temporary::new(key, route.to, self.target.link_of(key));
        let published = self
            .build(route, &temporary, stored)
            .and_then(|expiry_ms| Ok(temporary.publish(self.target.link_of(key), expiry_ms)?));
        match published {
            Ok(()) => self.written += 1,
            // If this fails too, the temporary key expires.
            Err(Stop::Failed(_)) => drop(temporary.remove(self.target.link_of(key))),
            Err(_) => temporary.remove(self.target.link_of(key))?,
        }
        published
    }

    /// Fills and checks the temporary key. Returns the expiry that the source's key has by then.
    fn build(
        &mut self,
        route: Route,
        temporary: &Temporary<'_>,
        stored: &Stored,
    ) -> steps::Result<Option<i64>> {
        let (key, mut sent) = (temporary.key, Digest::new(&self.codec.secret));
        let target = self.target.link_of(key);
        let reading =
            Reader::new(&mut self.source, key, key_title(key, route.from), stored).read(&mut |page| {
                sent.add(&page);
                Ok(temporary.write(target, page)?)
            })?;
        let now = self.source.read_one(route.from, key)?.ok_or(Stop::Changed)?;
        if reading.needs_same_payload && now.payload != stored.payload {
            return Err(Stop::Changed);
        }
        let mut kept = Digest::new(&self.codec.secret);
        let read_back = Reader::new(&mut self.target, &temporary.name, key_title(key, route.to), stored)
            .digest(&mut kept);
        // An eviction of the temporary key is reported as that, and not as a change.
        self.check_sides(&[key])?;
        read_back?;
        if !sent.compare(&kept, self.horizon_ms()).is_match() {
            self.fail_at(&key_title(key, route.to), false)?;
        }
        self.note_reading(&reading);
        Ok(now.expiry_ms)
    }

    fn note_reading(&mut self, reading: &Reading) {
        if reading.has_producers {
            self.left_out
                .insert("idempotent producers of streams that were copied with plain commands".into());
        }
    }

    /// Compares two values whose payloads do not tell whether they are equal. Both databases must be selected.
    pub(super) fn compare_plainly(
        &mut self,
        route: Route,
        key: &[u8],
        (source, target): (&Stored, &Stored),
    ) -> Result<Comparison> {
        if !source.expires_with(target) {
            return Ok(Comparison::Different);
        }
        let (mut one, mut other) = (Digest::new(&self.codec.secret), Digest::new(&self.codec.secret));
        let read = Reader::new(&mut self.source, key, key_title(key, route.from), source).digest(&mut one);
        let both = read.and_then(|given| {
            Ok((
                given,
                Reader::new(&mut self.target, key, key_title(key, route.to), target).digest(&mut other)?,
            ))
        });
        match both {
            Ok((_, kept)) if kept.has_producers => {}
            Ok((given, _)) => self.note_reading(&given),
            Err(Stop::Changed | Stop::Unsupported(_)) => return Ok(Comparison::Different),
            Err(Stop::Failed(error)) => return Err(error),
        }
        Ok(one.compare(&other, self.horizon_ms()))
    }

    fn horizon_ms(&self) -> i64 {
        self.source.now_ms().saturating_add(CLOCK_TOLERANCE_MS)
    }
}
