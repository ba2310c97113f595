//! A [`Session`] for clients that decide for themselves what to do with each reply: locks, jobs and users' scripts.

use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::work::lock::Servers;
use seawall_scenario::work::{Connection, Reply};
use seawall_scenario::{Copies, Work};

use super::replicated::Shared;
use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Words, words};

/// A session that knows which server has answered last.
#[doc(hidden)]
pub struct Caller {
    pub session: Session,
    shared: Shared,
    began: Duration,
    /// The server whose connection has carried the last request. `None` after a failure.
    last: Option<Number>,
}

impl Caller {
    /// Its clock counts from `began`.
    pub fn new(session: Session, shared: &Shared, began: Duration) -> Caller {
        Caller { session, shared: shared.clone(), began, last: None }
    }

    /// Sends commands to the server that is responsible for a key.
    pub async fn request(&mut self, key: &[u8], commands: &[Words]) -> Outcome {
        let outcome = self.session.request(key, commands).await;
        self.remember(outcome)
    }

    /// Sends commands to this server.
    pub async fn request_at(&mut self, node: Number, commands: &[Words]) -> Outcome {
        let outcome = self.session.request_at(node, commands).await;
        self.remember(outcome)
    }

    /// Sends a command on the connection of the last request. On another one WAIT would have no write to wait for.
    pub async fn follow_up(&mut self, command: Words) -> Outcome {
        let Some(node) = self.last else { return Outcome::NotSent };
        self.request_at(node, &[command]).await
    }

    fn remember(&mut self, outcome: Outcome) -> Outcome {
        self.last = if let Outcome::Answered { node, .. } = outcome { Some(node) } else { None };
        outcome
    }
}

/// The outcome of one command. The scripts of locks and jobs fail only before their first write.
fn reply(outcome: Outcome) -> Reply {
    match outcome {
        Outcome::Answered { mut replies, .. } => Reply::of(replies.remove(0), Work::Whole),
        Outcome::NotSent => Reply::Refused,
        Outcome::Unknown(_) => Reply::Unknown,
    }
}

impl Connection for Caller {
    async fn call(&mut self, key: &str, command: &[&str]) -> Reply {
        reply(self.request(key.as_bytes(), &[words(command)]).await)
    }

    async fn confirm(&mut self, copies: Copies) -> bool {
        let request = copies.request().into_iter().map(String::into_bytes).collect();
        let reply = reply(self.follow_up(request).await);
        matches!(reply, Reply::Done(counts) if copies.confirmed(&counts.integers()).is_some())
    }

    async fn sleep(&mut self, lasting: Duration) {
        SimRuntime::sleep(lasting).await;
    }

    fn now(&self) -> Duration {
        self.shared.now() - self.began
    }
}

impl Servers for Caller {
    async fn call_all(&mut self, command: &[&str]) -> Vec<Reply> {
        let mut replies = Vec::new();
        for node in 0..self.shared.deployment.len() {
            replies.push(reply(self.request_at(node, &[words(command)]).await));
        }
        replies
    }
}
