//! How a client becomes a user, and the limits on it until then.
//!
//! While the default user needs no password, every new client is that user. Otherwise a client has no user until it has
//! authenticated.

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_config::acl::PasswordHash;
use seawall_config::acl::log::{Event, Reason};

use super::shared::logins::may_still_arrive;
use crate::clients::client::{Closing, SessionHandle, User};
use crate::clients::session::Session;
use crate::host::contract;
use crate::observability::audit::logins::Login;
use crate::{Call, Engine, Failure};

/// The delay after a wrong password doubles with each one on a connection, this often.
const DOUBLINGS_MAX: u8 = 5;

impl Call<'_> {
    /// Lets loaded modules check a password. `None` if they leave that to [`Call::log_in`].
    #[doc(hidden)]
    pub fn log_in_by_module(&mut self, user: &[u8], password: &[u8]) -> Option<contract::Login> {
        self.engine
            .hosting
            .host()
            .filter(|_| !self.engine.has_guessed_enough(self.client))?
            .log_in(self, user, password)
    }

    /// [`Engine::note_wrong_password`] without an entry in ACL LOG, which the module makes.
    #[doc(hidden)]
    pub fn note_refusal_by_module(&mut self, user: &[u8]) -> Duration {
        note_failure(self.engine, Login { client: self.client, way: "module", user, now: self.now })
    }

    /// Tells loaded modules that a user which they may have given to the client has been replaced.
    #[doc(hidden)]
    pub fn note_user_change(&mut self) {
        let id = self.session().id;
        self.engine.hosting.host().into_iter().for_each(|host| host.on_user_change(self.engine, id));
    }

    /// [`Engine::authenticate`] for AUTH and HELLO. Fails if the user may still come with the data.
    #[doc(hidden)]
    pub fn log_in(&mut self, user: &[u8], password: &[u8]) -> Result<bool, Failure> {
        let login = Login {
            client: self.client,
            way: self.engine.table.row(self.command).command.name,
            user,
            now: self.now,
        };
        if may_still_arrive(self.engine, user) {
            login.record_failure(self.engine, "LOADING");
            return Err(Failure::LOADING);
        }
        let fits = self.engine.authenticate(self.client, user, password);
        if fits {
            login.record_success(self.engine);
            self.note_user_change();
        }
        Ok(fits)
    }
}

/// Returns how long the error has to wait.
fn note_failure(engine: &mut Engine, login: Login<'_>) -> Duration {
    login.record_failure(engine, "WRONGPASS");
    let is_enough = engine.has_guessed_enough(login.client);
    let count = &mut engine.sessions[login.client].wrong_passwords;
    let doublings = std::mem::replace(count, DOUBLINGS_MAX.min(*count + 1));
    Duration::from_millis(if is_enough { 0 } else { engine.config.auth_failure_delay_ms << doublings })
}

impl Engine {
    /// The user of a new client. `None` if it has to authenticate first.
    pub fn initial_user(&self) -> Option<User> {
        self.accounts.is_open().then_some(User::Default)
    }

    /// Whether a client has to authenticate before it may do anything else.
    #[inline]
    pub fn must_authenticate(&self, session: &Session) -> bool {
        session.user.is_none() && !self.accounts.is_open()
    }

    /// Makes the client this user if the password fits. False if the client stays what it was.
    pub fn authenticate(&mut self, client: SessionHandle, name: &[u8], password: &[u8]) -> bool {
        if self.has_guessed_enough(client) {
            return false;
        }
        // Also for an unknown name, so that the time does not tell which names exist.
        let given = std::hint::black_box(PasswordHash::of(password));
        let Some(user) = self.accounts.find(name).filter(|user| self.accounts[*user].accepts(Some(given)))
        else {
            return false;
        };
        self.sessions[client].user = Some(user);
        self.sessions[client].forwarded.iter_mut().for_each(|link| link.on_login(self.nesting > 0));
        self.shared_users.on_login(self.group.as_deref(), (client, self.sessions[client].id), Some(given));
        true
    }

    /// The delays of a transaction add up, and its client cannot be closed meanwhile. So there they end at some point, and
    /// from then on no password fits.
    fn has_guessed_enough(&self, client: SessionHandle) -> bool {
        self.nesting > 0
            && self.sessions[client].wrong_passwords == DOUBLINGS_MAX
            && self.config.auth_failure_delay_ms > 0
    }

    fn enabled(&self, name: &[u8]) -> Option<User> {
        self.accounts.find(name).filter(|user| self.accounts[*user].rules.is_on)
    }

    /// Logs that `command` has failed to make a client this user. Returns how long its error has to wait.
    pub fn note_wrong_password(
        &mut self,
        client: SessionHandle,
        command: &[u8],
        name: &[u8],
        now: Now,
    ) -> Duration {
        let context = if self.nesting > 0 { "multi" } else { "toplevel" };
        self.log_denial(client, Event::new(Reason::Auth, context, command, name), now);
        note_failure(
            self,
            Login { client, way: &String::from_utf8_lossy(command).to_lowercase(), user: name, now },
        )
    }

    /// Makes a new client the first enabled user among the names in its certificate (`tls-auth-clients-user`).
    pub fn authenticate_certified(&mut self, client: SessionHandle, names: &[Vec<u8>], now: Now) {
        let login = |user| Login { client, way: "certificate", user, now };
        if let Some(name) = names.iter().find(|name| self.enabled(name).is_some()) {
            self.sessions[client].user = self.enabled(name);
            self.shared_users.on_login(self.group.as_deref(), (client, self.sessions[client].id), None);
            login(name).record_success(self);
        } else if let Some(name) = names.iter().find(|name| may_still_arrive(self, name)) {
            self.shared_users.early_certificates.insert(client, (self.sessions[client].id, names.to_vec()));
            login(name).record_failure(self, "LOADING");
        } else if let Some(name) = names.first() {
            self.log_denial(client, Event::new(Reason::Certificate, "toplevel", b"", name), now);
            login(name).record_failure(self, "WRONGPASS");
        }
    }

    /// Closes clients that have not authenticated within `auth-timeout`.
    pub fn close_unauthenticated(&mut self, now: Monotonic) {
        let limit = Duration::from_secs(self.config.auth_timeout_seconds.into());
        if self.accounts.is_open() {
            self.accounts.open_at = now;
        }
        if limit.is_zero() || now - self.accounts.open_at <= limit {
            return;
        }
        let is_late = |session: &Session| session.user.is_none() && now - session.reset_at > limit;
        let late: Vec<_> =
            self.sessions.iter().filter(|(_, session)| is_late(session)).map(|(c, _)| c).collect();
        late.into_iter().for_each(|client| self.close_session(client, Closing::Now));
    }
}
