//! Who may see metrics and the status page: a user that may run INFO.

use std::time::Duration;

use seawall_base::address::Address;
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::Now;

use super::gate::Moment;
use crate::clients::client::SessionHandle;
use crate::observability::audit::logins::Login;
use crate::{Engine, Prepared};

/// Why a request is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HttpRefusal {
    /// The password does not fit. The answer has to wait this long.
    WrongPassword(Duration),
    /// The user may not run INFO.
    NotPermitted,
}

impl Engine {
    /// Checks a name and a password that came by HTTP from a peer to a local address. Refusals go to ACL LOG.
    pub fn check_http_user(
        &mut self,
        (peer, local): (Address, Address),
        (name, password): (&[u8], &[u8]),
        now: Now,
    ) -> Result<(), HttpRefusal> {
        let client = self.sessions.open(peer, local, None, now);
        let verdict = match self.authenticate(client, name, password) {
            true => {
                Login { client, way: "http", user: name, now }.record_success(self);
                self.check_info(client, now)
            }
            false => Err(HttpRefusal::WrongPassword(self.note_wrong_password(client, b"HTTP", name, now))),
        };
        self.sessions.close(client);
        verdict
    }

    fn check_info(&mut self, client: SessionHandle, now: Now) -> Result<(), HttpRefusal> {
        let mut info = OwnedRequest::with_capacity(1, 4);
        info.push(b"info");
        let id = self.table.find_original(b"info").ok_or(HttpRefusal::NotPermitted)?;
        if self.denial(self.sessions[client].shown_user(), client, id, info.request()).is_none() {
            return Ok(());
        }
        self.deny(client, (info.request(), Prepared { command: Some(id), key: None }), Moment::Arrival, now);
        Err(HttpRefusal::NotPermitted)
    }
}
