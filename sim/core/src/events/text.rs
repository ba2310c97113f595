//! Events and faults as sentences.

use std::time::Duration;

use super::{Event, Fault, FaultKind, Record, Role, Source, What};
use crate::environment::NodeId;

/// Most bytes of a key or a value that are shown.
const QUOTED_BYTES_MAX: usize = 40;
/// Most commands of one step that are named.
const COMMANDS_MAX: usize = 4;

/// A moment or a length of time, such as `12.345 s`.
pub fn seconds(time: Duration) -> String {
    format!("{:.3} s", time.as_secs_f64())
}

/// Text for one line of a terminal: control characters are escaped.
#[doc(hidden)]
pub fn printable(text: &str) -> String {
    let escape =
        |letter: char| if letter.is_control() { letter.escape_default().to_string() } else { letter.into() };
    text.chars().map(escape).collect()
}

/// A key or a value in quotes. A long one is cut off.
#[doc(hidden)]
pub fn quoted(bytes: &[u8]) -> String {
    let shown = &bytes[..bytes.len().min(QUOTED_BYTES_MAX)];
    format!("\"{}\"{}", shown.escape_ascii(), if shown.len() < bytes.len() { "..." } else { "" })
}

impl Source {
    /// How the key was changed, such as `by a full resync`.
    #[doc(hidden)]
    pub fn describe(&self) -> String {
        match self {
            Source::Start => "after its start".into(),
            Source::FullResync => "by a full resync".into(),
            Source::Eviction => "by eviction".into(),
            Source::Expiry => "by its own expiry".into(),
            Source::Commands(names) if names.is_empty() => {
                "by itself (as when keys migrate or a slot is dropped)".into()
            }
            Source::Commands(names) if names.len() > COMMANDS_MAX => "by a batch of commands".into(),
            Source::Commands(names) => {
                format!("by {}", names.join(" or ").to_uppercase().replace(" OR ", " or "))
            }
        }
    }
}

impl Record {
    /// An event as a line of the log, with its time and its machine. Control characters are escaped.
    pub fn line(&self, event: &Event) -> String {
        printable(&format!(
            "{:8.4} {}  {}",
            event.at.as_secs_f64(),
            self.name(event.node),
            self.describe(&event.what)
        ))
    }

    /// What has happened, without the time and the machine.
    pub fn describe(&self, what: &What) -> String {
        match what {
            What::FaultBegins(index) => {
                format!("fault {}: {}", index + 1, self.describe_fault(&self.faults[*index]))
            }
            What::FaultEnds(index) => {
                let fault = &self.faults[*index];
                let lasted = seconds(fault.until.unwrap_or(self.end).saturating_sub(fault.from));
                format!("fault {} ends after {lasted}: {}", index + 1, self.describe_fault(fault))
            }
            What::Started => "starts".into(),
            What::Exited => "exits".into(),
            What::Error(text) | What::Log(text) | What::Member(text) => text.clone(),
            What::Role(role) => self.describe_role(role),
            What::Stream { id, offset } => format!("takes replication ID {id} at offset {offset}"),
            What::Resync { is_full: true, offset } => format!("completes a full resync at offset {offset}"),
            What::Resync { is_full: false, offset } => format!("begins a partial resync at offset {offset}"),
            What::Epoch { epoch, primary: None } => format!("has configuration epoch {epoch}"),
            What::Epoch { epoch, primary: Some(host) } => {
                format!("names {} in epoch {epoch}", self.host(host))
            }
            What::Vote { epoch, candidate: None } => format!("votes in epoch {epoch}"),
            What::Vote { epoch, candidate: Some(id) } => format!("votes for {id} in epoch {epoch}"),
            What::Slots(count) => format!("claims {count} slots"),
            What::Key(change) => {
                format!("holds {} in {} {}", change.value, quoted(&change.key), change.source.describe())
            }
            What::Counted(name) => format!("counted: {name}"),
            What::Met(name) => format!("reached: {name}"),
        }
    }

    fn describe_role(&self, role: &Role) -> String {
        match role {
            Role::Primary => "is a primary".into(),
            Role::Sentinel => "is a sentinel".into(),
            Role::Replica { primary, is_linked } => {
                format!(
                    "is a replica of {}, link {}",
                    self.host(primary),
                    if *is_linked { "up" } else { "down" }
                )
            }
        }
    }

    /// A fault with its machines and details, without its times.
    pub fn describe_fault(&self, fault: &Fault) -> String {
        let detail = if fault.detail.is_empty() { String::new() } else { format!(" ({})", fault.detail) };
        format!("{} {}{detail}", fault.kind.name(), self.victims(fault))
    }

    fn victims(&self, fault: &Fault) -> String {
        match (fault.kind, &fault.nodes[..], &fault.links[..]) {
            (FaultKind::Partition, group, links) => {
                let mut others: Vec<NodeId> =
                    links.iter().map(|link| link.1).filter(|to| !group.contains(to)).collect();
                others.sort();
                others.dedup();
                format!("of {} from {}", self.names(group), self.names(&others))
            }
            (_, _, [(from, to)]) => format!("from {} to {}", self.name(*from), self.name(*to)),
            (FaultKind::Reset, [one, other], _) | (_, [one, other], [_, ..]) => {
                format!("between {} and {}", self.name(*one), self.name(*other))
            }
            (_, [], _) => "everywhere".into(),
            (_, nodes, []) => format!("of {}", self.names(nodes)),
            (_, nodes, _) => format!("among {}", self.names(nodes)),
        }
    }

    /// The names of machines, as a list.
    pub fn names(&self, nodes: &[NodeId]) -> String {
        nodes.iter().map(|node| self.name(*node)).collect::<Vec<_>>().join(", ")
    }

    /// The name of the machine at an address. Any other host is returned as it is.
    pub fn host<'a>(&'a self, host: &'a str) -> &'a str {
        let found = self.machines.iter().rfind(|machine| host.parse() == Ok(machine.ip));
        found.map_or(host, |machine| &machine.name)
    }
}
