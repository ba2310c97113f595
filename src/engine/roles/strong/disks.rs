//! Keeps an import from filling the disks of its target.
//!
//! The keys go to the log of each member, and stay there if the import fails. Only a rewrite removes them. So an import
//! goes on only while a base of all data would fit. When it ends, that leaves more than the shard's own data need.
//! How well the keys compress is not known before they come, so their memory decides nothing here.

use seawall_base::text::size::human;
use seawall_base::{injected, sometimes};

use crate::roles::group::gate::DISK_FULL;
use crate::{Engine, Failure};

/// Refuses every import while writes are refused.
pub(super) fn check_writable(engine: &Engine) -> Result<(), Failure> {
    if engine.group.as_ref().is_some_and(|state| state.group.lacks_space()) { Err(DISK_FULL) } else { Ok(()) }
}

/// Refuses further keys, or to keep those that have come, unless the shard could rewrite all its data.
pub(super) fn check_room(engine: &Engine) -> Result<(), Failure> {
    let Some(group) = engine.group.as_ref().map(|state| &state.group) else { return Ok(()) };
    let (room, base_bytes) = (group.disk_room_bytes(), group.space.next_base_bytes());
    let Some(room) = room.filter(|room| *room < base_bytes && !injected!("import-fills-disks")) else {
        return Ok(());
    };
    sometimes!("shard: target has no room on its disks");
    Err(Failure::new(format!(
        "MISCONF The disks of the target are too small for these slots: {} are left, and a rewrite of its AOF needs {}. \
         Enlarge them, or move fewer slots.",
        human(room),
        human(base_bytes)
    )))
}
