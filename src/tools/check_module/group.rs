//! The second run: a group of three that trusts the module.
//!
//! Halfway, one follower restarts from a snapshot. It then lacks all that the module keeps only in its memory, as a member
//! does after any restart.

use super::comparing::Comparer;
use super::report::{Finding, Result, Stop};
use super::requests::{Client, Refusals, Request};
use super::servers::{Module, Setup, offset_of, wait_for};
use super::state::State;
use crate::replies::Fields;
use crate::storage::terminal::{Progress, print};
use crate::test_server::deployment::Deployment;
use crate::test_server::plan::Topology;
use crate::test_server::server::Server;

/// A slow request or a busy machine must not cause an election.
const MEMBER: &str = "group-replica-reads yes\ngroup-timeout 20000";
/// The index of the follower that restarts.
const RESTARTED: usize = 2;
/// How often the primary and a follower are read until both are at one offset.
const ATTEMPTS: usize = 100;

pub fn check(
    setup: &Setup,
    module: &Module,
    requests: &[Request],
    comparer: &mut Comparer,
) -> Result<Refusals> {
    let mut group =
        setup.start(Topology::Group, &format!("{MEMBER}\ngroup-trust-module {}", module.all_names))?;
    let mut client = Client::new(&mut group.servers()[0])?;
    let progress = Progress::new("Sending the requests to a group", Some(requests.len() as u64));
    let mut follower = "A follower";
    for (index, request) in requests.iter().enumerate() {
        let moment = format!("after {}", request.title());
        client.send(index, request, &mut group.servers()[0])?;
        compare(&mut group, (follower, &moment), comparer)?;
        if index == (requests.len() - 1) / 2 {
            restart_from_snapshot(&mut group, &moment)?;
            follower = "A follower that has restarted from a snapshot";
            compare(&mut group, (follower, &moment), comparer)?;
        }
        progress.advance(1);
    }
    print("A group, in which a follower restarts from a snapshot: no difference.");
    Ok(client.refusals)
}

fn restart_from_snapshot(group: &mut Deployment, moment: &str) -> Result<()> {
    let follower = &mut group.servers()[RESTARTED];
    let is_idle = |it: &Fields| it.is("aof_rewrite_in_progress", "0") && it.is("aof_rewrite_scheduled", "0");
    wait_for(follower, "to end its rewrite", is_idle)?;
    follower.ask(&["BGREWRITEAOF"])?;
    let saved = wait_for(follower, "to save its data", is_idle).and_then(|info| {
        let failure = || format!("The snapshot has failed. The log ends with:\n{}", follower.log_tail());
        if info.is("aof_last_bgrewrite_status", "ok") { Ok(()) } else { Err(failure()) }
    });
    let is_back = |it: &Fields| {
        it.is("group_state", "follower") && it.is("loading", "0") && it.is("master_link_status", "up")
    };
    let started = saved.and_then(|()| group.restart_from_files(RESTARTED, ""));
    match started.and_then(|()| wait_for(&mut group.servers()[RESTARTED], "to join its group again", is_back))
    {
        Ok(_) => Ok(()),
        Err(why) => Finding::stop(format!("A follower cannot restart from a snapshot {moment}"), vec![why]),
    }
}

/// `title` is what the follower is called in a finding.
fn compare(group: &mut Deployment, (title, moment): (&str, &str), comparer: &mut Comparer) -> Result<()> {
    let (primary, followers) = group.servers().split_at_mut(1);
    let (primary, follower) = (&mut primary[0], &mut followers[RESTARTED - 1]);
    for _ in 0..ATTEMPTS {
        let expected = read_primary(primary, moment, comparer)?;
        let found = match read_follower(follower, expected.offset, comparer) {
            Ok(found) => found,
            Err(why) => return Finding::stop(format!("{title} fails {moment}"), vec![why]),
        };
        if found.offset == expected.offset {
            let differences = comparer.compare(&expected.keys, &found.keys, follower)?;
            let summary = format!("{title} differs from the group's primary {moment}");
            return if differences.0.is_empty() {
                Ok(())
            } else {
                Finding::stop(summary, differences.lines())
            };
        }
    }
    Err(Stop::Failed(format!("The module writes too often for a comparison in a group, {moment}")))
}

/// A member that cannot apply its log stays in the group without data, and its offset no longer moves.
fn read_follower(
    follower: &mut Server,
    offset: u64,
    comparer: &Comparer,
) -> std::result::Result<State, String> {
    wait_for(follower, "to apply the writes", |it| {
        offset_of(it) >= offset || !it.is("group_state", "follower")
    })?;
    comparer.reader.read(follower).map_err(|e| e.to_string())
}

fn read_primary(primary: &mut Server, moment: &str, comparer: &Comparer) -> Result<State> {
    let why = match comparer.reader.read(primary) {
        Ok(state) if state.is_primary => return Ok(state),
        Ok(_) => "it has lost its role".into(),
        Err(e) => e.to_string(),
    };
    let log = primary.log_tail();
    Err(Stop::Failed(format!(
        "Cannot read the group's primary {moment}\nThe cause: {why}. Its log ends with:\n{log}"
    )))
}
