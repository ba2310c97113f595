//! What both kinds of cluster have in common. Code that is about neither the bus nor groups asks here.
//!
//! | file | what it tells |
//! |---|---|
//! | `slots` | which slots this node's shard has |
//! | `views` | all shards with their nodes |
//! | `summary` | the figures of CLUSTER INFO and the metrics |

mod slots;
mod summary;
mod views;

pub use slots::Routes;
pub use summary::Summary;
pub use views::{NodeHealth, NodeView, ShardView};
