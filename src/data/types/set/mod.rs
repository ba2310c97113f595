//! Sets: texts in no particular order, each only once.
//!
//! A set has one of three forms, with the names that Redis gives them. It is an `intset` while all members
//! are integers and there are few. It is a `listpack` while all members are short and there are few.
//! Otherwise it is a `hashtable`. A set changes its form when a member is added that does not fit
//! ([`Limits`]), and never changes back. The small forms are plain bytes, so a view can be made of the bytes
//! where they are stored.
//!
//! A member may have an expiry. A listpack then has one after each member (`timed.rs`), and is called `listpackex`. The
//! methods of [`SetRef`] show expired members too, until they are removed. Readers use [`Live`] to hide them.
//!
//! Methods that need randomness take a function that returns uniformly distributed numbers.

mod change;
pub mod combine;
mod live;
mod pieces;
mod read;
#[cfg(test)]
mod tests;
mod timed;

use std::fmt;

pub use change::Popped;
#[doc(hidden)]
pub use live::Live;
#[doc(hidden)]
pub use pieces::TIMED_SET;
pub(crate) use pieces::TimedPieces;

use crate::types::intset::{Intset, IntsetRef};
use crate::types::listpack::{Listpack, ListpackRef};
use crate::types::payload::{Payload, View};
use crate::types::shared::Shared;
use crate::types::table::Walked;

/// The limits of the small forms.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The most members of an intset.
    pub ints: usize,
    /// The most members of a listpack.
    pub small: usize,
    /// The longest member of a listpack, in bytes.
    pub small_bytes: usize,
}

/// A set that can be changed.
pub enum Set {
    /// An intset: integers only.
    Ints(Intset),
    /// A listpack: few and short members, in the order in which they were added.
    Small(Listpack),
    /// A table, for any members. They are the keys of the table, and the values are empty.
    Large(Shared<Walked>),
}

/// A view of a [`Set`].
#[derive(Clone, Copy)]
pub enum SetRef<'a> {
    /// An intset: integers only.
    Ints(IntsetRef<'a>),
    /// A listpack: few and short members, in the order in which they were added.
    Small(ListpackRef<'a>),
    /// A table, for any members.
    Large(&'a Shared<Walked>),
}

impl SetRef<'static> {
    /// A set without members.
    pub const EMPTY: SetRef<'static> = SetRef::Ints(IntsetRef::EMPTY);
}

impl Default for Set {
    fn default() -> Set {
        Set::Ints(Intset::new())
    }
}

impl fmt::Debug for Set {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.view().fmt(f)
    }
}

impl fmt::Debug for SetRef<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_set();
        self.for_each(|member| {
            shown.entry(&String::from_utf8_lossy(&member.to_vec()));
        });
        shown.finish()
    }
}

impl Payload for Set {
    type Ref<'a> = SetRef<'a>;

    #[inline]
    fn view(&self) -> SetRef<'_> {
        match self {
            Set::Ints(ints) => SetRef::Ints(ints.view()),
            Set::Small(pack) => SetRef::Small(pack.view()),
            Set::Large(table) => SetRef::Large(table),
        }
    }

    #[inline]
    fn memory_bytes(&self) -> usize {
        match self {
            Set::Ints(ints) => ints.memory_bytes(),
            Set::Small(pack) => pack.memory_bytes(),
            Set::Large(table) => Shared::<Walked>::BYTES + table.total_bytes(),
        }
    }

    fn pack(self) -> Result<(u8, Vec<u8>), Set> {
        match self {
            Set::Ints(ints) => Ok((0, ints.into_bytes())),
            Set::Small(pack) => Ok((1, pack.into_lean_bytes(|_| false))),
            large => Err(large),
        }
    }

    #[inline]
    fn unpack(tag: u8, bytes: Vec<u8>) -> Set {
        if tag == 0 { Set::Ints(Intset::from_bytes(bytes)) } else { Set::Small(Listpack::from_bytes(bytes)) }
    }

    #[inline]
    fn view_packed(tag: u8, bytes: &[u8]) -> SetRef<'_> {
        if tag == 0 {
            SetRef::Ints(IntsetRef::trusted(bytes))
        } else {
            SetRef::Small(ListpackRef::trusted(bytes))
        }
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        match self {
            Set::Ints(_) | Set::Small(_) => true,
            Set::Large(table) => table.is_watched() || table.edit().dismantle(elements),
        }
    }
}

impl View for SetRef<'_> {
    fn encoding(&self) -> &'static str {
        match self {
            SetRef::Ints(_) => "intset",
            SetRef::Small(pack) if pack.has_expiries() => "listpackex",
            SetRef::Small(pack) if !pack.is_oversized() => "listpack",
            _ => "hashtable",
        }
    }

    #[inline]
    fn len(&self) -> usize {
        match self {
            SetRef::Ints(ints) => ints.len(),
            SetRef::Small(pack) => pack.len() >> u32::from(pack.has_expiries()),
            SetRef::Large(table) => table.len(),
        }
    }
}
