//! Which commands may show or change data: keys and functions.
//!
//! Redis's flags do not tell. A function with `no-writes` has none of those for reads and writes, and reads keys. So a
//! command counts as using data until it says otherwise.

use super::command_flags::{Flag, Group, Intent};

/// Whether a command may show or change data. If it may, the followers of a group refuse it.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DataUse {
    /// It may, unless it is help, or is for administration, connections, publish/subscribe or transactions.
    Assumed,
    /// Only if its flags say that it reads or writes. This holds for its subcommands too.
    ByFlags,
}

impl DataUse {
    /// Whether a command with these bits of flags may show or change data.
    pub(super) fn holds_for(self, name: &str, group: Group, flags: u32) -> bool {
        let intent = Intent::of(flags);
        let is_by_flags = self == DataUse::ByFlags
            || intent.has_any(Flag::Admin)
            || matches!(group, Group::Connection | Group::PubSub | Group::Transactions)
            || name.ends_with("|help");
        intent.touches_data() || !is_by_flags
    }
}
