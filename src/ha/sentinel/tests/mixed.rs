//! Failures, operators and other sentinels in any order. The sentinel asserts its invariants after each
//! input.

use std::collections::BTreeMap;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

use super::trial::{Server, Trial};
use crate::sentinel::{Address, Request};

/// A deployment to which things happen by chance.
struct Run {
    trial: Trial,
    random: ChaCha8Rng,
    /// Servers that do not run. The sentinel has never seen the last port.
    stopped: BTreeMap<u16, Server>,
}

impl Run {
    fn new(seed: u64) -> Run {
        let trial = Trial::new(2, "sentinel failover-timeout main 5000");
        let stopped = BTreeMap::from([(7003, Server { stream: "c".repeat(40), ..Server::default() })]);
        Run { trial, random: ChaCha8Rng::seed_from_u64(seed), stopped }
    }

    fn below(&mut self, limit: u16) -> u16 {
        (self.random.next_u32() % u32::from(limit)) as u16
    }

    fn step(&mut self) {
        let port = 7000 + self.below(4);
        let other = 26001 + self.below(2);
        let config_epoch = self.trial.sentinel.groups["main"].config_epoch;
        let epoch = (config_epoch + u64::from(self.below(4))).saturating_sub(1);
        match self.below(16) {
            0 => self.stop(self.trial.primary()),
            1 => self.stop(port),
            2..5 => self.trial.servers.extend(self.stopped.remove_entry(&port)),
            5 => self.trial.cut_off.extend([port, other]),
            6 => self.trial.heal(),
            7 => self.trial.say(other, port, epoch),
            8 => drop(self.trial.vote(epoch, &format!("{other:040}"))),
            9 => self.misconfigure(port),
            10 => self.trial.now = self.trial.now + Duration::from_secs(3),
            11..14 => self.operate(port),
            _ => self.trial.pass(3),
        }
        let tenths = self.below(4);
        self.trial.pass_tenths(tenths.into());
    }

    fn stop(&mut self, port: u16) {
        if self.trial.servers.contains_key(&port) {
            self.stopped.insert(port, self.trial.kill(port));
        }
    }

    fn misconfigure(&mut self, port: u16) {
        let follows = Some(7000 + self.below(5)).filter(|port| *port < 7004);
        let kind = self.below(4);
        let Some(server) = self.trial.servers.get_mut(&port) else { return };
        match kind {
            0 => server.forbidden.push("FAILOVER"),
            1 => server.gives_up_handover ^= true,
            2 => server.refuses_transactions ^= true,
            _ => server.follows = follows,
        }
    }

    fn operate(&mut self, port: u16) {
        let address = Address::new("127.0.0.1", port);
        let given = self.trial.sentinel.groups["main"].find(&address).map(Request::Given);
        match self.below(5) {
            0 => drop(self.trial.change(|sentinel, now| sentinel.reset(b"main", now))),
            1 => drop(self.trial.change(|sentinel, _| sentinel.forget("main", &address))),
            2 => drop(self.trial.request(Request::Coordinated)),
            3 => drop(self.trial.request(Request::Best)),
            _ => drop(self.trial.request(given.unwrap_or(Request::Best))),
        }
    }
}

#[test]
fn whatever_happens_a_sentinel_has_one_vote_in_each_epoch() {
    for seed in 0..40 {
        let mut run = Run::new(seed);
        (0..60).for_each(|_| run.step());
        let votes = run.trial.events.iter().filter(|event| event.starts_with("+vote-for-leader"));
        let epochs: Vec<u64> = votes.map(|vote| vote.rsplit(' ').next().unwrap().parse().unwrap()).collect();
        assert!(epochs.is_sorted_by(|a, b| a < b), "seed {seed}: {:#?}", run.trial.events);
    }
}
