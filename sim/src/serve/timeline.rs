//! The page of a judged run: the program's requests above the servers' tracks, on the program's clock.

use std::time::Duration;

use seawall_report::page::Ending;

use crate::events::{Record, What};
use crate::explain::Page;
use crate::verdict::{Observed, Secrets};

/// What has happened at the servers.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    pub record: Record,
    /// The true time at which the program began.
    pub began: Duration,
}

impl Timeline {
    /// `opening` is markup.
    pub fn page(&self, page: &Page, ending: Ending, opening: &str, observed: &Observed) -> String {
        let record = self.for_the_user(observed.secrets());
        let last_change =
            record.events.iter().rfind(|event| matches!(event.what, What::Role(_))).map(|event| event.at);
        let until = (observed.ended.max(last_change.unwrap_or_default()) * 21 / 20).min(record.end);
        page.of_program(ending, opening, &observed.tracks(until), &record, until)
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
