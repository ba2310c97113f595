//! Gives the target's keys the protection from eviction that BLESS has given the source's. No payload has it.

use seawall_base::protocol::client::Value;

use super::error::Result;
use super::plan::{Mode, Route, Tally, key_title};
use super::side::Side;
use super::transfer::Transfer;
use super::values::{Comparison, Key};

/// The field of INFO that counts such keys. A server without it lacks BLESS.
const COUNT_FIELD: &str = "blessed_keys";
/// The reply for a key that has gone meanwhile.
const NO_KEY: &[u8] = b"ERR no such key";

impl Transfer {
    /// Follows the values of these keys, so both databases are selected. It costs nothing while no side has blessed keys.
    pub(super) fn sync_blessings(
        &mut self,
        route: Route,
        keys: &[Key],
        mode: Mode,
        tally: &mut Tally,
    ) -> Result<()> {
        if !self.source.has_blessed_keys() && !self.target.has_blessed_keys() {
            return Ok(());
        }
        if self.target.links.iter().any(|link| link.status.0.get(COUNT_FIELD).is_none()) {
            self.left_out
                .insert("the protection that BLESS gives keys, which the target does not have".into());
            return Ok(());
        }
        let (given, kept) =
            (self.source.blessings(route.from, keys)?, self.target.blessings(route.to, keys)?);
        let both = keys.iter().zip(given.into_iter().zip(kept));
        let changes = Vec::from_iter(
            both.filter_map(|(key, (given, kept))| (given? != kept?).then_some((key, given?))),
        );
        if mode == Mode::Inspect {
            changes.iter().for_each(|(key, _)| tally.add(Comparison::Different, || key_title(key, route.to)));
            return Ok(());
        }
        tally.changed += changes.len() as u64;
        self.target.bless(route.to, &changes)
    }
}

impl Side {
    fn has_blessed_keys(&self) -> bool {
        self.links.iter().any(|link| link.status.count(COUNT_FIELD) > 0)
    }

    /// Whether each key is blessed; `None` for one that does not exist.
    fn blessings(&mut self, db: u64, keys: &[Key]) -> Result<Vec<Option<bool>>> {
        if self.links.iter().any(|link| link.status.0.get(COUNT_FIELD).is_none()) {
            return Ok(vec![Some(false); keys.len()]);
        }
        keys.iter().for_each(|key| self.link_of(key).queue(&[&b"BLESS"[..], b"GET", key]));
        self.flush()?;
        let is_blessed = |reply: Value| reply.as_values().is_some_and(|flags| !flags.is_empty());
        keys.iter().map(|key| Ok(self.bless_reply(db, key)?.map(is_blessed))).collect()
    }

    fn bless(&mut self, db: u64, changes: &[(&Key, bool)]) -> Result<()> {
        for (key, is_blessed) in changes {
            let verb: &[u8] = if *is_blessed { b"SET" } else { b"CLEAR" };
            self.link_of(key).queue(&[&b"BLESS"[..], verb, key, b"NO-EVICT"]);
        }
        self.flush()?;
        changes.iter().try_for_each(|(key, _)| self.bless_reply(db, key).map(drop))
    }

    fn bless_reply(&mut self, db: u64, key: &[u8]) -> Result<Option<Value>> {
        let (link, request) = (self.link_of(key), || format!("BLESS of {}", key_title(key, db)));
        match link.receive_any(request)? {
            Value::Error(text) if text == NO_KEY => Ok(None),
            Value::Error(text) => Err(link.refusal(&request(), &text)),
            reply => Ok(Some(reply)),
        }
    }
}
