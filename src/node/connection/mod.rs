//! A client's connection: reads requests, runs them, and sends the replies.
//!
//! The connection reads into a buffer that all connections share. It parses all complete requests, looks them
//! up, and runs them one after the other. The replies collect in a shared buffer and leave with one write.
//! Only an incomplete request and replies that the socket did not take stay with the connection, so idle
//! connections hold no buffers.
//!
//! Guarantees:
//!
//! - Requests run and are answered in the order in which they arrive.
//! - A client that does not read delays only itself, and one that sends without end lets others take turns.
//! - The engine is never held across an await.
//!
//! | file | what it does |
//! |---|---|
//! | `reading` | reads from the socket, and keeps what is incomplete |
//! | `running` | parses requests and runs them |
//! | `sending` | sends the replies |
//! | `output`, `chunk` | replies that cannot be sent yet |
//! | `blocked`, `script`, `long_read` | a client that waits for a key, or runs a long script or read |
//! | `rounds`, `participant` | busy connections, which one task serves together |
//! | `forwarded` | the link of a proxy's client |
//! | `lent` | a connection whose socket an I/O thread serves |

mod blocked;
mod chunk;
mod forwarded;
mod lent;
mod long_read;
mod output;
mod participant;
mod reading;
pub(crate) mod rounds;
mod running;
mod script;
mod sending;
mod votes;

use std::io;
use std::ops::ControlFlow::{self, Break, Continue};
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use seawall_base::protocol::request::{LargeArgument, Parser};
use seawall_engine::session::{Closing, SessionHandle};
use seawall_engine::{Flow, Job};
use seawall_ha::proxy::LinkReader;
use seawall_ha::replication::Blocks;
use seawall_runtime::{Monotonic, Runtime, UnixTime};
use tracing::debug;

use super::shared::Shared;
use crate::wire::Wire;

pub(super) use blocked::Wake;
use output::Output;

/// A client's connection.
pub(super) struct Connection<R: Runtime> {
    shared: Rc<Shared<R>>,
    stream: Wire<R::Stream>,
    client: SessionHandle,
    /// Takes its input apart, if it is the link of a proxy's client.
    link: Option<Box<LinkReader>>,
    parser: Parser,
    /// An incomplete request, or requests that wait for the end of a pause or job.
    input: Vec<u8>,
    /// A large argument that has not arrived completely. While it is set, `input` is empty.
    large: Option<LargeArgument>,
    /// A copy of the large argument for the AOF and the replicas. It is made while the argument arrives,
    /// because copying all of it at once would delay other clients.
    copy: Option<Blocks>,
    /// Whether `input` may contain a complete request.
    unparsed: bool,
    output: Output,
    /// Whether the connection ends when the output is sent.
    ending: bool,
    /// Which other tasks run before this connection continues.
    yielding: Yielding,
    /// Discarded data, in bytes, that this connection must free before it continues.
    owed_garbage: usize,
    received_bytes: u64,
    /// Its turns since it last needed anything but replies, while I/O threads are in use.
    plain_turns: u8,
    /// Its turns in between those of others, since its last event.
    turns_among_others: u8,
    is_in_rounds: bool,
    /// Its last loan was not worth the moves.
    was_loan_short: bool,
    /// Its last requests have closed other connections.
    has_killed: bool,
    /// Its last wait was for a cold value or for room.
    has_waited_for_disk: bool,
    /// The client has closed while requests of it were waiting that still run.
    has_left: bool,
    /// It is decided that those requests run, whatever they have to wait for later.
    outlasts_client: bool,
    /// When bytes last arrived while a request waited.
    read_while_waiting_at: Monotonic,
    /// While traces are on: since when replies wait at the gate.
    held_since: Option<UnixTime>,
}

/// What a connection's task must do besides reading and writing.
pub(super) enum Event {
    Job(Job),
    /// A job whose reply is discarded.
    SilentJob(Job),
    Paused(Monotonic),
    Blocked,
    /// A script has used up its time slice.
    Script,
    /// The client is a replica from now on.
    Replica,
    /// The socket is to be lent to an I/O thread.
    Lent,
    /// The connection is to be served in rounds.
    Busy,
    /// It leaves the rounds, and then runs its requests.
    Administration,
    End,
}

impl Event {
    fn of(flow: Flow) -> Option<Event> {
        match flow {
            Flow::Continue | Flow::Close => None,
            Flow::Abort => Some(Event::End),
            Flow::Replica => Some(Event::Replica),
            Flow::Paused(until) => Some(Event::Paused(until)),
            Flow::Blocked => Some(Event::Blocked),
            Flow::Script => Some(Event::Script),
            Flow::Job(job) => Some(Event::Job(job)),
            Flow::SilentJob(job) => Some(Event::SilentJob(job)),
        }
    }
}

/// Which other tasks run before a connection that could continue.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Yielding {
    #[default]
    No,
    /// Tasks that are known to be ready. The network is not polled, which would cost more than a small
    /// request.
    ToReady,
    /// Also tasks whose requests have arrived since. For use after much work, when polling the network is
    /// worth its cost.
    ToAll,
}

/// How a batch of requests ended.
enum Progress {
    /// All requests ran.
    Done,
    /// A request needs the node, must wait, or ends the connection.
    Stopped(Event),
}

impl<R: Runtime> Connection<R> {
    pub fn new(shared: Rc<Shared<R>>, stream: Wire<R::Stream>, client: SessionHandle) -> Self {
        Connection {
            shared,
            stream,
            client,
            link: None,
            parser: Parser::default(),
            input: Vec::new(),
            large: None,
            copy: None,
            unparsed: false,
            output: Output::default(),
            ending: false,
            yielding: Yielding::No,
            owed_garbage: 0,
            received_bytes: 0,
            plain_turns: 0,
            turns_among_others: 0,
            is_in_rounds: false,
            was_loan_short: false,
            has_killed: false,
            has_waited_for_disk: false,
            has_left: false,
            outlasts_client: false,
            read_while_waiting_at: Monotonic::default(),
            held_since: None,
        }
    }

    /// Reads and writes until there is an event that needs something else.
    pub fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Event> {
        loop {
            if let Break(event) = self.prepare_turn(cx) {
                return event.map_or(Poll::Pending, Poll::Ready);
            }
            let progress = if std::mem::take(&mut self.unparsed) {
                self.run_input(cx)
            } else if self.link.is_some() {
                ready!(self.poll_read_frames(cx))
            } else if self.wants_thread() {
                return Poll::Ready(Event::Lent);
            } else if self.wants_rounds() {
                return Poll::Ready(Event::Busy);
            } else {
                ready!(self.poll_read(cx))
            };
            if let Some(event) = self.event_of(progress) {
                return Poll::Ready(event);
            }
        }
    }

    /// Does all that comes before further requests. After a break without an event, the connection is woken.
    #[inline]
    fn prepare_turn(&mut self, cx: &mut Context<'_>) -> ControlFlow<Option<Event>> {
        if self.lets_others_run(cx) || self.has_killed && self.poll_killed(cx).is_pending() {
            return Break(None);
        }
        self.send_or_end(cx)?;
        if self.owed_garbage > 0 {
            self.take_owed_step();
            R::come_back(cx);
            return Break(None);
        }
        let frozen = self.shared.frozen_until.get();
        if frozen > Monotonic::default() && frozen > R::now() {
            Break(Some(Event::Paused(frozen)))
        } else {
            Continue(())
        }
    }

    #[inline]
    fn lets_others_run(&mut self, cx: &mut Context<'_>) -> bool {
        match std::mem::take(&mut self.yielding) {
            Yielding::No => return false,
            Yielding::ToReady => cx.waker().wake_by_ref(),
            Yielding::ToAll => R::come_back(cx),
        }
        true
    }

    #[inline]
    fn send_or_end(&mut self, cx: &mut Context<'_>) -> ControlFlow<Option<Event>> {
        if self.shared.poll_mailbox(self.client, cx) {
            self.take_outbox();
        }
        if self.closing() == Some(Closing::Now) {
            if self.shared.faults.group.refuses_when_deposed {
                self.refuse_if_deposed(cx);
            }
            return Break(Some(Event::End));
        }
        match self.poll_flush(cx) {
            Poll::Ready(Err(e)) => Break(Some(self.lost("writing to", &e))),
            Poll::Ready(Ok(())) if self.ending => Break(Some(Event::End)),
            Poll::Pending if self.is_over_limit() => Break(Some(Event::End)),
            Poll::Pending if self.ending => Break(None),
            _ => Continue(()),
        }
    }

    #[inline]
    fn event_of(&mut self, progress: io::Result<Progress>) -> Option<Event> {
        match progress {
            Ok(Progress::Done) => None,
            Ok(Progress::Stopped(event)) => {
                (self.plain_turns, self.turns_among_others) = (0, 0);
                if matches!(event, Event::Paused(until) if until > R::now()) {
                    self.has_waited_for_disk = self.shared.engine.borrow().has_waited_for_disk(self.client);
                }
                Some(event)
            }
            Err(e) => Some(self.lost("reading from", &e)),
        }
    }

    /// Ends its session, and closes the socket.
    pub fn disconnect(self) {
        self.shared.engine.borrow_mut().disconnect(self.client);
        self.shared.call_postponed();
    }

    /// Does a slice of the work that this client's commands have left.
    #[cold]
    fn take_owed_step(&mut self) {
        if !crate::state::step(&self.shared, seawall_engine::state::Urgency::Writer) {
            self.owed_garbage = self.shared.engine.borrow_mut().free_owed_garbage(self.owed_garbage);
        }
    }

    fn lost(&self, doing: &str, error: &io::Error) -> Event {
        debug!("Error {doing} client: {error}");
        Event::End
    }

    fn closing(&mut self) -> Option<Closing> {
        let closing = self.shared.engine.borrow().sessions[self.client].closing;
        self.ending |= closing == Some(Closing::AfterReply);
        closing
    }

    /// Adds messages from other clients after the replies that this client already has.
    fn take_outbox(&mut self) {
        let outbox = match self.link {
            Some(_) => self.take_frames(None),
            None => std::mem::take(&mut self.shared.engine.borrow_mut().sessions[self.client].outbox),
        };
        if !outbox.is_empty() {
            self.output.push(outbox);
            self.count_turn(true);
            self.note_traffic(0, 0);
        }
    }

    /// Adds the reply of a job or a script after the unsent ones.
    pub fn push(&mut self, reply: Vec<u8>) {
        let reply = if self.link.is_some() { self.take_frames(Some(reply)) } else { reply };
        self.output.push(reply);
        self.note_traffic(0, 0);
    }

    /// Ends the service to a client that has become a replica. Returns its socket, the unsent replies, and
    /// what followed its request.
    pub fn into_parts(self) -> (Wire<R::Stream>, Vec<u8>, Vec<u8>) {
        (self.stream, self.output.into_unsent(), self.input)
    }
}
