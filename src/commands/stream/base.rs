//! What the declarations of stream commands have in common.

use seawall_engine::command::{Category, Command, Group};

/// Common fields of most stream commands.
pub(super) const BASE: Command =
    Command { group: Group::Stream, categories: &[Category::Stream], since: "5.0.0", ..Command::DEFAULT };
