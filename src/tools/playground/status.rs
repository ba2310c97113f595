//! The table of the nodes.

use super::addresses::Port;
use super::config::Settings;
use super::observation::Role;
use super::plan::{NodeId, Topology};
use super::screen::{Screen, Tone};
use super::view::{Node, State, View};

type Row = Vec<(Tone, String)>;

pub fn print(view: &View, settings: &Settings, screen: &Screen) {
    let titles = ["name", "address", "role", "state", "status page"];
    let mut rows: Vec<Row> = vec![titles.map(|title| (Tone::Faint, title.to_owned())).into()];
    rows.extend(view.nodes.iter().map(|(id, node)| row(*id, node, settings)));
    let width = |column: usize| rows.iter().map(|row| row[column].1.len()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..titles.len() - usize::from(!settings.is_own_server)).map(width).collect();
    for row in &rows {
        let cells: Row = row
            .iter()
            .zip(&widths)
            .map(|((tone, text), width)| (*tone, format!("  {text:width$}")))
            .collect();
        screen.parts(&cells.iter().map(|(tone, text)| (*tone, text.as_str())).collect::<Vec<_>>());
    }
}

fn row(id: NodeId, node: &Node, settings: &Settings) -> Row {
    let state = state(node);
    vec![
        (Tone::Strong, id.to_string()),
        (Tone::Plain, settings.addresses.public(id, Port::of(id)).to_string()),
        (Tone::Plain, role(node, settings.topology)),
        (if state == "up" { Tone::Good } else { Tone::Bad }, state),
        (Tone::Plain, format!("http://{}", settings.addresses.public(id, Port::Http))),
    ]
}

/// What the node says of itself. So a partition can show two primaries.
fn role(node: &Node, topology: Topology) -> String {
    match (&node.observation.role, &node.observation.claim) {
        _ if node.state == State::Down => "-".into(),
        (Role::Primary, Some(claim)) if topology.has_slots() => match &claim.slots[..] {
            [slots] => format!("primary of {}-{}", slots.start(), slots.end()),
            ranges => format!("primary of {} slots", ranges.iter().map(|it| it.len()).sum::<usize>()),
        },
        (Role::Primary, _) => "primary".into(),
        (Role::Replica(Some(primary)), _) => format!("replica of {primary}"),
        (Role::Replica(None), _) => "replica".into(),
        (Role::Sentinel, _) => "sentinel".into(),
        (Role::Other(state), _) => state.clone(),
        (Role::Unknown, _) => "-".into(),
    }
}

fn state(node: &Node) -> String {
    let own = match node.state {
        State::Running if node.answered_at.is_none() => Some("no answer"),
        State::Running => node.observation.trouble,
        state => Some(state.word()),
    };
    let words: Vec<&str> = (node.side != 0).then_some("cut off").into_iter().chain(own).collect();
    if words.is_empty() { "up".into() } else { words.join(", ") }
}
