//! What happens to the primary of a group, and to whole groups.

use std::rc::Rc;
use std::time::Duration;

use seawall_scenario::Harm;

use crate::deployment::Number;
use crate::events::Rule;
use crate::faults::{Fault, apply};
use crate::run::Run;
use crate::topology::{Group, Pending, Topology};

const IN_TIME: Rule = Rule::new(
    "group-failover",
    "With a sound majority a failed primary is replaced within three timeouts, and a killed one within half a second.",
)
.of("P14");

/// Half a second for an election, and a hiccup of a processor.
const AFTER_KILL_MAX: Duration = Duration::from_millis(500);

type Step<'a> = Pending<'a, Result<(), String>>;

pub(super) fn nothing(_: &Run<Group>) -> Step<'_> {
    Box::pin(async { Ok(()) })
}

pub(super) fn timeout(run: &Run<Group>) -> Duration {
    let of = |node| run.deployment.inspect(node, |engine| engine.config.group.timeout_ms);
    Duration::from_millis(run.topology.voters().into_iter().find_map(of).unwrap_or(2000))
}

/// Cuts the primary off with its own client, pauses it, or asks for a failover.
pub(super) fn depose(run: &Run<Group>) -> Step<'_> {
    Box::pin(async {
        match run.below(4) {
            0 => drop(run.topology.hand_over(run.pick(&run.topology.voters())).await),
            1 => {
                run.injector(40 + run.below(1000), &[], &Rc::default()).strike_primary(&[Fault::Pause]).await
            }
            _ => cut_off(run, run.shared.primary.get(), timeout(run) * (5 + run.below(20) as u32) / 10).await,
        }
        Ok(())
    })
}

async fn cut_off(run: &Run<Group>, node: Number, lasting: Duration) {
    run.sim.count("fault primary cut off");
    let others: Vec<_> =
        run.topology.voters().into_iter().filter(|other| *other != node).map(|it| run.machine(it)).collect();
    apply::part(&run.sim, &[run.machine(node)], &others, lasting).await;
}

/// Ends the primary, or all members at once, and starts them again.
pub(super) fn restart(run: &Run<Group>) -> Step<'_> {
    Box::pin(async {
        let (all, primary) = (run.topology.members(), run.shared.primary.get());
        match run.below(4) {
            0 => {
                all.iter().for_each(|node| apply::end_process(&run.sim, run.machine(*node), Harm::PowerLoss))
            }
            1 => apply::end_process(&run.sim, run.machine(primary), Harm::Kill),
            2 if run.deployment.is_up(primary) => run.deployment.terminate(primary),
            _ => return depose(run).await,
        }
        run.pass(Duration::from_millis(1 + run.below(1500))).await?;
        all.into_iter().for_each(|node| run.shared.restart(node, run.persistence.kept(false)));
        Ok(())
    })
}

/// Measures how long a group in order is without a primary.
pub(super) fn time_failover(run: &Run<Group>) -> Step<'_> {
    Box::pin(async {
        // Links that a fault has left broken are found within a timeout, and opened again within another.
        run.pass(2 * timeout(run) + Duration::from_secs(1)).await?;
        run.recover().await?;
        let (old, began, is_killed) = (run.shared.primary.get(), run.now(), run.below(2) == 0);
        let limit = if is_killed { AFTER_KILL_MAX } else { 3 * timeout(run) };
        if is_killed {
            run.sim.crash(run.machine(old))
        } else {
            run.sim.pause(run.machine(old))
        }
        let is_replaced =
            || (run.shared.primary.get() != old).then_some(()).ok_or("no member takes over".into());
        run.shared.wait(10 * limit, "after the primary has failed", is_replaced).await?;
        let took = run.now() - began;
        if took > limit {
            return Err(IN_TIME.broken(format!("node {old} is replaced after {took:?}")).since(began).into());
        }
        Ok(())
    })
}
