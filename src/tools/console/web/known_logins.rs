//! The logins whose user is known not to take any password.
//!
//! Only a wrong password shows that, and it looks like an attack in ACL LOG and in the audit log. So a visitor who comes
//! again with the same password causes none. The server still checks that password.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

const AGE_MAX: Duration = Duration::from_secs(24 * 3600);
const LOGINS_MAX: usize = 1000;

/// The newest comes first.
#[derive(Default)]
pub struct KnownLogins(VecDeque<Known>);

struct Known {
    user: String,
    salt: String,
    hash: [u8; 32],
    tried_at: Instant,
}

impl KnownLogins {
    pub fn has(&mut self, user: &str, password: &str, now: Instant) -> bool {
        self.0.retain(|it| now.duration_since(it.tried_at) < AGE_MAX);
        self.0.iter().any(|it| it.user == user && it.hash == hash(&it.salt, password))
    }

    pub fn add(&mut self, user: &str, password: &str, salt: String, now: Instant) {
        self.0.push_front(Known { user: user.into(), hash: hash(&salt, password), salt, tried_at: now });
        self.0.truncate(LOGINS_MAX);
    }
}

fn hash(salt: &str, password: &str) -> [u8; 32] {
    Sha256::new_with_prefix(salt).chain_update(password).finalize().into()
}
