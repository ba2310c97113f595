//! What the handler of such a query calls, and the end of the query.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::Now;
use seawall_config::acl;
use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_ha::cluster::{Access, Presence, SlotSet};

use super::{Asking, MALFORMED, Merge, OwnReply, Shard, ShardAnswer, ShardQuery, joined, rows_of};
use crate::clients::session::SessionHandle;
use crate::roles::routes::ShardView;
use crate::{Call, Engine, Failure, Flow, Job, LongRead, Nested, Routes, Source};

/// Up to this size, replies are freed on the engine's thread.
const SMALL_BYTES: usize = 1 << 20;

pub(super) const NESTED: Failure = Failure::fixed(
    "ERR Can not run multi sharded command inside a multi exec, lua, or when blocking is not allowed",
);

impl Call<'_> {
    /// Whether a query has to be answered from this node's keys alone: outside a cluster, if another node asks, and if
    /// this node has all slots. Otherwise the handler calls [`Call::ask_shards`].
    pub fn is_shard_query(&self) -> bool {
        !self.engine.is_in_cluster()
            || self.is_asked_by_shard()
            || self.engine.sessions[self.client].asking.is_some()
            || self.engine.has_all_slots()
    }

    /// Whether the command follows CLUSTER LOCAL. Its user is then not the one who gets the answer.
    pub fn is_asked_by_shard(&self) -> bool {
        let session = &self.engine.sessions[self.client];
        session.local_for == Some(session.commands)
    }

    /// Whether a hash slot is being moved from or to this node, so that some of its keys may be elsewhere.
    pub fn is_slot_open(&self, slot: u16) -> bool {
        self.engine.routes().is_some_and(|routes| routes.is_open(slot))
    }

    /// Whether a key belongs into this node's answer: its slot is the shard's, or is being moved here.
    pub fn serves(&self, key: &[u8]) -> bool {
        self.engine.routes().is_none_or(|routes| routes.serves(hash_slot(key)))
    }

    /// Has all shards run a request, and `merge` write the reply.
    pub fn ask_shards(&mut self, words: Vec<Vec<u8>>, merge: impl Merge + 'static) -> Result<(), Failure> {
        if self.is_nested() {
            return Err(NESTED);
        }
        let slots = self.engine.served_slots(self.now)?;
        let has_keys = !slots.is_empty() || self.engine.routes().is_some_and(Routes::has_open_slots);
        let gathered = self.engine.new_gathered();
        let asking = Asking { slots, own: OwnReply::default(), gathered, merge: Box::new(merge) };
        self.session().asking = Some(Box::new(asking));
        let bytes = if has_keys { self.ask_myself(&words) } else { b"*0\r\n".to_vec() };
        if let Some(asking) = &mut self.session().asking {
            asking.own.bytes = bytes;
        }
        self.count_later();
        let shards = self.engine.other_shards();
        self.then(Flow::Job(Job::AskShards(Box::new(ShardQuery { words, shards }))));
        Ok(())
    }

    /// CLUSTER LOCAL: makes the client's next command a shard's query, and returns the slots that it answers for.
    pub fn begin_shard_query(&mut self) -> Result<SlotSet, Failure> {
        let session = self.session();
        session.local_for = Some(session.commands + 1);
        self.engine.served_slots(self.now)
    }

    /// The reply is empty if the query goes on as a long read.
    fn ask_myself(&mut self, words: &[Vec<u8>]) -> Vec<u8> {
        let request: OwnedRequest = words.iter().map(Vec::as_slice).collect();
        let prepared = self.engine.prepare_applied(self.db_index(), request.request());
        let (mut out, how) = (Vec::new(), Nested { version: Version::Resp2, source: Source::Script });
        self.engine.run_inside(self.client, request.request(), prepared, &mut out, self.now, how);
        out
    }
}

impl Engine {
    pub(crate) fn has_all_slots(&self) -> bool {
        self.routes().is_some_and(|routes| routes.slots().len() == usize::from(SLOT_COUNT))
            && self.hidden_slots().is_none_or(|slots| slots.is_empty())
            && self.strong.state().is_none_or(|state| state.obstacle().is_none())
    }

    /// The slots that this node owns. Fails if it may not serve reads of them now.
    pub(super) fn served_slots(&self, now: Now) -> Result<SlotSet, Failure> {
        let Some(cluster) = &self.cluster else { return self.slots_served_by_member() };
        // During a handoff the bus can name an owner that has already hidden the keys.
        let slots = cluster.myself().slots.without(&self.hidden_slots().unwrap_or_default());
        if let Some(slot) = slots.iter().next() {
            let routed = cluster.route(Access { slot, ..Access::default() }, Presence::default, now.mono);
            routed.map_err(|redirect| Failure::new(cluster.explain(redirect, false)))?;
        }
        Ok(slots)
    }

    fn slots_served_by_member(&self) -> Result<SlotSet, Failure> {
        match self.strong.state().and_then(|state| state.obstacle()) {
            Some(obstacle) => Err(Failure::new(format!("CLUSTERDOWN {obstacle}"))),
            None => Ok(self
                .routes()
                .filter(|it| it.is_primary())
                .map(|it| it.slots().clone())
                .unwrap_or_default()),
        }
    }

    /// The primaries of the other shards that have slots.
    #[doc(hidden)]
    pub fn other_shards(&self) -> Vec<Shard> {
        self.other_primaries(|shard| !shard.ranges.is_empty())
    }

    pub(super) fn other_primaries(&self, is_wanted: fn(&ShardView<'_>) -> bool) -> Vec<Shard> {
        let shard = |ShardView { primary, ranges, .. }| Shard {
            address: (primary.host.into(), primary.port_for(self.uses_tls_to_shards())),
            slots: ranges.into_iter().flatten().collect(),
        };
        let all = if self.strong.speaks_for_shard() { self.shard_views() } else { Vec::new() };
        all.into_iter().filter(|it| !it.primary.is_self && is_wanted(it)).map(shard).collect()
    }

    /// Takes a step of this node's own part of a client's query. True if that is complete.
    pub fn step_own_part(&mut self, client: SessionHandle) -> bool {
        let Some(mut asking) = self.sessions[client].asking.take() else { return true };
        let is_complete = self.step_reading(client, Version::Resp2, &mut asking.own.bytes)
            && asking.own.decode(&mut asking.gathered);
        self.sessions[client].asking = Some(asking);
        is_complete
    }

    /// Ends a client's query, given what the other shards have answered. It adds an error, or begins a long read.
    pub fn answer_shard_query(
        &mut self,
        client: SessionHandle,
        answers: Result<Vec<ShardAnswer>, Failure>,
        output: &mut Vec<u8>,
    ) {
        self.drop_reading(client);
        let Some(asking) = self.sessions[client].asking.take() else { return };
        self.sessions.recount(client);
        let may_read = |key: &[u8]| self.may_use_key(client, key, acl::Access { reads: true, writes: false });
        match answers.and_then(|answers| asking.finish(answers, &may_read)) {
            Ok(read) => self.begin_reading(client, read),
            Err(failure) => {
                let start = output.len();
                Reply::new(output, self.sessions[client].version).error(failure.text());
                self.count_long_read(client, &output[start..]);
            }
        }
    }

    /// Counts a part of a shard's reply to a client's query, before it is decoded.
    pub fn count_shard_reply(&mut self, client: SessionHandle, part: &[u8]) -> Result<(), Failure> {
        self.sessions[client].asking.as_mut().map_or(Ok(()), |asking| asking.gathered.count(part))?;
        self.sessions.recount(client);
        self.evict_clients();
        Ok(())
    }

    /// The error of this node's own part of a client's query.
    pub fn check_own_part(&self, client: SessionHandle) -> Result<(), Failure> {
        let error = self.sessions[client].asking.as_ref().and_then(|it| it.own.value.as_ref()?.as_error());
        error.map_or(Ok(()), |text| Err(Failure::new(text.to_vec())))
    }

    /// Takes this node's own reply from a query that has failed, if freeing what was gathered would take long.
    pub fn take_own_part_if_large(&mut self, client: SessionHandle) -> Option<Box<dyn Send>> {
        let asking = self.sessions[client].asking.as_mut().filter(|it| it.gathered.own > SMALL_BYTES)?;
        Some(Box::new(std::mem::take(&mut asking.own)))
    }
}

impl Asking {
    pub(crate) fn memory_bytes(&self) -> usize {
        self.gathered.own + self.own.bytes.len()
    }

    fn finish(
        self,
        mut answers: Vec<ShardAnswer>,
        may_read: &dyn Fn(&[u8]) -> bool,
    ) -> Result<Box<dyn LongRead>, Failure> {
        answers.push(ShardAnswer { rows: rows_of(self.own.value.ok_or(MALFORMED)?)?, slots: self.slots });
        self.merge.finish(joined(answers)?, may_read)
    }
}
