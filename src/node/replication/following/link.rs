//! This node as a replica: the link to its primary, which is opened again whenever it breaks.
//!
//! One task follows the primary that the engine names. When the primary changes, the task's work is dropped
//! at its present await. That is always safe: between steps, the data is either complete or marked as
//! incomplete.

use std::cell::Cell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::sometimes;
use seawall_engine::Engine;
use seawall_engine::activity::Activity;
use seawall_engine::observation::LinkEnd;
use seawall_engine::session::{SessionHandle, User};
use seawall_ha::replication::{Link, ReplicationId, Retry};
use seawall_runtime::{Address, Now, Runtime};
use tracing::{info, warn};

use super::handshake::{self, Agreed};
use super::{apply, full_sync, refusing, unreadable};
use crate::clock::now;
use crate::effects::flush_effects;
use crate::peer::{self, Peer};
use crate::persistence::{self, UnknownValue};
use crate::shared::Shared;

/// REPLICAOF: follows this primary from now on, or none.
pub(crate) async fn follow<R: Runtime>(shared: &Rc<Shared<R>>, primary: Option<(String, u16)>) {
    // In a transaction, an earlier command may have let other clients run.
    shared.wait_for(Activity::RoleChange).await;
    change_role(shared, |engine, at| match primary {
        Some((host, port)) if engine.follow(&host, port, at) => {
            info!("REPLICAOF {host}:{port} enabled (user request)")
        }
        None if engine.promote(at) => info!("MASTER MODE enabled (user request)"),
        _ => {}
    });
}

/// Continues a failover. Called when a replica has reported its offset, and periodically.
pub(crate) fn step_failover<R: Runtime>(shared: &Rc<Shared<R>>) {
    if shared.engine.borrow().replication.failover.is_under_way() {
        change_role(shared, Engine::step_failover);
    }
}

/// Lets the engine take a step that may change its role, and makes the link and the AOF follow.
pub(crate) fn change_role<R: Runtime>(shared: &Rc<Shared<R>>, step: impl FnOnce(&mut Engine, Now)) {
    // Earlier effects belong to the replication stream of the old role.
    flush_effects(shared);
    let generation = shared.engine.borrow().following.generation;
    step(&mut shared.engine.borrow_mut(), now::<R>());
    if shared.engine.borrow().following.generation != generation {
        // The AOF is off if a full resync was interrupted. It starts again with the present data.
        persistence::renew_log(shared);
    }
    shared.wake_following();
    shared.deliver();
}

/// Follows the primary that the engine names, if any, until the node ends.
pub(crate) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        // The last link may have left it, or the last process.
        full_sync::clear::<R>(&full_sync::file_path(&shared));
        let generation = shared.engine.borrow().following.generation;
        R::tell_role(shared.engine.borrow().replication.is_replica());
        let mut link = std::pin::pin!(keep_up(&shared));
        std::future::poll_fn(|cx| {
            // Checked first, so that nothing more is done for a former primary.
            if shared.poll_followed(generation, cx).is_ready() {
                return std::task::Poll::Ready(());
            }
            link.as_mut().poll(cx)
        })
        .await;
    }
}

/// Keeps a link to the primary, if there is one.
async fn keep_up<R: Runtime>(shared: &Rc<Shared<R>>) {
    if !shared.engine.borrow().replication.is_replica() {
        return std::future::pending().await;
    }
    sometimes!("replica: loads its files before it connects", !shared.may_run(Activity::Connecting));
    shared.wait_for(Activity::Connecting).await;
    let mut retry = Retry::default();
    peer::reconnect::<R>(async || {
        let Err(Ended { why, how, lasted, unknown }) = attempt(shared).await;
        let is_lasting = how == LinkEnd::Lasting;
        warn!("{why}");
        shared.engine.borrow_mut().observation.link_end = how;
        shared.engine.borrow_mut().end_link(&why, R::now());
        let wait = retry.wait(is_lasting, lasted);
        if let Some((primary, value)) = primary(shared).zip(unknown) {
            unreadable::wait(shared, &primary, &value).await;
        }
        if is_lasting {
            info!("Retrying to connect to MASTER in {} seconds", wait.as_secs());
        }
        if shared.engine.borrow().is_refusing() {
            refusing::wait(shared).await;
            return Duration::ZERO;
        }
        wait
    })
    .await
}

/// How a link has ended.
struct Ended {
    why: String,
    how: LinkEnd,
    /// How long the replication stream was followed; `None` if the link ended before.
    lasted: Option<Duration>,
    /// The value for which a snapshot could not be read.
    unknown: Option<UnknownValue>,
}

impl Ended {
    fn before_resync(about: &str, why: &io::Error, is_unreachable: bool) -> Ended {
        let how = if is_unreachable { LinkEnd::Unreachable } else { LinkEnd::Passing };
        Ended { why: format!("{about}: {why}"), how, lasted: None, unknown: None }
    }

    fn new(why: String, is_lasting: bool, lasted: Option<Duration>) -> Ended {
        Ended {
            why,
            how: if is_lasting { LinkEnd::Lasting } else { LinkEnd::Passing },
            lasted,
            unknown: None,
        }
    }

    fn in_full_resync(error: io::Error) -> Ended {
        let unknown = UnknownValue::of(&error).cloned();
        Ended { unknown, ..Ended::new(error.to_string(), is_lasting(error.kind()), None) }
    }
}

/// Whether a full resync that failed with this error will fail again until an operator removes the cause: the
/// snapshot cannot be read, or cannot be stored at all. A full disk may have space again at any time, and a
/// network or primary may recover.
fn is_lasting(kind: io::ErrorKind) -> bool {
    use io::ErrorKind as Kind;
    matches!(kind, Kind::InvalidData | Kind::NotFound | Kind::PermissionDenied | Kind::ReadOnlyFilesystem)
}

/// How long a link may be silent (`repl-timeout`).
pub(super) fn patience<R: Runtime>(shared: &Shared<R>) -> Duration {
    Duration::from_secs(shared.engine.borrow().config.repl_timeout_seconds.into())
}

fn set_link<R: Runtime>(shared: &Shared<R>, link: Link) {
    shared.engine.borrow_mut().set_link(link, R::now());
}

/// Opens a link and follows it until it ends. Returns how it ended.
async fn attempt<R: Runtime>(shared: &Rc<Shared<R>>) -> Result<std::convert::Infallible, Ended> {
    let Some(primary) = primary(shared) else { return std::future::pending().await };
    info!("Connecting to MASTER {}:{}", primary.host, primary.port);
    set_link(shared, Link::Connecting);
    let failed = |e: io::Error| Ended::before_resync("Unable to connect to MASTER", &e, true);
    let mut connection = primary.clone().connect::<R>().await.map_err(failed)?;
    info!("MASTER <-> REPLICA sync started");
    let (peer, local) = connection.addresses().map_err(failed)?;
    set_link(shared, Link::Handshake);
    let about = |e: io::Error| {
        Ended::before_resync("Error while talking to MASTER", &e, e.kind() == io::ErrorKind::TimedOut)
    };
    match handshake::greet(shared, &mut connection).await.map_err(about)? {
        Agreed::Continue(id) => resume(shared, id).await,
        Agreed::Full(place) => full_sync::receive(shared, &primary, &mut connection, place)
            .await
            .map_err(Ended::in_full_resync)?,
    }
    shared.engine.borrow_mut().note_resynced(now::<R>());
    let client = Guest::enter(shared, peer, local);
    shared.engine.borrow_mut().sessions[client.handle()].descriptor = connection.descriptor();
    set_link(shared, Link::Connected);
    // The link may end before the next tick, and only a replica that has been in step may stand for election.
    shared.engine.borrow_mut().refresh_cluster(now::<R>());
    let since = R::now();
    let why = apply::follow(shared, &mut connection, client.handle()).await;
    let is_lasting = why.kind() == io::ErrorKind::InvalidData;
    Err(Ended::new(format!("Connection with master lost: {why}"), is_lasting, Some(R::now() - since)))
}

/// The last write of a shutdown has the replication ID, which must not change meanwhile.
async fn resume<R: Runtime>(shared: &Shared<R>, id: Option<ReplicationId>) {
    shared.wait_for(Activity::NewStreamId).await;
    shared.engine.borrow_mut().resume_sync(id);
}

/// The primary that the engine names, if any.
fn primary<R: Runtime>(shared: &Shared<R>) -> Option<Peer> {
    let timeout = patience(shared);
    let engine = shared.engine.borrow();
    // A member of a group gets its entries by the group's links.
    let upstream = engine
        .replication
        .upstream
        .as_ref()
        .filter(|_| engine.group.is_none() || engine.follows_outsider())?;
    let source = engine.config.bind_source_addr.clone();
    let dialler = shared.tls.dialler(engine.config.tls.replication);
    Some(Peer { host: upstream.host.clone(), port: upstream.port, source, known: None, timeout, dialler })
}

/// The primary's session on this node. It is closed however the link ends.
struct Guest<R: Runtime> {
    shared: Rc<Shared<R>>,
    client: Cell<Option<SessionHandle>>,
}

impl<R: Runtime> Guest<R> {
    fn enter(shared: &Rc<Shared<R>>, peer: Address, local: Address) -> Guest<R> {
        let client = {
            let mut engine = shared.engine.borrow_mut();
            let client = engine.sessions.open(peer, local, Some(User::Internal), now::<R>());
            engine.begin_stream(client);
            client
        };
        shared.open_mailbox(client);
        Guest { shared: shared.clone(), client: Cell::new(Some(client)) }
    }

    fn handle(&self) -> SessionHandle {
        // Only `drop` removes it.
        self.client.get().expect("the guest is here until it is dropped")
    }
}

impl<R: Runtime> Drop for Guest<R> {
    fn drop(&mut self) {
        if let Some(client) = self.client.take() {
            self.shared.engine.borrow_mut().disconnect(client);
        }
    }
}
