//! The sentinel itself: all its groups, and the inputs that it gets.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::process::Ended;
use seawall_base::protocol::client::Value;
use seawall_base::time::{Monotonic, UnixTime};

use super::contact::Contact;
use super::context::Context;
use super::effects::Effect;
use super::events::Level;
use super::faults::SentinelFaults;
use super::group::Group;
use super::hello::{Hello, REFUSAL, SHUTDOWN};
use super::link::{ConnectionId, Owner, ServerId};
use super::scripts::Action;
use super::settings::Settings;
use super::tilt::{Clock, Transition};

/// A sentinel. Inputs change it and leave [effects](Sentinel::take_effects) for the node.
#[derive(Debug)]
pub struct Sentinel {
    /// What all groups share.
    pub(super) context: Context,
    /// The groups by name.
    pub(super) groups: BTreeMap<Rc<str>, Group>,
    clock: Clock,
}

impl Sentinel {
    /// A sentinel that watches nothing yet. `id` has 40 hexadecimal digits.
    pub fn new(id: String, settings: Settings, seed: u64, now: Monotonic) -> Sentinel {
        let mut clock = Clock::new(now);
        let context = Context::new(id, settings, seed, clock.read(now));
        Sentinel { context, groups: BTreeMap::new(), clock }
    }

    /// Injects bugs. Only tests do.
    pub fn set_faults(&mut self, faults: SentinelFaults) {
        self.context.faults = faults;
    }

    /// Sets the function that says whether there is a program at a path. Nothing here reads files.
    pub fn set_executable_check(&mut self, is_executable: fn(&Path) -> bool) {
        self.context.is_executable = is_executable;
    }

    /// Sets the wall clock for the next input. Only reports show it; no decision depends on it.
    pub fn set_wall_clock(&mut self, wall: UnixTime) {
        self.context.wall = wall;
    }

    /// The time that counts here: it stands still while the sentinel is stopped.
    pub fn time(&mut self, now: Monotonic) -> Monotonic {
        self.clock.read(now)
    }

    /// What the node has to do now, in this order.
    pub fn take_effects(&mut self) -> Vec<Effect> {
        if self.context.saves.begin() {
            self.context.out.effects.push(Effect::Save);
        }
        std::mem::take(&mut self.context.out.effects)
    }

    /// When [`Sentinel::tick`] must be called next.
    pub fn next_tick(&self) -> Monotonic {
        self.clock.node_time(self.context.next_tick())
    }

    /// Does what is due at this time.
    pub fn tick(&mut self, now: Monotonic) {
        let now = self.update_tilt(now);
        let context = &mut self.context;
        context.begin_tick(self.groups.values().all(Group::is_calm), now);
        for group in self.groups.values_mut() {
            group.keep_connections(context, now);
            group.publish_to_peers(context, now);
            group.update_careful_start(context, now);
            group.check_down(context, now);
            group.update_fence(context, now);
            group.check_risks(context, now);
            group.forget_gone(context, now);
            group.reconcile(context, now);
            group.explain_inaction(context, now);
        }
        let down_after = self.groups.values().map(|group| group.options.down_after).min();
        let own: Vec<String> = context
            .peers
            .keys()
            .filter(|id| self.groups.values().any(|group| group.has_own_address(context, id)))
            .cloned()
            .collect();
        context.keep_peer_connections(down_after.unwrap_or(Duration::MAX), &own, now);
        self.run_scripts(now);
        self.drop_replaced();
        if self.context.saves.retry(now) {
            self.context.out.effects.push(Effect::Save);
        }
        self.check_invariants();
    }

    /// Begins or ends TILT mode. Returns the time that counts.
    fn update_tilt(&mut self, now: Monotonic) -> Monotonic {
        let watched = self.clock.read(now);
        let trigger = self.context.periods.tilt_trigger;
        let period = self.context.periods.tilt;
        let transition = self.context.tilt.tick(now, watched, trigger);
        if transition == Transition::Begun {
            self.context.tell(Level::Warning, "+tilt", "#tilt mode entered");
        }
        if transition != Transition::None {
            self.contacts().for_each(|contact| contact.pulse.pinged_at = None);
        }
        let mut tilt = std::mem::take(&mut self.context.tilt);
        if tilt.end(now, period, |late| self.contacts().all(|contact| contact.is_read_until(late, watched))) {
            self.context.tell(Level::Warning, "-tilt", "#tilt mode exited");
        }
        self.context.tilt = tilt;
        watched
    }

    /// The command connections to all servers and sentinels.
    fn contacts(&mut self) -> impl Iterator<Item = &mut Contact> {
        let servers = self.groups.values_mut().flat_map(|group| group.servers.values_mut());
        let peers = self.context.peers.values_mut().map(|peer| &mut peer.contact);
        servers.map(|server| &mut server.contact).chain(peers)
    }

    /// Starts scripts that wait, and ends those that take too long.
    fn run_scripts(&mut self, now: Monotonic) {
        let context = &mut self.context;
        for action in context.scripts.tick(&context.periods, now) {
            match action {
                Action::Run(script) => context.out.effects.push(Effect::Run(script)),
                Action::Kill(number) => {
                    let path = context.scripts.path(number);
                    let process = context.scripts.process(number);
                    context.tell(Level::Warning, "-script-timeout", format!("{path} {process}"));
                    context.out.effects.push(Effect::Kill(number));
                }
            }
        }
    }

    /// A connection is open. `local` is the address of this end, `remote` that of the other.
    pub fn opened(&mut self, connection: ConnectionId, local: IpAddr, remote: IpAddr, now: Monotonic) {
        let now = self.clock.read(now);
        let context = &mut self.context;
        match context.out.owner(connection) {
            None => {}
            Some(Owner::Peer(id)) => {
                if let Some(peer) = context.peers.get_mut(&id) {
                    peer.address.resolved(remote);
                    peer.contact.link.opened(Some(local), now);
                }
                context.greet_peer(&id);
            }
            Some(owner @ (Owner::Server(..) | Owner::Hellos(..))) => {
                let is_for_hellos = matches!(owner, Owner::Hellos(..));
                let (Owner::Server(name, id) | Owner::Hellos(name, id)) = owner else { return };
                let Some(group) = self.groups.get_mut(&name) else { return };
                let Some(server) = group.servers.get_mut(&id) else { return };
                let known_ip = server.address.ip;
                if !context.faults.compares_text {
                    server.address.resolved(remote);
                }
                let has_moved = known_ip.is_some() && known_ip != server.address.ip;
                let link = if is_for_hellos { &mut server.hellos } else { &mut server.contact.link };
                link.opened(Some(local), now);
                group.forget_outdated_ips(context, id, has_moved, now);
                group.merge(context, id);
                group.greet(context, id, is_for_hellos, now);
                group.check_invariants(context);
            }
        }
        context.wake(now);
    }

    /// A connection has ended or could not be opened.
    pub fn closed(&mut self, connection: ConnectionId, reason: &io::Error, now: Monotonic) {
        let now = self.clock.read(now);
        let context = &mut self.context;
        match context.out.owner(connection) {
            None => {}
            Some(Owner::Peer(id)) => {
                if let Some(peer) = context.peers.get_mut(&id) {
                    peer.contact.ended(&mut context.out, reason, now);
                }
            }
            Some(Owner::Server(name, id)) => {
                if let Some(server) = self.groups.get_mut(&name).and_then(|group| group.servers.get_mut(&id))
                {
                    server.contact.ended(&mut context.out, reason, now);
                }
            }
            Some(Owner::Hellos(name, id)) => {
                if let Some(server) = self.groups.get_mut(&name).and_then(|group| group.servers.get_mut(&id))
                {
                    server.hellos.ended(&mut context.out, reason);
                }
            }
        }
    }

    /// A reply or a message has arrived.
    pub fn received(&mut self, connection: ConnectionId, value: Value, now: Monotonic) {
        let now = self.clock.read(now);
        match self.context.out.owner(connection) {
            None => {}
            Some(Owner::Peer(id)) => self.on_peer_reply(&id, value, now),
            Some(Owner::Server(name, id)) => {
                if let Some(group) = self.groups.get_mut(&name) {
                    group.on_reply(&mut self.context, id, value, now);
                    group.check_invariants(&self.context);
                }
            }
            Some(Owner::Hellos(name, id)) => self.on_subscription(&name, id, &value, now),
        }
        self.drop_replaced();
    }

    /// Something has arrived on the connection on which a server passes hello messages on.
    fn on_subscription(&mut self, name: &str, id: ServerId, value: &Value, now: Monotonic) {
        let server = self.groups.get_mut(name).and_then(|group| group.servers.get_mut(&id));
        let (Some(server), Some([kind, _, message])) = (server, value.as_values()) else { return };
        if kind.as_bytes() != Some(b"message") {
            return;
        }
        server.heard_at = now;
        let message = message.as_bytes().unwrap_or_default();
        let is_foreign = Hello::parse(message)
            .is_some_and(|hello| hello.group != name && hello.primary.is_same(&server.address));
        if is_foreign {
            server.foreign_at = Some(now);
        }
        if message == SHUTDOWN || message == REFUSAL {
            // Any client could have sent it. INFO shows whether it is true.
            server.asked_at = None;
        }
        self.dispatch_hello(message, now);
    }

    /// A hello message has arrived, through a server or from a sentinel itself.
    pub fn on_hello(&mut self, message: &[u8], now: Monotonic) {
        let now = self.clock.read(now);
        self.dispatch_hello(message, now);
        self.drop_replaced();
    }

    fn dispatch_hello(&mut self, message: &[u8], now: Monotonic) {
        let Some(hello) = Hello::parse(message) else { return };
        let Some(group) = self.groups.get_mut(hello.group.as_str()) else { return };
        if !self.context.is_plausible(hello.epoch.max(hello.config_epoch)) {
            return;
        }
        if hello.id == self.context.id {
            group.on_own_id(&self.context, &hello.address, now);
        } else {
            group.on_hello(&mut self.context, &hello, now);
            group.check_invariants(&self.context);
        }
    }

    /// The save that [`Effect::Save`] has asked for has ended. An error says why it failed.
    pub fn saved(&mut self, result: Result<(), String>, now: Monotonic) {
        let now = self.clock.read(now);
        let context = &mut self.context;
        let before = context.saves.failure.clone();
        context.saves.end(result, now);
        match (&before, context.saves.failure.clone()) {
            (None, Some(reason)) => {
                context.tell(Level::Warning, "-save", format!("cannot save the state: {reason}"))
            }
            (Some(_), None) => context.tell(Level::Warning, "+save", "the state can be saved again"),
            _ => {}
        }
        for group in self.groups.values_mut() {
            if group.announced_at.is_none() {
                // Scripts stop this sentinel as soon as it names the new primary, so this cannot wait for a
                // tick.
                group.publish_to_peers(context, now);
            }
            group.reconcile(context, now);
            group.check_invariants(context);
        }
    }

    /// A script has been started as this process.
    pub fn script_started(&mut self, number: u64, process: u32) {
        self.context.scripts.started(number, process);
    }

    /// A script has ended.
    pub fn script_ended(&mut self, number: u64, how: Ended, now: Monotonic) {
        let now = self.clock.read(now);
        let context = &mut self.context;
        let path = context.scripts.path(number);
        if context.scripts.ended(number, how, context.periods.script_retry_delay, now) {
            let (status, signal) = match how {
                Ended::Status(status) => (status, 0),
                Ended::Signal(signal) => (0, signal),
            };
            context.tell(Level::Warning, "-script-error", format!("{path} {signal} {status}"));
        }
    }

    /// Forgets sentinels whose address a new one has now.
    fn drop_replaced(&mut self) {
        for id in std::mem::take(&mut self.context.replaced) {
            self.groups.values_mut().for_each(|group| drop(group.members.remove(&id)));
            self.context.drop_peer(&id);
        }
    }
}

impl Group {
    /// Does what the present state asks for, unless the sentinel does not trust what it sees.
    pub(super) fn reconcile(&mut self, context: &mut Context, now: Monotonic) {
        if !context.tilt.is_on() {
            self.advance_failover(context, now);
            self.repair(context, now);
        }
    }
}
