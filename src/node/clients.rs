//! Accepts clients (`maxclients`, protected mode, socket options), and serves each in a task of its own.

use std::io;
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use seawall_config::CertificateUser;
use seawall_engine::group::Conversion;
use seawall_engine::regions::Outgoing;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Flow, Job};
use seawall_runtime::{Address, Listener, Runtime, Stream};
use seawall_tls::Certificate;
use tracing::warn;

use super::clock::now;
use super::connection::{Connection, Event, Wake};
use super::listeners::Listeners;
use super::replication::serving;
use super::shared::Shared;
use super::switch::Switch;
use super::wire::{Service, Wire};
use super::{group, jobs};

pub(super) const TOO_MANY: &[u8] = b"-ERR max number of clients reached\r\n";
const DENIED: &[u8] = b"-DENIED Redis is running in protected mode because protected mode is enabled and no password \
is set for the default user. In this mode connections are only accepted from the loopback interface. If you want to \
connect from external computers to Redis you may adopt one of the following solutions: 1) Just disable protected mode \
sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis from the same \
host the server is running, however MAKE SURE Redis is not publicly accessible from internet if you do so. Use CONFIG \
REWRITE to make this change permanent. 2) Alternatively you can just disable the protected mode by editing the Redis \
configuration file, and setting the protected mode option to 'no', and then restarting the server. 3) If you started \
the server manually just for testing, restart it with the '--protected-mode no' option. 4) Setup a an authentication \
password for the default user. NOTE: You only need to do one of the above things in order for the server to start \
accepting connections from the outside.\r\n";

/// Takes over a connection that a listener has accepted.
type Welcome<R> = fn(&Rc<Shared<R>>, <R as Runtime>::Stream);

/// Accepts clients from these listeners. [`close_tcp`] closes all but that of the Unix socket.
pub(super) fn accept_from<R: Runtime>(shared: &Rc<Shared<R>>, Listeners { tcp, tls, unix }: Listeners<R>) {
    tcp.into_iter().for_each(|listener| accept_from_tcp(shared, listener, admit_plain));
    tls.into_iter().for_each(|listener| accept_from_tcp(shared, listener, admit_after_handshake));
    if let Some(unix) = unix {
        R::spawn(accept_all(shared.clone(), unix, Rc::default(), admit_plain));
    }
}

fn accept_from_tcp<R: Runtime>(shared: &Rc<Shared<R>>, listener: R::Listener, welcome: Welcome<R>) {
    let switch = Rc::new(Switch::default());
    shared.listening.borrow_mut().push(switch.clone());
    R::spawn(accept_all(shared.clone(), listener, switch, welcome));
}

/// Closes the TCP listeners.
pub(super) async fn close_tcp<R: Runtime>(shared: &Shared<R>) {
    let listening = shared.listening.take();
    for listener in listening {
        listener.turn_off().await;
    }
}

async fn accept_all<R: Runtime>(
    shared: Rc<Shared<R>>,
    listener: R::Listener,
    switch: Rc<Switch>,
    welcome: Welcome<R>,
) {
    while let Some(accepted) = accept_unless_off(&listener, &switch).await {
        match accepted {
            Ok(stream) => welcome(&shared, stream),
            Err(e) => {
                warn!("Accepting client connection: {e}");
                // The most likely reason is a lack of file descriptors. Without a pause this would be a busy
                // loop.
                R::sleep(Duration::from_millis(10)).await;
            }
        }
    }
    drop(listener);
    switch.report_closed();
}

async fn accept_unless_off<L: Listener>(listener: &L, switch: &Switch) -> Option<io::Result<L::Stream>> {
    tokio::select! {
        biased;
        () = switch.turned_off() => None,
        accepted = listener.accept() => Some(accepted),
    }
}

fn admit_plain<R: Runtime>(shared: &Rc<Shared<R>>, socket: R::Stream) {
    admit(shared, Wire::plain(socket));
    shared.limit_handshakes();
}

fn admit_after_handshake<R: Runtime>(shared: &Rc<Shared<R>>, socket: R::Stream) {
    let shared = shared.clone();
    R::spawn(async move {
        if let Some(wire) = shared.accept_tls(socket, Service::Clients).await {
            admit(&shared, wire);
        }
    });
}

/// The users that a client's certificate names (`tls-auth-clients-user`).
pub(super) fn certified_names(wire: &Wire<impl Stream>, field: CertificateUser) -> Vec<Vec<u8>> {
    let certificate = wire.certificate().filter(|_| field != CertificateUser::Off);
    certificate.and_then(|bytes| Some(Certificate::parse(bytes).ok()?.names(field))).unwrap_or_default()
}

fn admit<R: Runtime>(shared: &Rc<Shared<R>>, mut stream: Wire<R::Stream>) {
    let (Ok((peer, local)), Ok(socket)) = (stream.addresses(), stream.socket()) else { return };
    let mut engine = shared.engine.borrow_mut();
    if let Some(refusal) = refusal(&mut engine, &peer) {
        // The client may be gone, so an error does not matter.
        let _ = stream.try_write(refusal);
        return;
    }
    let _ = socket.set_nodelay(true);
    let keepalive = engine.config.tcp_keepalive_seconds;
    let _ = socket.set_keepalive(Some(Duration::from_secs(keepalive.into())).filter(|d| !d.is_zero()));
    let user = engine.initial_user();
    let client = engine.sessions.open(peer, local, user, now::<R>());
    engine.sessions[client].descriptor = socket.descriptor();
    engine.sessions[client].is_encrypted = stream.is_encrypted();
    let names = certified_names(&stream, engine.config.tls.auth_clients_user);
    engine.authenticate_certified(client, &names, now::<R>());
    engine.stats.total_connections_received += 1;
    if let Some((host, certificate)) = engine.hosting.host().zip(stream.certificate()) {
        host.on_certificate(engine.sessions[client].id, BASE64_STANDARD.encode(certificate));
    }
    seawall_engine::host::on_connect(&mut engine, client);
    let is_surplus = engine.counted_clients() > engine.config.maxclients as usize;
    if is_surplus {
        engine.add_surplus(client);
    }
    drop(engine);
    shared.open_mailbox(client);
    if is_surplus {
        shared.deliver();
    }
    R::spawn(serve(shared.clone(), stream, client));
}

/// The error for a client that is not accepted; `None` if it is.
fn refusal(engine: &mut Engine, peer: &Address) -> Option<&'static [u8]> {
    // Other members of a group come by this port too.
    if engine.sessions.len() >= engine.config.maxclients as usize && engine.group.is_none() {
        engine.stats.rejected_connections += 1;
        return Some(TOO_MANY);
    }
    let exposed = engine.config.protected_mode && engine.accounts.is_open();
    if exposed && !seawall_engine::is_local(peer) {
        engine.stats.rejected_connections += 1;
        return Some(DENIED);
    }
    None
}

/// Serves a client until its connection ends.
///
/// A task takes as much memory as its largest state, even while its client is idle. So rare and large states are boxed.
async fn serve<R: Runtime>(shared: Rc<Shared<R>>, stream: Wire<R::Stream>, client: SessionHandle) {
    let mut connection = Box::new(Connection::new(shared.clone(), stream, client));
    let mut left = None;
    loop {
        match std::future::poll_fn(|cx| left.take().map_or_else(|| connection.poll(cx), Poll::Ready)).await {
            Event::Lent => left = connection.stay_lent().await,
            Event::Busy => match crate::connection::rounds::join(connection).await {
                Some(returned) => (connection, left) = returned,
                None => return,
            },
            Event::Administration => {}
            Event::Job(job) => {
                let reply = Box::pin(run_job(&shared, &mut connection, client, job)).await;
                connection.push(reply);
            }
            Event::SilentJob(job) => drop(Box::pin(run_job(&shared, &mut connection, client, job)).await),
            Event::Paused(until) => {
                Box::pin(crate::shards::probe(&shared, client)).await;
                if connection.wait(until).await == Wake::Gone {
                    break;
                }
            }
            Event::Blocked => {
                if connection.stay_blocked().await == Wake::Gone {
                    break;
                }
            }
            Event::Script => Box::pin(finish_script(&shared, &mut connection, client)).await,
            Event::Replica if connection.begin_forwarding() => {}
            Event::Replica => return Box::pin(convert(&shared, connection, client)).await,
            Event::End => break,
        }
    }
    connection.disconnect();
}

/// Runs the rest of a script that has used up its time slice.
async fn finish_script<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
    client: SessionHandle,
) {
    let (mut reply, end) = connection.run_script().await;
    // A transaction around the script may have left a job.
    match end {
        Flow::Job(job) => jobs::run(shared, job, client, &mut reply).await,
        Flow::SilentJob(job) => jobs::run(shared, job, client, &mut Vec::new()).await,
        _ => {}
    }
    connection.end_script(reply).await;
}

/// Returns the job's reply.
async fn run_job<R: Runtime>(
    shared: &Rc<Shared<R>>,
    connection: &mut Connection<R>,
    client: SessionHandle,
    job: Job,
) -> Vec<u8> {
    let (mut reply, is_read) = (Vec::new(), job.is_long_read());
    tokio::select! {
        biased;
        () = jobs::run(shared, job, client, &mut reply) => {}
        never = connection.attend_read(), if is_read => match never {},
    }
    reply
}

/// Serves a client that has become a replica, or that is another member of the group.
async fn convert<R: Runtime>(
    shared: &Rc<Shared<R>>,
    mut connection: Box<Connection<R>>,
    client: SessionHandle,
) {
    let conversion = shared.engine.borrow_mut().take_conversion(client);
    if let Some(conversion) = conversion {
        // Replies that wait at the gate are dropped. The gate may need this very link to open.
        let (stream, ..) = connection.into_parts();
        if conversion == Conversion::Link {
            return group::links::serve(shared, stream, client).await;
        }
        shared.engine.borrow_mut().disconnect(client);
        return group::copying::serve(shared, stream).await;
    }
    if shared.engine.borrow_mut().take_internal_login(client) {
        let parts = connection.into_parts();
        shared.engine.borrow_mut().disconnect(client);
        return Box::pin(crate::handoff::redis::accepting::serve(shared, parts)).await;
    }
    let link = Outgoing::take(&mut shared.engine.borrow_mut(), client);
    if let Some(link) = link {
        if let Ok(link) = link
            && connection.send_all().await
        {
            let (stream, _, input) = connection.into_parts();
            Box::pin(crate::regions::serve(shared, link, stream, input)).await;
        }
        return shared.engine.borrow_mut().disconnect(client);
    }
    let offer = shared.engine.borrow_mut().take_offered_import(client);
    if let Some(job) = offer {
        if connection.send_all().await {
            let (stream, _, input) = connection.into_parts();
            Box::pin(crate::handoff::target::serve(shared, job, client, stream, input)).await;
        }
        return shared.engine.borrow_mut().disconnect(client);
    }
    // A replica's connection does not know the gate, so earlier replies must have passed it.
    let is_member = shared.engine.borrow().group.is_some();
    if !is_member || connection.send_all().await {
        let (stream, unsent, input) = connection.into_parts();
        serving::serve(shared, stream, client, unsent, input).await;
    }
    shared.engine.borrow_mut().disconnect(client);
}
