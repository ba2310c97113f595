//! Sleeping by a node's monotonic clock.

use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use crate::clock::Nanos;
use crate::environment::NodeId;
use crate::world::World;
use seawall_runtime::Monotonic;

/// Completes when the node's clock reaches the deadline. Dropping it cancels the timer.
pub struct Sleep {
    world: Rc<World>,
    node: NodeId,
    deadline: Monotonic,
    slot: Option<u32>,
}

impl Sleep {
    /// Sleeps until the current node's clock reaches `deadline`.
    pub fn until(world: Rc<World>, deadline: Monotonic) -> Sleep {
        let node = world.life().node;
        Sleep { world, node, deadline, slot: None }
    }

    /// Sleeps for this time by the current node's clock.
    pub fn for_nanos(world: Rc<World>, nanos: Nanos) -> Sleep {
        let node = world.life().node;
        let now = world.on_env(|env| env.node(node).clock.monotonic(env.now));
        Sleep { world, node, deadline: Monotonic(now.0.saturating_add(nanos)), slot: None }
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let (slot, node, deadline) = (self.slot, self.node, self.deadline);
        let armed = self.world.on_timers(|timers, env| {
            if env.node(node).clock.monotonic(env.now) >= deadline {
                slot.into_iter().for_each(|slot| timers.release(env, slot));
                return None;
            }
            Some(timers.arm(env, slot, node, deadline, cx.waker()))
        });
        self.slot = armed;
        if armed.is_some() { Poll::Pending } else { Poll::Ready(()) }
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(slot) = self.slot.take() {
            self.world.on_timers(|timers, env| timers.release(env, slot));
        }
    }
}
