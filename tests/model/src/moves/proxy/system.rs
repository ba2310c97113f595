//! The client, its proxy and the links. The client must get exactly the replies of a single server.

use std::collections::VecDeque;
use std::fmt;
use std::hash::{Hash, Hasher};

use seawall_base::time::Monotonic;
use seawall_ha::proxy::{Frame, Relay};

use super::Bounds;
use super::primary::Group;
use crate::moves::search::{Checked, System, demand};

#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// The client sends its next request.
    Request,
    /// The proxy sends what it has.
    Send,
    /// The primary gets the next message of a link, which may be an abandoned one.
    Arrive(usize),
    Commit,
    /// The proxy gets the next output that has passed the gate.
    Receive,
    /// The proxy opens a new link, since the last one has ended, or although it has not.
    Reconnect,
    Break,
    /// The next primary has so many batches.
    FailOver(usize),
    Renew,
}

#[derive(Clone, Debug)]
enum Input {
    Attach(u64),
    Frames(Vec<u8>),
}

#[derive(Clone, Debug, Default)]
struct Link {
    to_primary: VecDeque<Input>,
    /// Each output leaves when the log is committed up to its number.
    to_proxy: VecDeque<(usize, Vec<u8>)>,
    /// The proxy has the reply to ATTACH.
    is_open: bool,
    has_lost_primary: bool,
}

#[derive(Clone, Debug)]
pub struct Connection {
    pub left: Bounds,
    pub has_recalled: bool,
    /// The replies that the client still has to get.
    expected: VecDeque<u8>,
    writes: u8,
    relay: Relay,
    /// The last one is the proxy's present link.
    links: Vec<Link>,
    group: Group,
}

impl Connection {
    pub(super) fn new(left: Bounds) -> Connection {
        let (expected, relay, links, group) = Default::default();
        let mut connection =
            Connection { left, has_recalled: false, expected, writes: 0, relay, links, group };
        connection.open_link();
        connection
    }

    fn link(&mut self) -> &mut Link {
        self.links.last_mut().expect("there is a link from the start")
    }

    fn open_link(&mut self) {
        // The rule about requests that end primaries is left out, so all links have one epoch.
        self.relay.on_detached(1);
        self.links
            .iter_mut()
            .for_each(|abandoned| (abandoned.to_proxy, abandoned.is_open) = Default::default());
        self.links
            .push(Link { to_primary: [Input::Attach(self.relay.received())].into(), ..Link::default() });
    }

    fn has_ended(&self, link: &Link) -> bool {
        let is_attached = !matches!(link.to_primary.front(), Some(Input::Attach(_)));
        link.has_lost_primary || is_attached && !self.group.has_session(self.links.len() - 1)
    }

    fn request(&mut self) {
        let (request, rest) = self.left.requests.split_at(1);
        self.writes += u8::from(request == "w");
        self.expected.push_back(self.writes);
        self.relay.push(request.as_bytes());
        self.left.requests = rest;
    }

    fn send(&mut self, mut bytes: Vec<u8>) {
        while self.relay.write_next(&mut bytes) {}
        let link = self.link();
        link.to_primary.extend((!bytes.is_empty() && !link.has_lost_primary).then_some(Input::Frames(bytes)));
    }

    fn arrive(&mut self, link: usize) -> Checked {
        let is_present = link + 1 == self.links.len();
        let outputs = match self.links[link].to_primary.pop_front() {
            Some(Input::Attach(received)) => Vec::from_iter(self.group.attach(link, received)),
            Some(Input::Frames(bytes)) => self.group.run(link, &bytes),
            None => Vec::new(),
        };
        demand(!is_present || self.links[link].is_open || !outputs.is_empty(), "the connection is closed")?;
        let gate = self.group.len();
        self.links[link]
            .to_proxy
            .extend(outputs.into_iter().filter(|_| is_present).map(|output| (gate, output)));
        demand(self.group.counter() <= self.writes, "a write has run twice")
    }

    fn receive(&mut self) -> Checked {
        let (_, output) = self.link().to_proxy.pop_front().unwrap_or_default();
        self.take_frames(&output)?;
        if !std::mem::replace(&mut self.link().is_open, true) {
            self.has_recalled |= !output.is_empty();
            let mut bytes = Vec::new();
            self.relay.resume(&mut bytes, Monotonic(0)).map_err(|loss| loss.reason())?;
            self.send(bytes);
        }
        Ok(())
    }

    fn take_frames(&mut self, mut bytes: &[u8]) -> Checked {
        while let Some(frame) = Frame::parse(bytes).map_err(|error| error.0)? {
            self.relay.on_frame(&frame, Monotonic(0)).map_err(|error| error.0)?;
            demand(
                frame.output.first() == self.expected.pop_front().as_ref(),
                "a reply is not that of a single server",
            )?;
            bytes = &bytes[frame.bytes()..];
        }
        demand(bytes.is_empty(), "the remembered frames are cut")
    }

    /// Output that has passed the gate may still arrive.
    fn fail_over(&mut self, batches: usize) {
        for link in &mut self.links {
            link.to_proxy.retain(|(gate, _)| *gate <= self.group.committed);
            (link.to_primary, link.has_lost_primary) = (VecDeque::new(), true);
        }
        self.group.fail_over(batches);
    }
}

impl System for Connection {
    type Event = Event;

    fn events(&self) -> Vec<Event> {
        let (Some(link), Bounds { requests, failovers, breaks, renewals }) = (self.links.last(), self.left)
        else {
            return vec![];
        };
        let single = [
            (Event::Request, !requests.is_empty()),
            (Event::Send, link.is_open),
            (Event::Commit, self.group.committed < self.group.len()),
            (Event::Receive, link.to_proxy.front().is_some_and(|(gate, _)| *gate <= self.group.committed)),
            (Event::Reconnect, self.has_ended(link)),
            (Event::Break, breaks > 0 && !self.has_ended(link)),
            (Event::Renew, renewals > 0 && self.relay.received() > 0),
        ];
        let arrivals =
            (0..self.links.len()).filter(|at| !self.links[*at].to_primary.is_empty()).map(Event::Arrive);
        let failovers =
            (self.group.committed..=self.group.len()).filter(|_| failovers > 0).map(Event::FailOver);
        single
            .into_iter()
            .filter(|(_, is_possible)| *is_possible)
            .map(|(it, _)| it)
            .chain(arrivals)
            .chain(failovers)
            .collect()
    }

    fn apply(&mut self, event: Event) -> Checked {
        self.left.breaks -= u8::from(matches!(event, Event::Break));
        self.left.failovers -= u8::from(matches!(event, Event::FailOver(_)));
        self.left.renewals -= u8::from(matches!(event, Event::Renew));
        match event {
            Event::Request => self.request(),
            Event::Send => self.send(Vec::new()),
            Event::Arrive(link) => self.arrive(link)?,
            Event::Commit => self.group.committed += 1,
            Event::Receive => self.receive()?,
            Event::Reconnect | Event::Break => self.open_link(),
            Event::FailOver(batches) => self.fail_over(batches),
            Event::Renew => self.group.release(self.relay.received()),
        }
        Ok(())
    }

    fn is_progress(&self, event: Event) -> bool {
        !matches!(event, Event::Break | Event::FailOver(_) | Event::Renew)
    }

    fn is_finished(&self) -> bool {
        self.left.requests.is_empty() && self.expected.is_empty()
    }
}

/// The types of the product have no hash, but show all their state.
impl Hash for Connection {
    fn hash<H: Hasher>(&self, state: &mut H) {
        format!("{self:?}").hash(state);
    }
}

impl fmt::Display for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Connection { expected, group, links, .. } = self;
        let (counter, committed, batches) = (group.counter(), group.committed, group.len());
        write!(
            f,
            "counter {counter}, {committed} of {batches} batches committed, link {}, awaited {expected:?}",
            links.len() - 1
        )
    }
}
