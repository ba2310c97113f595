//! Only one region may bring data. A second copy would double counters and lists, and bring deleted keys back.

use crate::vector::{Vector, Writer};

/// A server's region and vector.
type Side<'a> = (&'a str, &'a Vector);

/// Fails if two servers must not link. Both get the same text.
pub fn check(one: Side<'_>, other: Side<'_>) -> Result<(), String> {
    let found = [(one, other), (other, one)]
        .into_iter()
        .filter_map(|(has, lacks)| Some((second_copy(has.1, lacks)?, has.0, lacks.0)));
    let Some((_, later, earlier)) =
        found.max().filter(|_| !seawall_base::injected!("region-links-second-adoption"))
    else {
        return Ok(());
    };
    Err(format!(
        "only one region may bring data. Region {later} has brought its own after {earlier}. To keep the data of {earlier} start {later} empty: without its files. To keep those of {later} start all others empty"
    ))
}

/// The time of an adoption that a server lacks, although it may have the same keys: by an adoption of its own, or from
/// what the adopting region has written before.
fn second_copy(vector: &Vector, (region, lacking): Side<'_>) -> Option<u64> {
    let adoption = vector.writers().iter().find(|it| it.is_adoption && !lacking.covers(it.last))?;
    // The adopting region itself lacks its adoption when it has lost its files.
    let is_earlier =
        |it: &Writer| it.region == adoption.region && it.region != region && it.last < adoption.last;
    lacking.writers().iter().any(|it| it.is_adoption || is_earlier(it)).then_some(adoption.last.time)
}
