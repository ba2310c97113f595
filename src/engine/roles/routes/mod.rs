//! What both kinds of cluster have in common. Code that is about neither the bus nor groups asks here.
//!
//! | file | what it tells |
//! |---|---|
//! | `slots` | which slots this node's shard has |
//! | `views` | all shards with their nodes |
//! | `summary` | the figures of CLUSTER INFO and the metrics |
//! | `messages` | who gets a published message where there is no bus |

mod messages;
mod slots;
mod summary;
mod views;

pub use messages::{MessageBatch, Messages, QUEUED_MESSAGE_BYTES_MAX};
pub use slots::Routes;
pub use summary::Summary;
pub use views::{NodeHealth, NodeView, ShardView};

use crate::Engine;

#[doc(hidden)]
impl Engine {
    /// `None` outside a cluster.
    #[inline]
    pub fn routes(&self) -> Option<Routes<'_>> {
        Routes::of(self.cluster.as_deref(), &self.strong, self.group.as_deref())
    }

    /// Whether this node is part of a cluster of either kind.
    #[inline]
    pub fn is_in_cluster(&self) -> bool {
        self.cluster.is_some() || self.strong.is_enabled
    }
}
