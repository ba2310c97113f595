//! The catalog as the engine sees it.

use seawall_engine::state::ModuleState;

use crate::catalog::Catalog;

impl ModuleState for Catalog {}
