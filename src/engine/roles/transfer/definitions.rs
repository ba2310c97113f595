//! The state of a module, such as the definitions of indexes, goes with an export: a new shard needs it for its first keys.
//!
//! It is sent before the snapshot, and what has changed meanwhile is sent at the freeze. Later edits wait for the handoff,
//! and then reach the target as they reach any shard with slots. The names of triggers go along both times,
//! and so do the rules of the change feed.

use seawall_base::protocol::client::encode;

use super::state::{Peer, Stage};
use crate::Engine;
use crate::feed::moving::IMPORT;
use crate::triggers::guards::demands_on_target;

impl Engine {
    /// The commands that come before the snapshot.
    pub(super) fn first_definitions(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.feed.first_exported_notes().iter().for_each(|note| encode(&mut bytes, &[IMPORT, note]));
        self.unsent_definitions().iter().for_each(|words| encode(&mut bytes, words));
        bytes
    }

    pub(super) fn add_changed_definitions(&mut self) {
        for words in self.unsent_definitions() {
            self.add_to_export(&Vec::from_iter(words.iter().map(Vec::as_slice)));
        }
    }

    /// Adds what the target needs of the change feed: a slice of a backlog, and at the freeze the rest.
    pub(super) fn add_feed_entries(&mut self) {
        let Some(export) = self.transfer.export.as_mut().filter(|it| matches!(it.stage, Stage::Changes))
        else {
            return;
        };
        let notes = export.feed.next_notes(&mut self.feed, &export.scope.slots, export.freeze.is_some());
        export.needs_commit |= !notes.is_empty();
        notes.iter().for_each(|note| self.add_to_export(&[IMPORT, note]));
    }

    fn unsent_definitions(&mut self) -> Vec<Vec<Vec<u8>>> {
        let export = self.transfer.export.as_mut().filter(|export| export.scope.target == Peer::Seawall);
        let Some(export) = export else { return Vec::new() };
        let (states, sent) = (self.states.live(), &mut export.sent_definitions);
        sent.resize(states.modules().count(), Vec::new());
        let requests =
            Vec::from_iter(states.modules().zip(sent).flat_map(|(state, sent)| state.export(sent)));
        export.needs_commit |= !requests.is_empty();
        demands_on_target(self).chain(requests).collect()
    }

    /// Whether the export has got definitions or entries of the change feed since the last call. The target keeps them after an abort, so a group must
    /// commit them before they are sent.
    #[doc(hidden)]
    pub fn take_export_needs_commit(&mut self) -> bool {
        self.transfer.export.as_mut().is_some_and(|export| std::mem::take(&mut export.needs_commit))
    }
}
