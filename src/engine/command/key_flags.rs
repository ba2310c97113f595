//! What a command does with its keys, as a set of flags with Redis's names
//! (<https://redis.io/docs/latest/develop/reference/key-specs/>).
//!
//! Key specifications list them by name: `KeySpec::one(1, &[RW, ACCESS, UPDATE])`.

/// A set of key flags. Exactly one of [`RO`], [`RW`], [`OW`] and [`RM`] is in it, unless it is no key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KeyFlags(u16);

/// The command reads the value, and does not change it.
pub const RO: KeyFlags = KeyFlags(1);
/// The command reads and changes the value, or what belongs to it.
pub const RW: KeyFlags = KeyFlags(1 << 1);
/// The command overwrites the value, whatever it was.
pub const OW: KeyFlags = KeyFlags(1 << 2);
/// The command deletes the key, whatever its value is.
pub const RM: KeyFlags = KeyFlags(1 << 3);
/// The user's data in the value is returned, copied or otherwise used.
pub const ACCESS: KeyFlags = KeyFlags(1 << 4);
/// Data in the value may be changed.
pub const UPDATE: KeyFlags = KeyFlags(1 << 5);
/// Data may be added to the value. None is changed or deleted.
pub const INSERT: KeyFlags = KeyFlags(1 << 6);
/// Data may be deleted from the value, or the whole value.
pub const DELETE: KeyFlags = KeyFlags(1 << 7);
/// The argument is no key, but is routed like one in a cluster (a channel).
pub const NOT_KEY: KeyFlags = KeyFlags(1 << 8);
/// The specification may not find all of the keys that it stands for.
pub const INCOMPLETE: KeyFlags = KeyFlags(1 << 9);
/// Some of the flags hold only with certain arguments.
pub const VARIABLE_FLAGS: KeyFlags = KeyFlags(1 << 10);

/// All flags with Redis's names, in the order in which COMMAND lists them.
/// The spec is that of a loaded module, so no rule for a built-in command applies.
pub(crate) const LOADED: KeyFlags = KeyFlags(1 << 14);
/// The module finds the keys itself.
#[doc(hidden)]
pub const FOUND_BY_MODULE: KeyFlags = KeyFlags(1 << 15);

const NAMES: [(KeyFlags, &str); 11] = [
    (RO, "RO"),
    (RW, "RW"),
    (OW, "OW"),
    (RM, "RM"),
    (ACCESS, "access"),
    (UPDATE, "update"),
    (INSERT, "insert"),
    (DELETE, "delete"),
    (NOT_KEY, "not_key"),
    (INCOMPLETE, "incomplete"),
    (VARIABLE_FLAGS, "variable_flags"),
];

impl KeyFlags {
    /// The flags of a loaded module. The module API has the same bits.
    #[doc(hidden)]
    pub const fn of_module(bits: u64) -> KeyFlags {
        KeyFlags(bits as u16 & ((1 << NAMES.len()) - 1) | LOADED.0)
    }

    /// The reverse of [`KeyFlags::of_module`].
    #[doc(hidden)]
    pub const fn for_module(self) -> i32 {
        self.0 as i32 & ((1 << NAMES.len()) - 1)
    }

    /// All of these flags together.
    pub const fn of(flags: &[KeyFlags]) -> KeyFlags {
        let (mut bits, mut i) = (0, 0);
        while i < flags.len() {
            bits |= flags[i].0;
            i += 1;
        }
        KeyFlags(bits)
    }

    /// Whether all flags of `other` are in this set.
    #[inline]
    pub const fn contains(self, other: KeyFlags) -> bool {
        self.0 & other.0 == other.0
    }

    /// The names of the flags in this set.
    pub fn names(self) -> Vec<&'static str> {
        NAMES.iter().filter(|(flag, _)| self.contains(*flag)).map(|(_, name)| *name).collect()
    }
}
