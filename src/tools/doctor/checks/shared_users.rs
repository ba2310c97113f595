//! Whether shared users reach all servers, and whether links work without them.

use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, for_nodes};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::counted;

pub const CHECKS: &[Check] = &[
    Check {
        name: "acl-shared-differs",
        run: |survey| survey.server_sets().iter().flat_map(|it| without_sharing(it)).collect(),
        risk: "No shared user can log in there, also after a failover or a redirection.",
        fix: "Run a current Seawall at all servers, and start each with 'acl-shared yes'.",
    },
    Check {
        name: "shared-users-differ",
        run: |survey| survey.server_sets().iter().flat_map(|it| disagreeing(it)).collect(),
        risk: "A revoked password can still work at some servers, and a new one fail.",
        fix: "If a user has just changed, run the doctor again. Otherwise ask ACL SYNC STATUS, and look in the logs for a failed exchange.",
    },
    Check {
        name: "shadowed-users",
        run: |survey| for_nodes(survey, |node| shadowed(node).map(|it| (Warning, it))),
        risk: "The local user counts there, and the shared one at the other servers.",
        fix: "The server's log has the names. Send ACL SETUSER with all the rules that the user should have to one server.",
    },
    Check {
        name: "shared-link-user",
        run: |survey| for_nodes(survey, |node| shared_link_user(node).map(|it| (Danger, it))),
        risk: "A server knows shared users only once it has the data. A new or restarted one can refuse links that it needs.",
        fix: "Define a user for links in the configuration or the ACL file of each server, and name it in masteruser.",
    },
    Check {
        name: "acl-sync-rights",
        run: |survey| for_nodes(survey, |node| lacking_sync(survey, node).map(|it| (Warning, it))),
        risk: "Changes of shared users, also revocations, do not reach the other shards, or the primary of the replica that got them.",
        fix: "Add +acl|sync to the user at all servers, and keep it with ACL SAVE or CONFIG REWRITE.",
    },
];

fn without_sharing(servers: &[Examined]) -> Vec<Finding> {
    let Some(first) = servers.iter().find(|it| it.users_digest().is_some()) else { return Vec::new() };
    let others =
        servers.iter().filter(|it| it.has_data() && it.has_told_safety() && it.users_digest().is_none());
    let problem = |node: &Examined| {
        let config = &node.details.config;
        let is_older = !config.0.is_empty() && config.get("acl-shared").is_none();
        let what = if is_older || !node.is_seawall() {
            "Its version has no shared users"
        } else {
            "It runs without acl-shared"
        };
        format!("{what}, and {} has acl-shared yes.", first.address)
    };
    others.map(|node| Finding::at([*node], Warning, problem(node))).collect()
}

/// A replica that is behind or has no link is the finding of another check.
fn disagreeing(servers: &[Examined]) -> Vec<Finding> {
    let mut current = servers.iter().filter(|it| it.is_current() && it.users_digest().is_some());
    let Some(first) = current.next() else { return Vec::new() };
    let problem = format!("Its shared users are not those of {}.", first.address);
    current
        .filter(|it| it.users_digest() != first.users_digest())
        .map(|it| Finding::at([*it], Warning, &problem))
        .collect()
}

fn shadowed(node: Examined) -> Option<String> {
    let count = node.details.safety.number::<u64>("shared_users_shadowed").filter(|it| *it > 0)?;
    Some(format!("Local users of the same name hide {}.", counted(count, "shared user")))
}

fn shared_link_user(node: Examined) -> Option<String> {
    let user = node.link_user()?;
    node.details
        .shared_users
        .as_ref()?
        .contains(user)
        .then(|| format!("Its masteruser '{user}' is a shared user."))
}

/// Any other server may become its primary, or that of another shard.
fn lacking_sync(survey: &Survey, node: Examined) -> Option<String> {
    node.users_digest()?;
    let is_own = |it: &Examined| it.address == node.address;
    let servers = survey.server_sets().into_iter().find(|servers| servers.iter().any(is_own))?;
    servers
        .into_iter()
        .filter(|it| !is_own(it))
        .filter(|it| it.users_digest().is_some())
        // The user with which members link may send it.
        .filter(|other| !other.is_member() || node.lacking_link_rights(*other, &["group|link"]).is_some())
        .find_map(|other| node.lacking_link_rights(other, &["acl|sync"]))
}
