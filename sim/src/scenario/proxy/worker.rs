//! A client that gives its session some state, and then sends pipelines. It records them for the checker.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::{Call, OpId, Reply};
use seawall_runtime::Runtime;

use super::connection::{Connection, Ended};
use super::fleet::LOGIN;
use super::load::{Kind, TAGS};
use super::steps::{Draw, QUEUE_TAG, SCRIPT, Step};
use super::subscriber;
use crate::events::Rule;
use crate::random::Random;
use crate::replies::told;
use crate::runtime::SimRuntime;
use crate::session::words;

const SAME_SESSION: Rule =
    Rule::new("same-session", "A connection keeps its login, protocol, database, name and ID.").of("P22");
const STILL_WATCHED: Rule =
    Rule::new("still-watched", "After a new link, EXEC fails if a watched key has changed.").of("P22");

/// A database that no other workload uses.
const DATABASE: &str = "6";
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// The longest pause within a pipeline, or between WATCH and EXEC.
const DELAY_MAX: Duration = Duration::from_millis(400);
const STEPS_MAX: u64 = 4;

/// What a worker mostly does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Habit {
    Mixed,
    /// It blocks on a list.
    Consumer,
    /// It closes its connection after a few rounds.
    Brief,
}

struct Worker<'a, 'b> {
    connection: Connection<'a>,
    random: &'b mut Random,
    /// Its number in the history.
    number: u32,
    /// The fields that CLIENT INFO must have.
    session: Vec<String>,
    sha: String,
}

/// Works until the connection ends.
pub(super) async fn work(connection: Connection<'_>, habit: Habit, random: &mut Random) -> Result<(), Ended> {
    let rounds = if habit == Habit::Brief { 1 + random.below(3) } else { u64::MAX };
    let mut worker = Worker::begin(connection, random).await?;
    worker.send_script().await?;
    for _ in 0..rounds {
        worker.connection.load.pause(worker.random, PAUSE_MAX).await?;
        worker.round(habit).await?;
    }
    Ok(())
}

/// Reads all keys, so that the checker knows the final data.
pub(super) async fn read_all(connection: Connection<'_>, random: &mut Random) -> Result<(), Ended> {
    let load = connection.load;
    let reads = TAGS.into_iter().flat_map(|tag| {
        let [counter, register, queue] = ["counter", "register", "queue"].map(|name| load.key(tag, name));
        let requests = [&["GET", &counter][..], &["GET", &register], &["LRANGE", &queue, "0", "-1"]];
        requests.map(|request| Step::plain(tag, words(request)))
    });
    Worker::begin(connection, random).await?.run(reads.collect()).await.map(drop)
}

/// The session.
impl<'a, 'b> Worker<'a, 'b> {
    async fn begin(connection: Connection<'a>, random: &'b mut Random) -> Result<Worker<'a, 'b>, Ended> {
        let number = connection.load.recorder.new_client();
        let mut worker = Worker { connection, random, number, session: Vec::new(), sha: String::new() };
        worker.log_in().await?;
        let name = format!("worker{number}");
        worker.set(&["CLIENT", "SETNAME", &name], &format!("name={name}")).await?;
        if worker.connection.load.kind == Kind::Group {
            worker.set(&["SELECT", DATABASE], &format!("db={DATABASE}")).await?;
            let id = worker.connection.call(&["CLIENT", "ID"]).await?;
            worker.session.push(format!("id={}", id.as_integer().unwrap_or_default()));
        }
        Ok(worker)
    }

    async fn log_in(&mut self) -> Result<(), Ended> {
        let [user, password] = LOGIN;
        match self.random.below(4) {
            0 => self.set(&["AUTH", user, password], &format!("user={user} resp=2")).await,
            1 => self.set(&["HELLO", "3", "AUTH", user, password], &format!("user={user} resp=3")).await,
            2 => self.set(&["HELLO", "3"], "user=default resp=3").await,
            _ => self.set(&["PING"], "user=default resp=2").await,
        }
    }

    /// Sends a request after which the session has these fields.
    async fn set(&mut self, request: &[&str], fields: &str) -> Result<(), Ended> {
        self.session.extend(fields.split(' ').map(String::from));
        self.connection.call(request).await.map(drop)
    }

    /// The comment makes the script its own, so no other client loads it at a new primary.
    async fn send_script(&mut self) -> Result<(), Ended> {
        let text = format!("{SCRIPT} -- {}", self.number);
        let requests = [&["SCRIPT", "LOAD", &text][..], &["EVAL", &text, "0", &text]];
        let sha = self.connection.call(self.random.pick(&requests)).await?;
        self.sha = String::from_utf8_lossy(sha.as_bytes().unwrap_or_default()).into_owned();
        Ok(())
    }

    async fn check_session(&mut self) -> Result<(), Ended> {
        let reply = self.connection.call(&["CLIENT", "INFO"]).await?;
        let info = String::from_utf8_lossy(reply.as_bytes().unwrap_or_default());
        let lacking = self.session.iter().find(|field| !info.split_whitespace().any(|it| it == *field));
        let broken = |field| SAME_SESSION.broken(format!("a session has lost {field}: {info}"));
        lacking.map_or(Ok(()), |field| Err(self.connection.load.accuse(broken(field))))
    }
}

/// Rounds.
impl Worker<'_, '_> {
    async fn round(&mut self, habit: Habit) -> Result<(), Ended> {
        match self.random.below(12) {
            0 => self.check_session().await,
            1..10 if habit == Habit::Consumer => self.consume().await,
            1 | 2 => self.check_and_set().await,
            3 | 4 if self.connection.load.kind == Kind::Group => {
                subscriber::publish(&mut self.connection).await
            }
            _ => self.send_pipeline().await,
        }
    }

    fn draw(&mut self, tag: &'static str) -> Draw<'_> {
        Draw { load: self.connection.load, random: self.random, tag }
    }

    async fn send_pipeline(&mut self) -> Result<(), Ended> {
        let (sha, mut steps) = (self.sha.clone(), Vec::new());
        for _ in 0..=self.random.below(STEPS_MAX) {
            let tag = self.random.pick(&TAGS);
            steps.extend(self.draw(tag).any(&sha));
        }
        self.run(steps).await.map(drop)
    }

    /// Other requests may wait behind the one that blocks.
    async fn consume(&mut self) -> Result<(), Ended> {
        let (sha, mut steps) = (self.sha.clone(), vec![self.draw(QUEUE_TAG).blocking_pop()]);
        if self.random.percent(30) {
            steps.extend(self.draw(QUEUE_TAG).any(&sha));
        }
        self.run(steps).await.map(drop)
    }

    /// The transaction reads the watched key again.
    async fn check_and_set(&mut self) -> Result<(), Ended> {
        let tag = self.random.pick(&TAGS);
        let (key, get, set) = (self.draw(tag).key("register"), self.draw(tag).get(), self.draw(tag).set());
        self.connection.call(&["WATCH", &key]).await?;
        let before = self.run(vec![Step::plain(tag, get.clone())]).await?;
        SimRuntime::sleep(self.random.duration(&(Duration::ZERO..DELAY_MAX))).await;
        let reply = self.run(vec![Step::transaction(tag, vec![get, set]).after_watch()]).await?;
        let Some(now) = reply.as_values().and_then(<[_]>::first).filter(|now| **now != before) else {
            return Ok(());
        };
        let text = format!("EXEC runs although {key} has changed from {} to {}", told(&before), told(now));
        Err(self.connection.load.accuse(STILL_WATCHED.broken(text).key(key)))
    }

    /// Sends the steps as one pipeline. Returns the last reply. Calls without a reply keep an unknown outcome.
    async fn run(&mut self, steps: Vec<Step>) -> Result<Value, Ended> {
        let operations = Vec::from_iter(steps.iter().map(|step| self.invoke(step)));
        let bytes =
            self.connection.begin_round(&Vec::from_iter(steps.iter().flat_map(|it| it.requests.clone())));
        self.send(&bytes).await?;
        let mut reply = Value::Null;
        for (step, operations) in steps.iter().zip(operations) {
            for _ in &step.requests {
                reply = self.connection.reply().await?;
            }
            self.complete(operations, (step.replies)(reply.clone()));
        }
        Ok(reply)
    }

    /// Some pipelines pause at any byte, so that a link can end within a request or a transaction.
    async fn send(&mut self, bytes: &[u8]) -> Result<(), Ended> {
        let (first, rest) =
            bytes.split_at(if self.random.percent(15) { self.random.shorter(bytes.len()) } else { 0 });
        if !first.is_empty() {
            self.connection.send_bytes(first).await?;
            SimRuntime::sleep(self.random.duration(&(Duration::ZERO..DELAY_MAX))).await;
        }
        if rest.is_empty() { Ok(()) } else { self.connection.send_bytes(rest).await }
    }

    fn invoke(&self, step: &Step) -> Vec<OpId> {
        let load = self.connection.load;
        let invoke = |(tag, requests)| load.recorder.invoke(self.number, tag, Call::Run(requests));
        step.calls.iter().cloned().map(invoke).collect()
    }

    /// A step without replies has not run.
    fn complete(&self, operations: Vec<OpId>, replies: Vec<Value>) {
        let (recorder, mut replies) = (&self.connection.load.recorder, replies.into_iter());
        for operation in operations {
            replies
                .next()
                .map_or_else(|| recorder.fail(operation), |reply| recorder.ok(operation, modelled(reply)));
        }
    }
}

fn modelled(reply: Value) -> Reply {
    match reply {
        Value::Null => Reply::Nil,
        Value::Integer(number) => Reply::Int(number),
        Value::Bulk(bytes) => Reply::Bytes(bytes),
        Value::Array(all) => Reply::Array(all.into_iter().map(modelled).collect()),
        reply if reply.is_ok() => Reply::Ok,
        other => Reply::Error(told(&other)),
    }
}
