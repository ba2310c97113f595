//! The operator's commands. Each is one record, and may be sent again.

use seawall_base::time::Now;
use seawall_ha::cluster::NodeId;
use seawall_ha::shard::repair::Assignment;
use seawall_ha::shard::{Hints, Record, ShardState};
use tracing::{info, warn};

use crate::{Engine, Failure};

#[doc(hidden)]
impl Engine {
    /// Fails unless this server is a member of a group with `cluster-enabled yes`.
    pub fn check_strong(&self) -> Result<(), Failure> {
        let error =
            "ERR This instance is no part of a strong cluster, which needs 'group' and 'cluster-enabled yes'";
        if self.strong.is_enabled { Ok(()) } else { Err(Failure::fixed(error)) }
    }

    /// The state, if this is the primary.
    fn state_at_primary(&self) -> Result<Option<&ShardState>, Failure> {
        self.check_strong()?;
        match self.is_serving_group() {
            false => Err(Failure::fixed("READONLY This member is not the primary of its group.")),
            true if self.strong.primary.is_suspect => {
                Err(Failure::fixed("TRYAGAIN The state of this shard is being checked."))
            }
            true => Ok(self.strong.state()),
        }
    }

    /// The state, if this is the primary of a shard.
    pub fn own_shard(&self) -> Result<&ShardState, Failure> {
        self.state_at_primary()?.ok_or(Failure::fixed("ERR This group is in no cluster."))
    }

    /// SHARD STATE: the state with the latest hints.
    pub fn shard_state(&self) -> Result<Option<ShardState>, Failure> {
        let mut state = self.state_at_primary()?.cloned();
        state.iter_mut().zip(self.unrecorded_hints()).for_each(|(state, record)| state.apply(&record));
        Ok(state)
    }

    /// SHARD CREATE.
    pub fn create_cluster(&mut self, now: Now) -> Result<(), Failure> {
        match self.state_at_primary()? {
            Some(state) if !state.is_removed() => return Err(in_cluster(state)),
            Some(_) => self.check_no_keys()?,
            None => self.check_one_database()?,
        }
        let [cluster, id] = [(); 2].map(|()| NodeId::draw(|| self.secret_random()));
        self.begin_shard(ShardState::first(cluster, id, self.group_id()), now);
        Ok(())
    }

    /// SHARD JOIN. A shard of that cluster only learns where the other one is.
    pub fn join_cluster(&mut self, other: &ShardState, now: Now) -> Result<(), Failure> {
        match self.state_at_primary()?.filter(|state| !state.is_removed()) {
            Some(state) if state.cluster != other.cluster => return Err(in_cluster(state)),
            Some(_) if other.superseded_by.is_some() => {
                return Err(Failure::fixed("ERR That state is of a superseded copy of its shard."));
            }
            Some(_) => self.meet_shard(other),
            None => {
                self.check_no_keys()?;
                self.drop_stale_definitions(now);
                let id = NodeId::draw(|| self.secret_random());
                self.begin_shard(
                    ShardState::joining(other.cluster, id, self.group_id(), other.map.clone()),
                    now,
                );
            }
        }
        Ok(())
    }

    fn check_one_database(&self) -> Result<(), Failure> {
        match self.keyspace.databases.iter().rposition(|database| !database.is_empty()) {
            None | Some(0) => Ok(()),
            Some(db) => Err(Failure::new(format!(
                "ERR This group has keys in database {db}, and a strong cluster has only database 0. \
                 Restart it without 'cluster-enabled', and MOVE or delete them."
            ))),
        }
    }

    fn check_no_keys(&self) -> Result<(), Failure> {
        if self.keyspace.is_empty() {
            Ok(())
        } else {
            Err(Failure::fixed("ERR This group has keys. A new shard must be empty."))
        }
    }

    fn begin_shard(&mut self, mut state: ShardState, now: Now) {
        info!("This group becomes the shard {} of the cluster {}.", state.id, state.cluster);
        let members = self.group.as_ref().map(|it| Hints::members_of(state.id, &it.group.directory()));
        state.map.shards.insert(state.id, members.unwrap_or_default());
        state.addresses = super::members::addresses(self);
        self.add_record(&Record::State(Box::new(state)), now);
    }

    fn meet_shard(&mut self, other: &ShardState) {
        if let Some(hints) = self.strong.hints.as_mut().filter(|it| it.cluster == other.cluster) {
            hints.merge(&other.map);
            other
                .map
                .shards
                .get(&other.id)
                .into_iter()
                .for_each(|members| hints.set_members(other.id, members));
        }
        self.check_shard();
    }

    /// SHARD LEAVE.
    pub fn leave_cluster(&mut self, now: Now) -> Result<(), Failure> {
        match self.own_shard()? {
            state if state.is_removed() => Ok(()),
            state if state.needs_repair => {
                Err(Failure::fixed("ERR This shard needs 'seawall cluster repair' first."))
            }
            state if !state.owned.is_empty() => {
                Err(Failure::fixed("ERR This shard has slots. See 'seawall rebalance --drain'."))
            }
            state if state.job.is_some() || !state.aborted.is_empty() => {
                Err(Failure::fixed("TRYAGAIN This shard has a job."))
            }
            state => self.remove_shard(state.id, now),
        }
    }

    /// SHARD FORGET.
    pub fn forget_shard(&mut self, shard: NodeId, now: Now) -> Result<(), Failure> {
        let hints = self.strong.hints().filter(|hints| hints.status(shard).is_some());
        if self.own_shard()?.id == shard {
            Err(Failure::fixed("ERR That is this shard. See SHARD LEAVE."))
        } else if hints
            .is_some_and(|it| !it.map().removed.contains(&shard) && !it.map().slots_of(shard).is_empty())
        {
            Err(Failure::fixed("TRYAGAIN That shard answers, and has slots."))
        } else {
            self.remove_shard(shard, now)
        }
    }

    fn remove_shard(&mut self, shard: NodeId, now: Now) -> Result<(), Failure> {
        info!("The shard {shard} is removed from the cluster.");
        let mut map = self.own_shard()?.map.clone();
        map.remove(shard);
        self.add_record(&Record::Learn(map), now);
        Ok(())
    }

    /// SHARD SETTLE.
    pub fn assign_slots(&mut self, assignment: &Assignment, now: Now) -> Result<(), Failure> {
        let record = assignment.record(self.own_shard()?, self.group_id()).map_err(Failure::fixed)?;
        warn!("A repair gives this shard the slots {:?}.", assignment.slots);
        self.add_record(&record, now);
        Ok(())
    }
}

fn in_cluster(state: &ShardState) -> Failure {
    Failure::new(format!("ERR This group is a shard of the cluster {} already.", state.cluster))
}
