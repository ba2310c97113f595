//! Decides whether two servers may link. Both ends of a link decide alike, and give the same reason.
//!
//! - Only the region that creates a deployment may bring data. A second copy would double counters and lists, and bring
//!   deleted keys back.
//! - Two deployments never merge.
//! - A member that was removed returns only empty, or when an operator admits it. The others have stopped waiting for it,
//!   so keys whose TTL it has extended may be gone.

use seawall_base::injected;

use crate::vector::{Vector, Writer};

/// One of the two servers.
#[derive(Clone, Copy)]
pub struct Side<'a> {
    pub region: &'a str,
    pub vector: &'a Vector,
    /// False also if a server of the first format does not say.
    pub has_keys: bool,
}

pub struct Refusal {
    pub reason: String,
    /// The region that does not belong to the deployment, if that is clear.
    pub outsider: Option<String>,
}

/// Fails if the data of two servers must not meet.
pub fn check(one: Side<'_>, other: Side<'_>) -> Result<(), Refusal> {
    check_imports(one, other)?;
    let ids = [one, other].map(|side| side.vector.deployment());
    let ([Some(own), Some(theirs)], false) = (ids, one.vector.shares_history(other.vector)) else {
        return Ok(());
    };
    let (first, second) = (one.region, other.region);
    let reason = format!(
        "region {first} is of the deployment {own:016x} and {second} of {theirs:016x}. Correct region-peer or start one of them empty: without its files"
    );
    Err(Refusal { reason, outsider: None })
}

fn check_imports(one: Side<'_>, other: Side<'_>) -> Result<(), Refusal> {
    let found = [(one, other), (other, one)].into_iter().filter_map(|(has, lacks)| {
        Some((has.vector.deployment().is_none(), second_copy(has, lacks)?, has.region, lacks.region))
    });
    let Some((.., later, earlier)) = found.max().filter(|_| !injected!("region-links-second-adoption"))
    else {
        return Ok(());
    };
    let reason = format!(
        "only one region may bring data. Region {later} has brought its own after {earlier}. To keep the data of {earlier} start {later} empty: without its files. To keep those of {later} start all others empty"
    );
    Err(Refusal { reason, outsider: Some(later.to_owned()) })
}

/// The time of an adoption that a server lacks, although it may have the same keys: by an adoption of its own, from what
/// the adopting region has written before, or because the adopted keys are a backup of its own.
fn second_copy(has: Side<'_>, lacks: Side<'_>) -> Option<u64> {
    let adoption =
        has.vector.real_writers().iter().find(|it| it.is_adoption && !lacks.vector.covers(it.last))?;
    // The adopting region itself lacks its adoption when it has lost its files.
    let is_earlier =
        |it: &Writer| it.region == adoption.region && it.region != lacks.region && it.last < adoption.last;
    let has_same_origin = lacks.vector.real_writers().iter().any(|it| it.is_adoption || is_earlier(it));
    let may_be_backup =
        || lacks.vector.deployment().is_some() || lacks.has_keys && !is_accepted(has, lacks.region);
    (has_same_origin || may_be_backup() && !injected!("region-links-import")).then_some(adoption.last.time)
}

/// Whether the data that a server has brought were accepted before the other region took the writes that it has now. That
/// region may have restarted empty since, and served while it was cut off.
fn is_accepted(has: Side<'_>, region: &str) -> bool {
    has.vector.deployment().is_some() || has.vector.real_writers().iter().any(|it| it.region == region)
}

/// Whether a server has nothing of the deployment's history, and so may join also under the name of a removed member.
pub fn is_fresh(server: &Vector, deployment: &Vector) -> bool {
    server.deployment().is_none() && !server.shares_history(deployment)
}

/// The reason for refusing a region that was removed.
pub fn removal(region: &str) -> String {
    format!(
        "region {region} was removed by REGION FORGET. Start it empty: without its files. Or admit it with its data by REGION PEER at a primary of another region"
    )
}
