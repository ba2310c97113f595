//! Whether the servers would let sentinels change their roles, and let no other user pose as a sentinel.

use crate::deployment::{Kind, Shard};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity};
use crate::doctor::survey::{Examined, Survey};
use crate::rights::Rights;

const HELLO_CHANNEL: &str = "__sentinel__:hello";
/// No sentinel can fail over without these.
const NEEDED: [&str; 3] = ["ping", "info", "slaveof"];
/// The rest of the transaction that changes a role. If it is refused, only Seawall sends SLAVEOF by itself.
const TRANSACTION: [&str; 4] = ["multi", "exec", "config|rewrite", "client|kill"];
const FENCE: [&str; 2] = ["client|pause", "client|unpause"];

pub const CHECKS: &[Check] = &[
    Check {
        name: "sentinel-rights",
        run: |survey| for_servers(survey, lacking_rights),
        risk: "A failover fails, and with it all writes. Or it happens without the fence, and without saving the new \
               roles and disconnecting the clients.",
        fix: "Add these rules to the user at all servers (ACL SETUSER), and keep them with ACL SAVE or CONFIG \
              REWRITE. Sentinels send REPLICAOF under its old name, SLAVEOF.",
    },
    Check {
        name: "hello-rights",
        run: |survey| for_servers(survey, other_publishers),
        risk: "Such a user can pose as a sentinel. The sentinels then send their passwords to an address of its choice, \
               and may send the clients there too.",
        fix: "Give these users only the channels that they need, such as 'resetchannels &app:*'. Seawall's servers \
              reserve that channel for users that may run REPLICAOF.",
    },
    Check {
        name: "renamed-command",
        run: |survey| for_servers(survey, renamed),
        risk: "Unless the sentinels know the new name, a failover fails, or the new role is not saved.",
        fix: "Use users instead of rename-command. Or set 'sentinel rename-command' at each sentinel, and ignore \
              this check: sentinels do not tell of it.",
    },
];

/// The second argument of the check says whether all sentinels are Seawall.
fn for_servers(survey: &Survey, check: fn(Examined, bool) -> Option<(Severity, String)>) -> Vec<Finding> {
    let in_shard = |shard: &Shard| {
        let mut sentinels = survey.all_at(&shard.sentinels);
        sentinels.retain(|it| it.failure.is_none());
        let are_seawall = !sentinels.is_empty() && sentinels.iter().all(Examined::is_seawall);
        let finding =
            move |it| check(it, are_seawall).map(|(severity, why)| Finding::at([it], severity, why));
        survey.servers_of(shard).into_iter().filter_map(finding)
    };
    survey.shards().filter(|_| survey.is(Kind::Sentinel)).flat_map(in_shard).collect()
}

fn renamed(server: Examined, _: bool) -> Option<(Severity, String)> {
    let names = server.details.missing_commands.join(", ").to_uppercase();
    (!names.is_empty()).then(|| (Warning, format!("Sentinels need commands that it does not know: {names}.")))
}

/// Names the users that may publish hello messages, although they may not change a server's role.
fn other_publishers(server: Examined, _: bool) -> Option<(Severity, String)> {
    let own = sentinel_users(server).unwrap_or_default();
    let may_pose = |rights: Rights| {
        rights.is_on()
            && rights.may_publish(HELLO_CHANNEL)
            && !rights.may_run("slaveof")
            && !rights.may_run("replicaof")
    };
    let users = server.details.users.iter().flatten().filter(|(name, _)| !own.contains(name));
    let names = Vec::from_iter(
        users.filter(|(_, rules)| Rights::of(rules).is_some_and(may_pose)).map(|(name, _)| &**name),
    );
    if names.is_empty() || server.is_seawall() {
        return None;
    }
    Some((Warning, format!("These users may publish on {HELLO_CHANNEL}: {}.", names.join(", "))))
}

fn lacking_rights(server: Examined, are_seawall: bool) -> Option<(Severity, String)> {
    let of_user = |user: &String| {
        let (severity, rules) = lacking(&server.rights_of(user)?, are_seawall)?;
        Some((severity, format!("The sentinels' user '{user}' lacks {rules}.")))
    };
    sentinel_users(server)?.iter().filter_map(of_user).max()
}

fn lacking(rights: &Rights, are_seawall: bool) -> Option<(Severity, String)> {
    let rules =
        rights.lacking(&[&NEEDED[..], &TRANSACTION, if are_seawall { &FENCE } else { &[] }].concat())?;
    Some((if are_seawall && rights.lacking(&NEEDED).is_none() { Warning } else { Danger }, rules))
}

/// Sentinels do not tell their user. If their connections do not either, it is the one that was made for their
/// channel, or the only one that may use it.
fn sentinel_users(server: Examined) -> Option<Vec<String>> {
    let (users, possible) = (server.details.users.as_ref()?, possible_users(server));
    let has_rule = |name: &&String| users[*name].iter().any(|rule| rule.starts_with("&__sentinel__"));
    let dedicated = possible.iter().filter(has_rule).cloned().collect();
    let only = if possible.len() == 1 { possible } else { Vec::new() };
    [Vec::from_iter(server.details.sentinel_users.clone()), dedicated, only]
        .into_iter()
        .find(|it| !it.is_empty())
}

fn possible_users(server: Examined) -> Vec<String> {
    let may_watch =
        |rights: Rights| rights.is_on() && rights.may_run("info") && rights.may_publish(HELLO_CHANNEL);
    let users = server.details.users.iter().flatten();
    users
        .filter(|(_, rules)| Rights::of(rules).is_some_and(may_watch))
        .map(|(name, _)| name.clone())
        .collect()
}

/// Whether the sentinels' user is not known, and could be one that lacks rights.
pub fn is_sentinel_user_unclear(server: Examined) -> bool {
    let lacks = |user: &String| server.rights_of(user).is_some_and(|it| lacking(&it, false).is_some());
    sentinel_users(server).is_none() && possible_users(server).iter().any(lacks)
}
