//! Whether search indexes have all their documents, and are the same on all servers.

use crate::deployment::{Kind, Role};
use crate::doctor::finding::Severity::Warning;
use crate::doctor::finding::{Check, Finding, some_of};
use crate::doctor::survey::{Examined, IndexingFailures, Survey};
use crate::indexes::{self, Catalog};
use crate::replies::counted;

pub const CHECKS: &[Check] = &[
    Check {
        name: "indexing-failures",
        run: indexing_failures,
        risk: "A key with one bad value is stored, but no query of the index finds it.",
        fix: "Write such keys again with values that fit the schema. FT.INFO has the last error of each field.",
    },
    Check {
        name: "indexes-differ",
        run: indexes_differ,
        risk: "Queries fail or give other answers at some servers, or after a failover.",
        fix: "Look for a skipped index in the server's log. Send FT.DROPINDEX without DD to a primary, and \
              create the index again.",
    },
];

fn indexing_failures(survey: &Survey) -> Vec<Finding> {
    let primaries = survey.nodes().filter(|node| node.role() == Role::Primary);
    let findings = primaries.flat_map(|node| {
        let all = node.details.indexes.iter().flat_map(|it| &it.failures);
        all.map(move |failures| Finding::at([node], Warning, failures_text(failures)))
    });
    findings.collect()
}

fn failures_text(IndexingFailures { index, count, last }: &IndexingFailures) -> String {
    let last = last.as_ref().map(|(key, error)| format!(" The last was the key '{key}': {error}"));
    format!("FT.INFO counts {} for {index}.{}", counted(count, "failure"), last.unwrap_or_default())
}

/// The primaries of one sentinel have nothing in common, and those of a cluster share all definitions.
fn indexes_differ(survey: &Survey) -> Vec<Finding> {
    let shards = Vec::from_iter(survey.shards().map(|shard| survey.servers_of(shard)));
    let sets = if survey.is(Kind::Cluster) { vec![shards.concat()] } else { shards };
    sets.iter().flat_map(|servers| differences_among(servers)).collect()
}

fn differences_among(servers: &[Examined]) -> Vec<Finding> {
    let is_current = |it: &&Examined| it.role() == Role::Primary || it.is_following();
    let mut told =
        servers.iter().filter(is_current).filter_map(|it| Some((*it, &it.details.indexes.as_ref()?.catalog)));
    let Some((first, expected)) = told.next() else { return Vec::new() };
    let findings = told.filter_map(|(node, own)| {
        let names = unequal_names(expected, own);
        let problem = format!("It differs from {} in {}.", first.address, some_of(&names));
        (!names.is_empty()).then(|| Finding::at([node], Warning, problem))
    });
    findings.collect()
}

fn unequal_names(one: &Catalog, other: &Catalog) -> Vec<String> {
    let is_whole = |it: &Catalog| !it.is_partial && !it.is_empty();
    let names = &one.differences(other) | &other.differences(one);
    let known =
        names.iter().filter(|name| name.0 == indexes::Kind::Index || is_whole(one) && is_whole(other));
    known.map(ToString::to_string).collect()
}
