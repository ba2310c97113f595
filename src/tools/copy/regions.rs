//! What is checked before the first write into an active-active region.

use super::error::{Error, Result};
use super::plan::Route;
use super::transfer::Transfer;
use super::types;
use crate::regions;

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
    let holds_streams = regions::holds_streams(&target.status.0);
    let fits = |name: &str| regions::holds_type(name) || name == regions::STREAM && holds_streams;
    let unfit = types::find(&mut transfer.source, routes, |name| name != "none" && !fits(name))?;
    unfit.map_or(Ok(()), |(key, name)| {
        Err(Error::Fatal(format!("In the source, {}", regions::type_refusal(&key, &name))))
    })
}
