//! Invariants: if only the primary fails, there is a writable primary again soon. And soon after a promotion
//! all sentinels name the new primary.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_ha::sentinel::Stage;

use super::View;
use crate::deployment::Number;
use crate::events::Rule;

const FAILOVER_TIME: Rule = Rule::new(
    "failover-time",
    "A majority of sentinels and one good replica lead to a writable primary in time.",
)
.of("P8");
const NAMING: Rule =
    Rule::new("primary-named", "Soon after a promotion all sentinels name the new primary.").of("P8");

/// Connections need this time after other faults until all work as usual.
const CALM_MIN: Duration = Duration::from_secs(15);
/// A failover may take this long after `down-after-milliseconds`.
const FAILOVER_MAX: Duration = Duration::from_secs(3);
/// It may take this much longer for each election that was lost.
const ELECTION_MAX: Duration = Duration::from_secs(2);
/// If more elections are lost in one failover, the candidates disturb each other.
const LOST_MAX: usize = 2;
/// All sentinels have to name a new primary within this time after its promotion.
const NAMING_MAX: Duration = Duration::from_secs(1);

/// A replica that a sentinel can promote: its number, and the number of its process.
type Replica = (Number, u32);

/// Since when there is trouble, and whether anything excuses it.
#[derive(Debug, Default)]
pub(super) struct Service {
    down_after: Duration,
    /// The processes of the sentinels that work, and since when these and the network have not changed.
    calm: (Vec<(usize, u32)>, Duration),
    /// The last time at which a writable primary was named, and the replicas that followed it then.
    served: (Duration, BTreeSet<Replica>),
    /// The epochs of the elections that have begun since then.
    elections: BTreeSet<u64>,
    /// The last promotion that was noticed, and the one that not all sentinels know yet.
    last_epoch: u64,
    promoted: Option<(u64, Number, Duration)>,
}

impl Service {
    pub fn new(down_after: Duration) -> Service {
        Service { down_after, ..Service::default() }
    }

    /// `is_barred` tells which replicas may never be promoted.
    pub fn check(&mut self, view: &View<'_>, is_barred: impl Fn(Number) -> bool) -> Result<(), String> {
        let working: Vec<(usize, u32)> = view.working().map(|(number, sight)| (number, sight.life)).collect();
        if !view.is_network_sound || working != self.calm.0 {
            self.calm = (working, view.now);
            self.promoted = None;
        }
        // Sentinels that share an id have one vote.
        let voters: BTreeSet<&str> = view.working().map(|(_, sight)| sight.id.as_str()).collect();
        let is_calm = view.now - self.calm.1 > CALM_MIN && 2 * voters.len() > view.sights.len();
        self.check_service(view, is_calm, is_barred)?;
        self.check_names(view, is_calm)
    }

    fn check_service(
        &mut self,
        view: &View<'_>,
        is_calm: bool,
        is_barred: impl Fn(Number) -> bool,
    ) -> Result<(), String> {
        let names = |node: Option<Number>| node.is_some_and(|node| view.is_writable(node));
        let replicas = view.looks.iter().enumerate().filter_map(|(node, look)| Some((node, look.as_ref()?)));
        let replicas = replicas.filter(|(node, look)| !view.paused[0][*node] && look.is_settled);
        if view.working().any(|(_, sight)| names(sight.primary)) {
            let following = replicas.filter(|(node, look)| look.is_connected() && !is_barred(*node));
            self.served = (view.now, following.map(|(node, look)| (node, look.life)).collect());
            self.elections.clear();
            return Ok(());
        }
        let has_good = replicas.into_iter().any(|(node, look)| self.served.1.contains(&(node, look.life)));
        if !is_calm || !has_good {
            // The time until this changes is no fault of the sentinels.
            self.served.0 = view.now;
            return Ok(());
        }
        self.elections.extend(view.working().filter_map(|(_, sight)| Some(sight.failover.as_ref()?.epoch)));
        let lost = self.elections.len().saturating_sub(1).min(LOST_MAX) as u32;
        let lasts = view.now - self.served.0;
        if lasts > self.down_after + FAILOVER_MAX + lost * ELECTION_MAX {
            let text = format!(
                "no sentinel has named a writable primary for {lasts:?}, with elections in epochs {:?}",
                self.elections
            );
            return Err(FAILOVER_TIME
                .broken(text)
                .sentinels(leaders_first(view))
                .since(self.served.0)
                .into());
        }
        Ok(())
    }

    fn check_names(&mut self, view: &View<'_>, is_calm: bool) -> Result<(), String> {
        for (_, sight) in view.working() {
            let Some(failover) = &sight.failover else { continue };
            if let Stage::Promotion { to, is_told: true } = failover.stage
                && let Some(node) = sight.number_of(to).filter(|node| view.is_writable(*node))
                && failover.epoch > self.last_epoch
            {
                self.last_epoch = failover.epoch;
                self.promoted = Some((failover.epoch, node, view.now));
            }
        }
        let Some((epoch, node, at)) = self.promoted else { return Ok(()) };
        let late = view.working().find(|(_, sight)| sight.config_epoch < epoch);
        match late {
            None => self.promoted = None,
            _ if !is_calm || !view.is_writable(node) => self.promoted = None,
            // The server confirms its promotion when it has rewritten its configuration file, as in Redis.
            _ if view.slow_disks.contains(&node) => self.promoted = None,
            Some((number, _)) if view.now - at > NAMING_MAX => {
                let text = format!("sentinel {number} does not name node {node}, promoted at {at:?}");
                return Err(NAMING.broken(text).sentinels([number]).since(at).into());
            }
            Some(_) => {}
        }
        Ok(())
    }
}

/// The sentinels that work. Those that try a failover come first.
fn leaders_first(view: &View<'_>) -> Vec<usize> {
    let mut working: Vec<_> = view.working().collect();
    working
        .sort_by_key(|(_, sight)| (sight.failover.is_none(), sight.vote.leader.as_ref() != Some(&sight.id)));
    working.into_iter().map(|(number, _)| number).collect()
}
