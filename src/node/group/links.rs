//! The protocol of links between members. Their frames and queues are the state machine's.

use std::cell::RefMut;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use bytes::buf::Limit;
use bytes::{BufMut, Bytes, BytesMut};
use seawall_base::send_queue::SendQueue;
use seawall_base::tuned;
use seawall_engine::session::SessionHandle;
use seawall_ha::group::{Address, LinkId, missing_frame_bytes};
use seawall_runtime::Runtime;

use super::input::with;
use crate::peer::WakeUps;
use crate::peer::link::{self, Destination, Ends, Protocol};
use crate::persistence::group::fetching::greeting;
use crate::shared::Shared;
use crate::wire::Wire;

/// After a larger read, other tasks run before the next one.
const TURN_BYTES: usize = 8 << 10;
/// The rest of a frame with more is read into its place, and not through the buffer that all connections share.
const COPIED_BYTES_MAX: u64 = 16 << 10;
/// The most that one such read takes. So a length that is only announced costs no more memory than this.
const ROOM_BYTES_MAX: u64 = 512 << 10;

/// Opens a link, and serves it until it ends.
pub(super) async fn dial<R: Runtime>(shared: Rc<Shared<R>>, link: LinkId, Address { host, port }: Address) {
    let (protocol, uses_tls) =
        (MemberLink { link, input: BytesMut::new() }, shared.engine.borrow().config.tls.replication);
    let wait = Duration::from_millis(shared.engine.borrow().config.group.timeout_ms / 20);
    match shared.group.names.look_up::<R>(&host, port, wait).await {
        Ok(_) if protocol.queue(&shared).is_none() => {}
        Ok(found) => {
            link::dial_at(shared, Destination { host, port, known: None, uses_tls }, found, protocol).await
        }
        Err(why) => protocol.on_end(&shared, why),
    }
}

/// Serves a connection on which GROUP LINK has come, until it or its session ends.
pub(crate) async fn serve<R: Runtime>(
    shared: &Rc<Shared<R>>,
    stream: Wire<R::Stream>,
    client: SessionHandle,
) {
    shared.engine.borrow_mut().begin_member_link(client);
    if let Some(link) = with(shared, |group, now| group.on_accepted(now)) {
        let mut serving = pin!(link::serve(shared, stream, MemberLink { link, input: BytesMut::new() }));
        poll_fn(|cx| {
            if shared.poll_mailbox(client, cx) && shared.engine.borrow().sessions[client].closing.is_some() {
                with(shared, |group, now| group.on_closed(link, "its client is killed", false, now));
            }
            serving.as_mut().poll(cx)
        })
        .await;
    }
    shared.engine.borrow_mut().end_member_link(client);
}

struct MemberLink {
    link: LinkId,
    input: BytesMut,
}

impl<R: Runtime> Protocol<R> for MemberLink {
    type Id = LinkId;

    fn id(&self) -> LinkId {
        self.link
    }

    fn wake_ups(shared: &Shared<R>) -> &WakeUps<LinkId> {
        &shared.group.wake_ups
    }

    fn queue<'a>(&self, shared: &'a Shared<R>) -> Option<RefMut<'a, SendQueue>> {
        RefMut::filter_map(shared.engine.borrow_mut(), |engine| engine.group.as_mut()?.group.queue(self.link))
            .ok()
    }

    fn on_open(&mut self, shared: &Rc<Shared<R>>, _: Ends) {
        let greeting = Bytes::copy_from_slice(greeting(shared, b"LINK").bytes());
        self.queue(shared).into_iter().for_each(|mut queue| queue.push(greeting.clone()));
    }

    /// A server that refuses the link has said why, and that reply has yet to be read.
    fn on_write_error(&self, _: io::Error) -> io::Result<()> {
        Ok(())
    }

    fn room(&mut self) -> Option<Limit<&mut BytesMut>> {
        let missing = missing_frame_bytes(&self.input);
        (missing > tuned!(COPIED_BYTES_MAX, 1..=64)).then(|| {
            let bytes = missing.min(ROOM_BYTES_MAX) as usize;
            self.input.reserve(bytes);
            (&mut self.input).limit(bytes)
        })
    }

    fn feed(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.input.extend_from_slice(bytes);
        Ok(())
    }

    async fn on_input(&mut self, shared: &Rc<Shared<R>>, fed_bytes: usize) -> io::Result<()> {
        shared.wait_while_frozen().await;
        with(shared, |group, now| group.on_input(self.link, &mut self.input, now));
        if fed_bytes > tuned!(TURN_BYTES, 16..=512) {
            R::yield_now().await;
        }
        Ok(())
    }

    fn on_end(self, shared: &Rc<Shared<R>>, why: io::Error) {
        let is_refused = why.kind() == io::ErrorKind::ConnectionRefused;
        with(shared, |group, now| group.on_closed(self.link, &why.to_string(), is_refused, now));
    }
}
