//! A client that behaves like the connection pools of some libraries. It asks a sentinel once for each connection to
//! it, and then only listens. It keeps a connection to a server whatever errors that gives.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_runtime::Runtime;

use crate::client::Client;
use crate::deployment::{Number, address, number_of};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::session::words;
use crate::topology::{Group, OperatedGroup};

const TIMEOUT: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(40);
/// After this many connections to one member the pool tries the next. They outlast most restarts, so that the pool also
/// depends on members that have just started.
const CONNECTIONS_MAX: usize = 25;

pub(super) fn add(run: &Run<Group>) {
    let members = run.topology.voters();
    let (first, written) = (run.pick(&members), run.expect_answers());
    let stop = run.shared.stop.clone();
    run.add_client("pool", None, move || {
        let (primary, written, stop) = (Rc::<Cell<Number>>::default(), written.clone(), stop.clone());
        let members = members.clone();
        async move {
            let listening = listen_in_turn(&members, first, &primary);
            let writing = async {
                while !stop.get() {
                    let _ = write(&primary, &written, &stop).await;
                    SimRuntime::sleep(PAUSE / 8).await;
                }
            };
            tokio::select! {
                biased;
                () = writing => {}
                () = listening => {}
            }
        }
    });
}

/// The server that a member names when it is asked as a sentinel.
pub(super) async fn ask_for_primary(client: &mut Client) -> io::Result<Option<Number>> {
    let reply = client.call(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]).await?;
    Ok(host_in(&reply, 0, 0))
}

/// The server in one word of one element of a reply.
fn host_in(reply: &Value, element: usize, word: usize) -> Option<Number> {
    number_of(str::from_utf8(reply.as_values()?.get(element)?.as_bytes()?).ok()?.split(' ').nth(word)?)
}

/// Never ends. A library is given all members, because any one of them may stay down.
async fn listen_in_turn(members: &[Number], first: Number, primary: &Cell<Number>) {
    for sentinel in members.iter().copied().cycle().skip_while(|member| *member != first) {
        for _ in 0..CONNECTIONS_MAX {
            let _ = listen(sentinel, primary).await;
            SimRuntime::sleep(5 * PAUSE).await;
        }
    }
}

async fn listen(sentinel: Number, primary: &Cell<Number>) -> io::Result<()> {
    let mut client = Client::connect(OperatedGroup::sentinel_address(sentinel), TIMEOUT).await?;
    client
        .send(&[
            words(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]),
            words(&["SUBSCRIBE", "+switch-master"]),
        ])
        .await?;
    loop {
        match client.receive().await {
            // That stands for TCP's keepalive.
            Err(e) if e.kind() == io::ErrorKind::TimedOut => client.send(&[words(&["PING"])]).await?,
            reply => reply.map(|it| host_in(&it, 0, 0).or(host_in(&it, 2, 3)))?.into_iter().for_each(|it| {
                tracing::info!("node {sentinel} names node {it}");
                primary.set(it);
            }),
        }
    }
}

/// A switch closes the connection only if that is idle.
async fn write(primary: &Cell<Number>, written: &Cell<u64>, stop: &Cell<bool>) -> io::Result<()> {
    let node = primary.get();
    let mut client = Client::connect(address(node), TIMEOUT).await?;
    tracing::info!("connected to node {node}");
    loop {
        let reply = client.call(&["INCR", "unnoted:pool"]).await?;
        written.set(written.get() + u64::from(reply.as_error().is_none()));
        let before = primary.get();
        SimRuntime::sleep(PAUSE).await;
        if primary.get() != before || stop.get() {
            return Ok(());
        }
    }
}
