//! Faults of the simulated disks that hold the nodes' data.

use std::path::{Path, PathBuf};
use std::time::Duration;

use seawall_disk::{Counts, Disk};
use seawall_random::Random;
use seawall_scenario::{Harm, SLOW_SYNC};

use super::applied::{AppliedFault, names};
use super::links::some;
use super::processes::ended;
use crate::deployment::{Deployment, Process, data};
use crate::network::MachineId;

/// Longest time from a failed write or sync until the member of a group has ended because of it.
const ENDING_MAX: Duration = Duration::from_secs(3);

fn disk_of(deployment: &Deployment, node: MachineId) -> Result<&Disk, String> {
    deployment.nodes.all[node].disk.as_ref().ok_or_else(|| "its disk is the machine's".into())
}

/// Cuts the power of nodes' machines. The servers end, and a random part of what they have not synced is
/// kept. Reverting starts them again.
pub fn lose_power<'a>(
    deployment: &'a Deployment,
    nodes: Vec<MachineId>,
    random: &mut Random,
) -> Result<AppliedFault<'a>, String> {
    let (mut kept, mut lost) = (0, 0);
    for node in &nodes {
        let disk = deployment.nodes.all[*node].disk.as_ref().ok_or("its disk is the machine's")?;
        let seed = random.below(u64::MAX);
        deployment.nodes.end(*node, |process| {
            process.kill_amid(|| {
                let remains = disk.lose_power(seed);
                kept += remains.sectors_kept + remains.names_kept;
                lost += remains.sectors_lost + remains.names_lost;
            })
        })?;
    }
    let effect =
        format!("was gone, and serves again; it lost {lost} of {} unsynced sectors and names", kept + lost);
    Ok(ended(deployment, nodes, Harm::PowerLoss, effect))
}

/// Makes disks slow or full, or makes their syncs fail. A server may end because of that. It is started again
/// once its disks are healthy.
pub fn worsen(
    deployment: &Deployment,
    harm: Harm,
    nodes: Vec<MachineId>,
) -> Result<AppliedFault<'_>, String> {
    let disks =
        nodes.iter().map(|node| disk_of(deployment, *node)).collect::<Result<Vec<&Disk>, String>>()?;
    let usual = disks[0].settings().sync_latency;
    let (bad, what): (_, fn(Counts) -> u64) = match harm {
        Harm::SlowDisk => ("syncs were slow", |counts| counts.syncs_begun),
        Harm::FullDisk => ("writes lacked room", |counts| counts.full),
        _ => ("syncs failed", |counts| counts.failed_syncs),
    };
    let total = move |disks: &[&Disk]| disks.iter().map(|disk| what(disk.counts())).sum::<u64>();
    // Another fault of the same disk may be in effect, so only the setting of this fault is changed.
    let set = move |disk: &Disk, is_bad: bool| match harm {
        Harm::SlowDisk => {
            disk.change(|disk| disk.sync_latency = if is_bad { SLOW_SYNC } else { usual.clone() })
        }
        Harm::FullDisk => disk.leave_room(is_bad.then_some(0)),
        _ => disk.change(|disk| disk.failing_syncs = if is_bad { u32::MAX } else { 0 }),
    };
    let before = total(&disks);
    for (node, disk) in nodes.iter().zip(&disks) {
        deployment.nodes.all[*node].excuse();
        set(disk, true);
    }
    let (name, struck) = (format!("{} {}", harm.name(), names(&nodes)), nodes.clone());
    let undo = move || {
        disks.iter().for_each(|disk| set(disk, false));
        let mut ends = String::new();
        let is_fatal =
            !deployment.topology.groups().is_empty() && harm != Harm::SlowDisk && total(&disks) > before;
        for node in &struck {
            // A member that ends just after the fault must not count as a crash.
            if is_fatal {
                deployment.nodes.await_end(*node, ENDING_MAX);
            }
            if deployment.nodes.help_up(*node)? {
                ends.push_str(&format!("; n{} had ended by itself, and serves again", node + 1));
            }
        }
        Ok(some(total(&disks) - before, bad)? + &ends)
    };
    Ok(AppliedFault { name, nodes, undo: Box::new(undo) })
}

/// Kills a server and flips one bit in a file that it had saved. The server should then refuse to start. If
/// it does, the bit is restored, as an operator would restore a copy of the file. The member of a group starts
/// all the same, and copies the data from the others.
pub fn rot<'a>(
    deployment: &'a Deployment,
    node: MachineId,
    random: &mut Random,
) -> Result<AppliedFault<'a>, String> {
    let disk = disk_of(deployment, node)?;
    let disk_id = move || deployment.group_of(node)?.disk(&deployment.nodes, node);
    let old_id = disk_id();
    deployment.nodes.end(node, Process::kill)?;
    let home = data(&deployment.nodes.all[node].home);
    let files: Vec<PathBuf> = files(&home).into_iter().filter(|path| is_loaded(path)).collect();
    let seed = random.below(u64::MAX);
    let flip =
        |path: &Path| disk.rot(path.strip_prefix(&home).unwrap_or(path), seed).map_err(|e| e.to_string());
    let struck = match files.get(random.below(files.len() as u64) as usize) {
        Some(path) => flip(path)?.map(|byte| (path.clone(), byte)),
        None => None,
    };
    let Some((path, byte)) = struck else {
        deployment.nodes.start(node, &deployment.nodes.all[node].server)?;
        return Err("it had saved nothing".into());
    };
    let (name, home) = (format!("{} {}", Harm::Rot.name(), names(&[node])), home.clone());
    let undo = move || {
        let place = format!("byte {byte} of {}", path.strip_prefix(&home).unwrap_or(&path).display());
        let server = &deployment.nodes.all[node].server;
        if deployment.nodes.start(node, server).is_ok() {
            let fate = match (&old_id, disk_id()) {
                (Some(old), Some(new)) if *old != new => "the member took a new disk ID",
                _ if deployment.group_of(node).is_some() => "the member started",
                _ => "was loaded",
            };
            return Ok(format!("{place} was another, and {fate}"));
        }
        disk.rot(path.strip_prefix(&home).unwrap_or(&path), seed).map_err(|e| e.to_string())?;
        deployment.nodes.start(node, server)?;
        Ok(format!("{place} was another, and was refused"))
    };
    Ok(AppliedFault { name, nodes: vec![node], undo: Box::new(undo) })
}

/// Whether a server reads this file when it starts. A wrong bit in a lock or a temporary file would show nothing.
fn is_loaded(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    !name.starts_with("temp-") && !name.ends_with(".lock")
}

/// All files that are not empty, in sorted order.
pub(super) fn files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(directory).into_iter().flatten().flatten() {
        match entry.metadata() {
            Ok(about) if about.is_dir() => files.extend(self::files(&entry.path())),
            Ok(about) if about.len() > 0 => files.push(entry.path()),
            _ => {}
        }
    }
    files.sort();
    files
}
