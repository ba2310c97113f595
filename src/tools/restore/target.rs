//! `--into`: sends all keys, and sends them again if a failover or a restart may have lost some.

use std::time::Duration;

use super::Arguments;
use super::confirming::{self, Written};
use super::contents::Contents;
use super::data::Data;
use super::existing::{Existing, check_empty};
use super::to_servers::Servers;
use crate::deployment::failover::Obstacle;
use crate::deployment::tracker::Tracker;
use crate::deployment::{Deployment, Search, owners};
use crate::rate::RateLimit;
use crate::replies::counted;
use crate::storage::signals::Cleanup;
use crate::storage::terminal::{note, print};
use crate::triggers;

/// The pause before each further attempt.
const PAUSES_SECONDS: [u64; 4] = [1, 2, 4, 8];

pub struct Target {
    tracker: Tracker,
    search: Search,
    rate: RateLimit,
    existing: Option<Existing>,
    fires_triggers: bool,
}

fn has_primaries(found: &Deployment) -> Result<(), Obstacle> {
    owners::primaries(found).map(drop)
}

impl Target {
    /// Refuses an unfit target before the sources are read, which may take long.
    pub fn examine(address: &str, arguments: &Arguments) -> Result<Target, String> {
        let (search, existing, rate) = (&arguments.search, arguments.existing, arguments.rate.clone());
        let tracker = Tracker::begin(address, search, arguments.waiting)?;
        if existing == Some(Existing::Replace) {
            owners::check_named_owner(&tracker.first)?;
        }
        let found = tracker.first_or_wait(has_primaries)?;
        owners::primaries(&found)?.iter().try_for_each(|it| check_empty(&it.address, &it.info, existing))?;
        Ok(Target {
            tracker,
            search: search.clone(),
            rate,
            existing,
            fires_triggers: arguments.fire_triggers,
        })
    }

    pub fn restore(&self, all: &[Data], contents: &Contents) -> Result<(), String> {
        let connect = |found: Deployment| Servers::connect(&found, &self.search.login, self.existing);
        // A primary may fail just after it was found.
        let mut servers = connect(self.tracker.wait(has_primaries)?)
            .or_else(|_| connect(self.tracker.wait(has_primaries)?))?;
        let checked = self
            .check_triggers(contents)
            .and_then(|()| self.check(&mut servers, all, contents))
            .and_then(|()| servers.check_room(all, contents));
        checked.map_err(|why| format!("{why}\nNothing was changed."))?;
        let partly = match self.existing {
            None => {
                "The target may have a part of the data. Empty it before the next attempt, or add --existing replace."
            }
            Some(_) => {
                "The target may have a part of the data. Remove the cause before you repeat the command."
            }
        };
        let _cleanup = Cleanup::new(move || partly.into());
        let written = self.fill(servers, all, contents).map_err(|why| format!("{why}\n{partly}"))?;
        self.load_triggers(all, contents, &written).map_err(|why| {
            format!(
                "{why}\nAll keys were sent, but {} may be missing.\n{partly}",
                triggers::title(&contents.with_triggers)
            )
        })?;
        print(&format!(
            "Restored into {}.",
            Vec::from_iter(written.iter().map(|it| &*it.address)).join(", ")
        ));
        Ok(())
    }

    fn check(&self, servers: &mut Servers, all: &[Data], contents: &Contents) -> Result<(), String> {
        servers.check(contents)?;
        if self.fires_triggers { Ok(()) } else { servers.check_no_trigger_fires(all, contents) }
    }

    fn check_triggers(&self, contents: &Contents) -> Result<(), String> {
        match contents.with_triggers.is_empty() {
            true => Ok(()),
            false => triggers::check_deployment(
                &self.tracker.wait(has_primaries)?,
                &contents.with_triggers,
                &self.search,
            ),
        }
    }

    /// It is no part of an attempt, since the keys of the next one would fire the triggers.
    fn load_triggers(&self, all: &[Data], contents: &Contents, keys: &[Written]) -> Result<(), String> {
        if contents.with_triggers.is_empty() {
            return Ok(());
        }
        note(&format!("Loading {}.", triggers::title(&contents.with_triggers)));
        let (found, existing) =
            (self.tracker.wait(has_primaries)?, self.existing.or(Some(Existing::Replace)));
        let libraries =
            Servers::connect(&found, &self.search.login, existing)?.load_triggers(all, contents)?;
        let after = self.tracker.wait(has_primaries)?;
        let primaries = owners::primaries(&after)?;
        [keys, &libraries].iter().try_for_each(|it| confirming::check_history(&primaries, it))
    }

    fn fill(&self, servers: Servers, all: &[Data], contents: &Contents) -> Result<Vec<Written>, String> {
        let mut ended = self.attempt(servers, all, contents).inspect(|written| self.print_kept(written));
        for seconds in PAUSES_SECONDS {
            let Err(Obstacle::Transient(why)) = &ended else { break };
            note(&format!("{why}\nSending all keys again."));
            std::thread::sleep(Duration::from_secs(seconds));
            let servers = self.reconnect(&self.tracker.wait(has_primaries)?, all, contents);
            ended = servers.map_err(Obstacle::Transient).and_then(|it| self.attempt(it, all, contents));
        }
        ended.map_err(String::from)
    }

    /// A target that was empty now has keys of the earlier attempt.
    fn reconnect(&self, found: &Deployment, all: &[Data], contents: &Contents) -> Result<Servers, String> {
        let mut servers =
            Servers::connect(found, &self.search.login, self.existing.or(Some(Existing::Replace)))?;
        self.check(&mut servers, all, contents).map(|()| servers)
    }

    fn attempt(&self, servers: Servers, all: &[Data], contents: &Contents) -> Result<Vec<Written>, Obstacle> {
        let written = servers.fill(all, contents, &self.rate)?;
        let after = self.tracker.wait(has_primaries)?;
        let primaries = owners::primaries(&after)?;
        confirming::check_history(&primaries, &written).map_err(Obstacle::Transient)?;
        if self.existing.is_none() {
            confirming::check_counts(&primaries, contents)?;
        }
        Ok(written)
    }

    /// Only the first attempt can tell the target's own keys from restored ones.
    fn print_kept(&self, written: &[Written]) {
        if self.existing == Some(Existing::Keep) {
            let count: u64 = written.iter().map(|it| it.kept).sum();
            print(&format!("The target has kept its own value for {}.", counted(count, "key")));
        }
    }
}
