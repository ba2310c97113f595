//! What the commands of consumer groups call to change a group of a stream, which may be the feed.

use std::cell::Cell;

use seawall_base::sometimes;
use seawall_config::FeedPolicy;
use seawall_data::keyspace::Key;
use seawall_data::types::stream::{IdText, Stream, StreamId};

use super::contents::{Contents, PENDING_BYTES};
use super::entry::NAME;
use super::owners::{GroupUse, Owner, rights_of};
use super::record::Note;
use super::view::{Rules, View};
use super::writing::apply_and_propagate;
use crate::access::Account;
use crate::{Around, Call, Engine, Failure};

const OF_ANOTHER_USER: Failure =
    Failure::fixed("NOPERM This consumer group of the change feed does not belong to this user");
const TOO_MANY_NAMES: Failure = Failure::fixed(
    "OOM The consumer groups of the change feed take half of 'change-feed-max-bytes'. Delete groups or consumers, or raise it.",
);
const TOO_MANY_PENDING: Failure = Failure::fixed(
    "OOM The consumer groups of the change feed take half of 'change-feed-max-bytes'. Acknowledge pending entries, or raise it.",
);
/// A group may always have this many pending entries, so that its readers can drain a full feed.
const PENDING_MIN: usize = 1000;

impl<'a> Call<'a> {
    /// [`Call::edit`] for one consumer group of a stream that may be the feed. `None` if there is no such stream.
    #[inline]
    pub fn edit_group<R>(
        &mut self,
        key: &Key<'_>,
        (name, used): (&[u8], GroupUse<'_>),
        edit: impl FnOnce(&mut Stream, View<'_>, &mut Around<'_, 'a>) -> R,
    ) -> Result<Option<R>, Failure> {
        if !self.opens_feed(key)? {
            let edited =
                self.edit(key, |stream: &mut Stream, around| edit(stream, View::default(), around))?;
            return Ok(edited.map(|edited| edited.result));
        }
        let owner = self.begin_group_use(name, used)?;
        let (hash_key, first_hidden) = (self.hash_key(), Cell::new(None));
        let Engine { feed, accounts, sessions, config, random, .. } = &mut *self.engine;
        let account = Some(&accounts[sessions[self.client].shown_user()]).filter(|it| !it.is_unrestricted);
        let mut around = Around { reply: &mut self.reply, config, now: self.now, hash_key, random };
        let result = feed.stored.as_deref_mut().map(|Contents { stream, dropped_id, moved, .. }| {
            let rules = Rules { account, dropped_id: *dropped_id, moved, first_hidden: Some(&first_hidden) };
            edit(stream, View(Some(rules)), &mut around)
        });
        self.end_group_use(name, owner, first_hidden.get());
        Ok(result)
    }

    /// Fails if [`Call::edit_group`] would, for the rights or the memory of a group of the feed.
    #[inline]
    pub fn check_group_use(&self, key: &Key<'_>, name: &[u8], used: GroupUse<'_>) -> Result<(), Failure> {
        if self.is_feed(key.bytes) { self.check_feed_group(name, used) } else { Ok(()) }
    }

    /// Must be called when a client has set the position of a group. An administrator thereby frees it for another user.
    pub fn on_group_moved(&mut self, key: &Key<'_>, name: &[u8]) {
        if self.is_feed(key.bytes) && !self.is_applying() {
            let user = if self.is_feed_administrator() { Vec::new() } else { self.user_name().to_vec() };
            self.set_owner(name, Owner { user, hidden: None });
        }
    }

    /// The most entries that one request may make pending in the feed.
    pub fn feed_deliveries_max(&self) -> usize {
        let (settings, stored) = (&self.engine.config.feed, self.engine.feed.stored.as_ref());
        let taken_bytes =
            stored.filter(|_| settings.policy == FeedPolicy::RefuseWrites).map_or(0, |it| it.group_bytes());
        ((settings.max_bytes as usize / 2).saturating_sub(taken_bytes) / PENDING_BYTES).max(PENDING_MIN)
    }

    fn account(&self) -> &Account {
        &self.engine.accounts[self.engine.sessions[self.client].shown_user()]
    }

    /// Whether the user sees all entries, and could drop them for all readers anyway.
    fn is_feed_administrator(&self) -> bool {
        let databases = 0..self.engine.keyspace.databases.len();
        let xtrim = self.engine.table.find_original(b"xtrim");
        self.account().is_unrestricted
            || xtrim.is_some_and(|id| self.account().shows_key(id, databases, None))
    }

    /// The user to which a group belongs, unless that has been deleted.
    fn user_of_group(&self, name: &[u8]) -> Option<&[u8]> {
        let user = &self.engine.feed.stored.as_ref()?.owners.get(name)?.user;
        self.engine.accounts.find(user).map(|_| &user[..])
    }

    #[inline(never)]
    fn check_feed_group(&self, name: &[u8], used: GroupUse<'_>) -> Result<(), Failure> {
        let Some(stored) = self.engine.feed.stored.as_ref().filter(|_| !self.is_applying()) else {
            return Ok(());
        };
        let (settings, groups) = (&self.engine.config.feed, stored.stream.groups());
        let is_refusing = settings.policy == FeedPolicy::RefuseWrites;
        // Pending entries are dropped with their entries if the policy allows that. They may take twice the usual memory.
        let droppable_bytes = if is_refusing { 0 } else { groups.pending_len() * 2 * PENDING_BYTES };
        let is_full = stored.group_bytes().saturating_sub(droppable_bytes) as u64 > settings.max_bytes / 2;
        let group = match (groups.get(name), used) {
            (None, GroupUse::Create) if is_full => return Err(TOO_MANY_NAMES),
            (None, _) | (_, GroupUse::Create) => return Ok(()),
            (Some(group), _) => group,
        };
        let is_own =
            self.user_of_group(name).map_or(used != GroupUse::Manage, |user| user == self.user_name());
        match used {
            _ if !is_own && !self.is_feed_administrator() => Err(OF_ANOTHER_USER),
            _ if !is_full => Ok(()),
            GroupUse::Consume(name) | GroupUse::ReadNew(name) if group.find_consumer(name).is_none() => {
                Err(TOO_MANY_NAMES)
            }
            GroupUse::ReadNew(_) if is_refusing && group.pending_len() >= PENDING_MIN => {
                Err(TOO_MANY_PENDING)
            }
            _ => Ok(()),
        }
    }

    /// Returns the owner that the group has after this use. `None` if this use leaves it as it is.
    #[inline(never)]
    fn begin_group_use(&mut self, name: &[u8], used: GroupUse<'_>) -> Result<Option<Owner>, Failure> {
        self.check_feed_group(name, used)?;
        self.engine.feed.before_group_changes(name);
        let Some(stored) = self.engine.feed.stored.as_ref().filter(|_| !self.is_applying()) else {
            return Ok(None);
        };
        let mut owner = stored.owners.get(name).cloned().unwrap_or_default();
        match used {
            GroupUse::Manage => return Ok(None),
            // An administrator creates groups for other users too.
            GroupUse::Create
                if stored.stream.groups().get(name).is_some() || self.is_feed_administrator() =>
            {
                return Ok(None);
            }
            _ if self.user_of_group(name).is_none() => owner.user = self.user_name().to_vec(),
            _ => {}
        }
        let is_of_other_rights = |(_, rights): &mut (StreamId, u64)| {
            matches!(used, GroupUse::ReadNew(_)) && *rights != rights_of(self.account())
        };
        if let Some((id, _)) = owner.hidden.take_if(is_of_other_rights) {
            self.move_group_back(name, id.prev().unwrap_or_default());
        }
        Ok(Some(owner))
    }

    fn move_group_back(&mut self, name: &[u8], last_id: StreamId) {
        let group = self.engine.feed.stored.as_mut().and_then(|it| it.stream.edit_group(name));
        let Some(mut group) = group.filter(|it| it.last_id > last_id) else { return };
        sometimes!("feed: a group returns to hidden entries");
        (group.last_id, group.entries_read) = (last_id, None);
        drop(group);
        self.engine.changes += 1;
        self.propagate(&[b"XGROUP", b"SETID", NAME, name, last_id.text(&mut IdText::default())]);
    }

    #[inline(never)]
    fn end_group_use(&mut self, name: &[u8], owner: Option<Owner>, first_hidden: Option<StreamId>) {
        let Some(stored) = self.engine.feed.stored.as_mut() else { return };
        if stored.stream.groups().get(name).is_none() {
            stored.owners.remove(name);
        } else if let Some(Owner { user, hidden }) = owner {
            let hidden = hidden.or_else(|| Some((first_hidden?, rights_of(self.account()))));
            self.set_owner(name, Owner { user, hidden });
        }
    }

    /// It drops no entry, since the effects of the command that has changed the group are still to come.
    fn set_owner(&mut self, name: &[u8], owner: Owner) {
        let stored = self.engine.feed.stored.as_ref().and_then(|it| it.owners.get(name));
        if *stored.unwrap_or(&Owner::default()) != owner {
            let mut note = Note::of_optional();
            owner.write(name, &mut note);
            apply_and_propagate(&mut self.engine.feed, &mut self.engine.effects, &note);
        }
    }
}
