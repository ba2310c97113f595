//! Passwords, users, parameters that must be equal, and certificates.

use std::net::IpAddr;

use sha2::{Digest, Sha256};

use crate::deployment::{Failure, Role, Shard};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, for_nodes, some_of};
use crate::doctor::survey::{Examined, Survey};
use crate::rights::Users;

const DAY_SECONDS: i64 = 86_400;
/// The days before its end from which a certificate is a warning, and a danger.
const CERTIFICATE_DAYS: (i64, i64) = (30, 7);

pub const CHECKS: &[Check] = &[
    Check {
        name: "no-password",
        run: no_password,
        risk: "Anybody who reaches the port can read, change and delete all data.",
        fix: "Set requirepass or users, and masterauth for replication. Or bind it to 127.0.0.1.",
    },
    Check {
        name: "masterauth",
        run: |survey| for_links(survey, why_refused),
        risk: "As a replica it gets no data. After a failover the new primary can be the only copy.",
        fix: "Set masterauth, and masteruser if there is one, at all servers of the shard, also at the primary.",
    },
    Check {
        name: "replication-rights",
        run: |survey| for_links(survey, lacking_rights),
        risk: "A link that is up stays, but the next one fails or needs a full resync. After a failover the new \
               primary can be the only copy.",
        fix: "Add these rules to the user at all servers (ACL SETUSER), and keep them with ACL SAVE or CONFIG REWRITE.",
    },
    Check {
        name: "users-differ",
        run: |survey| differing(survey, "users", |it, first| it.settings().differing_users(first.settings())),
        risk: "Local users are not replicated. After a failover or a redirection, clients are refused or get other rights.",
        fix: "Give all servers the same local users, and keep them with ACL SAVE or CONFIG REWRITE. Seawall with \
              'acl-shared yes' replicates and saves the users that ACL SETUSER creates.",
    },
    Check {
        name: "parameters-differ",
        run: |survey| differing(survey, "parameters", differing_parameters),
        risk: "After a failover or a move of slots, keys can be evicted, events missed, or requests refused.",
        fix: "Give all servers the same values with CONFIG SET, and keep them with CONFIG REWRITE.",
    },
    Check {
        name: "login-refused",
        run: logins_refused,
        risk: "Clients with the same login fail there. The node is not examined.",
        fix: "Run the doctor with a login of the servers (-a, --user). If only some refuse it, give all the same users, passwords and authorities.",
    },
    Check {
        name: "certificate",
        run: certificates,
        risk: "From then on new connections fail, also those of replicas, sentinels and other nodes.",
        fix: "Renew it, and load it with CONFIG SET tls-cert-file.",
    },
];

fn has(rules: &[String], word: &str) -> bool {
    rules.iter().any(|rule| rule == word)
}

/// The sentinel's port of a group gives no access to anything.
fn no_password(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let matters = node.role() != Role::Sentinel || !survey.has_groups();
        let exposed = exposed_addresses(node).into_iter().filter(|_| matters && lets_anybody_in(node));
        let ip = exposed.max_by_key(|ip| !is_private(*ip))?;
        let place =
            if ip.is_unspecified() { "all addresses of its machine".to_owned() } else { ip.to_string() };
        Some((Severity::danger_if(!is_private(ip)), format!("It needs no password, and listens on {place}.")))
    })
}

fn lets_anybody_in(node: Examined) -> bool {
    let config = &node.details.config;
    let needs_certificate = match config.get("port") {
        Some(port) => port == "0" && config.is("tls-auth-clients", "yes"),
        None => node.peer.has_own_certificate,
    };
    let has_rights = |rules: &[String]| rules.iter().any(|rule| rule.contains('~') || rule == "+@all");
    let is_open = |users: &Users| {
        users.get("default").is_some_and(|it| has(it, "on") && has(it, "nopass") && has_rights(it))
    };
    !needs_certificate && node.details.users.as_ref().map_or(node.is_open, is_open)
}

/// The addresses at which it serves other machines. A host name in `bind` is not looked up.
fn exposed_addresses(node: Examined) -> Vec<IpAddr> {
    let config = &node.details.config;
    let bound = config.get("bind").filter(|_| config.is("protected-mode", "no")).into_iter();
    let words = bound.flat_map(|bind| bind.split(' ')).map(|word| word.trim_start_matches('-'));
    // Before Redis 7, an empty `bind` means all addresses.
    let bound =
        words.filter_map(|word| if matches!(word, "*" | "::*" | "") { "::" } else { word }.parse().ok());
    bound.chain(node.peer.ip).map(|ip: IpAddr| ip.to_canonical()).filter(|ip| !ip.is_loopback()).collect()
}

fn is_private(ip: IpAddr) -> bool {
    match ip {
        // With 100.64.0.0/10, which providers and overlay networks use.
        IpAddr::V4(ip) => ip.is_private() || ip.is_link_local() || ip.to_bits() >> 22 == 0x191,
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// Runs a check on each server and each other one that it may follow.
fn for_links(survey: &Survey, check: fn(Examined, Examined) -> Option<String>) -> Vec<Finding> {
    let of_shard = |shard: &Shard| {
        let servers = survey.servers_of(shard);
        let finding = |node: &Examined| {
            let mut others =
                servers.iter().filter(|it| it.address != node.address && may_follow(survey, node, it));
            let problem = others.find_map(|other| check(*node, *other))?;
            Some(Finding::at([*node], Severity::danger_if(survey.fails_over()), problem))
        };
        servers.iter().filter_map(finding).collect::<Vec<_>>()
    };
    survey.shards().flat_map(of_shard).collect()
}

/// Whether `node` follows `other`, or would after a failover.
fn may_follow(survey: &Survey, node: &Examined, other: &Examined) -> bool {
    let can_be_primary =
        if survey.has_groups() { other.is_member() } else { !other.info.is("slave_priority", "0") };
    can_be_primary || node.primary_address().is_some_and(|primary| other.is_at(&primary))
}

/// Why `other` would refuse the login of `node` as a replica.
fn why_refused(node: Examined, other: Examined) -> Option<String> {
    let (config, address) = (&node.details.config, &other.address);
    let password = config.get("masterauth").filter(|_| other.failure.is_none())?;
    let user = config.get("masteruser").filter(|user| !user.is_empty()).unwrap_or("default");
    if password.is_empty() {
        let logs_in_by_certificate =
            other.details.config.get("tls-auth-clients-user").is_some_and(|it| it != "off");
        let is_open =
            other.details.users.as_ref().map_or(other.is_open, |users| accepts(users, "default", None));
        return (!is_open && !logs_in_by_certificate)
            .then(|| format!("It has no masterauth, and {address} needs a password."));
    }
    // Bytes that are no text were changed when the reply was read.
    let users = other.details.users.as_ref().filter(|_| !password.contains(['\\', '\u{fffd}']))?;
    (!accepts(users, user, Some(password)))
        .then(|| format!("{address} would refuse its masterauth for the user '{user}'."))
}

/// What the user with which `node` logs in as a replica lacks at `other`.
fn lacking_rights(node: Examined, other: Examined) -> Option<String> {
    node.lacking_link_rights(
        other,
        if node.is_member() && node.is_in_cluster() {
            &[
                "group|link",
                "group|base",
                "shard|watch",
                "shard|import",
                "shard|data",
                "shard|seal",
                "shard|take",
                "shard|drop",
                "shard|publish",
            ]
        } else if node.is_member() {
            &["group|link", "group|base"]
        } else {
            &["psync", "replconf"]
        },
    )
}

fn accepts(users: &Users, user: &str, password: Option<&str>) -> bool {
    let hash = password.map(|password| format!("#{}", hex::encode(Sha256::digest(password))));
    users.get(user).is_some_and(|rules| {
        has(rules, "on") && (has(rules, "nopass") || hash.is_some_and(|it| has(rules, &it)))
    })
}

/// Each server is compared with a primary: that of its shard, or in a cluster the first.
fn differing(survey: &Survey, what: &str, compare: fn(Examined, Examined) -> Vec<String>) -> Vec<Finding> {
    let mut sets = survey.server_sets();
    // The first must have told its users, if any has.
    sets.iter_mut()
        .for_each(|servers| servers.sort_by_key(|it| (it.details.users.is_none(), !it.has_data())));
    let pairs = sets.iter().flat_map(|servers| servers.iter().skip(1).map(|other| (servers[0], *other)));
    let finding = |(first, other): (Examined, Examined)| {
        let found = Some(compare(other, first)).filter(|found| !found.is_empty())?;
        let problem = format!("These {what} differ from those at {}: {}.", first.address, some_of(&found));
        Some(Finding::at([other], Warning, problem))
    };
    pairs.filter_map(finding).collect()
}

/// `small-replica`, `no-spare-replica` and `timeouts-differ` judge those that are left out.
fn differing_parameters(node: Examined, first: Examined) -> Vec<String> {
    let all = node.settings().differing_parameters(first.settings()).into_iter().filter(|_| node.has_data());
    all.filter(|it| !matches!(it.0, "maxmemory" | "min-replicas-to-write" | "group-timeout"))
        .map(|it| it.1)
        .collect()
}

/// Sentinels often have a password of their own, so that their refusal is no fault.
fn logins_refused(survey: &Survey) -> Vec<Finding> {
    let servers = survey.deployment.shards.iter().flat_map(|shard| survey.servers_of(shard));
    let finding = |node: Examined| match &node.failure {
        Some(Failure::Refused(why)) => {
            Some(Finding::at([node], Warning, format!("It refuses this client: {why}")))
        }
        _ => None,
    };
    servers.filter_map(finding).collect()
}

fn certificates(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let shown = node
            .peer
            .certificate_expiry_seconds
            .map(|end| (end.saturating_sub(survey.now_seconds), "server"));
        let told = ["server", "client", "ca"]
            .into_iter()
            .filter_map(|which| Some((seconds_left(node, which)?, which)));
        let (left, which) =
            shown.into_iter().chain(told).min().filter(|it| it.0 < CERTIFICATE_DAYS.0 * DAY_SECONDS)?;
        let which = if which == "ca" { "CA" } else { which };
        Some(match left {
            ..=0 => (Danger, format!("Its {which} certificate has expired.")),
            _ => (
                Severity::danger_if(left < CERTIFICATE_DAYS.1 * DAY_SECONDS),
                format!("Its {which} certificate expires in {:.1} days.", left as f64 / DAY_SECONDS as f64),
            ),
        })
    })
}

/// Without such a certificate the serial number is `none`, and the time 0.
fn seconds_left(node: Examined, which: &str) -> Option<i64> {
    let tls = &node.details.tls;
    tls.get(&format!("tls_{which}_cert_serial")).filter(|serial| *serial != "none")?;
    tls.number(&format!("tls_{which}_cert_expires_in_seconds"))
}
