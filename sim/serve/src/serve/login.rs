//! The login that the ports demand. Simulated servers have none, so the relay checks it, and no password reaches them.

use std::fmt;

use crate::session::Words;

const NOAUTH: &str = "NOAUTH Authentication required.";
const WRONGPASS: &str = "WRONGPASS invalid username-password pair or user is disabled.";
const DEFAULT_USER: &[u8] = b"default";

/// A user and its password.
#[derive(Clone)]
pub struct Login {
    /// `None` for the default user.
    pub user: Option<String>,
    /// Its password.
    pub password: String,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}

/// The state of one connection.
pub(super) struct Access {
    login: Option<Login>,
    is_open_to_all: bool,
    is_logged_in: bool,
    /// Without a login, any user is accepted, unless the program has made its own.
    pub has_own_users: bool,
}

impl Access {
    /// A port that is open to all still accepts the login.
    pub fn new(login: Option<Login>, is_open_to_all: bool) -> Access {
        Access {
            is_open_to_all: is_open_to_all || login.is_none(),
            login,
            is_logged_in: false,
            has_own_users: false,
        }
    }

    /// Returns the error that refuses a command. A right login is changed into one that the server accepts.
    pub fn admit(&mut self, words: &mut Words) -> Result<(), &'static str> {
        let is = |words: &Words, name: &str| words[0].eq_ignore_ascii_case(name.as_bytes());
        // A server without a password refuses only the short form.
        if is(words, "auth") && words.len() == 2 {
            words.insert(1, DEFAULT_USER.into());
        }
        let start = words.iter().position(|word| word.eq_ignore_ascii_case(b"auth"));
        if let Some(start) = start.filter(|_| is(words, "auth") || is(words, "hello"))
            && let [user, password, ..] = &mut words[start + 1..]
        {
            self.log_in(user, password)?;
        }
        self.is_logged_in &= !is(words, "reset");
        let is_admitted = self.is_open_to_all || self.is_logged_in || is(words, "quit") || is(words, "reset");
        is_admitted.then_some(()).ok_or(NOAUTH)
    }

    fn log_in(&mut self, user: &mut Vec<u8>, password: &mut Vec<u8>) -> Result<(), &'static str> {
        let Some(login) = &self.login else {
            if !self.has_own_users {
                *user = DEFAULT_USER.into();
            }
            return Ok(());
        };
        let is_right = user == login.user.as_ref().map_or(DEFAULT_USER, String::as_bytes)
            && password == login.password.as_bytes();
        (is_right || self.is_open_to_all).then_some(()).ok_or(WRONGPASS)?;
        (*user, *password, self.is_logged_in) = (DEFAULT_USER.into(), b"any".into(), true);
        Ok(())
    }
}
