//! What a member asks of the primary of its own shard.

use std::convert::Infallible;
use std::io;
use std::rc::Rc;

use seawall_base::protocol::client::{Decoder, encode};
use seawall_base::sometimes;
use seawall_ha::group::Address;
use seawall_ha::shard::{Decision, ShardState};
use seawall_runtime::Runtime;
use tracing::debug;

use super::connecting::{accepted, connect, next_frame};
use crate::peer::Connection;
use crate::shared::Shared;

fn address<R: Runtime>(shared: &Shared<R>) -> io::Result<Address> {
    let primary = shared.engine.borrow().group.as_ref().and_then(|member| member.group.primary_address());
    primary.ok_or_else(|| io::Error::other("this shard has no primary"))
}

/// Sends a decision that this member has heard from its source. It is sent again until the log has it.
pub(super) async fn deliver<R: Runtime>(shared: Rc<Shared<R>>, decision: Decision) {
    let timeout = shared.engine.borrow().shard_timeout();
    let send =
        async { accepted(connect(&shared, &address(&shared)?).await?.ask(&decision.request()).await?) };
    let outcome = R::timeout(timeout, Box::pin(send)).await;
    sometimes!("members: decision is delivered for its source", matches!(outcome, Ok(Ok(_))));
    R::sleep(timeout / 8).await;
}

/// Keeps the shard's state at a member that applies no records. Runs until the node ends.
pub(super) async fn follow_state<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        let Err(why) = poll_state(&shared).await;
        debug!("The state of this shard cannot be read: {why}");
        let wait = shared.engine.borrow().shard_timeout() / 4;
        R::sleep(wait).await;
    }
}

async fn poll_state<R: Runtime>(shared: &Shared<R>) -> io::Result<Infallible> {
    let timeout = shared.engine.borrow().shard_timeout();
    let mut connection = R::timeout(timeout, Box::pin(connect(shared, &address(shared)?))).await??;
    loop {
        let state = R::timeout(timeout, read_state(&mut connection)).await??;
        shared.engine.borrow_mut().strong.set_committed(state.map(Rc::new), false);
        shared.slot_job_news.notify_waiters();
        R::sleep(timeout / 2).await;
    }
}

async fn read_state<R: Runtime>(connection: &mut Connection<R>) -> io::Result<Option<ShardState>> {
    let mut request = Vec::new();
    encode(&mut request, &["SHARD", "STATE"]);
    connection.send(&request).await?;
    let reply = next_frame(connection, &mut Decoder::default()).await?;
    reply
        .as_bytes()
        .map(|text| String::from_utf8_lossy(text).parse::<ShardState>().map_err(io::Error::other))
        .transpose()
}
