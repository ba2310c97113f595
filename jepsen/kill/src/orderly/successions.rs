//! A primary with two replicas. The primary is stopped under load and a replica is promoted, or it hands over
//! its role by FAILOVER. Any replica may be promoted, so both must have all data.

use std::path::Path;
use std::sync::atomic::AtomicU32;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use seawall_random::Random;

use super::clients::Threads;
use super::mode::{Mode, Return, Stop};
use super::restarts::tell;
use super::{Figures, Judge};
use crate::replicated::cluster::{Cluster, Storage};
use crate::run::Failure;

/// Longest wait for a FAILOVER, which is enough on any busy machine.
const HANDOVER_MAX: Duration = Duration::from_secs(600);

/// The nodes and their state over several stops.
pub struct Successions {
    cluster: Cluster,
    mode: &'static Mode,
    random: Random,
    judge: Judge,
    clients: AtomicU32,
}

impl Successions {
    /// Starts the nodes and writes the constant data.
    pub fn new(
        server: &str,
        home: &Path,
        mode: &'static Mode,
        storage: &'static Storage,
        mut random: Random,
        judge: Judge,
    ) -> Result<Successions, Failure> {
        let cluster = Cluster::start(server, home, storage, &mut random)?;
        judge.ballast.load(cluster.port(cluster.primary)).map_err(crate::run::trouble)?;
        cluster.wait_until_in_sync()?;
        Ok(Successions { cluster, mode, random, judge, clients: AtomicU32::new(0) })
    }

    /// Stops the primary this many times. Each time all data of the next primary is read and checked.
    pub fn execute(mut self, stops: u64, kills: bool, figures: &mut Figures) -> Result<(), Failure> {
        let mut acknowledged = 0;
        for _ in 0..stops {
            let stop = match self.mode.comes_back {
                _ if kills => Stop::Kill,
                Return::Failover(_) => Stop::Failover,
                _ => Stop::choose(&mut self.random),
            };
            let (old, replicas) = (self.cluster.primary, self.cluster.replicas());
            let next = self.random.pick(&replicas);
            let port = self.cluster.port(old);
            let crew = Threads::new(port, &self.judge.journal)?;
            let (cluster, random, clients) = (&mut self.cluster, &mut self.random, &self.clients);
            let took = std::thread::scope(|scope| {
                crew.begin(scope, clients, random);
                std::thread::sleep(Duration::from_millis(20 + random.below(300)));
                crew.is_ending();
                let ended = end(cluster, random, (old, next), stop);
                crew.is_over();
                if ended.is_err() {
                    // Clients may be waiting for replies of the old primary.
                    let _ = cluster.kill(old);
                }
                ended
            });
            let ended = self.judge.journal.crashed();
            crew.into_verdict()?;
            figures.note(self.mode, stop, took?);
            if stop != Stop::Failover {
                self.cluster.ask(next, &["REPLICAOF", "NO", "ONE"])?;
            }
            self.cluster.primary = next;
            acknowledged = self.judge.judge(self.cluster.port(next), ended)?;
            self.gather(old)?;
        }
        figures.acknowledged += acknowledged;
        Ok(())
    }

    /// Makes all nodes replicas of the new primary.
    fn gather(&mut self, old: usize) -> Result<(), Failure> {
        if !self.cluster.alive().contains(&old) {
            self.cluster.bring_back(old)?;
        }
        for node in self.cluster.replicas() {
            self.cluster.follow(node)?;
        }
        self.cluster.wait_until_in_sync()
    }
}

/// Ends the primary, or makes it hand over. Returns how long that took.
fn end(
    cluster: &mut Cluster,
    random: &mut Random,
    (old, next): (usize, usize),
    stop: Stop,
) -> Result<Duration, Failure> {
    // An orderly end must wait for a replica that lags, so one is sometimes stopped first. With SIGKILL it
    // always is, or the kill would often lose nothing.
    let stands_still = stop == Stop::Kill || stop != Stop::Failover && random.percent(50);
    if stands_still {
        cluster.signal(next, Signal::SIGSTOP)?;
        std::thread::sleep(Duration::from_millis(20 + random.below(100)));
    }
    let (began, port) = (Instant::now(), cluster.port(old));
    if stop == Stop::Failover {
        hand_over(cluster, old, next)?;
        return Ok(began.elapsed());
    }
    let told = tell(cluster.node(old)?, port, stop);
    if stands_still {
        std::thread::sleep(Duration::from_millis(random.below(100)));
        if stop == Stop::Kill {
            cluster.node(old)?.ended(true)?;
        }
        cluster.signal(next, Signal::SIGCONT)?;
    }
    told?;
    let began = Instant::now();
    cluster.node(old)?.ended(stop == Stop::Kill)?;
    cluster.forget(old);
    Ok(began.elapsed())
}

fn hand_over(cluster: &Cluster, old: usize, next: usize) -> Result<(), Failure> {
    let port = cluster.port(next).to_string();
    cluster.ask(old, &["FAILOVER", "TO", "127.0.0.1", &port])?;
    let deadline = Instant::now() + HANDOVER_MAX;
    while !cluster.state(next).is_some_and(|state| state.is_primary) {
        if Instant::now() > deadline {
            return Err(Failure::Broken(format!("FAILOVER has not come about within {HANDOVER_MAX:?}")));
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}
