//! A client's connection at a proxy: it sends each request to a group, and gives the client the output in order.

use std::rc::Rc;

use seawall_base::time::Monotonic;

use super::branch::Branch;
use super::frames::{Frame, Malformed};
use super::relay::Loss;
use super::session::Session;
use super::sharded::{Route, Sharded};
use super::slots::{ONLY_GROUP, SlotMap};

/// `L` is what the node keeps for each [`Branch`].
#[derive(Debug)]
#[allow(clippy::large_enum_variant, reason = "the large variant is the common one, on the hot path")]
pub enum Router<L> {
    /// All requests go to one group, as they came.
    Group(Branch<L>),
    /// They go to the shards of a strong cluster.
    Cluster(Box<Sharded<L>>),
}

impl<L> Router<L> {
    /// For a group.
    pub fn of_group() -> Router<L> {
        Router::Group(Branch::new(ONLY_GROUP, Session::default()))
    }

    /// For a strong cluster. `number` spreads the requests without keys of different clients over the shards.
    pub fn of_cluster(map: Rc<SlotMap>, number: u64) -> Router<L> {
        Router::Cluster(Box::new(Sharded::new(map, number)))
    }

    /// Only [`Router::advance`] adds and removes some.
    #[inline]
    pub fn branches(&self) -> &[Branch<L>] {
        match self {
            Router::Group(branch) => std::slice::from_ref(branch),
            Router::Cluster(sharded) => sharded.branches(),
        }
    }

    /// [`Router::branches`] for the node to serve.
    #[inline]
    pub fn branches_mut(&mut self) -> &mut [Branch<L>] {
        match self {
            Router::Group(branch) => std::slice::from_mut(branch),
            Router::Cluster(sharded) => sharded.branches_mut(),
        }
    }

    /// Adds one whole request. `route` is called only in a cluster.
    #[inline]
    pub fn push(&mut self, request: &[u8], route: impl FnOnce() -> Route) {
        match self {
            Router::Group(branch) => branch.relay.push(request),
            Router::Cluster(sharded) => sharded.push(request, route()),
        }
    }

    /// Takes the next frame of the branch with this index, and appends to `out` what the client may have now.
    #[inline]
    pub fn on_frame(
        &mut self,
        index: usize,
        frame: &Frame<'_>,
        now: Monotonic,
        out: &mut Vec<u8>,
    ) -> Result<(), Malformed> {
        match self {
            Router::Group(branch) => {
                branch.relay.on_frame(frame, now).map(|()| out.extend_from_slice(frame.output))
            }
            Router::Cluster(sharded) => sharded.on_frame(index, frame, now, out),
        }
    }

    /// Gives the branches the requests whose turn has come. Call it after requests and frames, and at [`Router::retry_at`].
    #[inline]
    pub fn advance(&mut self, map: impl FnOnce() -> Rc<SlotMap>, now: Monotonic) -> Result<(), Loss> {
        match self {
            Router::Group(_) => Ok(()),
            Router::Cluster(sharded) => sharded.advance(map(), now),
        }
    }

    /// While requests are redirected: since when that goes on, and when they are routed again.
    pub fn retry_at(&self) -> Option<(Monotonic, Monotonic)> {
        if let Router::Cluster(sharded) = self { sharded.retry_at() } else { None }
    }

    /// The bytes of the requests whose replies the client does not have yet.
    #[inline]
    pub fn unanswered_bytes(&self) -> usize {
        match self {
            Router::Group(branch) => branch.relay.unanswered_bytes(),
            Router::Cluster(sharded) => sharded.unanswered_bytes(),
        }
    }

    /// Whether a primary has ended the connection, as after QUIT, and no further reply will come.
    pub fn has_ended(&self) -> bool {
        let is_done = |branch: &Branch<L>| branch.has_ended() || branch.relay.unanswered_bytes() == 0;
        self.branches().iter().any(|branch| branch.relay.has_ended()) && self.branches().iter().all(is_done)
    }

    /// The memory that grows with what the client sends.
    pub fn memory_bytes(&self) -> usize {
        let of_branches: usize =
            self.branches().iter().map(|it| it.relay.memory_bytes() + it.partial.capacity()).sum();
        of_branches + if let Router::Cluster(sharded) = self { sharded.memory_bytes() } else { 0 }
    }
}
