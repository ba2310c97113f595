//! The classes of keyspace events.

/// The class of an event in `notify-keyspace-events`. The numbers are the positions of the classes' letters
/// in [`KeyspaceEvents::LETTERS`](seawall_config::KeyspaceEvents::LETTERS).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Class {
    /// `g`: DEL, EXPIRE, RENAME, ...
    Generic = 0,
    /// `$`: string commands.
    String = 1,
    /// `l`: list commands.
    List = 2,
    /// `s`: set commands.
    Set = 3,
    /// `h`: hash commands.
    Hash = 4,
    /// `z`: sorted set commands.
    SortedSet = 5,
    /// `x`: keys that have expired.
    Expired = 6,
    /// `e`: keys that were evicted.
    Evicted = 7,
    /// `t`: stream commands.
    Stream = 8,
    /// `d`: commands of modules.
    Module = 9,
    /// `n`: keys that were created.
    New = 10,
    /// `m`: lookups of keys that do not exist.
    KeyMiss = 11,
    /// `o`: keys whose value was replaced as a whole.
    Overwritten = 14,
    /// `c`: keys whose value was replaced by one of another type.
    TypeChanged = 15,
    /// `a`: array commands.
    Array = 16,
}

/// The classes that the released [`Class`] lacks, numbered in the same way. Loadable modules get their events as
/// [`Class::Module`].
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum NewerClass {
    /// `b`: writes to Roaring bitmaps.
    Bitmap = 21,
    /// `p`: path hash commands.
    PathHash = 22,
}

impl Class {
    /// Whether an event tells of a change. `new`, `overwritten` and `type_changed` only accompany another event.
    #[inline(always)]
    pub(crate) fn is_a_change(self) -> bool {
        !matches!(self, Class::New | Class::KeyMiss | Class::Overwritten | Class::TypeChanged)
    }

    /// An expiry is queued for triggers earlier, while its key still exists.
    #[inline(always)]
    pub(super) fn fires_triggers(self) -> bool {
        self.is_a_change() && !matches!(self, Class::Expired | Class::Evicted)
    }
}

#[cfg(test)]
mod tests {
    use super::{Class, NewerClass};
    use seawall_config::KeyspaceEvents;

    #[test]
    fn classes_are_at_the_places_of_their_letters() {
        use Class::*;
        let classes = [
            (Generic, b'g'),
            (String, b'$'),
            (List, b'l'),
            (Set, b's'),
            (Hash, b'h'),
            (SortedSet, b'z'),
            (Expired, b'x'),
            (Evicted, b'e'),
            (Stream, b't'),
            (Module, b'd'),
            (Array, b'a'),
            (New, b'n'),
            (KeyMiss, b'm'),
            (Overwritten, b'o'),
            (TypeChanged, b'c'),
        ];
        for (class, letter) in classes {
            assert_eq!(KeyspaceEvents::LETTERS[class as usize], letter, "{class:?}");
            let selected = KeyspaceEvents::from_letters(&[letter, b'K']).unwrap();
            assert!(classes.iter().all(|(other, _)| selected.has(*other as u8) == (*other == class)));
        }
        for (class, letter) in [(NewerClass::Bitmap, b'b'), (NewerClass::PathHash, b'p')] {
            assert_eq!(KeyspaceEvents::LETTERS[class as usize], letter, "{class:?}");
            assert!(KeyspaceEvents::from_letters(b"AK").unwrap().has(class as u8));
        }
    }
}
