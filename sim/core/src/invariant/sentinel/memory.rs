//! Invariant: a sentinel has each of its votes on disk before another one learns of it. So it cannot vote
//! again in the same epoch after a crash.

use std::collections::BTreeSet;

use super::View;
use crate::events::{Rule, Step};
use crate::sentinels::{Sight, primary_name, short};

const SAVED_VOTE: Rule =
    Rule::new("saved-vote", "A sentinel has its vote on disk before another one learns of it.")
        .of("P8")
        .after(Step::Vote);

/// What the file of a sentinel says about epochs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[doc(hidden)]
pub struct Saved {
    /// The highest epoch that it knew.
    pub epoch: u64,
    /// The epoch of its last vote.
    pub vote: u64,
}

impl Saved {
    /// Reads sentinel.conf.
    pub fn parse(text: &str) -> Saved {
        let mut saved = Saved::default();
        for line in text.lines() {
            let words: Vec<&str> = line.split(' ').collect();
            match words[..] {
                ["sentinel", "current-epoch", epoch] => saved.epoch = epoch.parse().unwrap_or(0),
                ["sentinel", "leader-epoch", name, epoch] if *name == *primary_name() => {
                    saved.vote = epoch.parse().unwrap_or(0);
                }
                _ => {}
            }
        }
        saved
    }
}

/// The votes that were checked: voters and epochs.
#[derive(Debug, Default)]
pub(super) struct Memory(BTreeSet<(String, u64)>);

impl Memory {
    pub fn check(&mut self, view: &View<'_>, saved: impl Fn(usize) -> Option<Saved>) -> Result<(), String> {
        for (_, sight) in view.sentinels() {
            for (voter, epoch) in &sight.votes {
                if self.0.contains(&(voter.clone(), *epoch)) {
                    continue;
                }
                self.0.insert((voter.clone(), *epoch));
                // An operator may have given it an older file since it has voted.
                let remembers = |sight: &Sight| sight.id == *voter && sight.vote.epoch >= *epoch;
                let number = view.sentinels().find(|(_, sight)| remembers(sight)).map(|(number, _)| number);
                let on_disk = number.and_then(&saved);
                if let Some(on_disk) = on_disk.filter(|saved| saved.vote < *epoch || saved.epoch < *epoch) {
                    let text =
                        format!("{} has voted in epoch {epoch}, and has {on_disk:?} on disk", short(voter));
                    return Err(SAVED_VOTE.broken(text).sentinels(number).into());
                }
            }
        }
        Ok(())
    }
}
