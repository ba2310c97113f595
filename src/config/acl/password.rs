//! Passwords in the only form in which users keep them.

use std::fmt;

use sha2::{Digest, Sha256};
use subtle::{Choice, ConstantTimeEq};

/// The SHA-256 of a password.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PasswordHash([u8; 32]);

impl PasswordHash {
    /// Hashes a password.
    pub fn of(password: &[u8]) -> Self {
        PasswordHash(Sha256::digest(password).into())
    }

    pub(super) fn from_hex(digits: &[u8]) -> Result<Self, &'static str> {
        let hash = hex::FromHex::from_hex(digits).ok().filter(|_| !digits.iter().any(u8::is_ascii_uppercase));
        hash.map(PasswordHash).ok_or(
            "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters",
        )
    }

    /// The first bytes, which are enough to recognize a password that a user has had.
    #[doc(hidden)]
    pub fn fingerprint(self) -> u64 {
        self.0.first_chunk().copied().map_or(0, u64::from_be_bytes)
    }

    /// Compares with all of the others, each in constant time.
    pub(super) fn is_among(self, others: impl Iterator<Item = Self>) -> bool {
        others.fold(Choice::from(0), |found, other| found | self.0.ct_eq(&other.0)).into()
    }
}

impl fmt::Display for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(hidden)")
    }
}
