//! Opens a link with PROXY ATTACH. Nothing else is sent before its reply, so an abandoned attempt can run no request.

use std::cell::Cell;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use seawall_runtime::Runtime;
use tokio::sync::SemaphorePermit;

use super::dialling::{ask_for_bytes, dial, set_options};
use super::state::Proxy;
use super::upstream::{Route, Upstream};
use crate::wire::Wire;

/// Where a client has come from.
pub(super) struct Origin {
    pub peer: SocketAddr,
    pub local: SocketAddr,
    pub is_encrypted: bool,
    /// The users that its certificate names.
    pub names: Vec<Vec<u8>>,
}

/// An open link, and the remembered frames that the proxy has lacked.
pub(super) type Attached<R> = (Wire<<R as Runtime>::Stream>, Vec<u8>);

/// One attempt to open a link.
pub(super) struct Attempt<R: Runtime> {
    pub proxy: Rc<Proxy<R>>,
    pub upstream: Rc<Upstream>,
    pub route: Rc<Route>,
    pub origin: Rc<Origin>,
    pub connection: u64,
    pub received: u64,
    pub delay: Duration,
    /// Whether the client waits. The task that polls the attempt sets it, so that needs no waker.
    pub is_urgent: Rc<Cell<bool>>,
}

impl<R: Runtime> Attempt<R> {
    pub async fn run(self) -> io::Result<Attached<R>> {
        if !self.delay.is_zero() {
            R::sleep(self.delay).await;
        }
        let (_turn, shared) = (self.turn().await, &self.proxy.shared);
        let Route { primary, address, registration } = &*self.route;
        let mut connection =
            dial(shared, &primary.address, Some(*address), 4 * self.upstream.timeout()).await?;
        let Origin { peer, local, is_encrypted, names } = &*self.origin;
        let texts =
            [self.connection.to_string(), self.received.to_string(), peer.to_string(), local.to_string()];
        let mut words =
            vec![&b"PROXY"[..], b"ATTACH", registration.number.as_bytes(), registration.token.as_bytes()];
        words.extend(texts.iter().map(String::as_bytes).chain([if *is_encrypted {
            &b"1"[..]
        } else {
            b"0"
        }]));
        words.extend(names.iter().map(Vec::as_slice));
        let frames = ask_for_bytes(&mut connection, &words).await?;
        let wire = connection.into_wire();
        set_options(&wire, &shared.engine.borrow().config);
        Ok((wire, frames))
    }

    /// Clients that wait do not stand behind idle ones.
    async fn turn(&self) -> Option<SemaphorePermit<'_>> {
        let urgent = async {
            poll_fn(|_| if self.is_urgent.get() { Poll::Ready(()) } else { Poll::Pending }).await;
            self.upstream.urgent.acquire().await
        };
        tokio::select! {
            biased;
            permit = urgent => permit.ok(),
            permit = self.upstream.idle.acquire(), if !self.is_urgent.get() => permit.ok(),
        }
    }
}
