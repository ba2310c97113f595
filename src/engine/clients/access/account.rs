//! A user's permissions for each command, in the form in which the gate reads them.

use std::sync::Arc;

use seawall_base::protocol::request::Request;
use seawall_config::acl::{Access, PasswordHash, User};

use crate::request::prepared::CommandId;

/// A user as the engine asks it. By default it allows nothing.
#[derive(Debug, Default)]
pub struct Account {
    /// The user's name.
    pub name: Vec<u8>,
    /// The user's rules.
    pub rules: Arc<User>,
    pub(crate) is_unrestricted: bool,
    pub(super) is_shared: bool,
    /// Whether it may publish on the channel of the sentinels, if its rules allow that.
    pub(super) may_send_hellos: bool,
    /// Of its name and rules, in whatever order these were given. 0 for a shared user.
    pub(super) digest: u32,
    /// For each selector.
    pub(super) allowed: Vec<Commands>,
    /// For each command.
    pub(super) shortcuts: Vec<Shortcut>,
}

/// The commands that a selector allows.
#[derive(Clone, Debug, Default)]
pub(super) struct Commands {
    /// For each command, whether it may run with any arguments.
    pub(super) always: Vec<bool>,
    pub(super) first_arguments: Vec<(CommandId, Vec<u8>)>,
}

/// What is enough for the root selector to allow a request.
#[derive(Clone, Copy, Debug)]
pub(super) enum Shortcut {
    Always,
    /// This access to the first argument, which is the only key.
    Key(Access),
    None,
}

impl Account {
    /// Whether it is a shared user that the configuration lacks.
    #[doc(hidden)]
    pub fn is_shared(&self) -> bool {
        self.is_shared
    }

    /// Whether a client may log in with this password. `None` stands for a certificate.
    pub(super) fn accepts(&self, password: Option<PasswordHash>) -> bool {
        self.rules.is_on
            && password.is_none_or(|given| self.rules.takes_any_password || self.rules.has_password(given))
    }

    /// True for most requests that are allowed, and never for another. The request must fit the command's arity.
    #[inline]
    pub(super) fn allows_at_once(&self, id: CommandId, request: Request<'_>) -> bool {
        match self.shortcuts.get(id as usize) {
            None => self.is_unrestricted,
            Some(Shortcut::Always) => true,
            Some(Shortcut::Key(access)) => self.rules.root.keys.allows(request.arg(1), *access),
            Some(Shortcut::None) => false,
        }
    }
}
