//! A group or a node that is to be in a cluster, and why it cannot.

use super::access::kind_of;
use super::bus::View;
use super::servers::{Final, Result, Servers, Transient};
use super::strong;
use super::topology::{Kind, Shard, Topology};
use crate::deployment::history::databases;
use crate::deployment::in_parallel;
use crate::replies::{Fields, counted};

#[derive(Clone)]
pub struct Candidate {
    /// As the operator has written it.
    pub name: String,
    pub kind: Kind,
    /// The group, or the node as a shard of its own.
    pub shard: Shard,
    pub is_in_cluster: bool,
    /// The INFO of the node, or of the group's primary.
    info: Fields,
}

impl Candidate {
    /// They must be different, and of one kind.
    pub fn examine_all(servers: &Servers, names: &[String]) -> Result<Vec<Candidate>> {
        let mut all = in_parallel(names, |name| Candidate::examine(servers, name));
        // A refusal need not wait for one that is silent.
        all.sort_by_key(|it| !matches!(it, Err(Final(_))));
        let all = all.into_iter().collect::<Result<Vec<_>>>()?;
        for (at, one) in all.iter().enumerate() {
            one.check_kind(all[0].kind, &all[0].name)?;
            all[..at].iter().try_for_each(|earlier| one.check_differs(earlier))?;
        }
        Ok(all)
    }

    fn examine(servers: &Servers, name: &str) -> Result<Candidate> {
        let kind = servers.admit_shard(name).and_then(|()| kind_of(servers, name))?;
        let (is_in_cluster, shard) = match kind {
            Kind::Strong => examine_group(servers, name).map(|it| (it.state.is_some(), it))?,
            Kind::Bus => View::of(servers, name)
                .map(|it| (it.is_in_cluster(), Shard { address: name.into(), ..it.shard(&it.own) }))?,
        };
        match servers.fields(&shard.address, &["INFO"])? {
            info if info.is("loading", "1") => Err(Transient(format!("{} is loading data.", shard.address))),
            info => Ok(Candidate { name: name.into(), kind, shard, is_in_cluster, info }),
        }
    }

    fn check_kind(&self, kind: Kind, other: &str) -> Result<()> {
        let why = || {
            format!(
                "{} is set up for {}, and {other} for {kind}. The two kinds do not mix.",
                self.name, self.kind
            )
        };
        if self.kind == kind { Ok(()) } else { Err(Final(why())) }
    }

    fn check_differs(&self, other: &Candidate) -> Result<()> {
        let what = match self.kind {
            Kind::Strong if other.shard.has_member(&self.shard.address) => {
                "of the same group. Name each group once"
            }
            _ if !self.shard.id.is_empty() && self.shard.id == other.shard.id => {
                "the same node, or have copies of the same files"
            }
            _ => return Ok(()),
        };
        Err(Final(format!("{} and {} are {what}.", other.name, self.name)))
    }

    /// The shard of this cluster to which it belongs.
    pub fn place<'a>(&self, topology: &'a Topology) -> Option<&'a Shard> {
        let Shard { id, address, .. } = &self.shard;
        // The groups that a plan is still to create or add have no ID.
        topology
            .shards
            .iter()
            .find(|it| it.id == *id && (!id.is_empty() || it.address == *address) || it.has_member(id))
    }

    /// It may have begun to join in an earlier run.
    pub fn check_may_join(&self, topology: &Topology) -> Result<()> {
        topology.shards.iter().take(1).try_for_each(|it| self.check_kind(topology.kind, &it.address))?;
        let is_ours = |other: &Shard| match (&self.shard.state, &other.state) {
            (Some(own), Some(other)) => own.cluster == other.cluster,
            _ => self.shard.knows(&other.id),
        };
        match self.is_in_cluster && !topology.shards.iter().any(is_ours) || !self.shard.slots.is_empty() {
            true => {
                Err(Final(format!("{} belongs to another cluster, or was given up by this one.", self.name)))
            }
            false => self.check_no_keys(0, "A new shard or replica must be empty"),
        }
    }

    /// Fails if it has keys in this database or a higher one.
    pub fn check_no_keys(&self, first_db: u64, rule: &str) -> Result<()> {
        databases(&self.info).find(|(db, _)| *db >= first_db).map_or(Ok(()), |(db, keys)| {
            Err(Final(format!("{} has {} in database {db}. {rule}.", self.name, counted(keys, "key"))))
        })
    }
}

/// A member without `cluster-enabled` would serve all keys once it is elected. One that is down cannot be asked.
fn examine_group(servers: &Servers, name: &str) -> Result<Shard> {
    let members = strong::members(&servers.fields(name, &["GROUP", "INFO"])?);
    let kinds = in_parallel(&members, |it| kind_of(servers, &it.address));
    kinds.into_iter().find(|it| matches!(it, Err(Final(_)))).transpose()?;
    Ok(match strong::read_group(servers, name)? {
        group if group.membership().is_some() => group,
        Shard { address, members, .. } => Shard { address, members, ..Shard::default() },
    })
}
