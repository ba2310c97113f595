//! The expiry of keys, shared by several command groups: the four ways in which a client can state it, and
//! what a command that set or removed an expiry must report.
//!
//! Effects contain absolute times only, so a replica that applies them does not depend on its clock.

use seawall_data::keyspace::Key;
use seawall_engine::{Call, Class};

/// How a client states an expiry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Term {
    /// Seconds from now, as in EXPIRE.
    Seconds,
    /// Milliseconds from now, as in PEXPIRE.
    Millis,
    /// A Unix time in seconds, as in EXPIREAT.
    SecondsAt,
    /// A Unix time in milliseconds, as in PEXPIREAT.
    MillisAt,
}

impl Term {
    /// The expiry in Unix milliseconds, or `None` if it does not fit into 64 bits.
    pub(super) fn expiry_ms(self, amount: i64, now_ms: i64) -> Option<i64> {
        let amount_ms = match self {
            Term::Seconds | Term::SecondsAt => amount.checked_mul(1000)?,
            Term::Millis | Term::MillisAt => amount,
        };
        if self.is_absolute() { Some(amount_ms) } else { amount_ms.checked_add(now_ms) }
    }

    /// Whether the amount is a Unix time, not a distance from now.
    pub(super) fn is_absolute(self) -> bool {
        matches!(self, Term::SecondsAt | Term::MillisAt)
    }
}

/// Reports that a key's expiry was set, to `expiry_ms` in Unix milliseconds.
pub(super) fn was_set(call: &mut Call<'_>, key: &Key<'_>, expiry_ms: i64) {
    call.record_ttl(key);
    call.changed(Class::Generic, "expire", key);
    call.propagate_with_number(&[b"PEXPIREAT", key.bytes], expiry_ms);
}

/// Reports that a key's expiry was removed.
pub(super) fn was_cleared(call: &mut Call<'_>, key: &Key<'_>) {
    call.record_ttl(key);
    call.changed(Class::Generic, "persist", key);
    call.propagate(&[b"PERSIST", key.bytes]);
}

/// Reports that a key was removed because the expiry it was given is in the past.
pub(super) fn was_past(call: &mut Call<'_>, key: &Key<'_>) {
    call.changed(Class::Generic, "del", key);
    let verb: &[u8] = if call.engine.config.lazyfree_lazy_expire { b"UNLINK" } else { b"DEL" };
    call.propagate(&[verb, key.bytes]);
}
