//! Figures about Cluster.

use super::row::{Row, flag};

pub(super) const ROWS: &[Row] =
    &[flag("cluster_enabled", |view| (view.engine.is_in_cluster() && !view.is_forwarded).into())];
