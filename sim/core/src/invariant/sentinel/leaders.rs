//! Invariant: in each epoch at most one sentinel leads a failover, and at most one replica is promoted.

use std::collections::BTreeMap;

use seawall_ha::sentinel::Stage;

use super::View;
use crate::deployment::Number;
use crate::events::Rule;
use crate::sentinels::{Sight, short};

const ONE_LEADER: Rule =
    Rule::new("one-leader", "An epoch has at most one leader and one promotion.").of("P8");

/// What was seen in each epoch.
#[derive(Debug, Default)]
pub(super) struct Leaders {
    leaders: BTreeMap<u64, String>,
    promoted: BTreeMap<u64, Number>,
}

impl Leaders {
    pub fn check(&mut self, view: &View<'_>) -> Result<(), String> {
        view.sentinels().try_for_each(|(number, sight)| self.judge(view, number, sight))
    }

    fn judge(&mut self, view: &View<'_>, number: usize, sight: &Sight) -> Result<(), String> {
        // An operator's request needs no votes, so two of them may share an epoch.
        let elected = sight.failover.as_ref().filter(|failover| failover.request.is_none());
        let Some(failover) = elected else { return Ok(()) };
        let epoch = failover.epoch;
        if matches!(failover.stage, Stage::Election { .. }) {
            return Ok(());
        }
        let leader = self.leaders.entry(epoch).or_insert_with(|| sight.id.clone());
        if *leader != sight.id {
            let text = format!("{} and {} both lead in epoch {epoch}", short(leader), short(&sight.id));
            let first = view.sentinels().find(|(_, other)| other.id == *leader).map(|(first, _)| first);
            let step = format!("becomes the second leader of epoch {epoch}");
            return Err(ONE_LEADER.broken(text).sentinels([number]).sentinels(first).step(step).into());
        }
        let promoted = match failover.stage {
            Stage::Promotion { to, is_told: true } => sight.number_of(to),
            _ => None,
        };
        let Some(promoted) = promoted else { return Ok(()) };
        let first = *self.promoted.entry(epoch).or_insert(promoted);
        if first != promoted {
            let text = format!("nodes {first} and {promoted} are both promoted in epoch {epoch}");
            return Err(ONE_LEADER.broken(text).sentinels([number]).into());
        }
        Ok(())
    }
}
