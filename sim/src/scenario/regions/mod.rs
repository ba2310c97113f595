//! Active-active regions. Clients in all of them write the same keys, and [`crate::regions`] compares every server with
//! the model all the time.
//!
//! | file | what it has |
//! |---|---|
//! | `setup` | the servers, clocks and clients that a seed gives |
//! | `faults` | the phase with random faults |
//! | `operator` | what an operator does to whole regions |
//! | `members` | backups, restarts, a second server with one name, and removing a region |
//! | `caches` | full caches that heal a cut |
//! | `rest` | what must hold when faults and writes have ended |

mod caches;
mod faults;
mod members;
mod operator;
mod rest;
mod setup;

use std::time::Duration;

use seawall_checker::History;

use super::harness::{self, Judged};
use super::{Judgement, Scenario};
use crate::bugs::Bug;
use crate::simulation::Simulation;
use setup::{Mode, RegionRun};

/// A run with fewer writes has tried nothing.
const WRITES_MIN: u64 = 100;
const FAULTS_LAST: Duration = Duration::from_secs(10);

macro_rules! scenarios {
    ($($constant:ident($name:literal, $mode:ident): $about:literal;)*) => {$(
        pub(super) const $constant: Scenario = Scenario {
            name: $name,
            about: $about,
            run: |settings| harness::run($name, settings, |sim, bug| simulate(sim, bug, Mode::$mode), judge),
        };
    )*};
}

scenarios! {
    SINGLE("regions-single", Single): "Two to five regions with one primary each write the same keys, under all faults, \
        with clocks an hour apart, small backlogs, and old or lost files. Each server shows the model's values.";
    SENTINEL("regions-sentinel", Sentinel): "Regions whose sentinels fail over, so that tails are lost and two primaries \
        write at once. Each server shows the model's values.";
    GROUP("regions-group", Group): "Regions that are groups. Each member shows the model's values, and no peer gets a \
        write that a group rolls back.";
    WILD("regions-wild", Wild): "Every write command with random options in each region, under faults. Each server shows \
        the model's values.";
    OPERATOR("regions-operator", Operator): "Regions are lost, restarted empty or from a backup, removed, added again, \
        copied and linked in a chain, and full caches heal a cut. What REGION WAIT has confirmed survives.";
}

async fn simulate(sim: Simulation, bug: Option<Bug>, mode: Mode) -> (Result<(), String>, u64) {
    let regions = RegionRun::start(&sim, bug, mode);
    (play(&regions, mode).await, regions.checker.writes())
}

async fn play(regions: &RegionRun, mode: Mode) -> Result<(), String> {
    if mode == Mode::Operator {
        regions.adopt().await?;
    }
    let phases = async |_: &_| {
        regions.add_clients(mode);
        if mode == Mode::Operator {
            regions.operate().await?;
        }
        regions.inject_faults(FAULTS_LAST / if mode == Mode::Operator { 3 } else { 1 }, WRITES_MIN).await?;
        regions.come_to_rest().await
    };
    regions.run.play(phases).await
}

fn judge(writes: u64) -> Judged {
    let summary = format!("{writes} writes");
    let judgement = if writes < WRITES_MIN {
        Judgement::Inconclusive(format!("only {summary}"))
    } else {
        Judgement::Passed
    };
    Judged { summary, ..Judged::of_history(judgement, History::new()) }
}
