//! Figures about Cluster.

use super::row::{Row, flag};

pub(super) const ROWS: &[Row] = &[flag("cluster_enabled", |view| view.engine.cluster.is_some().into())];
