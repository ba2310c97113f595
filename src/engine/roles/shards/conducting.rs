//! Begins and ends the [rounds](super::rounds) of a long read.

use seawall_base::protocol::client::Value;
use seawall_base::time::Now;
use seawall_data::keyspace::SLOT_COUNT;
use seawall_ha::cluster::SlotSet;

use super::asking::NESTED;
use super::memory::GatheredBytes;
use super::rounds::{Answer, Answers, Rounds};
use super::{Shard, ShardQuery, UNCOVERED, slots_of};
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::roles::routes::NodeHealth;
use crate::{Call, Engine, Failure};

/// How often a read starts again before its client gets the error.
const RESTARTS_MAX: u32 = 30;
const FOREIGN: Failure = Failure::fixed("ERR it is another kind of server, or an older version");

impl Call<'_> {
    /// Lets a read ask the other shards. Fails in a transaction or a script, and while this node may not serve reads.
    #[doc(hidden)]
    pub fn rounds(&self) -> Result<Rounds, Failure> {
        if self.is_nested() {
            return Err(NESTED);
        }
        self.engine.served_slots(self.now)?;
        let (answers, gathered) = (Answers::Pending, self.engine.new_gathered());
        Ok(Rounds { unsent: None, answers, is_waiting: false, owners: Vec::new(), restarts: 0, gathered })
    }
}

impl Answer {
    /// Reads the replies to CLUSTER LOCAL, the question, and CLUSTER LOCAL.
    pub fn of_replies([before, reply, after]: [Value; 3]) -> Result<Answer, Failure> {
        if [&before, &reply].iter().any(|it| it.as_error().is_some_and(|it| it.starts_with(b"ERR unknown ")))
        {
            return Err(FOREIGN);
        }
        let slots = slots_of(before)?;
        match reply {
            _ if slots.is_empty() || slots_of(after)? != slots => Err(UNCOVERED),
            Value::Error(text) => Err(Failure::new(text)),
            reply => Ok(Answer { reply, slots }),
        }
    }
}

#[doc(hidden)]
impl Engine {
    pub(super) fn new_gathered(&self) -> GatheredBytes {
        GatheredBytes::new(self.gathered_bytes.clone(), self.whole_budget_bytes())
    }

    fn rounds_of(&mut self, client: SessionHandle) -> Option<&mut Rounds> {
        self.sessions[client].reading.as_mut()?.rounds()
    }

    /// What a client's long read wants to ask now.
    pub fn begin_round(&mut self, client: SessionHandle, now: Now) -> Option<ShardQuery> {
        let words = self.rounds_of(client)?.unsent.take()?;
        let (shards, own) = (self.other_shards(), self.served_slots(now).unwrap_or_default());
        let gathered = self.new_gathered();
        let rounds = self.rounds_of(client)?;
        if rounds.owners.is_empty() {
            rounds.owners = shards.iter().map(|shard| shard.slots.clone()).chain([own]).collect();
            rounds.gathered = gathered;
        }
        Some(ShardQuery { words, shards })
    }

    /// Whether a request changes the shards that get it.
    pub fn is_write(&self, query: &ShardQuery) -> bool {
        let command = query.words.first().and_then(|name| self.table.find_original(name));
        command.is_some_and(|id| self.table.row(id).has(Flag::Write))
    }

    /// Whether a client's long read needs the answers to go on.
    pub fn awaits_round(&mut self, client: SessionHandle) -> bool {
        self.rounds_of(client).is_some_and(|rounds| rounds.is_waiting)
    }

    /// Counts a part of an answer, before it is decoded.
    pub fn count_round_reply(&mut self, client: SessionHandle, part: &[u8]) -> Result<(), Failure> {
        self.rounds_of(client).map_or(Ok(()), |rounds| rounds.gathered.count(part))
    }

    /// Gives a read the end of its round. True if it starts again, which should wait a little.
    pub fn end_round(
        &mut self,
        client: SessionHandle,
        answers: Result<Vec<Answer>, Failure>,
        now: Now,
    ) -> bool {
        let own = self.served_slots(now);
        let Some(rounds) = self.rounds_of(client) else { return false };
        rounds.answers = match answers.and_then(|answers| checked(answers, &own?, &rounds.owners)) {
            Ok(answers) => Answers::Complete(answers),
            Err(it) if matches!(it.code(), "TRYAGAIN" | "LOADING") && rounds.restarts < RESTARTS_MAX => {
                (rounds.restarts, rounds.owners) = (rounds.restarts + 1, Vec::new());
                Answers::Restart
            }
            Err(failure) => Answers::Failed(failure),
        };
        matches!(rounds.answers, Answers::Restart)
    }

    /// The other primaries that seem to be up, also those without slots.
    pub fn live_primaries(&self) -> Vec<Shard> {
        self.other_primaries(|shard| shard.primary.health == NodeHealth::Online)
    }
}

fn checked(answers: Vec<Answer>, own: &SlotSet, owners: &[SlotSet]) -> Result<Vec<Answer>, Failure> {
    let is_same = answers.iter().map(|answer| &answer.slots).chain([own]).eq(owners);
    let is_covered = owners.iter().map(SlotSet::len).sum::<usize>() == usize::from(SLOT_COUNT);
    if is_same && is_covered { Ok(answers) } else { Err(UNCOVERED) }
}
