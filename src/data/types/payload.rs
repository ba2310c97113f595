//! What a table requires of the objects that it stores.

use seawall_base::tuned;

/// The most bytes of a small object that are stored within the entry, since each edit copies them twice. It also limits
/// the strings of a table without slabs, whose size classes lie so far apart that a second allocation may take less.
pub(super) const EMBEDDED_BYTES_MAX: usize = 448;

/// The same for a string whose entry lies in a slab. A longer one needs an allocation that replies and snapshots can share.
const STRING_BYTES_MAX: usize = 16_000;

/// Whether a string of this length is stored within its entry.
#[inline(always)]
pub(super) fn embeds_string<V: Payload>(bytes: usize) -> bool {
    bytes <= EMBEDDED_BYTES_MAX || V::SLABS.is_some() && bytes <= tuned!(STRING_BYTES_MAX, 448..=512)
}

/// An object that has outgrown its entry returns there at this length. The distance to [`EMBEDDED_BYTES_MAX`] keeps an
/// object that gains and loses one element in turn from moving each time.
pub(super) const RETURNING_BYTES_MAX: usize = EMBEDDED_BYTES_MAX / 4 * 3;

/// Says that the entries with a payload lie in slabs. Such a payload must not be `Send`.
#[derive(Clone, Copy, Debug)]
pub struct InSlabs(pub(super) ());

/// An object that a table can store.
pub trait Payload: Clone {
    /// Whether entries have an access clock.
    const CLOCK: bool = true;
    /// Only for the values of a database.
    #[doc(hidden)]
    const SLABS: Option<InSlabs> = None;
    /// Whether a table keeps an index by which it finds its expired entries.
    #[doc(hidden)]
    const INDEXES_EXPIRIES: bool = false;
    /// The view of an object. It is not a reference, because a small object may be stored as plain bytes.
    type Ref<'a>: View
    where
        Self: 'a;
    /// A view of the object.
    fn view(&self) -> Self::Ref<'_>;
    /// Bytes that the object has allocated, by [`size_class`](crate::types::size_class), without its own
    /// `size_of`. It is called before and after each change, so it must be cheap.
    fn memory_bytes(&self) -> usize;
    /// Turns a small object into bytes and a tag that says how to read them, or returns the object if it is
    /// not small. The tag must be from 1 to 7 if a table is to store it. Tables store such bytes within the
    /// entry if they are few.
    fn pack(self) -> Result<(u8, Vec<u8>), Self> {
        Err(self)
    }

    /// Turns bytes back into an object. They must come from [`Payload::pack`].
    fn unpack(tag: u8, bytes: Vec<u8>) -> Self {
        let _ = bytes;
        unreachable!("objects that are never packed are never unpacked: tag {tag}")
    }

    /// A view of bytes that come from [`Payload::pack`].
    fn view_packed(tag: u8, bytes: &[u8]) -> Self::Ref<'_> {
        let _ = bytes;
        unreachable!("objects that are never packed are never viewed so: tag {tag}")
    }

    /// Gives back memory that an edit has left unused. Returns true if the object has become so short that the table
    /// should store it within its entry again. A table calls this after each edit, so it must be cheap.
    #[doc(hidden)]
    #[inline]
    fn release_unused(&mut self) -> bool {
        false
    }

    /// Frees about `elements` elements of an object that is no longer needed. Returns true when the rest can
    /// be dropped at once.
    fn dismantle(&mut self, elements: usize) -> bool {
        let _ = elements;
        true
    }
}

/// What can be read from any object without knowing its type.
pub trait View: Copy {
    /// The name of the encoding, as OBJECT ENCODING answers it.
    fn encoding(&self) -> &'static str;
    /// The number of elements.
    fn len(&self) -> usize;
    /// Whether there are no elements.
    #[inline]
    fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The payload of tables that only hold strings: large sets, and the fields of large hashes.
#[derive(Clone, Copy, Debug)]
pub enum Never {}

impl Payload for Never {
    const CLOCK: bool = false;
    type Ref<'a> = Never;

    fn view(&self) -> Never {
        *self
    }

    fn memory_bytes(&self) -> usize {
        match *self {}
    }
}

impl View for Never {
    fn encoding(&self) -> &'static str {
        match *self {}
    }

    fn len(&self) -> usize {
        match *self {}
    }
}

/// The object as it is after a table has stored it.
#[cfg(test)]
pub(super) fn stored<V: Payload>(object: V) -> V {
    object.pack().map_or_else(|large| large, |(tag, bytes)| V::unpack(tag, bytes))
}
