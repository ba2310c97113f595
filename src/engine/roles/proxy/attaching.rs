//! PROXY ATTACH: a proxy's connection becomes the link of one of its clients.

use std::time::Duration;

use seawall_base::address::Address;
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::{injected, sometimes};
use seawall_ha::proxy::{CANNOT_CONTINUE, LinkName, Unlogged};

use super::cursors::CursorTag;
use super::forwarded::{Forwarded, Stage};
use super::forwarding::link_of;
use super::registering::{Credentials, hash_of, recognize, serving};
use crate::clients::client::{Closing, SessionHandle};
use crate::{Call, Failure, Flow, is_local};

/// How often ATTACH looks whether the connection's earlier session has ended.
const RECHECK: Duration = Duration::from_millis(1);

const REPLY_LOST: Failure =
    Failure::fixed("NOSESSION a request has had effects, and its reply is not remembered");
const DENIED: Failure = Failure::fixed(
    "DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default \
     user. In this mode the client and its proxy must both connect from the loopback interface.",
);

const UNTRUSTED: Failure =
    Failure::fixed("DENIED With tls-auth-clients-user, the proxy's own user needs +group|link");

/// The arguments of PROXY ATTACH.
#[derive(Debug)]
pub struct Attachment<'a> {
    /// The proxy.
    pub credentials: Credentials<'a>,
    /// The number that it has given to the connection.
    pub connection: u64,
    /// It has all frames before this position.
    pub received: u64,
    /// The client's address.
    pub peer: Address,
    /// The address to which the client has connected.
    pub local: Address,
    /// Whether the client uses TLS.
    pub is_encrypted: bool,
    /// The users that its certificate names.
    pub names: Vec<Vec<u8>>,
}

/// Answers with the remembered frames that the proxy lacks, and makes the session a forwarded one.
pub fn attach(call: &mut Call<'_>, attachment: Attachment<'_>) -> Result<(), Failure> {
    recognize(call.engine, attachment.credentials, call.now.mono)?;
    let name = LinkName { proxy: attachment.credentials.proxy, connection: attachment.connection };
    if let Some(&earlier) = call.engine.proxies.links.get(&name).filter(|_| !injected!("old-session-runs-on"))
    {
        await_end_of(call, earlier);
        return Ok(());
    }
    check_protected_mode(call, &attachment.peer)?;
    check_names(call, &attachment.names)?;
    let unlogged = write_remembered(call, name, attachment.received)?;
    let (epoch, group) = serving(call.engine)?;
    let forwarded = Forwarded::new(
        name,
        call.session().peer.clone(),
        (epoch, CursorTag::of(epoch, hash_of(&group))),
        unlogged,
    );
    call.session().forwarded = Some(Box::new(forwarded));
    call.engine.proxies.links.insert(name, call.client);
    become_client(call, attachment);
    // WAIT covers the writes of the earlier sessions.
    call.engine.note_write(call.client);
    call.then(Flow::Replica);
    Ok(())
}

/// A script or a job of the earlier session may be under way, and is logged when it ends.
fn await_end_of(call: &mut Call<'_>, earlier: SessionHandle) {
    sometimes!("proxy: link replaces one that is still open");
    let session = &mut call.engine.sessions[earlier];
    if session.closing.is_none() {
        link_of(session).stage = Stage::Replaced;
    }
    call.engine.close_session(earlier, Closing::Now);
    call.then(Flow::Paused(call.now.mono + RECHECK));
}

fn check_protected_mode(call: &mut Call<'_>, peer: &Address) -> Result<(), Failure> {
    let is_protected = call.engine.config.protected_mode && call.engine.accounts.is_open();
    if is_protected && !(is_local(peer) && is_local(&call.session().peer)) {
        call.engine.stats.rejected_connections += 1;
        return Err(DENIED);
    }
    Ok(())
}

/// A proxy that names a certificate's user can act as any user. One that may act as a member can read all data anyway.
fn check_names(call: &Call<'_>, names: &[Vec<u8>]) -> Result<(), Failure> {
    let as_member: OwnedRequest = [&b"GROUP"[..], b"LINK"].into_iter().collect();
    let is_trusted = call.engine.may_call(call.client, as_member.request()) == Some(true);
    if names.is_empty() || is_trusted { Ok(()) } else { Err(UNTRUSTED) }
}

fn write_remembered(call: &mut Call<'_>, name: LinkName, received: u64) -> Result<Unlogged, Failure> {
    let proxies = &call.engine.proxies;
    if let Some(reason) = proxies.closed.get(&name) {
        return Err(Failure::new(format!("{CANNOT_CONTINUE} {reason}")));
    }
    let frames = proxies.table.remembered(name, received).ok_or(REPLY_LOST)?;
    sometimes!("proxy: remembered replies are sent", !frames.is_empty());
    // The table has them already, so they do not wait for the budget.
    call.reply.lift_limit();
    call.reply.bulk(frames);
    Ok(Unlogged::new(received, received + frames.len() as u64))
}

/// The session loses all that it had as the proxy's own, above all its user.
fn become_client(call: &mut Call<'_>, Attachment { peer, local, is_encrypted, names, .. }: Attachment<'_>) {
    let (engine, client) = (&mut *call.engine, call.client);
    engine.stop_monitor(client);
    engine.unsubscribe_all(client);
    engine.stop_tracking(client);
    engine.unwatch(client);
    let user =
        if injected!("keeps-proxy-rights") { engine.sessions[client].user } else { engine.initial_user() };
    let session = &mut engine.sessions[client];
    session.reset(user);
    (session.peer, session.local, session.is_encrypted) = (peer, local, is_encrypted);
    (session.library_name, session.library_version, session.outbox) = Default::default();
    call.note_user_change();
    call.engine.authenticate_certified(client, &names, call.now);
}
