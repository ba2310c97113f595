//! Invariant: some time after the last fault, all sentinels name the one primary, and know all servers and
//! each other. That all other servers follow this primary is checked for every deployment.

use crate::deployment::Number;
use crate::sentinels::Sentinels;

/// Checks that all these sentinels run, and agree on this primary.
pub(crate) fn check(sentinels: &Sentinels, primary: Number, servers: usize) -> Result<(), String> {
    let sights = sentinels.look_at_all();
    for (number, sight) in (sentinels.first_number()..).zip(&sights) {
        let sight = sight.as_ref().ok_or(format!("sentinel {number} does not run"))?;
        if sight.primary != Some(primary) {
            return Err(format!("sentinel {number} names another primary"));
        }
        if sight.down[0] {
            return Err(format!("sentinel {number} considers the primary down"));
        }
        // Otherwise it may be about to consider it down.
        if !sight.servers.iter().any(|server| server.number == Some(primary) && server.is_reachable) {
            return Err(format!("sentinel {number} does not reach the primary"));
        }
        if sight.failover.is_some() {
            return Err(format!("sentinel {number} still does a failover"));
        }
        if sight.others + 1 != sights.len() || sight.servers.len() != servers {
            return Err(format!("sentinel {number} does not know all servers and sentinels"));
        }
    }
    Ok(())
}
