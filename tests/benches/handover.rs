//! Measures the engine thread's time for single requests of many clients, which come in bursts: prefetch, gates, handler,
//! clock and statistics. Its inverse bounds the throughput on any number of cores. There are a million keys of 10 bytes.
//! `ci/bench` runs this.
#![allow(missing_docs)]

use std::time::Duration;

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use seawall::commands;
use seawall::config::Config;
use seawall::engine::burst::{Burst, Found};
use seawall::engine::session::{SessionHandle, User};
use seawall::engine::{Engine, Identity, Laps, Lookup};
use seawall::protocol::encode;
use seawall::runtime::tokio::Tokio;
use seawall::runtime::{Address, Now, Runtime};

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

const KEYS: usize = 1_000_000;
const SESSIONS: usize = 10_000;
/// A prime, so that its multiples reach all keys and sessions in an order that no cache follows.
const STRIDE: usize = 611_953;

struct Machine {
    engine: Engine,
    lookup: Lookup,
    clients: Vec<SessionHandle>,
    burst: Burst,
    position: usize,
}

fn now() -> Now {
    Now { mono: Tokio::now(), wall: Tokio::wall_clock() }
}

impl Machine {
    fn new() -> Machine {
        let (mut engine, address) = (
            Engine::new(Config::default(), commands::table(), Identity::default(), 1),
            Address::Unix("c".into()),
        );
        let open = |_| engine.sessions.open(address.clone(), address.clone(), Some(User::Default), now());
        let clients = (0..SESSIONS).map(open).collect();
        Machine { lookup: engine.lookup(), engine, clients, burst: Burst::default(), position: 0 }
    }

    /// Does the work of an I/O thread, which is not measured.
    fn fill(&mut self, command: &str, requests: usize, sessions: usize) -> &mut Machine {
        self.burst.clear();
        for _ in 0..requests {
            self.position += STRIDE;
            let (key, mut input) = (format!("k{:09}", self.position % KEYS), Vec::new());
            encode(
                &mut input,
                &[command.as_bytes(), key.as_bytes(), &[b'v'; 32]][..2 + usize::from(command == "SET")],
            );
            assert_eq!(
                self.burst.add(self.clients[self.position % sessions], [&[], &input], &self.lookup),
                Found::Requests
            );
        }
        self
    }

    fn run(&mut self) -> Duration {
        let begun = Tokio::now();
        self.engine.prefetch_burst(&self.burst);
        let mut laps = Laps::begin(now, Tokio::stopwatch);
        for part in self.burst.parts() {
            assert!(self.engine.run_part(&mut self.burst, part, &mut laps).is_none());
        }
        Tokio::now() - begun
    }
}

fn handover(c: &mut Criterion) {
    let mut machine = Machine::new();
    (0..KEYS / 64).for_each(|_| _ = machine.fill("SET", 64, 64).run());
    for (requests, sessions) in [(1, 64), (16, 64), (64, 64), (64, SESSIONS)] {
        let mut group = c.benchmark_group(format!("a burst of {requests} among {sessions} clients"));
        group.throughput(Throughput::Elements(requests as u64));
        for command in ["GET", "SET"] {
            let mut time =
                |bursts| (0..bursts).map(|_| machine.fill(command, requests, sessions).run()).sum();
            group.bench_function(command, |bencher| bencher.iter_custom(&mut time));
        }
    }
}

criterion_group!(benches, handover);
criterion_main!(benches);
