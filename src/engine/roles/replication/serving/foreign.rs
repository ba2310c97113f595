//! Replicas of Redis and Valkey, which must not count for a write that they cannot apply (see [`Repertoire`]).
//!
//! The node asks each for its commands, on a connection of its own. What a replica lacks is remembered after its link has
//! ended, by the address at which it listens.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_ha::replication::{Decision, Head, Need, Repertoire, ReplicationId};
use tracing::warn;

use super::needs::{NAME_BYTES_MAX, need_of};
use crate::clients::session::SessionHandle;
use crate::command::table::CommandTable;
use crate::roles::replication::Replication;
use crate::{Engine, Failure};

/// The stream is read this far ahead of what a replica has been sent.
const AHEAD_BYTES: u64 = 256 << 10;
/// The least time between two questions to a replica.
const ASK_PERIOD: Duration = Duration::from_secs(5);
/// A replica without a link is forgotten this long after it was last heard.
const KEPT_FOR: Duration = Duration::from_secs(3600);
/// The limit on the number of replicas that are remembered.
const KEPT_MAX: usize = 1024;

/// The replicas of other kinds.
#[derive(Debug, Default)]
pub(crate) struct ForeignReplicas {
    all: Vec<Foreign>,
    last_number: u64,
}

#[derive(Debug)]
struct Foreign {
    /// `None` when its link has ended.
    client: Option<SessionHandle>,
    question: Question,
    repertoire: Repertoire,
    /// The stream may be sent up to this offset.
    admitted: u64,
    asked_at: Option<Monotonic>,
    heard_at: Monotonic,
}

/// The order to ask a replica for its commands.
#[derive(Clone, Debug)]
pub struct Question {
    number: u64,
    /// The host and port at which it listens.
    pub place: (String, u16),
    /// Whether it may be sent `masterauth`. Any client that may replicate can name an address, so only one that has logged
    /// in as `masteruser` gets that password.
    pub may_log_in: bool,
}

impl ForeignReplicas {
    fn of(&self, client: SessionHandle) -> Option<&Foreign> {
        self.all.iter().find(|it| it.client == Some(client))
    }

    /// The part of an acknowledged offset that counts.
    pub fn counted(&self, client: SessionHandle, offset: u64) -> u64 {
        self.of(client).and_then(|it| it.repertoire.first_doubt()).map_or(offset, |(_, end)| end.min(offset))
    }

    /// A link has ended.
    pub fn on_lost(&mut self, client: SessionHandle, now: Monotonic) {
        let Some(index) = self.all.iter().position(|it| it.client == Some(client)) else { return };
        let lost = self.all.remove(index);
        let has_lack = lost.repertoire.first_doubt().is_some() || lost.repertoire.obstacle().is_some();
        if has_lack && self.all.len() < KEPT_MAX {
            self.all.push(Foreign { client: None, heard_at: now, ..lost });
        }
    }
}

impl Engine {
    /// The offset up to which a replica may be sent the stream now. `None` if it has all up to a command that it lacks, and
    /// its link must end.
    #[inline]
    pub fn sendable_offset(&mut self, client: SessionHandle) -> Option<u64> {
        if self.replication.serving.foreign.all.is_empty() {
            Some(u64::MAX)
        } else {
            self.replication.admit_commands(client, &self.table)
        }
    }

    /// A replica has listed its commands, or could not be asked.
    pub fn on_replica_commands(&mut self, question: &Question, names: Option<BTreeSet<Vec<u8>>>) {
        let all = &mut self.replication.serving.foreign.all;
        let Some(foreign) = all.iter_mut().find(|it| it.question.number == question.number) else { return };
        foreign.repertoire.on_answer(names);
        if let Some(client) = foreign.client {
            self.wake(client);
        }
    }
}

impl Replication {
    /// Begins to look at what a new link is sent, unless it leads to Seawall, which stops by itself at what it cannot apply.
    pub(super) fn begin_foreign_link(
        &mut self,
        client: SessionHandle,
        is_partial: bool,
        may_log_in: bool,
        now: Monotonic,
    ) {
        let replica = &self.replicas[&client];
        let (place, is_foreign) =
            ((replica.address(), replica.port), !replica.capabilities.feed && !replica.only_snapshot);
        let foreign = &mut self.serving.foreign;
        let earlier = foreign.all.iter().rfind(|it| is_partial && it.question.place == place);
        let repertoire = earlier.map(|it| it.repertoire.continued()).unwrap_or_default();
        foreign.all.retain(|it| it.client.is_some() || it.question.place != place);
        if is_foreign {
            foreign.last_number += 1;
            let question = Question { number: foreign.last_number, place, may_log_in };
            let client = Some(client);
            foreign.all.push(Foreign {
                client,
                question,
                repertoire,
                admitted: 0,
                asked_at: None,
                heard_at: now,
            });
        }
    }

    fn admit_commands(&mut self, client: SessionHandle, table: &CommandTable) -> Option<u64> {
        let foreign = self.serving.foreign.all.iter_mut().find(|it| it.client == Some(client));
        let (Some(foreign), Some(backlog)) = (foreign, &self.backlog) else { return Some(u64::MAX) };
        let sent = self.replicas.get(&client).map_or(0, |replica| replica.sent());
        foreign.admitted = foreign.admitted.max(sent);
        while foreign.repertoire.obstacle().is_none()
            && foreign.admitted - sent < AHEAD_BYTES
            && let Some(head) = Head::at(backlog, foreign.admitted)
        {
            let mut name = [0; NAME_BYTES_MAX];
            if let Some(need) = need_of(table, &head, &mut name)
                && !foreign.admit(need)
            {
                break;
            }
            foreign.admitted = head.end;
        }
        (foreign.repertoire.obstacle().is_none() || sent < foreign.admitted).then_some(foreign.admitted)
    }

    /// The replicas that are to be asked for their commands now. Each answer must be given to [`Engine::on_replica_commands`].
    pub fn take_questions_to_replicas(&mut self, now: Monotonic) -> Vec<Question> {
        let (all, replicas) = (&mut self.serving.foreign.all, &self.replicas);
        all.retain(|it| {
            it.client.map_or(now - it.heard_at < KEPT_FOR, |client| replicas.contains_key(&client))
        });
        let ask = |foreign: &mut Foreign| {
            foreign.asked_at = Some(now);
            foreign.question.clone()
        };
        all.iter_mut().filter(|it| it.is_to_be_asked(now)).map(ask).collect()
    }

    /// Fails if this client is a replica that wants to continue before a command that it lacks. It keeps its data then, which
    /// a snapshot that it cannot load would destroy.
    pub fn check_foreign_replica(
        &mut self,
        client: SessionHandle,
        asked: Option<ReplicationId>,
        now: Monotonic,
    ) -> Result<(), Failure> {
        let continues = asked.is_some_and(|id| self.stream.knows(id));
        let Some(replica) = self.replicas.get(&client).filter(|it| continues && !it.capabilities.feed) else {
            return Ok(());
        };
        for foreign in &mut self.serving.foreign.all {
            let (host, port) = &foreign.question.place;
            if let Some(command) = foreign.repertoire.obstacle().filter(|_| replica.is_at(host, *port)) {
                foreign.heard_at = now;
                // After this code a replica logs the text, and asks again later.
                let command = command.escape_ascii();
                return Err(Failure::new(format!("NOMASTERLINK This replica lacks the command '{command}'")));
            }
        }
        Ok(())
    }

    /// Fails if a replica may have skipped a command, so that a failover to it could lose writes.
    pub fn check_replica_is_whole(&self, client: SessionHandle) -> Result<(), Failure> {
        match self.serving.foreign.of(client).and_then(|it| it.repertoire.first_doubt()) {
            Some((command, _)) => Err(Failure::new(format!(
                "ERR FAILOVER target replica is not known to have the command '{}', and may lack writes.",
                command.escape_ascii()
            ))),
            None => Ok(()),
        }
    }
}

impl Foreign {
    /// Whether the next command may be sent. The log says why a replica stops counting.
    fn admit(&mut self, need: Need<'_>) -> bool {
        let counted = self.repertoire.first_doubt().is_none();
        let decision = self.repertoire.admit(need, self.admitted);
        let ((host, port), command) = (&self.question.place, need.command.escape_ascii());
        if decision == Decision::End {
            warn!(
                "The replica {host}:{port} lacks the command '{command}', so its link ends before that. It keeps its \
                 data, and continues when it has the command. For a full resync, send it REPLICAOF NO ONE and then \
                 REPLICAOF again."
            );
        } else if counted && self.repertoire.first_doubt().is_some() {
            let why = match self.repertoire.is_known() {
                true => "It lacks that command",
                false => "It could not be asked for its commands, with COMMAND LIST as masteruser",
            };
            warn!("The replica {host}:{port} counts for no write from this use of '{command}' on. {why}.");
        }
        decision == Decision::Send
    }

    /// A replica is asked when its link begins, and again while another answer would let it count or continue.
    fn is_to_be_asked(&self, now: Monotonic) -> bool {
        let Some(asked_at) = self.asked_at else { return true };
        let wants_more = match self.client {
            Some(_) => !self.repertoire.is_known() && self.repertoire.first_doubt().is_some(),
            None => self.repertoire.obstacle().is_some() && self.heard_at > asked_at,
        };
        wants_more && now - asked_at >= ASK_PERIOD
    }
}
