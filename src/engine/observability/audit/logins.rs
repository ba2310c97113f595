//! The records of logins, and of requests that were denied.

use std::net::IpAddr;

use seawall_base::address::Address;
use seawall_base::time::Now;
use seawall_config::acl::PasswordHash;
use seawall_config::acl::log::Reason;

use super::arguments::REDACTED;
use super::commands::{Audited, is_configured};
use super::events::{Context, Event};
use super::merging::Source;
use super::text::{self, Subject};
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::observability::identity::address_text;

/// An attempt to become a user.
pub(crate) struct Login<'a> {
    pub client: SessionHandle,
    /// `auth`, `hello`, `certificate`, `module` or `http`.
    pub way: &'a str,
    pub user: &'a [u8],
    pub now: Now,
}

impl Login<'_> {
    pub fn record_success(&self, engine: &mut Engine) {
        if engine.audit.is_some() && is_configured(engine, Event::Login) {
            let fields = self.fields(engine, Event::Login, "ok");
            engine.audit.iter_mut().for_each(|audit| audit.add(Event::Login, &fields, self.now.wall));
        }
    }

    /// ACL LOG gets failed logins too. So they count as denied if logins are not recorded.
    pub fn record_failure(&self, engine: &mut Engine, code: &str) {
        let event = [Event::Login, Event::Denied].into_iter().find(|event| is_configured(engine, *event));
        let Some((event, mut audit)) = event.and_then(|event| Some((event, engine.audit.take()?))) else {
            return;
        };
        let source = Source { address: ip_of(&engine.sessions[self.client].peer), denial: None };
        if let Some(fields) = audit.refusals.admit(source, || self.fields(engine, event, code)) {
            audit.add(event, &fields, self.now.wall);
        }
        engine.audit = Some(audit);
    }

    fn fields(&self, engine: &Engine, event: Event, result: &str) -> Vec<u8> {
        // A person may have swapped the name and the password.
        let is_password = engine.accounts.find(self.user).is_none()
            && engine.accounts.has_password(PasswordHash::of(self.user));
        let (session, mut fields) = (&engine.sessions[self.client], Vec::new());
        let (user, address) = (if is_password { REDACTED } else { self.user }, &address_text(&session.peer));
        Subject { event, user, address, session, context: Context::of(engine), command: self.way }
            .write(&mut fields);
        text::list(&mut fields, "keys", std::iter::empty(), 0);
        text::field(&mut fields, "result", result);
        fields
    }
}

impl Audited<'_> {
    /// `object` is the command, key, channel or database that the user may not use.
    pub fn record_denial(&self, engine: &mut Engine, reason: Reason, object: &[u8]) {
        let is_wanted = engine.audit.is_some() && is_configured(engine, Event::Denied);
        let Some(audit) = engine.audit.as_deref_mut().filter(|_| is_wanted) else { return };
        let (session, command) = (&engine.sessions[self.client], engine.table.row(self.id).command);
        let (event, user) = (Event::Denied, engine.accounts.name_of(self.client, session));
        let fields = || {
            let (address, mut fields) = (&address_text(&session.peer), Vec::new());
            Subject { event, user, address, session, context: self.context, command: command.name }
                .write(&mut fields);
            self.write_details(&mut fields, command, event, true);
            text::field(&mut fields, "reason", reason.name());
            text::field(&mut fields, "object", object);
            text::field(&mut fields, "result", "NOPERM");
            fields
        };
        let source =
            Source { address: ip_of(&session.peer), denial: Some((user.to_vec(), self.id, reason.name())) };
        if let Some(fields) = audit.refusals.admit(source, fields) {
            audit.add(event, &fields, self.time);
        }
    }
}

fn ip_of(peer: &Address) -> Option<IpAddr> {
    if let Address::Ip(peer) = peer { Some(peer.ip()) } else { None }
}
