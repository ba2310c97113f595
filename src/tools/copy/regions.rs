//! What is checked before the first write into an active-active region.

use super::error::{Error, Result};
use super::plan::{Route, key_title};
use super::scan::Scan;
use super::side::Side;
use super::transfer::Transfer;
use crate::regions;
use crate::storage::terminal::Progress;

/// Does nothing unless the target is a region.
pub fn admit(transfer: &mut Transfer, routes: &[Route]) -> Result<()> {
    let Some(target) = transfer.target.links.iter().find(|it| it.status.is_region()) else { return Ok(()) };
    if transfer.source.links.iter().any(|it| regions::are_peers(&it.status.0, &target.status.0)) {
        return Err(Error::Fatal(
            "Source and target name each other as active-active peers, so each write would come back to the source. \
             --compare compares two regions."
                .into(),
        ));
    }
    let total = transfer.source.key_count(routes.iter().map(|it| it.from));
    let progress = Progress::new("Checking the types of the source's keys", Some(total));
    routes.iter().try_for_each(|route| check_types(&mut transfer.source, route.from, &progress))
}

fn check_types(source: &mut Side, db: u64, progress: &Progress) -> Result<()> {
    let mut scan = Scan::default();
    while let Some(keys) = source.scan(db, &mut scan)? {
        let mut typed = keys.iter().zip(source.types(db, &keys)?);
        if let Some((key, name)) = typed.find(|(_, name)| name != "none" && !regions::holds_type(name)) {
            return Err(Error::Fatal(format!(
                "In the source, {}",
                regions::type_refusal(&key_title(key, db), &name)
            )));
        }
        progress.advance(scan.page_keys as u64);
    }
    Ok(())
}
