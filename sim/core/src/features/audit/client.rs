//! Sends audited commands: alone, in pipelines, in transactions and through scripts.

use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::MARK;
use super::invariant::{Expected, expect};
use crate::features::clients::Clients;
use crate::features::passwords::password;
use crate::random::Random;
use crate::session::{Outcome, Session, Words, words};
use crate::workload::reading::UNNOTED;

const PAUSE_MAX: Duration = Duration::from_millis(800);
const SCRIPT: &str = "return redis.call(ARGV[1], KEYS[1])";

/// The event and the result of a record, and its command. `M` is the marker, and `P` a password.
type Template = (&'static str, &'static str, &'static [&'static str]);

const TEMPLATES: [Template; 6] = [
    ("write", "ok", &["DEL", "M"]),
    ("write", "ok", &["SET", "M", "P", "XX"]),
    ("read", "ok", &["GET", "M"]),
    ("write", "ok", &["EVAL", SCRIPT, "1", "M", "DEL"]),
    ("read", "ok", &["EVAL", SCRIPT, "1", "M", "GET"]),
    ("admin", "ERR", &["FUNCTION", "DELETE", "M"]),
];
/// It is rare enough for its records not to be merged.
const LOGIN: Template = ("login", "WRONGPASS", &["AUTH", "M", "P"]);

struct Auditee {
    clients: Clients,
    random: Random,
    session: Session,
    markers: usize,
}

pub(in crate::features) async fn work(clients: Clients) {
    let mut own =
        Auditee { random: clients.sim.random("audit", 0), session: clients.session(), markers: 0, clients };
    loop {
        own.clients.pause(&mut own.random, PAUSE_MAX).await;
        own.round().await;
    }
}

impl Auditee {
    /// Finds the server first, because a redirection would repeat commands.
    async fn round(&mut self) -> Option<()> {
        let prefix = format!("{UNNOTED}{{{}", self.random.pick(self.clients.tags));
        let key = format!("{prefix}}}");
        let found = self.session.request(key.as_bytes(), &[words(&["EXISTS", &key])]).await;
        let Outcome::Answered { node, .. } = found else { return None };
        let (life, is_transaction) = (self.clients.life(node), self.random.percent(25));
        let (commands, expected) = self.requests(&prefix, is_transaction);
        let Outcome::Answered { replies, .. } = self.session.request_at(node, &commands).await else {
            return None;
        };
        let replies = if is_transaction { replies.last()?.as_values()? } else { &replies };
        expect(
            life,
            expected.into_iter().zip(replies).filter(|(it, reply)| has_run(it, reply)).map(|it| it.0),
        );
        Some(())
    }

    fn requests(&mut self, prefix: &str, is_transaction: bool) -> (Vec<Words>, Vec<Expected>) {
        let mut templates =
            Vec::from_iter((0..self.random.pick(&[1, 1, 3, 6, 20])).map(|_| self.random.pick(&TEMPLATES)));
        templates.extend((!is_transaction && self.random.percent(10)).then_some(LOGIN));
        let (commands, expected): (Vec<_>, _) =
            templates.into_iter().map(|it| self.request(it, prefix, is_transaction)).unzip();
        match is_transaction {
            true => ([vec![words(&["MULTI"])], commands, vec![words(&["EXEC"])]].concat(), expected),
            false => (commands, expected),
        }
    }

    /// The marker has characters that would end a string or a line, if the server did not escape them.
    fn request(
        &mut self,
        (event, result, template): Template,
        prefix: &str,
        is_queued: bool,
    ) -> (Words, Expected) {
        self.markers += 1;
        let marker = format!("{prefix}{MARK}{}\"\\\n", self.markers);
        let word = |word: &&str| match *word {
            "M" => marker.clone().into_bytes(),
            "P" => password(self.markers).into_bytes(),
            word => word.into(),
        };
        let outer = if is_queued { "multi" } else { "toplevel" };
        let context = if template[0] == "EVAL" { "script" } else { outer };
        (template.iter().map(word).collect(), Expected { marker, event, context, result })
    }
}

/// Any other error comes from a gate.
fn has_run(expected: &Expected, reply: &Value) -> bool {
    reply.as_error().is_none_or(|error| error.starts_with(expected.result.as_bytes()))
}
