//! Connections to the members of other shards. They log in and use TLS as the members of one group do.

use std::io;

use seawall_base::protocol::client::{Decoder, Greeting, Value};
use seawall_ha::group::Address;
use seawall_runtime::Runtime;

use crate::peer::Connection;
use crate::persistence::group::fetching::peer;
use crate::shared::Shared;

/// Opens a connection, and logs in.
pub(super) async fn connect<R: Runtime>(shared: &Shared<R>, address: &Address) -> io::Result<Connection<R>> {
    let wait = shared.engine.borrow().shard_timeout() / 20;
    let found = shared.group.names.look_up::<R>(&address.host, address.port, wait).await?;
    let mut connection = peer(shared, address.clone()).connect_at::<R>(found).await?.with_small_reads();
    let greeting = greeting(shared);
    if !greeting.names().is_empty() {
        connection.send(greeting.bytes()).await?;
        // A server without a password answers with ERR, and serves all the same.
        let reply = connection.line().await?;
        if !reply.starts_with(b"-ERR") {
            accepted(reply)?;
        }
    }
    Ok(connection)
}

fn greeting<R: Runtime>(shared: &Shared<R>) -> Greeting {
    let (config, mut greeting) = (&shared.engine.borrow().config, Greeting::default());
    greeting.authenticate(&config.masteruser, &config.masterauth.0);
    greeting
}

/// The text of a reply of one line, unless it is an error.
pub(super) fn accepted(line: Vec<u8>) -> io::Result<String> {
    match line.split_first() {
        Some((b'+' | b':', text)) => Ok(String::from_utf8_lossy(text).into_owned()),
        _ => Err(refusal(line.strip_prefix(b"-").unwrap_or(&line))),
    }
}

/// The next reply or frame, unless it is an error. It waits without a limit.
pub(super) async fn next_frame<R: Runtime>(
    connection: &mut Connection<R>,
    decoder: &mut Decoder,
) -> io::Result<Value> {
    loop {
        decoder.feed(connection.bytes());
        connection.pass(connection.bytes().len());
        if let Some(frame) = decoder.next().map_err(|why| io::Error::other(why.to_string()))? {
            return frame.as_error().map(refusal).map_or(Ok(frame), Err);
        }
        std::future::poll_fn(|cx| connection.poll_fill(0, cx)).await?;
    }
}

/// An error that another server has sent.
pub(super) fn refusal(text: &[u8]) -> io::Error {
    let text = String::from_utf8_lossy(text).replace(char::is_control, " ");
    match text.split(' ').next() {
        Some("NOAUTH" | "NOPERM" | "WRONGPASS" | "DENIED") => io::Error::new(
            io::ErrorKind::PermissionDenied,
            format!("{text} (shards log in at each other with masteruser and masterauth)"),
        ),
        Some("TRYAGAIN" | "READONLY" | "LOADING") => io::Error::new(io::ErrorKind::ResourceBusy, text),
        _ => io::Error::other(text),
    }
}
