//! Disks of members that are lost, damaged, copied or failing. One is harmed at a time, since a group promises
//! nothing if a majority loses its disks.

use std::path::PathBuf;
use std::time::Duration;

use seawall_ha::group::STATE_FILE;
use seawall_scenario::Harm;

use super::operator::timeout;
use crate::deployment::Number;
use crate::events::Rule;
use crate::faults::apply::{self, SlowDisk};
use crate::file_copies::Files;
use crate::node_files;
use crate::run::Run;
use crate::topology::{Group, Pending, Topology, ask};

const NO_MINORITY: Rule =
    Rule::new("no-minority", "Without a majority of its disks a group does not serve.").of("P14");

/// The other faults go on meanwhile, so this may take long.
const REPLACEMENT_MAX: Duration = Duration::from_secs(120);

pub(in crate::scenario) fn harm_one(run: &Run<Group>) -> Pending<'_, Result<(), String>> {
    Box::pin(async {
        wait_for_order(run).await?;
        let node = run.pick(&[run.shared.primary.get(), run.pick(&run.topology.nodes)]);
        let harm = run.pick(&["wipe", "rot", "rot", "shortened AOF", "copy", "failing disk"]);
        run.sim.count(&format!("fault {harm}"));
        if harm == "failing disk" {
            fail_disk(run, node).await?
        } else {
            change_files(run, node, harm)
        }
        run.pass(Duration::from_millis(1 + run.below(1000))).await?;
        run.revive(node);
        wait_for_order(run).await
    })
}

async fn wait_for_order(run: &Run<Group>) -> Result<(), String> {
    run.shared.wait(REPLACEMENT_MAX, "after a fault of a disk", || run.topology.check_order()).await
}

/// A member ends when it cannot write its log.
async fn fail_disk(run: &Run<Group>, node: Number) -> Result<(), String> {
    let (harm, none) = (run.pick(&[Harm::FullDisk, Harm::SyncErrors]), Duration::ZERO..Duration::ZERO);
    apply::break_disk(&run.sim, run.machine(node), harm, &SlowDisk { sync: none.clone(), block: none });
    run.pass(Duration::from_millis(1 + run.below(2000))).await?;
    apply::mend_disk(&run.sim, run.machine(node), harm);
    // A sync that has failed may be reported later.
    run.pass(Duration::from_secs(2)).await?;
    run.sim.crash(run.machine(node));
    Ok(())
}

fn change_files(run: &Run<Group>, node: Number, harm: &str) {
    let (sim, machine) = (&run.sim, run.machine(node));
    apply::end_process(sim, machine, if matches!(harm, "wipe" | "copy") { Harm::Wipe } else { Harm::Kill });
    run.topology.rules.borrow_mut().tampered.push(node);
    let is_log = |path: &PathBuf| path.to_string_lossy().ends_with(".incr.aof");
    let is_needed = |path: &PathBuf| {
        is_log(path) || path.to_string_lossy().ends_with(".base.rdb") || path.ends_with(STATE_FILE)
    };
    let files: Vec<PathBuf> = node_files::files(sim, machine).into_iter().filter(is_needed).collect();
    match harm {
        "rot" => drop(sim.rot(machine, &files[run.below(files.len() as u64) as usize])),
        "shortened AOF" => {
            files.iter().filter(|path| is_log(path)).for_each(|path| drop(sim.write_file(machine, path, b"")))
        }
        "copy" => put_files(run, node, &files_of(run, next_member(run, node))),
        _ => {}
    }
}

fn next_member(run: &Run<Group>, node: Number) -> Number {
    let nodes = &run.topology.nodes;
    nodes.iter().copied().find(|other| *other > node).unwrap_or(nodes[0])
}

/// All members but the primary lose their disks. The primary has all writes, so GROUP FORCE loses none.
pub(super) fn wipe_majority(run: &Run<Group>) -> Pending<'_, Result<(), String>> {
    Box::pin(async {
        let survivor = run.shared.primary.get();
        let mut backlog = Duration::ZERO;
        for node in run.topology.voters().into_iter().filter(|node| *node != survivor) {
            // The primary hears a member until its last message has arrived.
            backlog = backlog.max(run.sim.link_backlog(run.machine(node), run.machine(survivor)));
            apply::end_process(&run.sim, run.machine(node), Harm::Wipe);
            run.revive(node);
        }
        run.pass(backlog + 3 * timeout(run)).await?;
        if let Some(node) = run.topology.voters().into_iter().find(|node| run.topology.serves(*node)) {
            return Err(NO_MINORITY
                .broken(format!("node {node} serves without a majority"))
                .servers([node])
                .into());
        }
        run.topology.rules.borrow_mut().is_forced = true;
        let reply = ask(survivor, &["GROUP", "FORCE", "CONFIRM"]).await;
        if reply.as_ref().is_none_or(|reply| reply.as_error().is_some()) {
            return Err(format!("GROUP FORCE is answered with {reply:?}"));
        }
        // A new server may have copied the data before the primary stepped down.
        rejoin(run).await
    })
}

/// After GROUP FORCE, the operator sends GROUP JOIN to each member whose problem asks for it. No drill may run.
pub(in crate::scenario) async fn rejoin(run: &Run<Group>) -> Result<(), String> {
    let until = run.now() + REPLACEMENT_MAX / 4;
    let problem = |node| run.deployment.inspect(node, |it| it.group.as_ref()?.group.problem()).flatten();
    let asks = |text: String| text.contains("GROUP FORCE") && text.contains("GROUP JOIN");
    while run.topology.check_order().is_err() && run.now() < until {
        for node in run.topology.voters().into_iter().filter(|node| problem(*node).is_some_and(asks)) {
            ask(node, &["GROUP", "JOIN"]).await;
        }
        run.pass(timeout(run) / 2).await?;
    }
    Ok(())
}

pub(super) fn files_of(run: &Run<Group>, node: Number) -> Files {
    Files::of(&run.sim, run.machine(node))
}

/// Kills a server, and gives it a disk with these files.
pub(super) fn put_files(run: &Run<Group>, node: Number, files: &Files) {
    run.sim.crash(run.machine(node));
    run.topology.rules.borrow_mut().tampered.push(node);
    files.replace_all(&run.sim, run.machine(node));
}

/// Kills a server, and changes one of its files.
pub(super) fn edit_file(
    run: &Run<Group>,
    node: Number,
    ending: &str,
    edit: impl Fn(&mut Vec<u8>) -> Option<()>,
) {
    put_files(run, node, &files_of(run, node).edited(ending, edit));
}
