//! What a sentinel does all the time: it keeps connections, and sends PING, INFO and hello messages.

use std::time::Duration;

use seawall_base::buggify;
use seawall_base::time::Monotonic;

use super::contact::{Contact, PENDING_MAX, Target};
use super::context::Context;
use super::group::Group;
use super::hello::{HELLO_CHANNEL, Hello, LIBRARY_NAME};
use super::info::Role;
use super::link::{Owner, Question, ServerId};
use super::stage::{Failover, Stage};

/// The time between two INFO requests while a server's state is about to change.
const INFO_PERIOD_MIN: Duration = Duration::from_secs(1);
/// Within this time after a primary's start, replicas may begin to refuse it because it has lost its data.
const REFUSAL_BEGINS_WITHIN: Duration = Duration::from_secs(10);

impl Group {
    /// Whether nothing has to be done soon.
    pub(super) fn is_calm(&self) -> bool {
        self.failover.is_none() && self.primary().down_since.is_none()
    }

    /// Keeps the connections to all servers, and sends what is due.
    pub(super) fn keep_connections(&mut self, context: &mut Context, now: Monotonic) {
        let ping = self.command("PING");
        let ids: Vec<ServerId> = self.servers.keys().copied().collect();
        for id in ids {
            let owner = Owner::Server(self.name.clone(), id);
            let hellos = Owner::Hellos(self.name.clone(), id);
            let Some(server) = self.servers.get_mut(&id) else { continue };
            let target =
                Target { address: &server.address, owner, ping: &ping, down_after: self.options.down_after };
            server.contact.keep_alive(&mut context.out, target, &context.periods, now);
            let is_old = server.hellos.age(now).is_some_and(|age| age > context.periods.min_link_reconnect);
            if is_old && now - server.heard_at > 3 * context.periods.publish
                || buggify!("sentinel: drops a link for hello messages")
            {
                // Our own messages should arrive here, too.
                server.hellos.close(&mut context.out);
            }
            server.hellos.keep(&mut context.out, &server.address, hellos, context.periods.ping, now);
            self.ask_info(context, id, self.info_period(context, id, now), now);
            self.publish(context, id, now);
        }
    }

    /// Whether the primary has just restarted, so that it is not known yet if it has lost its data.
    pub(super) fn may_soon_be_refused(&self, now: Monotonic) -> bool {
        self.primary().restarted_at.is_some_and(|at| now - at < REFUSAL_BEGINS_WITHIN)
    }

    /// How often a server is asked for INFO. More often while its state is about to change.
    fn info_period(&self, context: &Context, id: ServerId, now: Monotonic) -> Duration {
        let is_replica = id != self.primary;
        let server = &self.servers[&id];
        let is_changing = self.down_since.is_some()
            || self.failover.is_some()
            || self.is_primary_refused()
            || self.may_soon_be_refused(now)
            || is_replica && (!server.is_linked() || server.info.role == Role::Primary);
        if is_replica && is_changing {
            INFO_PERIOD_MIN.min(context.periods.info)
        } else {
            context.periods.info
        }
    }

    /// Sends INFO if the last one was sent longer than `period` ago.
    pub(super) fn ask_info(&mut self, context: &mut Context, id: ServerId, period: Duration, now: Monotonic) {
        if self.servers.get(&id).and_then(|server| server.asked_at).is_some_and(|asked| now - asked < period)
        {
            return;
        }
        let word = self.command("INFO");
        let Some(server) = self.servers.get_mut(&id) else { return };
        let link = &mut server.contact.link;
        if link.pending() < PENDING_MAX && link.ask(&mut context.out, &[word], Question::Info) {
            server.asked_at = Some(now);
        }
    }

    /// Sends a hello message through a server if it is time. It waits while it would tell of a configuration
    /// that is not on disk.
    fn publish(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        let Some(server) = self.servers.get(&id) else { return };
        // Together with a PING it costs both sides little. So it leaves earlier with one, or later.
        let period = context.periods.publish;
        let shift = period.min(context.periods.ping) / 2;
        let is_pinged = server.contact.pulse.pinged_at == Some(now);
        let least = if is_pinged { period.saturating_sub(shift) } else { period + shift };
        let is_due = server.published_at.is_none_or(|at| now - at >= least);
        if !is_due || !context.saves.is_settled(self.announced_after) {
            return;
        }
        // A paused primary would hold it, and FAILOVER ABORT behind it.
        let is_requested = |failover: &Failover| {
            failover.request.is_some() && matches!(failover.stage, Stage::Selection | Stage::Handover { .. })
        };
        if server.is_paused(now) || id == self.primary && self.failover.as_ref().is_some_and(is_requested) {
            return;
        }
        let Some(ip) = self.servers[&id].contact.link.local_ip else { return };
        let words = [self.command("PUBLISH"), HELLO_CHANNEL.to_vec(), self.hello(context, &ip.to_string())];
        let Some(server) = self.servers.get_mut(&id) else { return };
        let link = &mut server.contact.link;
        if link.pending() < PENDING_MAX && link.ask(&mut context.out, &words, Question::Hello) {
            server.published_at = Some(now);
        }
    }

    /// The hello message of this sentinel for this group. `ip` is its own address on the connection.
    pub(super) fn hello(&self, context: &Context, ip: &str) -> Vec<u8> {
        let hello = Hello {
            address: context.own_address(ip),
            id: context.id.clone(),
            epoch: context.epoch(),
            group: self.name.to_string(),
            primary: self.primary().address.clone(),
            config_epoch: self.config_epoch,
        };
        hello.text(context.settings.announce_hostnames).into_bytes()
    }

    /// Sends hello messages through all servers, and to all sentinels, as soon as possible.
    pub(super) fn publish_soon(&mut self, context: &mut Context, now: Monotonic) {
        self.servers.values_mut().for_each(|server| server.published_at = None);
        self.announced_at = None;
        context.wake(now);
    }

    /// Sends hello messages to the other sentinels themselves if it is time.
    pub(super) fn publish_to_peers(&mut self, context: &mut Context, now: Monotonic) {
        let is_due = self.announced_at.is_none_or(|at| now - at >= context.periods.publish);
        if !is_due || !context.saves.is_settled(self.announced_after) {
            return;
        }
        self.announced_at = Some(now);
        for id in self.members.keys() {
            let ip = context.peers.get(id).and_then(|peer| peer.contact.link.local_ip);
            let Some(ip) = ip else { continue };
            let words = [b"PUBLISH".to_vec(), HELLO_CHANNEL.to_vec(), self.hello(context, &ip.to_string())];
            let Some(peer) = context.peers.get_mut(id) else { continue };
            if peer.contact.link.pending() < PENDING_MAX {
                peer.contact.link.ask(&mut context.out, &words, Question::Hello);
            }
        }
    }

    /// The first requests on a new connection to a server.
    pub(super) fn greet(&mut self, context: &mut Context, id: ServerId, is_for_hellos: bool, now: Monotonic) {
        let login = self.command("AUTH");
        let options = &self.options;
        let password = &options.auth_pass;
        let login = match (options.auth_user.as_str(), password.is_empty()) {
            (_, true) => None,
            ("", _) => Some(vec![login, password.clone()]),
            (user, _) => Some(vec![login, user.as_bytes().to_vec(), password.clone()]),
        };
        let purpose = if is_for_hellos { "pubsub" } else { "cmd" };
        let name = format!("sentinel-{}-{purpose}", &context.id[..8.min(context.id.len())]).into_bytes();
        let name = [self.command("CLIENT"), b"SETNAME".to_vec(), name];
        let library = [self.command("CLIENT"), b"SETNAME".to_vec(), LIBRARY_NAME.to_vec()];
        let subscribe = [self.command("SUBSCRIBE"), HELLO_CHANNEL.to_vec()];
        let Some(server) = self.servers.get_mut(&id) else { return };
        let link = if is_for_hellos { &mut server.hellos } else { &mut server.contact.link };
        if let Some(login) = login {
            link.ask(&mut context.out, &login, Question::Login);
        }
        if !is_for_hellos {
            link.ask(&mut context.out, &library, Question::Anything);
        }
        link.ask(&mut context.out, &name, Question::Anything);
        if is_for_hellos {
            link.ask(&mut context.out, &subscribe, Question::Anything);
            server.heard_at = now;
        } else {
            // Its state may have changed while there was no connection.
            server.asked_at = None;
            server.contact.pulse.pinged_at = None;
        }
    }
}

impl Context {
    /// Keeps the connections to the other sentinels, and sends PINGs. `down_after` is the shortest one of all
    /// groups. `own` has the ids that are listed with this sentinel's own address, as in a file that was copied
    /// from another sentinel. They count as down, since their answers would be this sentinel's. So do those
    /// that have lost their address.
    pub(super) fn keep_peer_connections(&mut self, down_after: Duration, own: &[String], now: Monotonic) {
        for (id, peer) in &mut self.peers {
            if own.contains(id) || peer.has_lost_address {
                if peer.contact.link.is_open() {
                    peer.contact.link.close(&mut self.out);
                    peer.contact = Contact::new(now);
                }
                continue;
            }
            let owner = Owner::Peer(id.clone());
            let target = Target { address: &peer.address, owner, ping: b"PING", down_after };
            peer.contact.keep_alive(&mut self.out, target, &self.periods, now);
        }
    }

    /// The first requests on a new connection to another sentinel.
    pub(super) fn greet_peer(&mut self, id: &str) {
        let Some(peer) = self.peers.get_mut(id) else { return };
        let settings = &self.settings;
        let link = &mut peer.contact.link;
        let login = match (settings.sentinel_user.as_str(), settings.sentinel_pass.is_empty()) {
            (_, true) if settings.password.is_empty() => None,
            (_, true) => Some(vec![b"AUTH".to_vec(), settings.password.clone()]),
            ("", _) => Some(vec![b"AUTH".to_vec(), settings.sentinel_pass.clone()]),
            (user, _) => {
                Some(vec![b"AUTH".to_vec(), user.as_bytes().to_vec(), settings.sentinel_pass.clone()])
            }
        };
        if let Some(login) = login {
            link.ask(&mut self.out, &login, Question::Login);
        }
        let name = format!("sentinel-{}-cmd", &self.id[..8.min(self.id.len())]);
        link.ask(&mut self.out, &["CLIENT", "SETNAME", &name], Question::Anything);
        link.ask(&mut self.out, &["SENTINEL", "MYID"], Question::Id);
        peer.contact.pulse.pinged_at = None;
    }
}
