//! A chart of each node: its role over time, the primary to which its sentinel sent clients, and the lost
//! writes that it had acknowledged.

use seawall_report::markup::counted;
use seawall_report::plot::{bar, row, text};
use seawall_report::span::{Span, WIDTH};

use super::faults::shades;
use crate::deployment::{Belief, Role, Turn};
use crate::network::MachineId;
use crate::run::Outcomes;

/// Height of a node's row without what its sentinel believes, in pixels.
const ROW_PX: u32 = 26;
/// Additional height for what its sentinel believes, in pixels.
const BELIEF_PX: u32 = 14;
/// Least width of a mark for lost writes, so that a single one is visible.
const LOSS_MIN: u32 = 40;

/// One row for each node.
pub fn rows(outcomes: &Outcomes, span: &Span) -> String {
    (0..outcomes.record.nodes).map(|node| one(outcomes, span, node)).collect()
}

fn one(outcomes: &Outcomes, span: &Span, node: MachineId) -> String {
    let turns: Vec<&Turn> = outcomes.beliefs.iter().filter(|turn| turn.node == node).collect();
    let height = if outcomes.beliefs.is_empty() { ROW_PX } else { ROW_PX + BELIEF_PX };
    let shapes = shades(&outcomes.record.faults, span, height)
        + &roles(outcomes, span, node)
        + &losses(outcomes, span, node);
    let last = if outcomes.record.nodes > 1 && outcomes.primaries.contains(&node) {
        " <em>last primary</em>"
    } else {
        ""
    };
    row(&format!("n{}{last}", node + 1), "node", height, &shapes, &beliefs(&turns, span))
}

fn roles(outcomes: &Outcomes, span: &Span, node: MachineId) -> String {
    let changes: Vec<_> = outcomes.record.roles.iter().filter(|change| change.node == node).collect();
    let mut shapes = String::new();
    for (position, change) in changes.iter().enumerate() {
        let from = if position == 0 { 0 } else { span.x(change.at) };
        let until = changes.get(position + 1).map_or(WIDTH, |next| span.x(next.at));
        let (class, place, name) = match change.role {
            Role::Primary => ("primary", (4, 12), "a primary".into()),
            Role::Replica(Some(of)) => ("replica", (8, 4), format!("a replica of n{}", of + 1)),
            Role::Replica(None) => ("replica", (8, 4), "a replica".into()),
            Role::Silent => ("silent", (5, 10), "does not answer".into()),
        };
        let title = format!("n{} from {:.1} s: {name}", node + 1, change.at.as_secs_f64());
        shapes += &bar(class, (from, until), place, &title);
    }
    shapes
}

fn losses(outcomes: &Outcomes, span: &Span, node: MachineId) -> String {
    let of_node = outcomes.account.losses.iter().filter(|(place, _)| place.node == node);
    let mark = |(_, loss): (_, &crate::workload::account::Loss)| {
        let title = format!("{} that it acknowledged here, lost", counted(loss.count, "write"));
        let (from, until) = (span.x(loss.first), span.x(loss.last));
        bar("lost", (from, until.max(from + LOSS_MIN)), (18, 5), &title)
    };
    of_node.map(mark).collect()
}

fn beliefs(turns: &[&Turn], span: &Span) -> String {
    let mut texts = String::new();
    for (position, Turn { at, belief, .. }) in turns.iter().enumerate() {
        let from = if position == 0 { 0 } else { span.x(*at) };
        let until = turns.get(position + 1).map_or(WIDTH, |next| span.x(next.at));
        let Belief { epoch, primary } = belief;
        let to = primary.map(|node| format!(", clients to n{}", node + 1)).unwrap_or_default();
        texts += &text(from, until, ROW_PX + BELIEF_PX - 5, &format!("epoch {epoch}{to}"));
    }
    texts
}
