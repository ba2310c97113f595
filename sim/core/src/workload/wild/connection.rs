//! A connection of the wild client. It knows which database it has selected, since FLUSHDB must not reach another.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_runtime::Runtime;

use super::Options;
use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Way, Words, words};

const PATIENCE: Duration = Duration::from_millis(1500);
/// A command for all shards tries again for some seconds. If a client that is alone gave up before, the rest of its
/// pipeline would run while the scenario compares data.
const ALL_SHARDS_TIMEOUT: Duration = Duration::from_secs(10);
/// The RESTORE of a MIGRATE that has timed out may still run. It has no reply for the client to wait for.
const LATE_RESTORE_MAX: Duration = Duration::from_millis(200);
/// The number of bytes of a word that the log shows.
const SHOWN_BYTES_MAX: usize = 40;

pub(super) struct Connection {
    session: Session,
    is_cluster: bool,
    has_cluster_databases: bool,
    /// The server that it stays with, and the database that the server has confirmed.
    place: Option<(Number, usize)>,
    /// A request may still take effect, or has done so without being durable.
    pub is_in_doubt: bool,
}

impl Connection {
    pub fn new(way: &Way, &Options { is_alone, has_cluster_databases, .. }: &Options) -> Connection {
        let is_cluster = matches!(way, Way::Cluster { .. });
        let session =
            Session::new(way.clone(), if is_cluster && is_alone { ALL_SHARDS_TIMEOUT } else { PATIENCE });
        Connection { session, is_cluster, has_cluster_databases, place: None, is_in_doubt: false }
    }

    /// Sends commands at once. Returns the server that has answered, and its replies.
    pub async fn send(&mut self, db: usize, key: &str, commands: &[Words]) -> Option<(Number, Vec<Value>)> {
        let outcome = if self.has_cluster_databases {
            self.request_in(db, key, commands).await
        } else if self.is_cluster {
            self.session.request(key.as_bytes(), commands).await
        } else {
            let node = self.select(db).await?;
            self.session.request_at(node, commands).await
        };
        let Outcome::Answered { node, replies } = outcome else {
            tracing::info!(
                "{outcome:?}: {:?}",
                commands.iter().map(|command| shown(command)).collect::<Vec<_>>()
            );
            (self.place, self.is_in_doubt) = (None, self.is_in_doubt || outcome != Outcome::NotSent);
            return None;
        };
        commands.iter().zip(&replies).for_each(|(command, reply)| self.note(node, db, command, reply));
        if replies.iter().any(has_io_error) {
            self.is_in_doubt = true;
            SimRuntime::sleep(LATE_RESTORE_MAX).await;
        }
        Some((node, replies))
    }

    /// Sends a command that changes no data to one server, whatever its role.
    pub async fn tell(&mut self, node: Number, command: Words) {
        self.place = None;
        self.session.request_at(node, &[command]).await;
    }

    /// A redirection leads to another connection, so each request selects its database.
    async fn request_in(&mut self, db: usize, key: &str, commands: &[Words]) -> Outcome {
        let commands = [&[words(&["SELECT", &db.to_string()])], commands].concat();
        let mut outcome = self.session.request(key.as_bytes(), &commands).await;
        if let Outcome::Answered { replies, .. } = &mut outcome {
            replies.remove(0);
        }
        outcome
    }

    fn note(&mut self, node: Number, db: usize, command: &Words, reply: &Value) {
        let error = reply.as_error().unwrap_or_default();
        tracing::info!("node {node}, database {db}: {} {}", shown(command), error.escape_ascii());
        self.is_in_doubt |= error.starts_with(b"MISCONF");
        if matches!(&*command[0], b"RESET" | b"SELECT") || error.starts_with(b"READONLY") {
            self.place = None;
        }
    }

    async fn select(&mut self, db: usize) -> Option<Number> {
        let select = [words(&["SELECT", &db.to_string()])];
        let outcome = match self.place {
            Some((node, selected)) if selected == db => return Some(node),
            Some((node, _)) => self.session.request_at(node, &select).await,
            None => self.session.request(b"", &select).await,
        };
        self.place = match outcome {
            Outcome::Answered { node, replies } if replies[0].is_ok() => Some((node, db)),
            _ => None,
        };
        self.place.map(|(node, _)| node)
    }
}

fn has_io_error(reply: &Value) -> bool {
    reply.as_error().is_some_and(|error| error.starts_with(b"IOERR"))
        || reply.as_values().is_some_and(|parts| parts.iter().any(has_io_error))
}

fn shown(command: &[Vec<u8>]) -> String {
    let word = |word: &Vec<u8>| match word.len() {
        0 => "''".into(),
        1..=SHOWN_BYTES_MAX => word.escape_ascii().to_string(),
        length => format!("{}..({length})", word[..SHOWN_BYTES_MAX / 4].escape_ascii()),
    };
    command.iter().map(word).collect::<Vec<_>>().join(" ")
}
