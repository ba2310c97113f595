//! Sends a write through a [`Session`], and records it for the loss meter.

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Effect;
use seawall_checker::loss::{Durability, WriteId};
use seawall_scenario::{Copies, Work, error_code, is_refusal};

use super::replicated::Shared;
use crate::deployment::Number;
use crate::session::{Outcome, Session, Words};

/// Sends commands that have these effects, all in one hash slot. With `copies` the client relies on the write only if
/// WAIT or WAITAOF confirms it. Returns whether it was acknowledged.
#[doc(hidden)]
pub async fn write(
    shared: &Shared,
    session: &mut Session,
    client: u32,
    effects: Vec<Effect>,
    commands: &[Words],
    copies: Option<Copies>,
) -> bool {
    let key = effects[0].key().to_vec();
    let write = shared.ledger.borrow_mut().begin(client, 0, effects, shared.now());
    let outcome = session.request(&key, commands).await;
    let Some((node, numbers)) = record_outcome(shared, write, outcome) else { return false };
    let Some(durability) = confirm(shared, session, node, copies).await else { return false };
    let (mut ledger, now) = (shared.ledger.borrow_mut(), shared.now());
    ledger.acknowledge(write, &numbers, now);
    ledger.assure(write, durability, now);
    true
}

/// Returns the server that has executed the write, and the numbers in its last reply.
fn record_outcome(shared: &Shared, write: WriteId, outcome: Outcome) -> Option<(Number, Vec<i64>)> {
    let mut ledger = shared.ledger.borrow_mut();
    if let Outcome::Answered { node, .. } | Outcome::Unknown(node) = &outcome {
        ledger.redirect(write, *node as u32);
    }
    match outcome {
        Outcome::NotSent => ledger.refuse(write),
        Outcome::Unknown(_) => {}
        Outcome::Answered { node, replies } => match replies.iter().find_map(Value::as_error) {
            None => return Some((node, replies.last().map(Value::integers).unwrap_or_default())),
            Some(error) => {
                shared.deployment.sim().count(&format!("reply {}", error_code(error)));
                is_refusal(error, Work::Steps).then(|| ledger.refuse(write));
            }
        },
    }
    None
}

/// `None` if the server confirms too few copies. In a region, these are copies at its peers.
async fn confirm(
    shared: &Shared,
    session: &mut Session,
    node: Number,
    copies: Option<Copies>,
) -> Option<Durability> {
    let Some(copies) = copies else { return Some(Durability::Async) };
    let prefix = shared.has_regions.then(|| "REGION".to_owned());
    let request = prefix.into_iter().chain(copies.request()).map(String::into_bytes).collect();
    match session.request_at(node, &[request]).await {
        Outcome::Answered { replies, .. } => copies.confirmed(&replies[0].integers()),
        Outcome::NotSent | Outcome::Unknown(_) => None,
    }
}
