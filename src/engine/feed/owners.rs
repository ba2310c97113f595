//! Which user may use a consumer group of the feed.
//!
//! A group moves past the entries that are hidden from its reader. So it belongs to one user, and remembers the first such
//! entry. It returns there when a reader with other rights comes.

use seawall_config::acl::Selector;
use seawall_data::dump::footer::checksum;
use seawall_data::types::stream::StreamId;

use super::record::{Note, Reader, kind};
use crate::access::Account;

/// What a command does with a consumer group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GroupUse<'w> {
    /// Creates it.
    Create,
    /// Moves or destroys it, or deletes a consumer.
    Manage,
    /// Acknowledges pending entries, or gives them back.
    Acknowledge,
    /// Creates this consumer, or gives it pending entries.
    Consume(&'w [u8]),
    /// Gives this consumer new entries.
    ReadNew(&'w [u8]),
}

/// What the feed keeps beside a consumer group. The default stands for a group that nobody has read yet.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Owner {
    /// Empty if the group belongs to no user.
    pub user: Vec<u8>,
    /// The first entry that the group has passed since it was hidden from a reader, and that reader's [`rights_of`].
    pub hidden: Option<(StreamId, u64)>,
}

impl Owner {
    pub fn write(&self, group: &[u8], note: &mut Note) {
        let (id, rights) = self.hidden.unwrap_or_default();
        note.begin(kind::OWNER).text(group).text(&self.user).id(id).number(rights);
    }

    /// Reads what follows the name of the group.
    pub fn read(reader: &mut Reader<'_>) -> Option<Owner> {
        let (user, id, rights) = (reader.text()?.to_vec(), reader.id()?, reader.number()?);
        Some(Owner { user, hidden: (!id.is_zero()).then_some((id, rights)) })
    }
}

/// A checksum of the rules that decide which entries a user sees, whatever their order.
pub(super) fn rights_of(account: &Account) -> u64 {
    let of_selector = |selector: &Selector| {
        let databases = selector.databases.iter().flatten().flat_map(|db| (*db as u64).to_le_bytes());
        let databases = Vec::from_iter(databases);
        let of_rule = |rule: Vec<u8>| checksum(&[&rule[..], b" ", &databases].concat());
        selector.keys.rules(b'~').into_iter().map(of_rule).fold(0, u64::wrapping_add)
    };
    account.rules.selectors().map(of_selector).fold(0, u64::wrapping_add)
}
