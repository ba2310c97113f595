//! A proxy before the first node's port with TLS. It disturbs a connection at one byte.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use seawall_runtime::{Listener, Runtime};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, copy, sink, split};

use crate::cluster::pass;
use crate::runtime::{SimRuntime, SimStream};
use crate::simulation::Simulation;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Harm {
    /// The other bytes come later.
    Delay,
    /// The stream ends.
    Close,
    /// The other bytes never come.
    Stall,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Cut {
    pub at: usize,
    /// It concerns the bytes that go to the server.
    pub is_upstream: bool,
    pub harm: Harm,
}

#[derive(Default)]
pub(super) struct Proxy {
    /// What happens to the next connection.
    pub next: Cell<Option<Cut>>,
}

impl Proxy {
    pub fn start(sim: &Simulation) -> Rc<Proxy> {
        let proxy = Rc::new(Proxy::default());
        let own = proxy.clone();
        sim.add_node("proxy", [10, 0, 0, 9], move || own.clone().serve());
        proxy
    }

    async fn serve(self: Rc<Self>) {
        let listener = SimRuntime::listen(([10, 0, 0, 9], 6380).into(), 16).expect("the port is free");
        while let Ok(client) = listener.accept().await {
            let server = SimRuntime::connect(([10, 0, 0, 1], 6380).into()).await.expect("the node listens");
            let ((from_client, to_client), (from_server, to_server), cut) =
                (split(client), split(server), self.next.take());
            SimRuntime::spawn(forward(from_client, to_server, cut.filter(|cut| cut.is_upstream)));
            SimRuntime::spawn(forward(from_server, to_client, cut.filter(|cut| !cut.is_upstream)));
        }
    }
}

async fn forward(mut from: ReadHalf<SimStream>, mut to: WriteHalf<SimStream>, cut: Option<Cut>) {
    let _ = disturb(&mut from, &mut to, cut).await;
    let _ = to.shutdown().await;
}

async fn disturb(
    from: &mut ReadHalf<SimStream>,
    to: &mut WriteHalf<SimStream>,
    cut: Option<Cut>,
) -> io::Result<u64> {
    let Some(cut) = cut else { return copy(from, to).await };
    copy(&mut from.take(cut.at as u64), to).await?;
    match cut.harm {
        Harm::Delay => pass(20).await,
        Harm::Close => return Ok(0),
        Harm::Stall => return copy(from, &mut sink()).await,
    }
    copy(from, to).await
}
