//! Tells a server which primary to follow, or to be one.
//!
//! The commands go in one transaction, so that clients are closed exactly when the role changes. If a server
//! refuses the transaction, it gets SLAVEOF alone: two primaries are worse than clients that notice late.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::link::{Question, ServerId, Step};
use super::server::Server;
use super::stage::{Failover, Stage};

/// After an order, a server gets this long to show the effect.
pub const ORDER_LASTS: Duration = Duration::from_secs(5);

impl Group {
    /// Tells a server to follow this primary, or to be one. False if there is no connection to it.
    pub(super) fn tell_to_follow(
        &mut self,
        context: &mut Context,
        id: ServerId,
        primary: Option<Address>,
        now: Monotonic,
    ) -> bool {
        debug_assert!(primary.is_none() || id != self.primary, "the primary is never told to follow");
        let is_own =
            |server: &Server| primary.as_ref().is_some_and(|primary| primary.is_same(&server.address));
        if self.servers.get(&id).is_none_or(|server| server.is_foreign(now) || is_own(server)) {
            return false;
        }
        let slaveof = self.slaveof(context, primary.as_ref());
        let client = self.command("CLIENT");
        let kill =
            |kind: &str| vec![client.clone(), b"KILL".to_vec(), b"TYPE".to_vec(), kind.as_bytes().to_vec()];
        let mut queued = vec![vec![self.command("MULTI")], slaveof];
        let Some(server) = self.servers.get_mut(&id).filter(|server| server.contact.link.is_open()) else {
            return false;
        };
        let has_file = server.info.has_config_file;
        if has_file {
            queued.push(vec![
                self.options.renames.get("config").cloned().unwrap_or(b"CONFIG".to_vec()),
                b"REWRITE".to_vec(),
            ]);
        }
        queued.extend([kill("normal"), kill("pubsub")]);
        if server.paused_until.take().is_some() {
            queued.push(vec![client.clone(), b"UNPAUSE".to_vec()]);
        }
        let exec = self.options.renames.get("exec").cloned().unwrap_or(b"EXEC".to_vec());
        let link = &mut server.contact.link;
        for words in &queued {
            link.ask(&mut context.out, words, Question::Follow(Step::Queued));
        }
        link.ask(&mut context.out, &[exec], Question::Follow(Step::Exec));
        server.told = Some(primary);
        server.told_at = Some(now);
        server.asked_at = None;
        self.ask_info(context, id, context.periods.info, now);
        true
    }

    fn slaveof(&self, context: &Context, primary: Option<&Address>) -> Vec<Vec<u8>> {
        let [host, port] = match primary {
            None => ["NO".to_owned(), "ONE".to_owned()],
            Some(address) => [address.shown(context.settings.announce_hostnames), address.port.to_string()],
        };
        vec![self.command("SLAVEOF"), host.into_bytes(), port.into_bytes()]
    }

    /// The reply to a step of [`Group::tell_to_follow`].
    pub(super) fn on_follow_reply(
        &mut self,
        context: &mut Context,
        id: ServerId,
        step: Step,
        reply: &Value,
        now: Monotonic,
    ) {
        let Some(server) = self.servers.get_mut(&id).filter(|_| !context.faults.ignores_replies) else {
            return;
        };
        let refusal = match (step, reply) {
            (Step::Queued, _) => return,
            (Step::Exec, Value::Array(replies)) => replies.first().and_then(Value::as_error),
            (_, reply) => reply.as_error(),
        };
        let Some(refusal) = refusal.map(|text| String::from_utf8_lossy(text).into_owned()) else {
            let is_promotion = matches!(server.told.take(), Some(None));
            if is_promotion && matches!(&self.failover, Some(Failover { stage: Stage::Promotion { .. }, .. }))
            {
                self.explain_answer(context, id, None, now);
            }
            return;
        };
        let told = server.told.take();
        self.tell(context, Level::Warning, "-slaveof-refused", Subject::Server(id), &refusal);
        self.explain_answer(context, id, Some(&refusal), now);
        sometimes!("sentinel: server refuses a new role");
        let (Step::Exec, Some(primary)) = (step, told) else { return };
        let slaveof = self.slaveof(context, primary.as_ref());
        if let Some(server) = self.servers.get_mut(&id) {
            server.contact.link.ask(&mut context.out, &slaveof, Question::Follow(Step::Alone));
            server.asked_at = None;
        }
        self.ask_info(context, id, context.periods.info, now);
    }
}
