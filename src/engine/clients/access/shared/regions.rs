//! Compares the notes of this node with those that regions have shared. Marks stay within their region.

use std::collections::BTreeMap;

use seawall_config::Config;
use tracing::warn;

use super::note::Note;
use super::state::SharedUsers;

/// The note of a user that has changes which no region has shared.
pub(crate) struct Unshared {
    pub name: Vec<u8>,
    pub text: Vec<u8>,
    pub unix_ms: u64,
}

impl SharedUsers {
    /// Whether this node knows a change of any user.
    pub(crate) fn has_changes(&self) -> bool {
        self.known.notes().any(|note| note.mark().is_none())
    }

    /// Merges the notes of all regions, and returns those that they lack.
    ///
    /// A note that is not new is from before its region shared users. While a user has only such notes, they count only
    /// where nobody has that name. So an upgrade changes no user that a region has.
    pub(crate) fn merge_regions<'t>(
        &mut self,
        config: &Config,
        texts: impl Iterator<Item = (&'t [u8], bool)>,
    ) -> Vec<Unshared> {
        // They are merged with each other first, since this node may have forgotten the deletion that outdates one.
        let mut shared = BTreeMap::<Vec<u8>, (Note, bool)>::new();
        for (note, is_new) in texts.filter_map(|(text, is_new)| Some((Note::parse(text)?, is_new))) {
            shared
                .entry(note.name().to_vec())
                .and_modify(|(all, has_new)| (*all, *has_new) = (all.merged(&note), *has_new || is_new))
                .or_insert((note, is_new));
        }
        for (name, (note, is_new)) in &shared {
            let is_free = || self.known.get(name).is_none() && !note.is_configured && !config.has_user(name);
            if note.mark().is_none()
                && (*is_new || is_free())
                && self.known.lacks(note)
                && let Err(why) = self.merge([note.text()].into_iter())
            {
                warn!("The user '{}' of another region cannot be taken: {why}", name.escape_ascii());
            }
        }
        let is_unshared = |note: &&Note| {
            note.mark().is_none() && shared.get(note.name()).is_none_or(|(all, _)| !all.includes(note))
        };
        let unshared = |note: &Note| Unshared {
            name: note.name().to_vec(),
            text: note.text().to_vec(),
            unix_ms: note.version.unix_ms,
        };
        self.known.notes().filter(is_unshared).map(unshared).collect()
    }
}
