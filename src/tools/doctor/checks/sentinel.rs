//! Whether the sentinels of each primary can decide about a failover.

use std::collections::BTreeSet;

use crate::deployment::{Kind, Monitored, Shard};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, some_of};
use crate::doctor::survey::{Examined, Survey};
use crate::replies::{Fields, counted};

pub const CHECKS: &[Check] = &[
    Check {
        name: "quorum",
        run: |survey| for_views(survey, quorum),
        risk: "With too high a quorum no failover happens. With 1, one sentinel with a bad link replaces a sound \
               primary, and its last writes can be lost.",
        fix: "Reconnect the sentinels that cannot vote. At each sentinel, the quorum should be a majority of them: \
              SENTINEL SET NAME quorum 2, if there are three.",
    },
    Check {
        name: "dead-sentinel",
        run: |survey| for_views(survey, dead_sentinels),
        risk: "Each listed sentinel counts for the majority that a failover needs. Without one, writes fail until an \
               operator acts.",
        fix: "Start it, or look at the firewall and at sentinel-pass. If it is gone for good, send SENTINEL RESET \
              NAME to each sentinel, 30 seconds apart.",
    },
    Check {
        name: "unknown-sentinel",
        run: |survey| for_views(survey, unknown_sentinels),
        risk: "Sentinels that do not know each other can each promote a replica, and the writes of one are lost.",
        fix: "Sentinels meet through the channel __sentinel__:hello of the servers. Allow their user that channel, \
              and look at announce-ip.",
    },
    Check {
        name: "sentinels-disagree",
        run: |survey| for_views(survey, other_primary),
        risk: "Clients write to different servers, and the writes to one of them are lost.",
        fix: "Wait for a running failover. If it lasts, send SENTINEL REMOVE and SENTINEL MONITOR to the sentinel \
              that is wrong.",
    },
    Check {
        name: "sentinel-cut-off",
        run: |survey| for_views(survey, cut_off),
        risk: "It votes to replace a sound primary, and does not promote a replica that it cannot reach.",
        fix: "Look at its auth-pass and auth-user for this primary, and at the firewall.",
    },
];

/// What one sentinel knows of one primary.
struct View<'a> {
    survey: &'a Survey,
    shard: &'a Shard,
    sentinel: Examined<'a>,
    monitored: &'a Monitored,
}

impl View<'_> {
    /// The sentinels that it lists, and itself.
    fn listed(&self) -> usize {
        self.monitored.sentinels.len() + 1
    }

    fn dead(&self) -> Vec<String> {
        self.monitored.sentinels.iter().filter(|it| is_down(it)).filter_map(address).collect()
    }

    /// Whether it has told of the other sentinels.
    fn is_complete(&self) -> bool {
        self.sentinel.denied.is_empty()
    }
}

fn is_down(entry: &Fields) -> bool {
    entry.get("flags").is_some_and(|flags| flags.split(',').any(|flag| flag == "s_down"))
}

fn address(entry: &Fields) -> Option<String> {
    entry.address("ip", "port")
}

/// The members of a group answer as sentinels, but do not act as those.
fn for_views(survey: &Survey, check: fn(&View) -> Option<(Severity, String)>) -> Vec<Finding> {
    let finding = |view: View| {
        let (severity, problem) = check(&view)?;
        Some(Finding::at([view.sentinel], severity, format!("For '{}', {problem}", view.shard.name)))
    };
    let shards = survey.shards().filter(|_| survey.is(Kind::Sentinel));
    shards.flat_map(|shard| views(survey, shard)).filter_map(finding).collect()
}

fn views<'a>(survey: &'a Survey, shard: &'a Shard) -> impl Iterator<Item = View<'a>> {
    survey.all_at(&shard.sentinels).into_iter().filter_map(move |sentinel| {
        let monitored = sentinel.node.monitored.iter().find(|it| it.name == shard.name)?;
        Some(View { survey, shard, sentinel, monitored })
    })
}

fn quorum(view: &View) -> Option<(Severity, String)> {
    let quorum: usize = view.monitored.primary.number("quorum").filter(|_| view.is_complete())?;
    let (listed, alive) = (view.listed(), view.listed() - view.dead().len());
    let (severity, why) = match quorum {
        _ if quorum > alive => {
            (Danger, format!("more than the {} that can vote", counted(alive, "sentinel")))
        }
        _ if listed < 3 => return None,
        _ if quorum == listed => (Danger, format!("so none of the {listed} sentinels may fail")),
        1 => (Warning, format!("although there are {listed} sentinels")),
        _ => return None,
    };
    Some((severity, format!("the quorum is {quorum}, {why}.")))
}

fn dead_sentinels(view: &View) -> Option<(Severity, String)> {
    let dead = Some(view.dead()).filter(|dead| !dead.is_empty())?;
    let (listed, alive) = (view.listed(), view.listed() - dead.len());
    let problem =
        format!("{} of the {listed} listed sentinels cannot be reached: {}.", dead.len(), some_of(&dead));
    Some((Severity::danger_if(alive * 2 <= listed), problem))
}

fn unknown_sentinels(view: &View) -> Option<(Severity, String)> {
    let deployment = &view.survey.deployment;
    let known: BTreeSet<usize> =
        view.monitored.sentinels.iter().filter_map(|it| deployment.at(&address(it)?)).collect();
    let others = view.survey.all_at(view.shard.sentinels.iter().filter(|place| !known.contains(place)));
    let others = others.iter().filter(|it| it.failure.is_none() && it.address != view.sentinel.address);
    let unknown: Vec<String> = others.map(|it| it.address.clone()).collect();
    (view.is_complete() && !unknown.is_empty())
        .then(|| (Warning, format!("it does not list {}.", some_of(&unknown))))
}

fn other_primary(view: &View) -> Option<(Severity, String)> {
    let (named, latest) = (address(&view.monitored.primary)?, view.survey.at(view.shard.primary?));
    let problem = format!("it names {named} as the primary, and another sentinel names {}.", latest.address);
    (!latest.is_at(&named)).then_some((Danger, problem))
}

fn cut_off(view: &View) -> Option<(Severity, String)> {
    let servers = [&view.monitored.primary].into_iter().chain(&view.monitored.replicas);
    let answers = |address: &String| {
        view.survey.deployment.at(address).is_some_and(|at| view.survey.at(at).failure.is_none())
    };
    let unseen: Vec<String> = servers.filter(|it| is_down(it)).filter_map(address).filter(answers).collect();
    let problem = format!("it considers servers down that answer here: {}.", some_of(&unseen));
    (!unseen.is_empty()).then_some((Severity::danger_if(is_down(&view.monitored.primary)), problem))
}
