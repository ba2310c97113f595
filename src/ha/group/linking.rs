//! Opens and closes links, and passes on what arrives on them.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::BytesMut;
use seawall_base::send_queue::SendQueue;
use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::clocks::millis;
use super::frames::{self, Frame};
use super::hello::{Hello, Readings, Standing, Wish};
use super::links::{Link, LinkId};
use super::membership::DiskId;
use super::parameters::USERS;
use super::raft::{Input, Message, Raft};
use super::state::{Effect, Group, Phase};

/// The wait before the second attempt to dial. It doubles up to a tenth of the timeout.
const RETRY_MIN: Duration = Duration::from_millis(4);

/// The beginning of the reason for which a link has ended, if the other side has refused it.
const REPLIES: &str = "it replies";

/// Inputs from the node.
impl Group {
    /// Another server has sent GROUP LINK.
    pub fn on_accepted(&mut self, now: Monotonic) -> LinkId {
        let link = self.links.add(None, now);
        self.send_hello(link, now);
        link
    }

    /// What a link has to send. `None` if it is closed.
    pub fn queue(&mut self, link: LinkId) -> Option<&mut SendQueue> {
        self.links.all.get_mut(&link).map(|link| &mut link.queue)
    }

    /// Bytes have arrived. Complete frames are removed from the input.
    pub fn on_input(&mut self, id: LinkId, input: &mut BytesMut, now: Monotonic) {
        while let Some(link) = self.links.all.get_mut(&id) {
            link.heard_at = now;
            match frames::take(input, link.hello.is_some()) {
                Ok(Some(frame)) => self.on_frame(id, frame, now),
                Ok(None) if input.is_empty() => return,
                Ok(None) => {
                    return self.sender(id).into_iter().for_each(|from| self.on_part_of_message(from, now));
                }
                Err(why) => self.on_closed(id, why, false, now),
            }
        }
    }

    /// A link has ended, or could not be opened. `is_refused` means that the host has no such process, so there is
    /// no need to wait for the timeout.
    pub fn on_closed(&mut self, id: LinkId, why: &str, is_refused: bool, now: Monotonic) {
        let Some(link) = self.links.all.remove(&id) else { return };
        self.effects.push(Effect::Attend(id));
        let Some(destination) = link.dialled.and_then(|it| self.links.destinations.get_mut(&it)) else {
            return;
        };
        if destination.trial.take_if(|trial| *trial == id).is_some() {
            return destination.needs_login |= !why.starts_with(REPLIES) && !why.is_empty();
        }
        let wait =
            (RETRY_MIN * (1 << destination.failures.min(10)) - RETRY_MIN).min(self.settings.timeout / 10);
        (destination.link, destination.retry_at, destination.failure) =
            (None, now + wait, Some(why.to_owned()));
        destination.failures = destination.failures.saturating_add(1);
        self.timers.tick_at = self.timers.tick_at.min(now + wait);
        if let Some((disk, _)) = destination.last.filter(|last| !self.is_still_reached(*last)) {
            sometimes!(
                "group: primary refuses connections",
                is_refused && self.timers.seen.primary == Some(disk)
            );
            self.step(if is_refused { Input::Lost(disk) } else { Input::Disconnected(disk) }, now);
        }
    }

    /// Whether a member is dialled at another address, or a later process of it has dialled this server.
    fn is_still_reached(&self, (disk, run): (DiskId, u64)) -> bool {
        let link = self.route(disk, false).and_then(|id| self.links.all.get(&id));
        link.is_some_and(|link| link.dialled.is_some() || link.hello.as_ref().is_some_and(|it| it.run != run))
    }

    fn on_frame(&mut self, id: LinkId, frame: Frame, now: Monotonic) {
        match (frame, self.sender(id)) {
            (Frame::Hello(_), _) if self.ends_trial(id, None) => self.on_closed(id, "", false, now),
            (Frame::Hello(hello), _) => self.on_hello(id, *hello, now),
            (Frame::Message(message), Some(from)) => {
                if !message.body.is_answer() {
                    self.links.all.entry(id).and_modify(|link| link.used_at = Some(now));
                }
                self.on_message(from, message, now);
            }
            (Frame::Check(number, check), Some(from)) => self.on_check(from, number, check, now),
            (Frame::Line(line), _) if line.starts_with('-') => {
                self.ends_trial(id, Some(&line));
                self.on_closed(id, &format!("{REPLIES} {line}"), false, now)
            }
            _ => {}
        }
    }

    /// Notes the outcome, if this link has only tried a login.
    fn ends_trial(&mut self, id: LinkId, error: Option<&str>) -> bool {
        let tried = self.links.destinations.values_mut().find(|destination| destination.trial == Some(id));
        tried.map(|destination| destination.login_error = error.map(str::to_owned)).is_some()
    }

    /// The member at the other end of a link, if its messages count.
    fn sender(&self, id: LinkId) -> Option<DiskId> {
        let hello = self.links.all.get(&id)?.hello.as_ref()?;
        (self.takes_part() && hello.group == self.id() && hello.disk != self.disk()).then_some(hello.disk)
    }

    fn on_hello(&mut self, id: LinkId, hello: Hello, now: Monotonic) {
        if hello.group == self.id() && hello.disk != self.disk() {
            self.clocks.on_hello(hello.disk, hello.readings, now);
        }
        let Some(link) = self.links.all.get_mut(&id) else { return };
        link.echo_offset_ms = hello.readings.monotonic_ms.map(|theirs| theirs.saturating_sub(millis(now)));
        let before = link.hello.take().map(|before| Hello { readings: hello.readings, ..before });
        if before.as_ref() != Some(link.hello.insert(hello)) {
            self.timers.tick_at = now;
            self.on_changed_hello(id, before.as_ref(), now);
        }
        if before.is_none() {
            self.send_hello(id, now);
        }
        self.refuse_copies(now);
    }

    fn on_changed_hello(&mut self, id: LinkId, before: Option<&Hello>, now: Monotonic) {
        let Some(Link { dialled: Some(address), hello: Some(hello), .. }) = self.links.all.get(&id) else {
            return;
        };
        let Some(destination) = self.links.destinations.get_mut(address) else { return };
        (destination.failures, destination.failure, destination.sentinel_port) =
            (0, None, Some(hello.sentinel_port));
        destination.other_port = hello.other_port;
        match before {
            Some(before) => {
                destination.needs_login |= before.parameters.number(USERS) != hello.parameters.number(USERS)
            }
            None => destination.login_error = None,
        }
        let process = (hello.disk, hello.run);
        if let Some((disk, _)) = destination.last.replace(process).filter(|last| *last != process) {
            self.step(Input::Lost(disk), now);
        }
    }
}

/// Sending.
impl Group {
    /// A message without a link is lost, as the core expects.
    pub(super) fn send(&mut self, to: DiskId, message: &Message) {
        self.send_frame(to, message.body.is_answer(), |queue| frames::push_message(queue, message));
    }

    pub(super) fn send_frame(&mut self, to: DiskId, is_answer: bool, push: impl FnOnce(&mut SendQueue)) {
        let Some(id) = self.route(to, is_answer) else { return };
        self.links.all.entry(id).and_modify(|link| push(&mut link.queue));
        self.effects.push(Effect::Attend(id));
    }

    /// A copy of a disk has the same ID, but sends no requests and has another address.
    pub(super) fn route(&self, to: DiskId, is_answer: bool) -> Option<LinkId> {
        let membership = self.membership();
        let listed = membership.get(to).map(|member| &member.address);
        let rank = |link: &Link| {
            let hello = link
                .hello
                .as_ref()
                .filter(|it| it.disk == to && it.group == self.id() && !self.would_drop_feed(it))?;
            let place = match &link.dialled {
                _ if is_answer => Some((link.used_at, u8::from(link.dialled.is_none()))),
                Some(address) => Some((None, 1 + u8::from(Some(address) == listed))),
                None => (listed.is_some() && hello.address.as_ref() == listed).then_some((None, 0)),
            };
            Some((is_answer || hello.standing != Standing::Damaged, place?))
        };
        self.links.all.iter().filter_map(|(id, link)| Some((rank(link)?, *id))).max().map(|(_, id)| id)
    }

    /// The hello of the server that gets the requests for a member.
    pub(super) fn hello_of(&self, disk: DiskId) -> Option<&Hello> {
        self.links.all.get(&self.route(disk, false)?)?.hello.as_ref()
    }

    /// The dialling side waits for the first hello, so that a server that refuses the link gets only commands.
    fn send_hello(&mut self, id: LinkId, now: Monotonic) {
        let (end, now_ms) = (self.raft().map(|raft| raft.log().end()), millis(now));
        let (Some(hello), Some(link)) = (self.hello(), self.links.all.get_mut(&id)) else { return };
        let (wall_ms, echo_ms) = (
            Some(now_ms + self.local.wall_less_monotonic_ms),
            link.echo_offset_ms.map(|it| it.saturating_add(now_ms)),
        );
        if link.dialled.is_none() || link.hello.is_some() {
            let (has_primary, room_bytes) = (self.timers.seen.primary.is_some(), self.space.room_bytes());
            let readings =
                Readings { end, wall_ms, monotonic_ms: Some(now_ms), echo_ms, has_primary, room_bytes };
            frames::push_hello(&mut link.queue, &Hello { dialled: link.dialled.clone(), readings, ..hello });
            self.effects.push(Effect::Attend(id));
        }
    }

    pub(super) fn hello(&self) -> Option<Hello> {
        self.saves.has(self.identity).then(|| Hello {
            name: self.settings.name.clone(),
            list: self.settings.list.clone(),
            disk: self.disk(),
            run: self.run,
            standing: self.standing(),
            group: self.id(),
            predecessor: self.predecessor,
            epoch: self.state.ballot.epoch,
            is_primary: self.raft().is_some_and(Raft::is_established),
            obstacles: self.obstacles_of(self.disk()),
            parameters: self.parameters.clone(),
            run_id: self.run_id,
            other_port: self.other_port,
            wanted_base: self.wanted_base(),
            forced_at: self.state.forced_at,
            outlived: self.state.outlived,
            readings: Readings::default(),
            base: self.raft().map_or(0, |raft| raft.log().base()),
            members: self.membership(),
            wish: self.wish,
            address: self.own_address(),
            dialled: None,
            sentinel_port: self.settings.sentinel_port,
        })
    }

    pub(super) fn standing(&self) -> Standing {
        match self.phase {
            Phase::New if self.local.is_replica => Standing::Replica,
            Phase::New if self.local.has_data && self.wish != Some(Wish::Join) => Standing::WithData,
            Phase::Member if self.doubts_its_log() => Standing::Damaged,
            Phase::Member if self.state.has_log && !self.is_unique => Standing::Busy,
            Phase::Member if self.state.has_log => Standing::Member,
            Phase::New | Phase::Member => Standing::Empty,
            Phase::Damaged { .. } | Phase::Ahead => Standing::Damaged,
            Phase::Starting | Phase::Founding | Phase::Saving(_) | Phase::Forcing => Standing::Busy,
        }
    }

    /// The entry of its list at which this server is reached. Its own attempt counts first, since the name server of
    /// another may have an old answer.
    pub(super) fn own_address(&self) -> Option<Address> {
        let tried =
            self.links.answering().filter(|(_, hello)| hello.run == self.run).map(|(address, _)| address);
        let is_listed = |address: &&Address| self.settings.list.contains(address);
        tried
            .filter(is_listed)
            .min()
            .or_else(|| self.links.own_addresses().into_iter().find(is_listed))
            .cloned()
    }
}

/// Upkeep.
impl Group {
    pub(super) fn keep_links(&mut self, now: Monotonic) {
        let members = self.membership();
        // The list of a server that asks to join may lack the primary.
        let others = self
            .links
            .answering()
            .filter(|(at, _)| self.wish == Some(Wish::Join) && self.settings.list.contains(at));
        let listed = members
            .iter()
            .chain(others.flat_map(|(_, hello)| hello.members.iter()))
            .map(|member| &member.address);
        let wanted: BTreeSet<Address> = self.settings.list.iter().chain(listed).cloned().collect();
        self.close_links("no answer", now, |link, timeout| {
            now - link.heard_at > timeout
                || link.dialled.as_ref().is_some_and(|address| !wanted.contains(address))
        });
        self.links.destinations.retain(|address, _| wanted.contains(address));
        wanted.into_iter().for_each(|address| self.dial(address, now));
        self.send_hellos(now);
    }

    pub(super) fn close_links(
        &mut self,
        why: &str,
        now: Monotonic,
        closes: impl Fn(&Link, Duration) -> bool,
    ) {
        let closed = self.links.all.iter().filter(|(_, link)| closes(link, self.settings.timeout));
        let closed: Vec<LinkId> = closed.map(|(id, _)| *id).collect();
        closed.into_iter().for_each(|id| self.on_closed(id, why, false, now));
    }

    fn dial(&mut self, address: Address, now: Monotonic) {
        let destination = self.links.destinations.entry(address.clone()).or_default();
        if destination.link.is_some() {
            return self.try_login(address, now);
        }
        if now < destination.retry_at {
            return self.timers.tick_at = self.timers.tick_at.min(destination.retry_at);
        }
        let id = self.links.add(Some(address.clone()), now);
        self.links.destinations.entry(address.clone()).and_modify(|destination| destination.link = Some(id));
        self.effects.push(Effect::Open(id, address));
    }

    /// A link stays open when its password is no longer right. The group would stop when the links next break.
    fn try_login(&mut self, address: Address, now: Monotonic) {
        let is_due =
            self.links.destinations.get(&address).is_some_and(|it| it.needs_login && it.trial.is_none());
        if is_due && self.links.hello_at(&address).is_some() {
            sometimes!("group: login is tried again");
            let id = self.links.add(Some(address.clone()), now);
            self.links
                .destinations
                .entry(address.clone())
                .and_modify(|it| (it.trial, it.needs_login) = (Some(id), false));
            self.effects.push(Effect::Open(id, address));
        }
    }

    fn send_hellos(&mut self, now: Monotonic) {
        let hello = self.hello();
        if hello != self.last_hello || now >= self.timers.hello_at {
            (self.last_hello, self.timers.hello_at) = (hello, now + self.settings.timeout / 4);
            self.links
                .all
                .keys()
                .copied()
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|id| self.send_hello(id, now));
        }
    }
}
