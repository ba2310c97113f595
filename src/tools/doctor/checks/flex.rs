//! Whether the file of cold values works and has room, and whether memory is left for hot ones.

use seawall_base::text::size::human;

use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Severity, for_nodes};
use crate::doctor::survey::Examined;
use crate::replies::counted;

const NEARLY_FULL_PERCENT: u64 = 90;
/// With the default of `flex-hot-threshold`, this leaves a tenth of `maxmemory` for hot values.
const UNSPILLABLE_PERCENT: u64 = 70;

pub const CHECKS: &[Check] = &[
    Check {
        name: "flex-full",
        run: |survey| for_nodes(survey, full),
        risk: "With a full file, values stay in memory. At maxmemory writes fail or keys are evicted, and a replica grows beyond it.",
        fix: "Raise flex-max-storage if the disk has room. Otherwise free space there, delete keys, or add shards.",
    },
    Check {
        name: "flex-errors",
        run: |survey| for_nodes(survey, errors),
        risk: "A cold value that cannot be read ends the server without a save. A cache evicts its key instead.",
        fix: "Its log and the kernel's have the cause. Move flex-storage-path to a sound disk. CONFIG RESETSTAT clears the count.",
    },
    Check {
        name: "flex-memory",
        run: |survey| for_nodes(survey, memory),
        risk: "Few values can be hot, so most requests wait for the disk. At maxmemory the room in the file is of no use.",
        fix: "Raise maxmemory, delete keys, or add shards.",
    },
];

/// A cache is meant to fill its file, but not its disk.
fn full(node: Examined) -> Option<(Severity, String)> {
    let (flex, is_full) = (node.flex(), node.info.is("flex_status", "full"));
    let percent = flex.live_bytes.saturating_mul(100).checked_div(flex.live_bytes_max)?;
    let usage =
        format!("Cold values take {percent} % of the {} that its file may hold", human(flex.live_bytes_max));
    let problem = match percent {
        NEARLY_FULL_PERCENT.. => node.evicts_nothing().then(|| format!("{usage}, and it evicts nothing.")),
        _ => is_full.then(|| format!("{usage}, but the file takes no more.")),
    };
    Some((Severity::danger_if(is_full && node.evicts_nothing()), problem?))
}

fn errors(node: Examined) -> Option<(Severity, String)> {
    if node.info.is("flex_status", "failing") {
        return Some((Danger, "Writes to its file of cold values fail.".into()));
    }
    let count = node.info.number::<usize>("flex_errors").filter(|count| *count > 0)?;
    Some((Warning, format!("Its file of cold values has had {}.", counted(count, "error"))))
}

fn memory(node: Examined) -> Option<(Severity, String)> {
    let percent = node.flex().unspillable_bytes.saturating_mul(100) / node.maxmemory_bytes()?;
    let problem = format!("Keys, indexes and values that cannot be cold take {percent} % of maxmemory.");
    (percent >= UNSPILLABLE_PERCENT).then_some((Warning, problem))
}
