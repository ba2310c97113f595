//! Names of earlier versions. Programs that were written against them still compile.

use crate::acl::DEFAULT;
use crate::store::Config;

impl Config {
    /// The default user as ACL LIST shows it.
    #[deprecated(note = "use `Config::user` and `User::line`")]
    pub fn default_user(&self) -> Vec<u8> {
        self.user_words(DEFAULT).join(&b' ')
    }
}
