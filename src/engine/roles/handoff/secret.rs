//! The login of a Redis that imports slots. Its password comes from the bus, where any node can choose one. So it is
//! refused unless the operator allows it, and it makes the client no user: the node takes the connection.

use seawall_config::acl::PasswordHash;

use crate::clients::session::SessionHandle;
use crate::observability::audit::logins::Login;
use crate::{Call, Engine, Failure, Flow};

const NOT_ACCEPTED: Failure =
    Failure::fixed("WRONGPASS the internal secret needs 'cluster-accept-internal-secret yes'");
const WRONG: Failure = Failure::fixed("WRONGPASS invalid internal password");

#[doc(hidden)]
impl Call<'_> {
    /// `AUTH "internal connection" secret`
    pub fn authenticate_internal(&mut self, secret: &[u8]) -> Result<(), Failure> {
        if !self.engine.config.slot_migration().accepts_internal_secret {
            return Err(NOT_ACCEPTED);
        } else if !self.may_block() || !self.engine.is_internal_secret(secret) {
            return Err(WRONG);
        }
        self.engine.handoff.internal.insert(self.engine.sessions[self.client].id);
        Login { client: self.client, way: "auth", user: self.arg(1), now: self.now }
            .record_success(self.engine);
        self.reply.ok();
        self.then(Flow::Replica);
        Ok(())
    }
}

#[doc(hidden)]
impl Engine {
    /// Hashes are compared, so that the time tells nothing about a secret.
    fn is_internal_secret(&self, secret: &[u8]) -> bool {
        let (given, members) =
            (PasswordHash::of(secret), self.cluster.iter().flat_map(|cluster| cluster.members()));
        members.filter_map(|member| member.internal_secret()).any(|known| PasswordHash::of(known) == given)
    }

    /// Whether a client has just logged in with the internal secret.
    pub fn take_internal_login(&mut self, client: SessionHandle) -> bool {
        self.handoff.internal.remove(&self.sessions[client].id)
    }
}
