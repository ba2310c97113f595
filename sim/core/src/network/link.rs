//! Links: what can happen to a segment between each ordered pair of nodes. The settings may change at any
//! time. A segment meets those that hold when it arrives. A node's link to itself is never cut.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::clock::Nanos;
use crate::environment::{Environment, NodeId};
use crate::options::LinkSettings;
use crate::random::{Random, Seeds};

/// The latency of a node's link to itself.
const LOOPBACK: std::ops::Range<Duration> = Duration::from_micros(5)..Duration::from_micros(25);

/// What happens to a segment when it is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It arrives.
    Arrives,
    /// It is lost.
    Lost,
    /// A device on the way answers it with a reset.
    Reset,
}

#[derive(Debug)]
struct Link {
    /// `None` means that the common settings hold.
    settings: Option<LinkSettings>,
    random: Random,
    /// When the last byte that was passed to a throttled link has left.
    busy_until: Nanos,
    /// The same, also after the throttling has ended.
    drained_at: Nanos,
}

/// All links of a world.
#[derive(Debug)]
pub struct Links {
    common: LinkSettings,
    links: BTreeMap<(NodeId, NodeId), Link>,
    seeds: Seeds,
}

impl Links {
    /// Links that all have these settings.
    pub fn new(seeds: Seeds, common: LinkSettings) -> Links {
        Links { common, links: BTreeMap::new(), seeds }
    }

    /// The settings of one direction of a link.
    pub fn settings(&self, from: NodeId, to: NodeId) -> &LinkSettings {
        self.links.get(&(from, to)).and_then(|link| link.settings.as_ref()).unwrap_or(&self.common)
    }

    /// Changes one direction of a link. Later changes of the common settings no longer affect it.
    pub fn change(&mut self, from: NodeId, to: NodeId, change: impl FnOnce(&mut LinkSettings)) {
        let mut settings = self.settings(from, to).clone();
        change(&mut settings);
        self.link(from, to).settings = Some(settings);
    }

    /// Changes the common settings, which hold for all links that were not changed individually.
    pub fn change_common(&mut self, change: impl FnOnce(&mut LinkSettings)) {
        change(&mut self.common);
    }

    /// Gives every link the common settings again.
    pub fn forget_changes(&mut self) {
        self.links.values_mut().for_each(|link| link.settings = None);
    }

    /// Whether no link differs from the common settings.
    pub fn are_equal(&self) -> bool {
        self.links.values().all(|link| link.settings.as_ref().is_none_or(|settings| *settings == self.common))
    }

    /// Whether nothing can pass, because the link is cut or the receiver has no power.
    pub fn is_cut(&self, env: &Environment, from: NodeId, to: NodeId) -> bool {
        from != to && (self.settings(from, to).down || !env.has_power(to))
    }

    /// Passes a segment with these data to the link. Returns when it has left, and when it would arrive.
    pub fn transmit(&mut self, now: Nanos, from: NodeId, to: NodeId, data: &[u8]) -> (Nanos, Nanos) {
        if from == to {
            return (now, now + self.link(from, to).random.nanos(&LOOPBACK));
        }
        let (latency, rate, delay) = {
            let settings = self.settings(from, to);
            (settings.latency.clone(), settings.rate, settings.delay_of(data))
        };
        let link = self.link(from, to);
        let leaves = match rate {
            None => now,
            Some(rate) => link.busy_until.max(now) + data.len() as u64 * 1_000_000_000 / rate.max(1),
        };
        link.busy_until = leaves;
        link.drained_at = link.drained_at.max(leaves);
        (leaves, leaves + link.random.nanos(&latency) + delay.as_nanos() as Nanos)
    }

    /// When all segments will have left that were passed to the link until now.
    pub fn drained_at(&self, from: NodeId, to: NodeId) -> Nanos {
        self.links.get(&(from, to)).map_or(0, |link| link.drained_at)
    }

    /// Decides what happens to a segment that is due now.
    pub fn fate(&mut self, env: &Environment, from: NodeId, to: NodeId) -> Fate {
        if from == to {
            return Fate::Arrives;
        }
        if self.is_cut(env, from, to) {
            return Fate::Lost;
        }
        let (loss, reset) = {
            let settings = self.settings(from, to);
            (settings.loss, settings.reset)
        };
        if loss <= 0.0 && reset <= 0.0 {
            return Fate::Arrives;
        }
        let random = &mut self.link(from, to).random;
        match (random.chance(loss), random.chance(reset)) {
            (true, _) => Fate::Lost,
            (_, true) => Fate::Reset,
            _ => Fate::Arrives,
        }
    }

    /// A random part of a retransmission timeout, so that connections do not retransmit at the same moments.
    pub fn jitter(&mut self, from: NodeId, to: NodeId, limit: Nanos) -> Nanos {
        self.link(from, to).random.below(limit)
    }

    fn link(&mut self, from: NodeId, to: NodeId) -> &mut Link {
        let seeds = self.seeds;
        self.links.entry((from, to)).or_insert_with(|| Link {
            settings: None,
            random: seeds.stream("link", u64::from(from.0) << 32 | u64::from(to.0)),
            busy_until: 0,
            drained_at: 0,
        })
    }
}
