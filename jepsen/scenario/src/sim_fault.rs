//! Faults that only the simulator can inject: on single links, on the machines of sentinels and clients, and with a
//! given severity.
//!
//! They are written as `cut 1,s1 and 2,3 at 5 for 2`, `slow 1 to c2 by 0.1..0.4 at 1 for 3` or `kill s2 at 4 for 1`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::request::{CLIENTS_MAX, number, time};

/// A machine of a run. Numbers count from 0, and in texts from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    /// That of a server: `1`.
    Node(usize),
    /// That of a sentinel: `s1`.
    Sentinel(usize),
    /// That of a client with requests: `c1`.
    Client(usize),
    /// That of the operator of a replicated deployment: `operator`.
    Operator,
}

/// What is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SimHarm {
    /// Nothing passes over links.
    Cut,
    /// Links have a latency in this range of seconds.
    Slow,
    /// Links lose segments with this probability.
    Lossy,
    /// Links carry this number of bytes per second.
    Thin,
    /// The connections between machines are reset.
    Reset,
    /// With this probability a read or write on any socket transfers fewer bytes than it could.
    ShortIo,
    /// Processes are killed, and later started again.
    Kill,
    /// Machines lose their power, and later boot again.
    PowerLoss,
    /// Processes are stopped, and later continued.
    Pause,
    /// Processes are killed, and later started with an empty disk.
    Wipe,
    /// Wall clocks jump by this number of seconds, for good.
    Jump,
    /// From now on clocks run fast by this number of parts per billion.
    Drift,
    /// Syncs take a time in this range of seconds.
    SlowDisk,
    /// Writes block the process for a time in this range of seconds.
    SlowWrites,
    /// Code takes this many times its usual time.
    SlowCpu,
}

/// Each kind with its name, the number of groups of machines that it names, and the limits of its severity.
const KINDS: &[(SimHarm, &str, usize, Option<[f64; 2]>)] = &[
    (SimHarm::Cut, "cut", 2, None),
    (SimHarm::Slow, "slow", 2, Some([0.0, 60.0])),
    (SimHarm::Lossy, "lossy", 2, Some([0.0, 1.0])),
    (SimHarm::Thin, "thin", 2, Some([100.0, 1e12])),
    (SimHarm::Reset, "reset", 2, None),
    (SimHarm::ShortIo, "short-io", 0, Some([0.0, 1.0])),
    (SimHarm::Kill, "kill", 1, None),
    (SimHarm::PowerLoss, "power-loss", 1, None),
    (SimHarm::Pause, "pause", 1, None),
    (SimHarm::Wipe, "wipe", 1, None),
    (SimHarm::Jump, "jump", 1, Some([-1e6, 1e6])),
    (SimHarm::Drift, "drift", 1, Some([-1e8, 1e8])),
    (SimHarm::SlowDisk, "slow-disk", 1, Some([0.0, 60.0])),
    (SimHarm::SlowWrites, "slow-writes", 1, Some([0.0, 60.0])),
    (SimHarm::SlowCpu, "slow-cpu", 1, Some([1.0, 1e4])),
];

/// A fault that only the simulator can inject. Times count from the moment when clients start.
#[derive(Clone, Debug, PartialEq)]
pub struct SimFault {
    /// What is done.
    pub harm: SimHarm,
    /// The machines to which it is done, or from which the links lead.
    pub hosts: Vec<Host>,
    /// The machines to which the links lead.
    pub peers: Vec<Host>,
    /// Whether the links in the other direction are affected too.
    pub is_two_way: bool,
    /// The least and the most severity. See [`SimHarm`].
    pub by: Option<[f64; 2]>,
    /// When it begins.
    pub at: Duration,
    /// How long it lasts.
    pub lasting: Duration,
    /// From `at` on, it waits until a server reaches the `sometimes!` point with this name.
    pub point: Option<String>,
}

impl SimHarm {
    /// Its name in a file.
    pub fn name(self) -> &'static str {
        KINDS.iter().find(|(harm, ..)| *harm == self).map_or("", |(_, name, ..)| name)
    }
}

impl FromStr for Host {
    type Err = String;

    fn from_str(text: &str) -> Result<Host, String> {
        let (kind, digits): (fn(usize) -> Host, _) = match text.split_at_checked(1) {
            _ if text == "operator" => return Ok(Host::Operator),
            Some(("s", digits)) => (Host::Sentinel, digits),
            Some(("c", digits)) => (Host::Client, digits),
            _ => (Host::Node, text),
        };
        let number = number(digits, "a machine", 1, CLIENTS_MAX);
        number
            .map(|number| kind(number - 1))
            .map_err(|_| format!("{text:?} is no machine: 1, s1, c1 or operator"))
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Host::Node(number) => write!(f, "{}", number + 1),
            Host::Sentinel(number) => write!(f, "s{}", number + 1),
            Host::Client(number) => write!(f, "c{}", number + 1),
            Host::Operator => f.write_str("operator"),
        }
    }
}

fn hosts(text: &str) -> Result<Vec<Host>, String> {
    text.split(',').map(str::parse).collect()
}

fn severity(text: &str, [least, most]: [f64; 2]) -> Result<[f64; 2], String> {
    let (from, to) = text.split_once("..").unwrap_or((text, text));
    match (from.parse(), to.parse()) {
        (Ok(from), Ok(to)) if least <= from && from <= to && to <= most => Ok([from, to]),
        _ => Err(format!("{text:?} is no number or range within {least}..{most}")),
    }
}

impl FromStr for SimFault {
    type Err = String;

    fn from_str(text: &str) -> Result<SimFault, String> {
        let (text, point) =
            text.split_once(" on ").map_or((text, None), |(text, name)| (text, Some(name.trim().into())));
        let words: Vec<&str> = text.split_whitespace().collect();
        let [name, middle @ .., "at", at, "for", lasting] = &words[..] else {
            return Err("a fault has the form \"cut 1 to 2 at 10 for 5\"".into());
        };
        let names = || KINDS.iter().map(|(_, name, ..)| *name).collect::<Vec<_>>().join(", ");
        let kind = KINDS.iter().find(|(_, known, ..)| known == name);
        let (harm, _, groups, limits) = *kind.ok_or_else(|| format!("{name:?} is no fault: {}", names()))?;
        let (middle, by) = match (middle, limits) {
            ([before @ .., "by", by], Some(limits)) => (before, Some(severity(by, limits)?)),
            (_, Some(_)) => return Err(format!("{name} needs `by` and a number before `at`")),
            (_, None) => (middle, None),
        };
        let (hosts, peers, is_two_way) = match (middle, groups) {
            ([], 0) => (Vec::new(), Vec::new(), false),
            ([some], 1) => (hosts(some)?, Vec::new(), false),
            ([some, way @ ("to" | "and"), others], 2) => (hosts(some)?, hosts(others)?, *way == "and"),
            _ => {
                return Err(format!(
                    "{name} takes {}",
                    ["no machines", "machines: 1,s2", "links: 1 to 2, 1 and 2"][groups]
                ));
            }
        };
        Ok(SimFault { harm, hosts, peers, is_two_way, by, at: time(at)?, lasting: time(lasting)?, point })
    }
}

impl SimFault {
    /// Its written form without the times.
    pub fn what(&self) -> String {
        let list = |hosts: &[Host]| hosts.iter().map(Host::to_string).collect::<Vec<_>>().join(",");
        let way = if self.is_two_way { "and" } else { "to" };
        let peers = (!self.peers.is_empty()).then(|| format!("{way} {}", list(&self.peers)));
        let by = self
            .by
            .map(|[from, to]| if from == to { format!("by {from}") } else { format!("by {from}..{to}") });
        let parts = [Some(self.harm.name().to_owned()), Some(list(&self.hosts)), peers, by];
        parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

impl fmt::Display for SimFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [at, lasting] = [self.at, self.lasting].map(|time| time.as_nanos() as f64 / 1e9);
        write!(f, "{} at {at} for {lasting}", self.what())?;
        self.point.iter().try_for_each(|point| write!(f, " on {point}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_read_as_they_are_written() {
        for text in [
            "cut 1,s1,operator and 2,c3 at 1.007 for 2",
            "slow 1 to 2 by 0.1..0.4 at 0 for 1",
            "jump s2 by -3.5 at 1 for 0",
            "short-io by 0.3 at 1 for 1",
            "kill 1 at 0 for 2 on a named point",
        ] {
            assert_eq!(text.parse::<SimFault>().map(|fault| fault.to_string()), Ok(text.into()));
        }
        for text in [
            "cut 1 at 1 for 1",
            "slow 1 to 2 at 1 for 1",
            "lossy 1 to 2 by 2 at 1 for 1",
            "kill é at 1 for 1",
        ] {
            assert!(text.parse::<SimFault>().is_err(), "{text}");
        }
    }
}
