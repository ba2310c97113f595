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
