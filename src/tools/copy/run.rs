//! The stages of a copy, and the attempts after an interruption.

use std::time::{Duration, Instant};

use super::changes::Changes;
use super::error::{Error, Result, Retries};
use super::functions::Functions;
use super::indexes::Indexes;
use super::link::broken;
use super::options::Behaviour;
use super::passes::Passes;
use super::plan::{Mode, Tally};
use super::status::{Status, is_written};
use super::transfer::Transfer;
use super::{admission, following};
use crate::replies::counted;
use crate::restore::confirming::wait_for_copies;
use crate::storage::terminal::note;

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The result of the last comparison.
pub struct Outcome {
    pub tally: Tally,
    pub libraries: usize,
    pub indexes: usize,
    /// Whether clients have written to the source meanwhile.
    pub is_source_written: bool,
}

pub struct Run {
    behaviour: Behaviour,
    functions: Functions,
    indexes: Indexes,
    retries: Retries,
    is_admitted: bool,
}

impl Run {
    pub fn new(behaviour: Behaviour) -> Run {
        let indexes = Indexes::new(!behaviour.no_indexes);
        Run {
            behaviour,
            functions: Functions::default(),
            indexes,
            retries: Retries::default(),
            is_admitted: false,
        }
    }

    pub fn complete(&mut self, transfer: &mut Transfer) -> std::result::Result<Outcome, String> {
        let (start, mut last) = (Instant::now(), String::new());
        loop {
            let batches = transfer.batches;
            let why = match self.attempt(transfer) {
                Ok(outcome) => return Ok(outcome),
                Err(Error::Fatal(why)) => return Err(why),
                Err(Error::Interrupted(why)) => why,
            };
            if !self.retries.allow(start.elapsed(), transfer.batches > batches, self.behaviour.timeout()) {
                return Err(format!("{why}\nGiving up. --timeout sets how long the copy tries."));
            } else if std::mem::replace(&mut last, why) != last || transfer.batches > batches {
                note(&format!("{last}\nTrying again."));
            }
            std::thread::sleep(RETRY_PAUSE);
        }
    }

    /// An attempt relies on nothing that an earlier one has written.
    fn attempt(&mut self, transfer: &mut Transfer) -> Result<Outcome> {
        admission::connect(transfer)?;
        admission::note_left_out(transfer)?;
        let outcome = match self.behaviour.compare {
            true => self.compare(&mut Passes::new(transfer, Changes::default()), Mode::Inspect)?,
            false => self.copy(transfer)?,
        };
        transfer.source.check_same_primaries()?;
        transfer.target.check_same_primaries()?;
        if self.behaviour.compare { Ok(outcome) } else { transfer.check_target().map(|()| outcome) }
    }

    fn copy(&mut self, transfer: &mut Transfer) -> Result<Outcome> {
        if !self.is_admitted {
            admission::admit(transfer)?;
            self.is_admitted = true;
        }
        let mode = if transfer.had_keys || transfer.has_sent { Mode::Repair } else { Mode::Write };
        let (changes, before) = (Changes::subscribe(&transfer.source)?, transfer.source.statuses());
        self.sync_functions(transfer)?;
        self.indexes.sync(transfer)?;
        announce(transfer)?;
        let passes = &mut Passes::new(transfer, changes);
        passes.all_keys("Copying", mode)?;
        let mut outcome = if self.behaviour.follows() {
            self.follow(passes, before)
        } else {
            self.compare(passes, Mode::Repair)
        }?;
        if transfer.source.evicted_keys() > 0 {
            // The comparison may have counted keys that were evicted afterwards.
            let databases = transfer.routes()?.into_iter().map(|it| it.to);
            let count = transfer.target.scan_count(databases, u64::MAX)?;
            outcome.tally.keys = count.saturating_sub(outcome.tally.only_in_target);
        }
        transfer.target.endpoint.wait_for_replicas()?;
        for link in &mut transfer.target.links {
            wait_for_copies(&mut link.connection, &link.node.address).map_err(|e| broken(&link.title, &e))?;
        }
        Ok(outcome)
    }

    /// After a signal there are two comparisons at most, for writers that were only just stopping during the first.
    fn follow(&mut self, passes: &mut Passes<'_>, mut before: Vec<Status>) -> Result<Outcome> {
        let mut is_last = false;
        loop {
            // A copy that follows for weeks may see any number of failovers.
            following::follow(passes, &mut self.indexes, before, self.behaviour.quiet())
                .inspect_err(|_| self.retries = Retries::default())?;
            before = passes.transfer.source.statuses();
            let outcome = self.compare(passes, Mode::Repair)?;
            if !outcome.is_source_written || std::mem::replace(&mut is_last, following::is_signalled()) {
                return Ok(outcome);
            }
            note("Clients have written to the source during the comparison.");
        }
    }

    fn sync_functions(&mut self, transfer: &mut Transfer) -> Result<()> {
        if self.behaviour.no_functions { transfer.refresh() } else { self.functions.sync(transfer) }
    }

    fn compare(&mut self, passes: &mut Passes<'_>, mode: Mode) -> Result<Outcome> {
        passes.changed_keys(Mode::Write)?;
        note("Comparing both sides.");
        let before = passes.transfer.source.statuses();
        let mut tally = passes.all_keys("Comparing", mode)?;
        match mode {
            Mode::Inspect => self.indexes.inspect(passes.transfer, &mut tally)?,
            _ => self.indexes.sync(passes.transfer)?,
        }
        match mode {
            Mode::Inspect if !self.behaviour.no_functions => {
                self.functions.inspect(passes.transfer, &mut tally)?
            }
            _ => self.sync_functions(passes.transfer)?,
        }
        let is_source_written =
            is_written(&before, &passes.transfer.source.statuses()).unwrap_or(tally.changed > 0);
        Ok(Outcome { tally, libraries: self.functions.count, indexes: self.indexes.count, is_source_written })
    }
}

fn announce(transfer: &Transfer) -> Result<()> {
    let keys = counted(transfer.source.key_count(transfer.routes()?.iter().map(|it| it.from)), "key");
    let [from, to] = [&transfer.source, &transfer.target].map(|side| match &side.links[..] {
        [link] => link.node.address.clone(),
        links => format!("a cluster of {} shards", links.len()),
    });
    let kept =
        if transfer.may_delete() { "" } else { " No key is deleted there, even if the source deletes it." };
    let part = if transfer.source.patterns.select_all() { "" } else { "the matches among " };
    note(&format!("Copying {part}{keys} from {from} to {to}.{kept}"));
    Ok(())
}
