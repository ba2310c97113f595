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
use super::group::{Answer, Group, Subject, Vote};
use super::hello::{Hello, SHUTDOWN};
use super::link::{ConnectionId, Owner, Question, ServerId};
use super::scripts::Action;
use super::settings::Settings;
use super::tilt::{Clock, Turn};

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
        let now = self.note_stops(now);
        let context = &mut self.context;
        context.begin_tick(self.groups.values().all(Group::is_calm), now);
        for group in self.groups.values_mut() {
            group.tend(context, now);
            group.publish_to_peers(context, now);
            group.listen(context, now);
            group.judge(context, now);
            group.guard(context, now);
            group.warn(context, now);
            group.forget_gone(context, now);
            group.act(context, now);
            group.explain_inaction(context, now);
        }
        let down_after = self.groups.values().map(|group| group.options.down_after).min();
        context.tend_peers(down_after.unwrap_or(Duration::MAX), now);
        self.tend_scripts(now);
        self.drop_replaced();
        if self.context.saves.retry(now) {
            self.context.out.effects.push(Effect::Save);
        }
    }

    /// Begins or ends TILT mode. Returns the time that counts.
    fn note_stops(&mut self, now: Monotonic) -> Monotonic {
        let watched = self.clock.read(now);
        let (trigger, period) = (self.context.periods.tilt_trigger, self.context.periods.tilt);
        let turn = self.context.tilt.tick(now, watched, trigger);
        if turn == Turn::Begun {
            self.context.tell(Level::Warning, "+tilt", "#tilt mode entered");
        }
        if turn != Turn::None {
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
    fn tend_scripts(&mut self, now: Monotonic) {
        let context = &mut self.context;
        for action in context.scripts.tick(&context.periods, now) {
            match action {
                Action::Run(script) => context.out.effects.push(Effect::Run(script)),
                Action::Kill(number) => {
                    let (path, process) = context.scripts.describe(number);
                    context.tell(Level::Warning, "-script-timeout", format!("{path} {process}"));
                    context.out.effects.push(Effect::Kill(number));
                }
            }
        }
    }

    /// A connection is open. `local` is the address of this end, `remote` that of the other.
    pub fn opened(&mut self, connection: ConnectionId, local: IpAddr, remote: IpAddr, now: Monotonic) {
        let (now, context) = (self.clock.read(now), &mut self.context);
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
                if !context.faults.compares_text {
                    server.address.resolved(remote);
                }
                let link = if is_for_hellos { &mut server.hellos } else { &mut server.contact.link };
                link.opened(Some(local), now);
                group.merge(context, id);
                group.greet(context, id, is_for_hellos, now);
            }
        }
        context.wake(now);
    }

    /// A connection has ended or could not be opened.
    pub fn closed(&mut self, connection: ConnectionId, reason: &io::Error, now: Monotonic) {
        let (now, context) = (self.clock.read(now), &mut self.context);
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
            Some(Owner::Peer(id)) => self.take_peer_reply(&id, value, now),
            Some(Owner::Server(name, id)) => {
                if let Some(group) = self.groups.get_mut(&name) {
                    group.take_reply(&mut self.context, id, value, now);
                }
            }
            Some(Owner::Hellos(name, id)) => {
                let server = self.groups.get_mut(&name).and_then(|group| group.servers.get_mut(&id));
                if let (Some(server), Some([kind, _, message])) = (server, value.as_values())
                    && kind.as_bytes() == Some(b"message")
                {
                    server.heard_at = now;
                    let message = message.as_bytes().unwrap_or_default();
                    let is_foreign = Hello::parse(message)
                        .is_some_and(|hello| hello.group != *name && hello.primary.is_same(&server.address));
                    if is_foreign {
                        server.foreign_at = Some(now);
                    }
                    if message == SHUTDOWN {
                        // Any client could have sent it. INFO shows whether it is true.
                        server.asked_at = None;
                    }
                    self.hear(message, now);
                }
            }
        }
        self.drop_replaced();
    }

    /// A hello message has arrived, through a server or from a sentinel itself.
    pub fn on_hello(&mut self, message: &[u8], now: Monotonic) {
        let now = self.clock.read(now);
        self.hear(message, now);
        self.drop_replaced();
    }

    fn hear(&mut self, message: &[u8], now: Monotonic) {
        let Some(hello) = Hello::parse(message) else { return };
        let Some(group) = self.groups.get_mut(hello.group.as_str()) else { return };
        if !self.context.is_plausible(hello.epoch.max(hello.config_epoch)) {
            return;
        }
        if hello.id == self.context.id {
            group.hear_own_id(&self.context, &hello.address, now);
        } else {
            group.on_hello(&mut self.context, &hello, now);
        }
    }

    fn take_peer_reply(&mut self, id: &str, value: Value, now: Monotonic) {
        let Some(peer) = self.context.peers.get_mut(id) else { return };
        let question = peer.contact.link.answered();
        if let Some(Question::Login | Question::Ping(_)) = question
            && let Some(error) = peer.contact.new_refusal(&value)
            && let Some(group) = self.groups.values().find(|group| group.members.contains_key(id))
        {
            group.tell(&mut self.context, Level::Warning, "-auth-refused", Subject::Sentinel(id), &error);
        }
        let Some(peer) = self.context.peers.get_mut(id) else { return };
        match question {
            Some(Question::Ping(sent)) => peer.contact.on_pong(sent, &value, now),
            Some(Question::IsDown(name)) => {
                let answer = answer(&value, now);
                if let (Some(group), Some(answer)) = (self.groups.get_mut(&name), answer) {
                    group.take_answer(&mut self.context, id, answer, now);
                }
            }
            Some(Question::Primary(name, asked)) => {
                if let Some(group) = self.groups.get_mut(&name) {
                    group.take_named_primary(id, &value, asked);
                }
            }
            _ => {}
        }
    }

    /// The save that [`Effect::Save`] has asked for has ended. An error says why it failed.
    pub fn saved(&mut self, result: Result<(), String>, now: Monotonic) {
        let (now, context) = (self.clock.read(now), &mut self.context);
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
                // Scripts stop this sentinel as soon as it names the new primary, so this cannot wait for a tick.
                group.publish_to_peers(context, now);
            }
            group.act(context, now);
        }
    }

    /// A script has been started as this process.
    pub fn script_started(&mut self, number: u64, process: u32) {
        self.context.scripts.started(number, process);
    }

    /// A script has ended.
    pub fn script_ended(&mut self, number: u64, how: Ended, now: Monotonic) {
        let (now, context) = (self.clock.read(now), &mut self.context);
        let (path, _) = context.scripts.describe(number);
        if context.scripts.ended(number, how, context.periods.script_retry_delay, now) {
            let (status, signal) = match how {
                Ended::Status(status) => (status, 0),
                Ended::Signal(signal) => (0, signal),
            };
            context.tell(Level::Warning, "-script-error", format!("{path} {signal} {status}"));
        }
    }

    /// Forgets sentinels whose address another one has now.
    fn drop_replaced(&mut self) {
        for id in std::mem::take(&mut self.context.replaced) {
            self.groups.values_mut().for_each(|group| drop(group.members.remove(&id)));
            self.context.drop_peer(&id);
        }
    }
}

impl Group {
    /// Does what the present state asks for, unless the sentinel does not trust what it sees.
    pub(super) fn act(&mut self, context: &mut Context, now: Monotonic) {
        if context.tilt.is_on() {
            return;
        }
        if self.primary().down_since.is_some() && !self.is_electing() {
            self.ask_sentinels(context, None, now);
        }
        self.consider_failover(context, now);
        self.consider_shutdown(context, now);
        self.continue_failover(context, now);
        self.repair(context, now);
    }

    fn take_reply(&mut self, context: &mut Context, id: ServerId, value: Value, now: Monotonic) {
        let Some(server) = self.servers.get_mut(&id) else { return };
        let question = server.contact.link.answered();
        if let Some(Question::Login | Question::Ping(_)) = question
            && let Some(error) = server.contact.new_refusal(&value)
        {
            self.tell(context, Level::Warning, "-auth-refused", Subject::Server(id), &error);
        }
        let Some(server) = self.servers.get_mut(&id) else { return };
        match question {
            Some(Question::Ping(sent)) => {
                server.contact.on_pong(sent, &value, now);
                server.busy = server.busy.after(&value);
                if value.as_bytes() == Some(b"PONG") {
                    server.rebooting_since = None;
                }
                if server.down_since.is_some() {
                    // It must not be replaced any more.
                    self.judge_server(context, id, now);
                    self.judge_primary(context, now);
                }
            }
            Some(Question::Info) => {
                if let Some(text) = value.as_bytes() {
                    self.take_info(context, id, text.to_vec(), now);
                    self.act(context, now);
                }
            }
            Some(Question::Follow(step)) => self.take_follow_reply(context, id, step, &value, now),
            Some(Question::Pause) => self.take_pause_reply(context, &value),
            Some(Question::Handover) => self.take_handover_reply(context, &value, now),
            _ => {}
        }
    }

    fn take_answer(&mut self, context: &mut Context, id: &str, mut answer: Answer, now: Monotonic) {
        if let Some(member) = self.members.get_mut(id) {
            if let Some(before) = member.answer.take() {
                answer.down_since = answer.down_since.map(|since| before.down_since.unwrap_or(since));
                if answer.vote == Vote::default() {
                    // The reply to a plain question does not repeat the vote.
                    answer.vote = before.vote;
                }
            }
            member.answer = Some(answer);
            self.explain_late_votes(context, now);
            self.judge_primary(context, now);
            self.act(context, now);
        }
    }
}

/// Reads the reply to IS-MASTER-DOWN-BY-ADDR.
fn answer(value: &Value, at: Monotonic) -> Option<Answer> {
    let [says_down, leader, epoch] = value.as_values()? else { return None };
    let leader = String::from_utf8_lossy(leader.as_bytes()?).into_owned();
    let epoch = u64::try_from(epoch.as_integer()?).ok()?;
    let down_since = (says_down.as_integer() == Some(1)).then_some(at);
    let vote = Vote { epoch, leader: Some(leader).filter(|leader| leader != "*") };
    Some(Answer { at, down_since, vote })
}
