//! Why a write was lost, and what would have kept it. That is inferred from the deployment and its faults.

use seawall_scenario::Arrangement;

use super::evidence::Evidence;
use super::finding::Loss;

const DURABLE: &str =
    "'appendonly yes' with 'appendfsync always' (--persistence always), on a disk that outlives the server";
const NO_EMPTY_PRIMARY: &str = "A primary that has lost its disk must not restart before it has been replaced. No client can prevent this loss";

pub(super) fn explain(evidence: &Evidence<'_>, write: usize) -> Loss {
    let topology = evidence.observed.topology;
    if evidence.log.versions.is_some() {
        return explain_in_region(evidence, write);
    } else if topology.is_strong() {
        let cause = "A group loses a write only with a majority of its disks. If the faults have left one, this is a bug in Seawall.";
        return Loss {
            cause: cause.into(),
            remedy: "More members, or backups.".into(),
            deployment: Some("--nodes 5".into()),
        };
    }
    let (cause, remedy) = explain_without_consensus(evidence, write);
    let strong = match topology {
        Arrangement::Cluster => "strong-cluster",
        _ if evidence.connection(write).is_to_endpoint || topology == Arrangement::Single => "one-address",
        _ => "group",
    };
    let deployment = format!("--topology {strong}");
    Loss {
        cause,
        remedy: format!("{remedy}. Or Seawall's strong mode ({deployment})."),
        deployment: Some(deployment),
    }
}

fn explain_without_consensus(evidence: &Evidence<'_>, write: usize) -> (String, &'static str) {
    let (observed, connection) = (evidence.observed, evidence.connection(write));
    // The server process that took the write was not the first on its machine.
    let (node, has_returned) = (&connection.node, connection.server.is_some_and(|life| life.number > 0));
    let has_lost_disk = observed.faults.iter().any(|it| it.wipes);
    match observed.has_restarted {
        false if has_returned => (
            format!(
                "{node} had restarted, and took writes until it learnt that another server was the primary. That time is short, so a replay may miss it."
            ),
            "'min-replicas-to-write 1', or WAIT in one pipeline with the write",
        ),
        true if has_lost_disk && observed.topology == Arrangement::Single => {
            (format!("{node} replied, and then lost its disk."), "Replicas, or backups")
        }
        true if has_lost_disk => (
            format!(
                "{node} replied, lost its disk, and came back as an empty primary. Its replicas copied it."
            ),
            NO_EMPTY_PRIMARY,
        ),
        true => {
            (format!("{node} replied, and a primary then started from files that lacked the write."), DURABLE)
        }
        false if evidence.next_wait(write).is_some() && evidence.is_acknowledged(write) => (
            format!("WAIT at {node} was content with copies on servers that were not promoted."),
            "WAIT for all replicas",
        ),
        false => (
            format!("{node} replied before its replicas had the write, and one of them took over."),
            "Send WAIT in one pipeline with the write, and treat too few copies as a failure",
        ),
    }
}

fn explain_in_region(evidence: &Evidence<'_>, write: usize) -> Loss {
    let node = &evidence.connection(write).node;
    let is_confirmed = evidence.is_acknowledged(write)
        && evidence.next_wait(write).is_some_and(|it| it.name() == "region|wait");
    let remedy = match is_confirmed {
        true => "REGION WAIT for more peers, or 'appendfsync always' (--persistence always).",
        false => "Send REGION WAIT in one pipeline with the write, and treat too few peers as a failure.",
    };
    let cause = format!("{node} replied, and then each server that had the write lost it.");
    Loss { cause, remedy: remedy.into(), deployment: None }
}
