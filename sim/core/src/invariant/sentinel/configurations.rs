//! Invariant: the configuration epoch of a sentinel never decreases, and sentinels with the same one name the
//! same primary.

use std::collections::{BTreeMap, BTreeSet};

use super::View;
use crate::deployment::Number;
use crate::events::{Rule, Step};
use crate::sentinels::short;

const CONFIGURATIONS: Rule = Rule::new(
    "configuration-epochs",
    "Configuration epochs never decrease, and equal ones name the same primary.",
)
.of("P8")
.after(Step::Epoch);

/// What was seen of each configuration.
#[derive(Debug, Default)]
pub(super) struct Configurations {
    /// The process of each sentinel, and the configuration epoch that it had last.
    last: BTreeMap<usize, (u32, u64)>,
    /// The primary of each configuration, by its epoch.
    primaries: BTreeMap<u64, Number>,
    /// Epochs in which an operator has requested a failover. That needs no votes, so two may share an epoch.
    requested: BTreeSet<u64>,
}

impl Configurations {
    pub fn check(&mut self, view: &View<'_>) -> Result<(), String> {
        for (number, sight) in view.sentinels() {
            let (life, epoch) = (sight.life, sight.config_epoch);
            let before = self.last.insert(number, (life, epoch));
            if let Some((_, earlier)) = before.filter(|(before, earlier)| *before == life && *earlier > epoch)
            {
                let text = format!(
                    "the configuration epoch of {} goes back from {earlier} to {epoch}",
                    short(&sight.id)
                );
                return Err(CONFIGURATIONS.broken(text).sentinels([number]).into());
            }
            let failover = sight.failover.as_ref().filter(|failover| failover.request.is_some());
            self.requested.extend(failover.map(|failover| failover.epoch));
            // Epoch 0 is that of the files, and operators may have written different ones.
            let is_elected = epoch > 0 && !self.requested.contains(&epoch);
            let Some(primary) = sight.primary.filter(|_| is_elected) else { continue };
            let first = *self.primaries.entry(epoch).or_insert(primary);
            if first != primary {
                let text = format!(
                    "nodes {first} and {primary} are both the primary by configurations of epoch {epoch}"
                );
                return Err(CONFIGURATIONS.broken(text).sentinels([number]).into());
            }
        }
        Ok(())
    }
}
