//! Decides what happens to a packet. Each ordered pair of machines has a cut, a delay, a loss rate and a
//! bandwidth. These are the simulator's links, for packets instead of segments of a stream.
//!
//! This is pure logic, which is told the time since the network began. A packet is [admitted](Links::admit)
//! when it leaves a machine, and [checked again](Links::arrives) when it arrives. So a cut also stops packets
//! that are on their way. Each direction of each link has its own random stream, so traffic on one link
//! changes nothing for another.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use seawall_random::{Random, Seeds};

/// A machine, by its position in the network.
pub type MachineId = usize;

/// Longest time that packets wait for a link with limited bandwidth. Beyond that they are dropped, as by a
/// router with a full queue.
const QUEUE_MAX: Duration = Duration::from_millis(500);

/// The settings of one direction of one link.
#[derive(Clone, Debug, PartialEq)]
pub struct LinkSettings {
    /// Time that a packet takes beyond what the switch itself needs.
    pub latency: Range<Duration>,
    /// Probability that a packet is lost.
    pub loss: f64,
    /// Probability that a packet is delayed further, by up to the end of [`LinkSettings::latency`], so that
    /// later ones overtake it. All other packets keep their order.
    pub reorder: f64,
    /// Bandwidth in bytes a second; `None` if unlimited.
    pub rate: Option<u64>,
    /// Whether the link is cut in this direction.
    pub down: bool,
}

impl Default for LinkSettings {
    /// A perfect link: no delay, no loss, no limit.
    fn default() -> Self {
        LinkSettings {
            latency: Duration::ZERO..Duration::ZERO,
            loss: 0.0,
            reorder: 0.0,
            rate: None,
            down: false,
        }
    }
}

/// Number of packets in one direction of one link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Packets that arrived.
    pub passed: u64,
    /// Packets that a cut stopped.
    pub stopped: u64,
    /// Packets lost by chance, or because the queue was full.
    pub lost: u64,
}

#[derive(Debug)]
struct Link {
    settings: Option<LinkSettings>,
    random: Random,
    /// When a link with limited bandwidth will have sent everything that it was given.
    busy_until: Duration,
    /// When the last packet that keeps its order arrives.
    last_due: Duration,
    traffic: Traffic,
}

/// All links of a network.
#[derive(Debug)]
pub struct Links {
    seed: u64,
    common: LinkSettings,
    links: BTreeMap<(MachineId, MachineId), Link>,
    unplugged: BTreeSet<MachineId>,
}

impl Links {
    /// All links have the settings `common`.
    pub fn new(seed: u64, common: LinkSettings) -> Links {
        Links { seed, common, links: BTreeMap::new(), unplugged: BTreeSet::new() }
    }

    /// The settings of one direction of a link.
    pub fn settings(&self, from: MachineId, to: MachineId) -> &LinkSettings {
        self.links.get(&(from, to)).and_then(|link| link.settings.as_ref()).unwrap_or(&self.common)
    }

    /// Changes the settings of one direction of a link.
    pub fn change(&mut self, from: MachineId, to: MachineId, change: impl FnOnce(&mut LinkSettings)) {
        let mut settings = self.settings(from, to).clone();
        change(&mut settings);
        self.link(from, to).settings = Some(settings);
    }

    /// Connects a machine, or takes it off the network whatever the settings of its links are. Healing does
    /// not connect it again.
    pub fn plug(&mut self, machine: MachineId, is_connected: bool) {
        if is_connected {
            self.unplugged.remove(&machine);
        } else {
            self.unplugged.insert(machine);
        }
    }

    /// Gives every link the common settings again.
    pub fn heal(&mut self) {
        self.links.values_mut().for_each(|link| link.settings = None);
    }

    /// The packets that one direction of a link has carried.
    pub fn traffic(&self, from: MachineId, to: MachineId) -> Traffic {
        self.links.get(&(from, to)).map(|link| link.traffic).unwrap_or_default()
    }

    /// A packet leaves a machine. Returns when it will arrive, or `None` if it is lost.
    pub fn admit(&mut self, now: Duration, from: MachineId, to: MachineId, bytes: usize) -> Option<Duration> {
        let settings = self.settings(from, to).clone();
        let link = self.link(from, to);
        if settings.down {
            link.traffic.stopped += 1;
            return None;
        }
        let is_lost = settings.loss > 0.0 && link.random.chance(settings.loss);
        if is_lost || link.busy_until.saturating_sub(now) > QUEUE_MAX {
            link.traffic.lost += 1;
            return None;
        }
        if let Some(rate) = settings.rate {
            let takes = Duration::from_nanos(bytes as u64 * 1_000_000_000 / rate.max(1));
            link.busy_until = link.busy_until.max(now) + takes;
        }
        let due = link.busy_until.max(now) + link.random.duration(&settings.latency);
        if settings.reorder > 0.0 && link.random.chance(settings.reorder) {
            return Some(due + link.random.duration(&(Duration::ZERO..settings.latency.end)));
        }
        link.last_due = link.last_due.max(due);
        Some(link.last_due)
    }

    /// A packet is due. Returns whether it arrives.
    pub fn arrives(&mut self, from: MachineId, to: MachineId) -> bool {
        let is_unplugged = self.unplugged.contains(&from) || self.unplugged.contains(&to);
        let is_down = is_unplugged || self.settings(from, to).down;
        let traffic = &mut self.link(from, to).traffic;
        *(if is_down { &mut traffic.stopped } else { &mut traffic.passed }) += 1;
        !is_down
    }

    fn link(&mut self, from: MachineId, to: MachineId) -> &mut Link {
        let seed = self.seed;
        self.links.entry((from, to)).or_insert_with(|| Link {
            settings: None,
            random: Seeds(seed).stream("link", (from as u64) << 32 | to as u64),
            busy_until: Duration::ZERO,
            last_due: Duration::ZERO,
            traffic: Traffic::default(),
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    fn links(change: impl FnOnce(&mut LinkSettings)) -> Links {
        let mut settings = LinkSettings::default();
        change(&mut settings);
        Links::new(7, settings)
    }

    #[test]
    fn a_cut_stops_one_direction_and_what_is_on_its_way() {
        let mut links = links(|link| link.latency = MS..2 * MS);
        assert!(links.admit(MS, 0, 1, 100).is_some());
        links.change(0, 1, |link| link.down = true);
        assert!(!links.arrives(0, 1));
        assert_eq!(links.admit(MS, 0, 1, 100), None);
        assert!(links.admit(MS, 1, 0, 100).is_some() && links.arrives(1, 0));
        assert_eq!(links.traffic(0, 1), Traffic { passed: 0, stopped: 2, lost: 0 });
        links.heal();
        assert!(links.arrives(0, 1));
    }

    #[test]
    fn a_rate_spreads_packets_and_drops_what_would_wait_too_long() {
        let mut links = links(|link| link.rate = Some(10_000));
        let due: Vec<Option<Duration>> = (0..8).map(|_| links.admit(MS, 0, 1, 1000)).collect();
        // Each packet takes a tenth of a second, and half a second of packets may wait.
        let expected = (1..=6).map(|count| Some(MS + count * 100 * MS)).chain([None, None]);
        assert_eq!(due, expected.collect::<Vec<_>>());
    }

    #[test]
    fn loss_is_about_what_was_asked_for() {
        let mut links = links(|link| link.loss = 0.3);
        let passed = (0..10_000).filter(|_| links.admit(MS, 0, 1, 100).is_some()).count();
        assert!((6700..7300).contains(&passed), "{passed}");
    }

    proptest! {
        #[test]
        fn packets_keep_their_order_unless_reordering_is_asked_for(
            steps in prop::collection::vec((0_u32..3, 1_usize..1500), 1..50),
            rate in prop::option::of(100_000_u64..10_000_000),
        ) {
            let mut links = links(|link| (link.latency, link.rate) = (MS..20 * MS, rate));
            let (mut now, mut last) = (Duration::ZERO, Duration::ZERO);
            for (pause, bytes) in steps {
                now += pause * MS;
                let Some(due) = links.admit(now, 0, 1, bytes) else { continue };
                prop_assert!(due >= last && due >= now + MS);
                last = due;
            }
        }
    }
}
