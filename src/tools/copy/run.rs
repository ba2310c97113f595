//! The stages of a copy, and the attempts after an interruption.

use std::time::{Duration, Instant};

use seawall_engine::stored::Kind;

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
use super::users::{self, Users};
use super::{admission, following};
use crate::replies::counted;
use crate::restore::confirming::wait_for_copies;
use crate::storage::terminal::note;
use crate::triggers;

const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// The result of the last comparison.
pub struct Outcome {
    pub tally: Tally,
    pub libraries: usize,
    pub indexes: usize,
    /// The number of shared users, with `--users`.
    pub users: Option<usize>,
    /// Whether clients have written to the source meanwhile.
    pub is_source_written: bool,
}

pub struct Run {
    behaviour: Behaviour,
    functions: Functions,
    indexes: Indexes,
    users: Users,
    retries: Retries,
    is_admitted: bool,
}

impl Run {
    pub fn new(behaviour: Behaviour) -> Run {
        let indexes = Indexes::new(!behaviour.no_indexes);
        Run {
            behaviour,
            functions: Functions::new(behaviour.no_triggers),
            users: Users::default(),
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
                Ok(outcome) => return self.load_triggers(transfer, &outcome).map(|()| outcome),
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

    /// It is no part of an attempt, since the keys of the next one would fire the triggers. A copy that has followed
    /// in vain loads none either, so that another run can continue it.
    fn load_triggers(&self, transfer: &mut Transfer, outcome: &Outcome) -> std::result::Result<(), String> {
        let is_incomplete = self.behaviour.follows() && outcome.is_source_written;
        if self.behaviour.compare || is_incomplete || self.functions.held_back.is_empty() {
            return Ok(());
        }
        let title = triggers::title(self.functions.held_back.keys());
        note(&format!("Loading {title}."));
        let loaded = self.functions.load_triggers(transfer).and_then(|()| make_durable(transfer));
        loaded.and_then(|()| transfer.target.check_same_primaries()).map_err(
            |(Error::Fatal(why) | Error::Interrupted(why))| {
                format!("{why}\nThe keys were copied and compared, but {title} may be missing.")
            },
        )
    }

    /// An attempt relies on nothing that an earlier one has written.
    fn attempt(&mut self, transfer: &mut Transfer) -> Result<Outcome> {
        admission::connect(transfer)?;
        admission::note_left_out(transfer)?;
        let outcome = match self.behaviour.compare {
            true => self.compare(&mut Passes::new(transfer, Changes::default()), Mode::Inspect)?,
            false => self.copy(transfer)?,
        };
        if !self.behaviour.users {
            users::note_left_out(transfer)?;
        }
        transfer.source.check_same_primaries()?;
        transfer.target.check_same_primaries()?;
        if self.behaviour.compare { Ok(outcome) } else { transfer.check_target().map(|()| outcome) }
    }

    fn copy(&mut self, transfer: &mut Transfer) -> Result<Outcome> {
        transfer.target.links.iter_mut().try_for_each(admission::check_no_triggers)?;
        if !self.is_admitted {
            admission::admit(transfer)?;
            self.is_admitted = true;
        }
        let mode = if transfer.had_keys || transfer.has_sent { Mode::Repair } else { Mode::Write };
        let (changes, before) = (Changes::subscribe(&transfer.source)?, transfer.source.statuses());
        self.sync_beside_keys(transfer)?;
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
        make_durable(transfer).map(|()| outcome)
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

    /// Copies all that is not a key.
    fn sync_beside_keys(&mut self, transfer: &mut Transfer) -> Result<()> {
        // The users are checked first, so that nothing is written if the target cannot take them.
        let plans = if self.behaviour.users { self.users.plan(transfer)? } else { Vec::new() };
        for kind in Kind::keys_last() {
            match kind {
                Kind::Functions if self.behaviour.no_functions => transfer.refresh()?,
                Kind::Functions => self.functions.sync(transfer)?,
                Kind::SharedUsers => self.users.write(transfer, &plans)?,
                Kind::ModuleStates => self.indexes.sync(transfer)?,
                // A target that is a region or has a change feed records each copied key as a write of its own.
                Kind::RegionMetadata | Kind::Feed => {}
                // It is about the connections of one group.
                Kind::ProxyTable => {}
                // `Passes` copies them.
                Kind::Keys => {}
            }
        }
        Ok(())
    }

    /// Counts the differences in all that is not a key.
    fn inspect_beside_keys(&mut self, transfer: &mut Transfer, tally: &mut Tally) -> Result<()> {
        for kind in Kind::ALL {
            match kind {
                // `Passes` compares them.
                Kind::Keys => {}
                Kind::ModuleStates => self.indexes.inspect(transfer, tally)?,
                Kind::SharedUsers if self.behaviour.users => self.users.inspect(transfer, tally)?,
                Kind::Functions if !self.behaviour.no_functions => self.functions.inspect(transfer, tally)?,
                Kind::SharedUsers | Kind::Functions => {}
                // Equal keys may have been made by different writes.
                Kind::RegionMetadata | Kind::Feed => {}
                // It is about the connections of one group.
                Kind::ProxyTable => {}
            }
        }
        Ok(())
    }

    fn compare(&mut self, passes: &mut Passes<'_>, mode: Mode) -> Result<Outcome> {
        passes.changed_keys(Mode::Write)?;
        note("Comparing both sides.");
        let before = passes.transfer.source.statuses();
        let mut tally = passes.all_keys("Comparing", mode)?;
        match mode {
            Mode::Inspect => self.inspect_beside_keys(passes.transfer, &mut tally)?,
            _ => self.sync_beside_keys(passes.transfer)?,
        }
        // Writes to the source count up to the end of the comparison.
        passes.transfer.refresh()?;
        let is_source_written =
            is_written(&before, &passes.transfer.source.statuses()).unwrap_or(tally.changed > 0);
        let users = self.behaviour.users.then_some(self.users.source.len());
        Ok(Outcome {
            tally,
            users,
            libraries: self.functions.count,
            indexes: self.indexes.count,
            is_source_written,
        })
    }
}

fn make_durable(transfer: &mut Transfer) -> Result<()> {
    transfer.target.endpoint.wait_for_replicas()?;
    for link in &mut transfer.target.links {
        wait_for_copies(&mut link.connection, &link.node.address).map_err(|e| broken(&link.title, &e))?;
    }
    Ok(())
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
