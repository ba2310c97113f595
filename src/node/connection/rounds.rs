//! Serves busy connections in *rounds*: one task reads all that are ready, prefetches their keys, runs their requests, and
//! sends all replies. So they share system calls, and wait for memory only once.
//!
//! A connection joins after some turns in between those of others, and goes back to its own task at its first [`Event`]. The
//! code that runs requests and asks the gate is the same in both places. A round only reads and writes ahead of it, and ends
//! with [`Connection::poll`], which deals with all else: errors, ends, full sockets, and waiting.

use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use seawall_base::{sometimes, tuned};
use seawall_engine::session::{Closing, SessionHandle};
use seawall_runtime::{Runtime, STREAMS_TOGETHER_MAX, Stream, yield_to_ready};
use smallvec::SmallVec;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use super::{Connection, Event, Yielding};
use crate::ready_waker::ready_waker;
use crate::scratch::READ_BYTES;
use crate::shared::Shared;

/// Fewer are served one after the other, as their own tasks would do it.
const PARTICIPANTS_MIN: usize = 4;
/// The space for one read. With a power of two, the beginnings of all would compete for one place in the cache.
const SPACE_BYTES: usize = READ_BYTES + 128;

type Several<T> = SmallVec<T, STREAMS_TOGETHER_MAX>;
/// A connection, and what its task has to do first.
type Returned<R> = (Box<Connection<R>>, Option<Event>);
type Joining<R> = (Box<Connection<R>>, oneshot::Sender<Returned<R>>);
/// The queue to the task of the rounds.
type Entrance<R> = UnboundedSender<Joining<R>>;

/// Waits until the connection is back. `None` if it has ended, and its session with it.
pub(crate) async fn join<R: Runtime>(connection: Box<Connection<R>>) -> Option<Returned<R>> {
    let (shared, (back, returned)) = (connection.shared.clone(), oneshot::channel());
    let entrance =
        shared.rounds.get_or_init(|| Box::new(start(shared.clone()))).downcast_ref::<Entrance<R>>();
    entrance.expect("only this function fills the cell").send((connection, back)).ok()?;
    returned.await.ok().inspect(|(connection, _)| shared.served.set(Some(connection.client)))
}

fn start<R: Runtime>(shared: Rc<Shared<R>>) -> Entrance<R> {
    let ((entrance, joining), (ready_sender, ready)) = (unbounded_channel(), unbounded_channel());
    let (waiting, woken, served, space) = Default::default();
    R::spawn(R::without_budget(
        Rounds { shared, joining, ready, ready_sender, waiting, woken, served, space }.run(),
    ));
    entrance
}

struct Participant<R: Runtime> {
    connection: Box<Connection<R>>,
    waker: Waker,
    back: oneshot::Sender<Returned<R>>,
    event: Option<Event>,
}

struct Rounds<R: Runtime> {
    shared: Rc<Shared<R>>,
    joining: UnboundedReceiver<Joining<R>>,
    ready: UnboundedReceiver<SessionHandle>,
    ready_sender: UnboundedSender<SessionHandle>,
    /// The participants that are not in the present round, by the index of their sessions.
    waiting: Vec<Option<Box<Participant<R>>>>,
    /// It may name a client twice, or one that has left.
    woken: Vec<SessionHandle>,
    #[allow(clippy::vec_box, reason = "they move as pointers")]
    served: Vec<Box<Participant<R>>>,
    space: Vec<u8>,
}

impl<R: Runtime> Rounds<R> {
    async fn run(mut self) {
        loop {
            poll_fn(|cx| if self.gather(cx) > 0 { Poll::Ready(()) } else { Poll::Pending }).await;
            // A push must not overtake the end of a blocked client, whose task was woken between two participants.
            if self.served.len() > 1 {
                self.let_others_run().await;
            }
            if self.served.len() >= tuned!(PARTICIPANTS_MIN, 1..=2) {
                self.serve_together().await;
            }
            self.finish(|_| true);
            if !self.ready.is_empty() {
                yield_to_ready().await;
            }
        }
    }

    async fn serve_together(&mut self) {
        let most = tuned!(STREAMS_TOGETHER_MAX, 1..=3);
        self.served
            .chunks_mut(most)
            .for_each(|participants| read_and_run(&self.shared, participants, &mut self.space));
        // Clients that only get a message or an invalidation have it before the writer has its reply.
        let woken = self.let_others_run().await;
        self.served.rotate_right(woken);
        self.served.chunks_mut(most).for_each(send);
    }

    /// Returns how many participants have been added to the round meanwhile.
    async fn let_others_run(&mut self) -> usize {
        self.finish(|it| it.must_leave() || it.connection.closing() == Some(Closing::Now));
        yield_to_ready().await;
        poll_fn(|cx| Poll::Ready(self.gather(cx))).await
    }

    /// Adds the participants that are new or have been woken to the round, and returns their number.
    fn gather(&mut self, cx: &mut Context<'_>) -> usize {
        let before = self.served.len();
        while let Poll::Ready(Some(joining)) = self.joining.poll_recv(cx) {
            self.admit(joining);
        }
        while let Poll::Ready(1..) = self.ready.poll_recv_many(cx, &mut self.woken, usize::MAX) {}
        self.served.extend(self.woken.drain(..).filter_map(|client| self.waiting[client.index()].take()));
        self.served.len() - before
    }

    fn admit(&mut self, (mut connection, back): Joining<R>) {
        let waker = ready_waker(connection.client, self.ready_sender.clone());
        connection.is_in_rounds = true;
        self.waiting.resize_with(self.waiting.len().max(connection.client.index() + 1), || None);
        self.served.push(Box::new(Participant { connection, waker, back, event: None }));
    }

    fn finish(&mut self, is_due: impl FnMut(&mut Box<Participant<R>>) -> bool) {
        for participant in self.served.extract_if(.., is_due).filter_map(Participant::finish) {
            let index = participant.connection.client.index();
            self.waiting[index] = Some(participant);
        }
    }
}

fn read_and_run<R: Runtime>(
    shared: &Shared<R>,
    participants: &mut [Box<Participant<R>>],
    space: &mut Vec<u8>,
) {
    let readers =
        Several::from_iter(participants.iter_mut().filter(|it| it.connection.is_readable(&it.waker)));
    sometimes!("round: reads several clients", readers.len() > 1);
    let inputs = read(readers.iter().flat_map(|it| it.connection.stream.socket()), space);
    prefetch(shared, readers.iter().map(|it| &*it.connection).zip(inputs.iter().copied()));
    for (participant, input) in readers.into_iter().zip(inputs).filter(|(_, input)| !input.is_empty()) {
        participant.event =
            participant.connection.take_input(input, &mut Context::from_waker(&participant.waker));
    }
}

fn read<'s, S: Stream>(sockets: impl Iterator<Item = &'s S>, space: &mut Vec<u8>) -> Several<&[u8]> {
    if space.is_empty() {
        *space = vec![0; STREAMS_TOGETHER_MAX * SPACE_BYTES];
    }
    let mut reads = Several::from_iter(
        sockets.zip(space.as_chunks_mut::<SPACE_BYTES>().0.iter_mut().map(|it| &mut it[..READ_BYTES])),
    );
    let mut counts = [0; STREAMS_TOGETHER_MAX];
    S::read_together(&mut reads, &mut counts);
    reads.into_iter().zip(counts).map(|((_, buffer), count)| &buffer[..count]).collect()
}

/// For the first request of each client. A pipeline prefetches for itself.
fn prefetch<'a, R: Runtime>(shared: &Shared<R>, inputs: impl Iterator<Item = (&'a Connection<R>, &'a [u8])>) {
    let (engine, scratch) = (shared.engine.borrow(), &mut *shared.scratch.borrow_mut());
    let (databases, prepared): (Several<_>, Several<_>) = inputs
        .filter_map(|(connection, input)| connection.prepare_first(&engine, input, &mut scratch.batch))
        .unzip();
    let mut rest = &prepared[..];
    for alike in databases.chunk_by(usize::eq) {
        engine.prefetch_all(alike[0], rest.split_off(..alike.len()).unwrap_or_default());
    }
}

/// Nothing runs between the question to the gate and the write.
fn send<R: Runtime>(participants: &mut [Box<Participant<R>>]) {
    let writers = Several::from_iter(participants.iter_mut().filter_map(|participant| {
        let gate = participant.connection.gate_for_output(&mut Context::from_waker(&participant.waker))?;
        Some((participant, gate))
    }));
    sometimes!("round: answers several clients", writers.len() > 1);
    let mut counts = [0; STREAMS_TOGETHER_MAX];
    Stream::write_together(
        &Several::from_iter(writers.iter().flat_map(|(it, _)| it.connection.next_write())),
        &mut counts,
    );
    for ((participant, gate), count) in writers.into_iter().zip(counts) {
        participant.event =
            participant.connection.on_written(count, gate, &mut Context::from_waker(&participant.waker));
    }
}

impl<R: Runtime> Participant<R> {
    /// A connection that has closed another one replies from its own task, which runs after that one has ended.
    fn must_leave(&self) -> bool {
        self.event.is_some() || self.connection.has_killed
    }

    /// Ends its part in a round. Returns it if it stays.
    fn finish(mut self: Box<Self>) -> Option<Box<Self>> {
        if !self.must_leave() {
            // The other participants have been read, and the replies of all are due.
            if self.connection.yielding == Yielding::ToReady {
                self.connection.yielding = Yielding::No;
            }
            let cx = &mut Context::from_waker(&self.waker);
            if let Poll::Ready(event) = self.connection.poll(cx) {
                self.event = Some(self.connection.unless_gone(event, cx));
            }
        }
        if !self.must_leave() {
            return Some(self);
        }
        self.leave();
        None
    }

    fn leave(self) {
        let Participant { mut connection, back, event, .. } = self;
        (connection.is_in_rounds, connection.turns_among_others) = (false, 0);
        sometimes!("round: client leaves with an event", !matches!(event, None | Some(Event::End)));
        match event {
            Some(Event::End) => connection.disconnect(),
            event => drop(back.send((connection, event))),
        }
    }
}
