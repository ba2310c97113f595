//! Chooses the keys to transfer: all of the source, those that only the target has, and those that have changed.

use super::changes::Changes;
use super::error::Result;
use super::plan::{Mode, Route, Tally};
use super::scan::Scan;
use super::transfer::Transfer;
use crate::replies::counted;
use crate::storage::terminal::Progress;

/// A scan gets at least one key for this many changed ones, so that it ends under any load.
const CHANGES_PER_SCANNED_KEY: usize = 4;

pub struct Passes<'a> {
    pub transfer: &'a mut Transfer,
    pub changes: Changes,
    /// Changes were not reported since the last pass began.
    pub has_missed_changes: bool,
    /// How many keys are scanned before changes are copied again.
    scan_first: usize,
}

impl Passes<'_> {
    pub fn new(transfer: &mut Transfer, changes: Changes) -> Passes<'_> {
        Passes { transfer, changes, has_missed_changes: false, scan_first: 0 }
    }

    /// Goes over both sides, and then over what has changed meanwhile: a scan can miss a key that is renamed.
    /// [`Mode::Write`] is for an empty target, which is not scanned. `doing` is a verb for the progress.
    pub fn all_keys(&mut self, doing: &str, mode: Mode) -> Result<Tally> {
        let (routes, mut tally) = (self.transfer.routes()?, Tally::default());
        self.has_missed_changes = false;
        let total = self.transfer.source.key_count(routes.iter().map(|it| it.from));
        let progress = Progress::new(&format!("{doing} {}", counted(total, "key")), Some(total));
        routes.iter().try_for_each(|route| self.scan_source(*route, mode, &mut tally, &progress))?;
        if mode != Mode::Write {
            let total = self.transfer.target.key_count(routes.iter().map(|it| it.to));
            let progress = Progress::new("Looking for keys that only the target has", Some(total));
            routes.iter().try_for_each(|route| self.scan_target(*route, mode, &mut tally, &progress))?;
        }
        tally.changed += self.changed_keys(mode)?;
        Ok(tally)
    }

    fn scan_source(
        &mut self,
        route: Route,
        mode: Mode,
        tally: &mut Tally,
        progress: &Progress,
    ) -> Result<()> {
        let mut scan = Scan::checked();
        while let Some(keys) = self.transfer.source.scan(route.from, &mut scan)? {
            tally.unmatched += (scan.page_keys - keys.len()) as u64;
            self.transfer.sync(route, &keys, mode, tally)?;
            tally.changed += self.advance(scan.page_keys, mode, progress)?;
        }
        Ok(())
    }

    fn scan_target(
        &mut self,
        route: Route,
        mode: Mode,
        tally: &mut Tally,
        progress: &Progress,
    ) -> Result<()> {
        // Where the target's own keys stay, this scan only counts them.
        let is_needed = mode == Mode::Inspect || self.transfer.may_delete();
        let mut scan = if is_needed { Scan::checked() } else { Scan::default() };
        while let Some(keys) = self.transfer.target.scan(route.to, &mut scan)? {
            let absent = self.transfer.source.absent(route.from, keys)?;
            self.transfer.sync(route, &absent, mode, tally)?;
            tally.changed += self.advance(scan.page_keys, mode, progress)?;
        }
        Ok(())
    }

    /// Changes wait for the end of a scan while there is memory for them, so that a busy key is copied once.
    fn advance(&mut self, keys: usize, mode: Mode, progress: &Progress) -> Result<u64> {
        progress.advance(keys as u64);
        self.scan_first = self.scan_first.saturating_sub(keys);
        if self.scan_first == 0 && self.changes.is_half_full() { self.changed_keys(mode) } else { Ok(0) }
    }

    /// Transfers the keys that were reported, in each database. Returns how many have changed in the target.
    pub fn changed_keys(&mut self, mode: Mode) -> Result<u64> {
        let (pending, mut tally) = (self.changes.take()?, Tally::default());
        self.has_missed_changes |= pending.is_incomplete;
        self.scan_first = pending.keys.len() / CHANGES_PER_SCANNED_KEY;
        // A change may have been the first in its database.
        self.transfer.refresh()?;
        let keys = Vec::from_iter(pending.keys);
        self.transfer
            .routes()?
            .into_iter()
            .try_for_each(|route| self.transfer.sync(route, &keys, mode, &mut tally))?;
        Ok(tally.changed)
    }
}
