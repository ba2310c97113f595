//! Cluster clients. They are slow between two moves. During one they hurry, and prefer its slots.

use std::time::Duration;

use seawall_checker::Call;
use seawall_data::keyspace::hash_slot;

use super::{Mode, Run, WITHOUT_LOSS};
use crate::cluster::{TAGS, Writer, awkward};
use crate::invariant::shards::WAITER;
use crate::random::Random;
use crate::session::{Outcome, Session, Words, words};
use crate::topology::Topology;
use crate::workload::{Recorder, strings, wild};

const TIMEOUT: Duration = Duration::from_millis(1500);
/// The longest pause between two requests during a move. Otherwise it is longer by the factor.
const PAUSE_MAX_US: u64 = 20_000;
const SLOWDOWN: u32 = 50;

struct Client {
    run: Run,
    random: Random,
    session: Session,
}

pub(super) fn add_all(run: &Run, mode: Mode, recorder: &Recorder) {
    run.shared.pace.slow_down(SLOWDOWN);
    add(run, "awkward writer", Client::write_awkwardly);
    add(run, "scanner", Client::scan);
    add(run, "waiter", Client::wait);
    if mode == Mode::Wild || run.below(4) == 0 {
        add_wild(run, mode == Mode::Wild);
    }
    for number in 0..2 {
        if mode != Mode::Wild {
            add_writer(run, number);
        }
        if WITHOUT_LOSS.contains(&mode) {
            let recorder = recorder.clone();
            add(run, &format!("client {number}"), move |client| client.use_registers(recorder.clone()));
        }
    }
}

fn add_wild(run: &Run, is_alone: bool) {
    let pausing = wild::Options::pausing(Duration::from_millis(if is_alone { 4 } else { 20 }));
    let tags = if is_alone { &TAGS[..3] } else { &TAGS };
    run.add_wild_client(wild::Options { is_alone, may_evict: is_alone, tags, ..pausing });
}

pub(super) fn add_writer(run: &Run, number: usize) {
    let answers = run.expect_answers();
    add(run, &format!("writer {number}"), move |client| {
        let Client { run, .. } = &client;
        let writer = Writer::new(
            &run.shared,
            run.topology.way(number),
            run.sim.random("writer", number as u64),
            answers.clone(),
        );
        client.append(writer)
    });
}

fn add<F: Future<Output = ()> + 'static>(run: &Run, name: &str, work: impl Fn(Client) -> F + 'static) {
    let (own, number) = (run.clone(), run.machines().len());
    run.add_client(name, None, move || {
        let session = Session::new(own.topology.way(number), TIMEOUT).connecting_within(TIMEOUT / 5);
        work(Client { run: own.clone(), random: own.sim.random("client", number as u64), session })
    });
}

impl Client {
    /// Pauses, and chooses the hash tag of the next request. `None` when the run stops its clients.
    async fn next_tag(&mut self) -> Option<&'static str> {
        self.run.shared.pace.pause(Duration::from_micros(self.random.below(PAUSE_MAX_US))).await;
        let tags = [(); 6].map(|()| self.random.pick(&TAGS));
        let moving = tags
            .into_iter()
            .find(|tag| self.run.topology.moving.borrow().contains(hash_slot(tag.as_bytes())));
        (!self.run.shared.stop.get()).then_some(moving.unwrap_or(tags[0]))
    }

    async fn send(&mut self, tag: &str, commands: &[Words]) -> Outcome {
        self.session.request(tag.as_bytes(), commands).await
    }

    async fn append(mut self, mut writer: Writer) {
        let client = self.run.shared.new_connection();
        while let Some(tag) = self.next_tag().await {
            writer.append(client, tag).await;
        }
    }

    async fn use_registers(mut self, recorder: Recorder) {
        while let Some(tag) = self.next_tag().await {
            let call = if self.random.percent(60) {
                Call::Get
            } else {
                Call::set(self.run.shared.new_value().into_bytes())
            };
            let key = awkward::key(tag, "register");
            let (command, operation) =
                (strings::command(&key, &call), recorder.invoke(recorder.new_client(), &key, call));
            match self.send(tag, &[command]).await {
                Outcome::Answered { mut replies, .. } => strings::reply(replies.remove(0))
                    .map_or_else(|| recorder.fail(operation), |it| recorder.ok(operation, it)),
                Outcome::NotSent => recorder.fail(operation),
                Outcome::Unknown(_) => recorder.unknown(operation),
            }
        }
    }

    async fn write_awkwardly(mut self) {
        while let Some(tag) = self.next_tag().await {
            for commands in awkward::requests(tag, &mut self.random) {
                self.send(tag, &commands).await;
            }
        }
    }

    /// Looks for hidden keys at any member. [`crate::replies`] judges what it gets.
    async fn scan(mut self) {
        while let Some(tag) = self.next_tag().await {
            let (node, key) =
                (self.random.below(self.run.deployment.len() as u64) as usize, format!("list:{{{tag}}}1"));
            let reads = [
                &["KEYS", "*"][..],
                &["SCAN", "0", "COUNT", "99"],
                &["RANDOMKEY"],
                &["DBSIZE"],
                &["LLEN", &key],
            ];
            self.session
                .request_at(
                    node,
                    &[words(&["READONLY"]), words(&["ASKING"]), words(self.random.pick(&reads))],
                )
                .await;
        }
    }

    /// Blocks on a list that never comes.
    async fn wait(mut self) {
        while let Some(tag) = self.next_tag().await {
            let key = format!("{WAITER}{{{tag}}}");
            self.send(tag, &[words(&["CLIENT", "SETNAME", &key]), words(&["BLPOP", &key, "1"])]).await;
        }
    }
}
