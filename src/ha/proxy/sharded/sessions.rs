//! The sessions of one client at the shards. All have the same login and settings.
//!
//! The *home* has the client's subscriptions, and gets its requests without keys. Watched keys and the open transaction
//! are at the shard of their slot. A session never changes its shard: a new one is made there, which restores the state.

use seawall_base::sometimes;

use crate::proxy::branch::Branch;
use crate::proxy::relay::Loss;
use crate::proxy::session::Session;
use crate::proxy::slots::{Shard, SlotMap};

#[derive(Debug)]
pub(super) struct Sessions<L> {
    pub branches: Vec<Branch<L>>,
    pub home: Shard,
    common: Session,
}

impl<L> Sessions<L> {
    pub fn new(home: Shard) -> Sessions<L> {
        let common = Session::default().common_part();
        Sessions { branches: vec![Branch::new(home, common.clone())], home, common }
    }

    /// The branch for a shard, which is made if there is none.
    pub fn at(&mut self, shard: Shard) -> &mut Branch<L> {
        let index = self.branches.iter().position(|branch| branch.shard == shard).unwrap_or_else(|| {
            self.branches.push(Branch::new(shard, self.common.clone()));
            self.branches.len() - 1
        });
        &mut self.branches[index]
    }

    /// The branch that watches keys, or has an open transaction.
    pub fn with_transaction(&self) -> Option<&Branch<L>> {
        self.branches.iter().find(|branch| branch.relay.session.has_transaction())
    }

    pub fn is_subscribed(&self) -> bool {
        self.branches.iter().any(|branch| branch.relay.is_subscribed())
    }

    /// RESET has run at one shard. The sessions at the others end.
    pub fn keep_only(&mut self, shard: Shard) {
        self.branches.retain(|branch| branch.shard == shard);
        self.home = shard;
    }

    /// Gives all sessions the login and settings that a request has given to one. No request may be under way.
    pub fn align(&mut self) -> Result<(), Loss> {
        let mut subscribed = self.branches.iter().filter(|branch| branch.relay.is_subscribed());
        self.home = subscribed.next().map_or(self.home, |branch| branch.shard);
        subscribed.next().map_or(Ok(()), |_| Err(Loss::Scattered))?;
        let mut parts = self.branches.iter().map(|branch| branch.relay.session.common_part());
        if let Some(changed) = parts.find(|part| *part != self.common) {
            sometimes!("proxy: other shards get a changed session", self.branches.len() > 1);
            self.common = changed.clone();
            self.replace(|branch| branch.relay.session.common_part() != changed, |branch| branch.shard);
        }
        Ok(())
    }

    /// Replaces the sessions that have been redirected, or whose shard has left the cluster. No request may be under way.
    pub fn follow(&mut self, map: &SlotMap) {
        if !map.has(self.home) {
            self.home = map.shards().next().unwrap_or(self.home);
        }
        let home = self.home;
        let of_transaction = |branch: &Branch<L>| {
            let owner = branch.relay.redirection.flatten().and_then(|slot| map.owner(slot));
            owner.unwrap_or(if map.has(branch.shard) { branch.shard } else { home })
        };
        self.replace(|branch| branch.relay.redirection.is_some() || !map.has(branch.shard), of_transaction);
    }

    /// Ends some sessions. Their subscriptions go on at the home, and their transaction at the given shard.
    fn replace(
        &mut self,
        is_meant: impl Fn(&Branch<L>) -> bool,
        of_transaction: impl Fn(&Branch<L>) -> Shard,
    ) {
        for ended in Vec::from_iter(self.branches.extract_if(.., |branch| is_meant(branch))) {
            let session = &ended.relay.session;
            if session.is_subscribed() {
                self.renew(self.home, |other| other.with_subscriptions_of(session));
            }
            if session.has_transaction() {
                sometimes!(
                    "proxy: transaction moves to another shard",
                    of_transaction(&ended) != ended.shard
                );
                self.renew(of_transaction(&ended), |other| other.with_transaction_of(session));
            }
        }
        self.at(self.home);
    }

    fn renew(&mut self, shard: Shard, change: impl FnOnce(Session) -> Session) {
        let branch = self.at(shard);
        *branch = Branch::new(shard, change(std::mem::take(&mut branch.relay.session)));
    }
}
