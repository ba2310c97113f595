//! Invariant: a sentinel names only servers of its own deployment as the primary.

use super::View;
use crate::events::{Rule, Step};

const OWN_SERVERS: Rule =
    Rule::new("own-servers", "A sentinel names only servers of its own deployment as the primary.")
        .of("P8")
        .after(Step::Epoch);

pub(super) fn check(view: &View<'_>) -> Result<(), String> {
    match view.sentinels().find(|(_, sight)| sight.primary.is_none()) {
        Some((number, _)) => {
            let text = format!("sentinel {number} names a server of another deployment");
            Err(OWN_SERVERS.broken(text).sentinels([number]).into())
        }
        None => Ok(()),
    }
}
