//! The protocol of the bus, and how its links are accepted. Their queues and limits are in the state machine.

use std::cell::RefMut;
use std::io;
use std::rc::Rc;

use seawall_base::send_queue::SendQueue;
use seawall_base::tuned;
use seawall_ha::cluster::{LinkId, TICK, message};
use seawall_runtime::{Listener, Runtime, Stream};
use tracing::{debug, warn};

use super::{flush_cluster_effects, with};
use crate::clock::now;
use crate::peer::WakeUps;
use crate::peer::link::{self, Destination, Ends, Protocol};
use crate::shared::Shared;
use crate::wire::{Service, Wire};

/// A larger input buffer is freed when most of it is empty.
const KEPT_BYTES: usize = 8 << 10;
/// After a larger read, other tasks run before the next one.
const TURN_BYTES: usize = 8 << 10;

/// Starts the task of a link that this node opens.
pub(super) fn open<R: Runtime>(shared: &Rc<Shared<R>>, link: LinkId, host: String, port: u16) {
    let uses_tls = shared.engine.borrow().config.cluster.tls;
    let destination = Destination { host, port, known: None, uses_tls };
    R::spawn(link::dial(shared.clone(), destination, BusLink { link, is_open: false, input: Vec::new() }));
}

pub(super) async fn accept_all<R: Runtime>(shared: Rc<Shared<R>>, listener: R::Listener) {
    loop {
        match listener.accept().await {
            Ok(stream) => {
                R::spawn(admit(shared.clone(), stream));
                // The limit on links applies before the next one takes a descriptor.
                R::yield_now().await;
            }
            Err(e) => {
                warn!("Error accepting cluster node: {e}");
                R::sleep(TICK).await;
            }
        }
    }
}

async fn admit<R: Runtime>(shared: Rc<Shared<R>>, socket: R::Stream) {
    let _ = socket.set_nodelay(true);
    let uses_tls = shared.engine.borrow().config.cluster.tls;
    let stream =
        if uses_tls { shared.accept_tls(socket, Service::Bus).await } else { Some(Wire::plain(socket)) };
    let Some(stream) = stream else { return };
    let Ok(Ends { local, remote }) = Ends::of(&stream) else { return };
    if let Some(link) = with(&shared, |cluster| cluster.accepted(local.to_canonical(), remote.to_canonical()))
    {
        link::serve(&shared, stream, BusLink { link, is_open: true, input: Vec::new() }).await;
    }
}

struct BusLink {
    link: LinkId,
    is_open: bool,
    /// It grows with the bytes that arrive, not with the lengths that they announce. A published message may not
    /// fit into memory, and unlike `BytesMut` a `Vec` reports that instead of ending the process.
    input: Vec<u8>,
}

impl<R: Runtime> Protocol<R> for BusLink {
    type Id = LinkId;

    fn id(&self) -> LinkId {
        self.link
    }

    fn wake_ups(shared: &Shared<R>) -> &WakeUps<LinkId> {
        &shared.bus.wake_ups
    }

    fn queue<'a>(&self, shared: &'a Shared<R>) -> Option<RefMut<'a, SendQueue>> {
        let queue = RefMut::filter_map(shared.engine.borrow_mut(), |engine| {
            Some(&mut engine.cluster.as_mut()?.links.get_mut(&self.link)?.queue)
        });
        queue.ok()
    }

    fn on_open(&mut self, shared: &Rc<Shared<R>>, Ends { local, remote }: Ends) {
        self.is_open = true;
        with(shared, |cluster| cluster.opened(self.link, local.to_canonical(), remote.to_canonical()));
    }

    fn on_progress(&self, shared: &Shared<R>) {
        let mut engine = shared.engine.borrow_mut();
        if let Some(link) = engine.cluster.as_mut().and_then(|cluster| cluster.links.get_mut(&self.link)) {
            link.note_progress(R::now());
        }
    }

    fn feed(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.input.try_reserve(bytes.len()).map_err(|_| io::ErrorKind::OutOfMemory)?;
        self.input.extend_from_slice(bytes);
        Ok(())
    }

    async fn on_input(&mut self, shared: &Rc<Shared<R>>, fed_bytes: usize) -> io::Result<()> {
        shared.wait_while_frozen().await;
        self.pass_messages(shared)?;
        self.note_input(shared);
        if fed_bytes > tuned!(TURN_BYTES, 0..=4096) {
            R::yield_now().await;
        }
        Ok(())
    }

    fn on_end(self, shared: &Rc<Shared<R>>, why: io::Error) {
        if self.is_open {
            debug!("A link of the cluster bus has ended: {why}");
        }
        with(shared, |cluster| cluster.close(self.link));
    }
}

impl BusLink {
    fn pass_messages<R: Runtime>(&mut self, shared: &Rc<Shared<R>>) -> io::Result<()> {
        let mut rest = &self.input[..];
        while let Some(bytes) =
            message::length(rest).map_err(not_bus)?.and_then(|length| rest.split_off(..length))
        {
            shared.engine.borrow_mut().on_bus_message(self.link, bytes, now::<R>());
            flush_cluster_effects(shared);
        }
        self.input.drain(..self.input.len() - rest.len());
        if self.input.len() < self.input.capacity() / 4 {
            self.input.shrink_to(KEPT_BYTES);
        }
        Ok(())
    }

    /// Lets the state machine count the beginning of the next message, and refuse it.
    fn note_input<R: Runtime>(&self, shared: &Rc<Shared<R>>) {
        let mut engine = shared.engine.borrow_mut();
        let Some(cluster) = &mut engine.cluster else { return };
        cluster.note_input(self.link, &self.input);
        if cluster.has_effects() {
            drop(engine);
            flush_cluster_effects(shared);
        }
    }
}

fn not_bus(_: message::NotBus) -> io::Error {
    warn!("Bad message length or signature received on the cluster bus. Clients must use the client port");
    io::ErrorKind::InvalidData.into()
}
