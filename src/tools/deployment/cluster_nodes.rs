//! Reads the reply of CLUSTER NODES.

use std::ops::RangeInclusive;

use seawall_base::protocol::client::Value;
use seawall_ha::cluster::SlotSet;

use crate::replies::{join_address, lines};

const SLOT_MAX: u16 = 16383;

/// Ranges of hash slots.
pub type Slots = Vec<RangeInclusive<u16>>;

/// One line: what a node knows of one node.
#[derive(Clone, Debug, Default)]
pub struct ClusterNode {
    pub id: String,
    /// `None` if its address is not known.
    pub address: Option<String>,
    /// `HOST:PORT` with the host name that it announces to clients.
    pub by_name: Option<String>,
    pub flags: Vec<String>,
    /// The ID of its primary.
    pub primary: Option<String>,
    pub epoch: u64,
    pub slots: Slots,
    /// The slots that it imports or migrates. Only the node's own line has them.
    pub open_slots: Vec<u16>,
}

impl ClusterNode {
    pub fn has(&self, flag: &str) -> bool {
        self.flags.iter().any(|it| it == flag)
    }
}

/// The nodes in the reply of the node at `asked`, without those in a handshake.
pub fn parse(reply: &Value, asked: &str) -> Vec<ClusterNode> {
    lines(reply).filter_map(|line| parse_line(&line, asked)).filter(|node| !node.has("handshake")).collect()
}

fn parse_line(line: &str, asked: &str) -> Option<ClusterNode> {
    let words: Vec<&str> = line.split(' ').collect();
    let [id, address, flags, primary, _, _, epoch, _, slots @ ..] = &words[..] else { return None };
    Some(ClusterNode {
        id: (*id).into(),
        address: address_in(address, flags.contains("myself").then_some(asked)),
        by_name: name_in(address),
        flags: flags.split(',').map(String::from).collect(),
        primary: (*primary != "-").then(|| (*primary).into()),
        epoch: epoch.parse().ok()?,
        slots: slots.iter().filter_map(|word| range(word)).collect(),
        open_slots: slots
            .iter()
            .filter_map(|it| it.strip_prefix('[')?.split('-').next()?.parse().ok())
            .collect(),
    })
}

/// A node that has met no other does not know its own host.
fn address_in(word: &str, own: Option<&str>) -> Option<String> {
    match word.split(['@', ',']).next()?.rsplit_once(':')? {
        ("", _) | (_, "0") => own.map(String::from),
        (host, port) => Some(join_address(host, port)),
    }
}

/// The word is `IP:PORT@BUS,NAME`, and may go on with `,FIELD=VALUE`.
fn name_in(word: &str) -> Option<String> {
    let name = word.split(',').nth(1).filter(|it| !it.is_empty() && !it.contains('='))?;
    let (_, port) = word.split(['@', ',']).next()?.rsplit_once(':')?;
    (port != "0").then(|| join_address(name, port))
}

fn range(word: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = word.split_once('-').unwrap_or((word, word));
    Some(first.parse().ok()?..=last.parse().ok().filter(|last| *last <= SLOT_MAX)?)
}

/// As in `0-5460 6000`.
pub fn slots_text(slots: &[RangeInclusive<u16>]) -> String {
    let text = |range: &RangeInclusive<u16>| match range.start() == range.end() {
        true => range.start().to_string(),
        false => format!("{}-{}", range.start(), range.end()),
    };
    slots.iter().map(text).collect::<Vec<_>>().join(" ")
}

/// [`slots_text`] for a set.
pub fn set_text(slots: &SlotSet) -> String {
    slots_text(&Vec::from_iter(slots.ranges()))
}

/// The slots that none of these has.
pub fn missing_slots<'a>(all: impl IntoIterator<Item = &'a Slots>) -> Slots {
    let mut ranges: Vec<_> = all.into_iter().flatten().map(|range| (*range.start(), *range.end())).collect();
    ranges.sort_unstable();
    let (mut missing, mut next) = (Slots::new(), 0);
    for (first, last) in ranges.into_iter().filter(|(first, last)| first <= last).chain([(SLOT_MAX + 1, 0)]) {
        missing.extend((next < first).then(|| next..=first - 1));
        next = next.max(last + 1);
    }
    missing
}
