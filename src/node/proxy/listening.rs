//! Accepts the clients of `proxy-port` and `proxy-tls-port`.

use std::borrow::Cow;
use std::rc::Rc;
use std::time::Duration;

use seawall_runtime::{Address, Listener, Runtime};
use tracing::warn;

use super::attaching::Origin;
use super::client::{NO_PRIMARY, serve};
use super::dialling::set_options;
use super::opening::open;
use super::state::Proxy;
use crate::clients::{TOO_MANY, certified_names};
use crate::listeners::Listeners;
use crate::wire::{Service, Wire};

/// The pause after a failed accept, whose most likely reason is a lack of file descriptors.
const RETRY: Duration = Duration::from_millis(10);

/// Accepts clients, except while the node shuts down.
pub(super) async fn run<R: Runtime>(proxy: Rc<Proxy<R>>, mut listeners: Listeners<R>) {
    let shared = proxy.shared.clone();
    loop {
        listeners.tcp.into_iter().for_each(|listener| R::spawn(accept_all(proxy.clone(), listener, false)));
        listeners.tls.into_iter().for_each(|listener| R::spawn(accept_all(proxy.clone(), listener, true)));
        shared.proxy.until_stopping(true).await;
        proxy.wake_clients();
        shared.proxy.until_stopping(false).await;
        let opened = open::<R>(&shared.engine.borrow().config);
        match opened {
            Ok(opened) => listeners = opened,
            Err(e) => return warn!("The proxy stays closed after the aborted shutdown: {e}"),
        }
    }
}

async fn accept_all<R: Runtime>(proxy: Rc<Proxy<R>>, listener: R::Listener, uses_tls: bool) {
    loop {
        let accepted = tokio::select! {
            biased;
            () = proxy.shared.proxy.until_stopping(true) => return,
            accepted = listener.accept() => accepted,
        };
        match accepted {
            Ok(socket) if uses_tls => R::spawn(admit_after_handshake(proxy.clone(), socket)),
            Ok(socket) => admit(&proxy, Wire::plain(socket)),
            Err(e) => {
                warn!("Accepting client connection at the proxy: {e}");
                R::sleep(RETRY).await;
            }
        }
    }
}

async fn admit_after_handshake<R: Runtime>(proxy: Rc<Proxy<R>>, socket: R::Stream) {
    if let Some(wire) = proxy.shared.accept_tls(socket, Service::Clients).await {
        admit(&proxy, wire);
    }
}

fn admit<R: Runtime>(proxy: &Rc<Proxy<R>>, mut wire: Wire<R::Stream>) {
    let Ok((Address::Ip(peer), Address::Ip(local))) = wire.addresses() else { return };
    if let Some(refusal) = refusal(proxy) {
        proxy.shared.engine.borrow_mut().stats.rejected_connections += 1;
        // The client may be gone, so an error does not matter.
        let _ = wire.try_write(&refusal);
        return;
    }
    let names = certified_names(&wire, proxy.shared.engine.borrow().config.tls.auth_clients_user);
    set_options(&wire, &proxy.shared.engine.borrow().config);
    let origin = Origin { peer, local, is_encrypted: wire.is_encrypted(), names };
    R::spawn(serve(proxy.clone(), proxy.add_client(), wire, Rc::new(origin)));
}

fn refusal<R: Runtime>(proxy: &Proxy<R>) -> Option<Cow<'static, [u8]>> {
    if let Some(conflict) = proxy.tie.borrow().conflict() {
        return Some(format!("-CLUSTERDOWN {conflict}\r\n").into_bytes().into());
    }
    let is_full = proxy.client_count() >= proxy.shared.engine.borrow().config.maxclients as usize;
    is_full.then_some(TOO_MANY).or(proxy.is_down(R::now()).then_some(NO_PRIMARY)).map(Cow::from)
}
