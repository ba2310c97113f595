//! What a restart keeps.

use seawall_checker::loss::Kept;

/// Which data a process comes back with after a crash or a power loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Persistence {
    /// No data are guaranteed.
    None,
    /// All data that it had reported as synced.
    Synced,
    /// All data that it had acknowledged, if it was the primary; otherwise what it had reported as synced.
    Always,
}

impl Persistence {
    /// What a process has after its restart.
    #[doc(hidden)]
    pub fn kept(self, was_primary: bool) -> Kept {
        match self {
            Persistence::None => Kept::Nothing,
            Persistence::Always if was_primary => Kept::All,
            Persistence::Synced | Persistence::Always => Kept::Synced,
        }
    }
}
