//! Whether the clients of a group's proxies would see the next failover as a pause.

use seawall_base::text::size::human;

use crate::deployment::Role;
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, for_nodes};
use crate::doctor::survey::{Examined, Survey};

/// Half of the bounds above which a primary drops proxies.
const MANY_REPLY_BYTES: u64 = 128 << 20;
const MANY_PROXIES: u64 = 5000;

pub const CHECKS: &[Check] = &[
    Check {
        name: "proxy-no-primary",
        run: without_primary,
        risk: "The requests of its clients wait for proxy-timeout, and then their connections are closed.",
        fix: "The member's log tells why its proxy cannot register. The proxy logs in with masteruser and \
              masterauth, and needs +proxy.",
    },
    Check {
        name: "proxy-rights",
        run: lacking_rights,
        risk: "While that member is the primary, this proxy serves no client.",
        fix: "Add +proxy to the user at all members (ACL SETUSER), and keep it with ACL SAVE or CONFIG REWRITE.",
    },
    Check {
        name: "proxy-unsupported",
        run: unsupported,
        risk: "If it becomes the primary, no proxy serves its clients, and their connections are closed.",
        fix: "Upgrade this member.",
    },
    Check {
        name: "proxy-missing",
        run: missing,
        risk: "A balancer or a name that leads to all members sends some clients to a closed port.",
        fix: "Start all members with proxy-port or proxy-tls-port, or send clients only to those that have one.",
    },
    Check {
        name: "proxy-table-full",
        run: |survey| for_nodes(survey, |node| large_table(node).map(|it| (Warning, it))),
        risk: "Above 256 MB or 10,000 proxies, the primary drops the proxy that has been silent longest, which \
               then closes its clients.",
        fix: "Look for sidecars that restart again and again, or that are stalled. A proxy that has gone is \
              remembered for twice its proxy-timeout, so a shorter one frees the table sooner.",
    },
];

/// The members that can serve as the primary, and have told what they know of proxies.
fn members(survey: &Survey) -> impl Iterator<Item = Examined<'_>> {
    survey.processes().filter(|it| it.is_member() && it.has_data())
}

/// A group without a primary is a finding of `no-primary`.
fn without_primary(survey: &Survey) -> Vec<Finding> {
    let has_primary = members(survey).any(|it| it.role() == Role::Primary);
    for_nodes(survey, |node| {
        let is_alone = has_primary && node.details.safety.is("proxy_has_primary", "0");
        is_alone.then(|| (Danger, "Its proxy has no primary, although the group has one.".into()))
    })
}

fn lacking_rights(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let mut others = members(survey).filter(|_| node.runs_proxy());
        others.find_map(|other| node.lacking_link_rights(other, &["proxy"])).map(|why| (Danger, why))
    })
}

fn unsupported(survey: &Survey) -> Vec<Finding> {
    let is_needed = members(survey).any(|it| it.runs_proxy() || it.registered_proxies() > Some(0));
    let old = members(survey).filter(|it| is_needed && it.registered_proxies().is_none());
    old.map(|it| Finding::at([it], Danger, "The group has proxies, and this member is too old for them."))
        .collect()
}

/// The numbers of the ports may differ, as they must on one machine.
fn missing(survey: &Survey) -> Vec<Finding> {
    let Some(first) = members(survey).find(|it| it.runs_proxy()) else { return Vec::new() };
    let without = members(survey).filter(|it| !it.runs_proxy() && it.registered_proxies().is_some());
    let problem = format!("It has no proxy port, and {} has one.", first.address);
    without.map(|it| Finding::at([it], Warning, problem.clone())).collect()
}

fn large_table(node: Examined) -> Option<String> {
    let proxies = node.registered_proxies().filter(|_| node.role() == Role::Primary)?;
    let bytes: u64 = node.details.safety.number("proxy_reply_bytes")?;
    (bytes >= MANY_REPLY_BYTES || proxies >= MANY_PROXIES)
        .then(|| format!("It remembers {} of replies. The number of proxies is {proxies}.", human(bytes)))
}
