//! Names the kinds of stored data, and tells to which of them a part of an RDB file belongs.

use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::rdb::{ACTIVITY, BLESSED, Part};

use crate::clients::access::shared::notes::UserNotes;
use crate::host::values::NEEDED_TYPE;
use crate::state::contract::NOTE_AUX;

/// Declares the enum together with the list of its variants, so that the list cannot lack one.
macro_rules! kinds {
    ($($(#[$comment:meta])* $kind:ident,)*) => {
        /// A kind of stored data. Match on it without a wildcard.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub enum Kind {
            $($(#[$comment])* $kind,)*
        }

        impl Kind {
            /// All kinds. The keys come first, since the others describe or use them. The functions come last, since
            /// only their load can fail after a file has been read.
            pub const ALL: &[Kind] = &[$(Kind::$kind),*];
        }
    };
}

kinds! {
    /// The keys of all databases, with their values and TTLs.
    Keys,
    /// What modules keep beside the keys, such as search indexes.
    ModuleStates,
    /// The users of `acl-shared`, and the deletions of such users.
    SharedUsers,
    /// What an active-active region knows about the writes that have made its keys.
    RegionMetadata,
    /// The change feed, with its rules and consumer groups.
    Feed,
    /// The replies, messages and scripts that a group remembers for its proxies.
    ProxyTable,
    /// The function libraries, with their triggers.
    Functions,
}

impl Kind {
    /// All kinds in the order in which a file or a target gets them. The keys come last, so that an index is there
    /// before its documents, and a reader finds all else without reading the keys.
    pub fn keys_last() -> impl Iterator<Item = Kind> {
        Kind::ALL.iter().rev().copied()
    }

    /// The kind to which a part of an RDB file belongs. `None` for a part that only describes the file or its server.
    pub fn of_part(part: &Part<'_>) -> Option<Kind> {
        match part {
            Part::Database(_) | Part::Sizes { .. } | Part::Entry { .. } => Some(Kind::Keys),
            Part::Library(_) => Some(Kind::Functions),
            Part::Aux { name, value } => Kind::of_field(name, value),
            Part::End => None,
        }
    }

    /// [`Kind::of_part`] for an AUX field.
    pub fn of_field(name: &[u8], value: &[u8]) -> Option<Kind> {
        Kind::ALL.iter().copied().find(|kind| kind.has_field(name, value))
    }

    fn has_field(self, name: &[u8], value: &[u8]) -> bool {
        let is_note = name == NOTE_AUX.as_bytes();
        match self {
            Kind::Keys => name == ACTIVITY || name == BLESSED,
            Kind::ModuleStates if is_note => ![Kind::SharedUsers, Kind::Feed, Kind::ProxyTable]
                .iter()
                .any(|kind| kind.has_field(name, value)),
            Kind::ModuleStates => name == ModuleAux::NAME || name == NEEDED_TYPE.as_bytes(),
            Kind::SharedUsers => is_note && UserNotes::is_note(value),
            Kind::RegionMetadata => name.starts_with(b"region-"),
            Kind::Feed => is_note && crate::feed::is_note(value),
            Kind::ProxyTable => is_note && seawall_ha::proxy::is_note(value),
            Kind::Functions => false,
        }
    }
}
