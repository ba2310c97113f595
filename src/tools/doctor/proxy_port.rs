//! Finds the deployment behind a proxy port. There the primary answers, but hides its replicas and its cluster.

use std::time::Duration;

use super::survey::{Examined, Survey};
use crate::deployment::{self, Deployment, Search};
use crate::replies::lines;

/// `None` unless the survey has begun at a proxy port.
pub fn deployment_behind(
    survey: &Survey,
    search: &Search,
    timeout: Duration,
) -> Result<Option<Deployment>, String> {
    let Some(first) = survey.nodes().next() else { return Ok(None) };
    let other_address = first.group.get("group_primary").filter(|address| *address != first.address);
    let Some(primary) = other_address.filter(|_| is_proxy_port(first, search, timeout)) else {
        return Ok(None);
    };
    let explained = |why: String| {
        format!("{} is a proxy port, and the doctor needs the data ports. {why}", first.address)
    };
    deployment::find_reported(primary, search, timeout).map(Some).map_err(explained)
}

/// A server without clients of proxies is not asked, so the doctor's user needs no further right there.
fn is_proxy_port(node: Examined, search: &Search, timeout: Duration) -> bool {
    let own_line = || node.open(search, timeout).ok()?.ask(&["CLIENT", "INFO"]);
    node.details.safety.number::<u64>("proxy_links") > Some(0)
        && own_line().is_some_and(|reply| lines(&reply).any(|line| line.contains(" proxy=")))
}
