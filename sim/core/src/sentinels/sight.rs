//! The state of a sentinel at one moment.

use std::fmt;

use seawall_ha::sentinel::{Failover, Sentinel, Server, ServerId, Vote};
use seawall_runtime::Monotonic;

use crate::deployment::{Number, number_of};

/// What a sentinel knows of a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Known {
    /// Its number in the sentinel.
    pub id: ServerId,
    /// Its number in the deployment.
    pub number: Option<Number>,
    /// Whether it answers.
    pub is_reachable: bool,
    /// When it last answered INFO, by the sentinel's clock.
    pub said_at: Option<Monotonic>,
}

/// The state of a sentinel at one moment, read from its engine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sight {
    /// The number of its process.
    pub life: u32,
    /// Its id.
    pub id: String,
    /// Its current epoch.
    pub epoch: u64,
    /// The epoch of the configuration that it has.
    pub config_epoch: u64,
    /// The primary that it names.
    pub primary: Option<Number>,
    /// All servers that it knows.
    pub servers: Vec<Known>,
    /// The number of other sentinels that it knows.
    pub others: usize,
    /// The number of keys that the primary had when it last answered this sentinel.
    pub keys: Option<u64>,
    /// Its last vote.
    pub vote: Vote,
    /// The last votes that others have sent to it: their ids, and the epochs.
    pub votes: Vec<(String, u64)>,
    /// The failover that it does or wants to do.
    pub failover: Option<Failover>,
    /// Whether it considers the primary down, and whether enough others agree.
    pub down: [bool; 2],
    /// Whether it is in TILT mode.
    pub is_in_tilt: bool,
}

impl Sight {
    /// Reads the state of a group. `None` if the sentinel does not watch it.
    pub fn of(sentinel: &Sentinel, group: &str, life: u32) -> Option<Sight> {
        let group = sentinel.group(group)?;
        let number = |server: &Server| number_of(&server.address().host);
        let known = |(id, server): (ServerId, &Server)| Known {
            id,
            number: number(server),
            is_reachable: server.is_reachable(),
            said_at: server.said_at(),
        };
        let votes = group.members().filter_map(|(id, member)| {
            let vote = &member.answer()?.vote;
            vote.leader.as_ref().map(|_| (id.to_owned(), vote.epoch))
        });
        Some(Sight {
            life,
            keys: group.keys(),
            id: sentinel.id().to_owned(),
            epoch: sentinel.epoch(),
            config_epoch: group.config_epoch(),
            primary: number(group.primary()),
            servers: group.servers().map(known).collect(),
            others: group.members().len(),
            vote: group.vote().clone(),
            votes: votes.collect(),
            failover: group.failover().cloned(),
            down: [group.primary().down_since().is_some(), group.down_since().is_some()],
            is_in_tilt: sentinel.tilt().is_on(),
        })
    }

    /// The number of a server in the deployment.
    pub fn number_of(&self, id: ServerId) -> Option<Number> {
        self.servers.iter().find(|known| known.id == id)?.number
    }
}

impl fmt::Display for Sight {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Sight { id, epoch, config_epoch, vote, .. } = self;
        let primary = self.primary.map_or("an unknown server".into(), |number| format!("node {number}"));
        write!(f, "{}, epoch {epoch}, names {primary} since epoch {config_epoch}", short(id))?;
        let [is_down, is_agreed] = self.down;
        if is_down {
            write!(f, ", considers it down{}", if is_agreed { " as others do" } else { "" })?;
        }
        if let Some(leader) = &vote.leader {
            write!(f, ", voted for {} in epoch {}", short(leader), vote.epoch)?;
        }
        if let Some(failover) = &self.failover {
            write!(f, ", failover of epoch {} at {:?}", failover.epoch, failover.stage)?;
        }
        if self.is_in_tilt {
            write!(f, ", TILT")?;
        }
        write!(f, "; knows {} servers and {} sentinels", self.servers.len(), self.others)
    }
}

/// The first digits of an id.
pub(crate) fn short(id: &str) -> &str {
    id.get(..6).unwrap_or(id)
}
