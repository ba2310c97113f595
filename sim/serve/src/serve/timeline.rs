//! What has happened at the servers of a judged run, on the program's clock.

use std::time::Duration;

use crate::events::{Record, What};
use crate::verdict::{Observed, Secrets};

/// A chart shows the changes of roles for this long after the program has ended.
const AFTER_END_MAX: Duration = Duration::from_secs(4);

/// What has happened at the servers.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    pub record: Record,
    /// The true time at which the program began.
    pub began: Duration,
}

impl Timeline {
    /// The events of the servers, and the time until which a chart should show them.
    pub fn of_run(&self, observed: &Observed) -> (Record, Duration) {
        let record = self.for_the_user(observed.secrets());
        // A server that was to stay away returns only after the program's end.
        let is_shown = |at: Duration| at < observed.ended + AFTER_END_MAX;
        let changes =
            record.events.iter().filter(|event| matches!(event.what, What::Role(_)) && is_shown(event.at));
        let until = changes.map(|event| event.at).fold(observed.ended, Duration::max) * 21 / 20;
        (record, until)
    }

    /// The record with the times and names of the findings, and without passwords.
    fn for_the_user(&self, secrets: &Secrets) -> Record {
        let (mut record, shift) =
            (self.record.clone(), |time: &mut Duration| *time = time.saturating_sub(self.began));
        for event in &mut record.events {
            shift(&mut event.at);
            if let What::Log(line) = &mut event.what {
                *line = secrets.mask_text(line);
            }
        }
        record
            .faults
            .iter_mut()
            .flat_map(|fault| fault.until.iter_mut().chain([&mut fault.from]))
            .for_each(shift);
        shift(&mut record.end);
        record.events.retain(|event| !matches!(event.what, What::Met(_) | What::Counted(_)));
        record.machines.iter_mut().for_each(|it| it.name = short_name(&it.name).unwrap_or(it.name.clone()));
        record
    }
}

/// `n1` for `server-0`, and `s1` for `sentinel-0`.
fn short_name(name: &str) -> Option<String> {
    let (kind, number) = name.split_once('-')?;
    let (_, letter) = [("server", 'n'), ("sentinel", 's')].into_iter().find(|(other, _)| *other == kind)?;
    Some(format!("{letter}{}", number.parse::<usize>().ok()? + 1))
}
