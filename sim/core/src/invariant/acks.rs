//! Follows the loss meter's ledger, and tells which writes have been acknowledged since the last look.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::{Effect, Fate};
use seawall_checker::loss::{Durability, Ledger, Write};

use super::rule::Checked;
use super::scene::Ack;

/// No client waits longer for a reply.
const REPLY_MAX: Duration = Duration::from_secs(30);

/// What a client has learnt of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum News {
    Acknowledged,
    /// WAITAOF has said that the server has synced it.
    Synced,
}

/// A source of acknowledged writes.
pub(super) enum Acks {
    /// A ledger, the number of its writes that have been seen, and those that may still bring news.
    Ledger { ledger: Rc<RefCell<Ledger>>, seen: usize, open: Vec<(usize, bool)> },
    /// The writes to a single server, with the times at which they were sent.
    Queue(AckQueue),
}

/// Acknowledged writes that no monitor has taken yet.
pub(crate) type AckQueue = Rc<RefCell<Vec<(Duration, Vec<Effect>)>>>;

impl Acks {
    pub fn of(ledger: &Rc<RefCell<Ledger>>) -> Acks {
        Acks::Ledger { ledger: ledger.clone(), seen: 0, open: Vec::new() }
    }

    /// Passes on what clients have learnt by `now`.
    pub(super) fn take(
        &mut self,
        now: Duration,
        mut tell: impl FnMut(News, Ack, &[Effect]) -> Checked,
    ) -> Checked {
        match self {
            Acks::Queue(queue) => queue.borrow_mut().drain(..).try_for_each(|(invoked, effects)| {
                tell(News::Acknowledged, Ack { node: 0, invoked, at: now, is_change: true }, &effects)
            }),
            Acks::Ledger { ledger, seen, open } => {
                let ledger = ledger.borrow();
                let writes = ledger.writes();
                for index in std::mem::replace(seen, writes.len())..writes.len() {
                    // A client asks for WAITAOF before it sends more.
                    open.retain(|(other, is_told)| !is_told || writes[*other].client != writes[index].client);
                    open.push((index, false));
                }
                let mut checked = Ok(());
                open.retain_mut(|(index, is_told)| {
                    follow(&writes[*index], is_told, now, &mut tell).unwrap_or_else(|broken| {
                        checked = Err(broken);
                        false
                    })
                });
                checked
            }
        }
    }
}

/// Returns whether the write may bring more news.
fn follow(
    write: &Write,
    is_told: &mut bool,
    now: Duration,
    tell: &mut impl FnMut(News, Ack, &[Effect]) -> Checked,
) -> Result<bool, super::rule::Broken> {
    // An earlier attempt may have executed a write that is sent again.
    let Some(at) = write.acknowledged.filter(|_| !write.is_again) else {
        return Ok(write.fate == Fate::Unknown && now < write.invoked + REPLY_MAX);
    };
    let is_change = |effect: &Effect| matches!(effect, Effect::Append { .. } | Effect::Increment { .. });
    let ack = || Ack {
        node: write.node as usize,
        invoked: write.invoked,
        at,
        is_change: write.effects.iter().any(is_change),
    };
    if !std::mem::replace(is_told, true) {
        tell(News::Acknowledged, ack(), &write.effects)?;
    }
    if matches!(write.durability, Durability::WaitAof { local: 1, .. }) {
        tell(News::Synced, ack(), &write.effects)?;
    }
    Ok(write.durability == Durability::Async && now < at + Duration::from_secs(2))
}
