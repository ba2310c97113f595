//! Where an applied command comes from.

use crate::Call;
use crate::clients::session::ClientRole;
use crate::roles::replication::following::Writer;

const LOGGED_DOUBTS_MAX: usize = 100;
const LOGGED_KEY_BYTES_MAX: usize = 128;

#[doc(hidden)]
impl Call<'_> {
    /// `None` for a client's command.
    #[inline]
    pub fn writer(&self) -> Option<Writer> {
        let engine = &*self.engine;
        self.is_applying().then(|| {
            if self.is_from_primary() { engine.stream_writer() } else { engine.following.writers.file }
        })
    }

    /// Whether the command is applied, and not from an AOF.
    pub fn is_from_primary(&self) -> bool {
        self.is_applying() && self.engine.sessions[self.client].role == ClientRole::Primary
    }

    /// Logs that a command of an AOF may have had another effect on a key where it was written.
    pub fn log_doubt(&mut self, command: &str, key: &[u8]) {
        let key = if self.engine.config.hide_user_data_from_log { b"*redacted*" } else { key };
        self.engine.following.writers.doubts += 1;
        match self.engine.following.writers.doubts {
            ..LOGGED_DOUBTS_MAX => tracing::warn!(
                "The AOF has a {command} of the key '{}' that may have had another effect in Redis. If Redis wrote it, \
                 run BGREWRITEAOF there and load the new files",
                key[..key.len().min(LOGGED_KEY_BYTES_MAX)].escape_ascii()
            ),
            LOGGED_DOUBTS_MAX => tracing::warn!("The AOF has more such commands. They are not logged"),
            _ => {}
        }
    }
}
