//! Refuses the snapshot of a primary that has lost data (P15 in `docs/promises.md`). The engine decides.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Greeting;
use seawall_base::sometimes;
use seawall_base::text::number::parse_u64;
use seawall_engine::replication::following::Glimpse;
use seawall_ha::replication::ReplicationId;
use seawall_runtime::Runtime;

use crate::peer::Peer;
use crate::shared::Shared;

/// Sentinels connect within this time after a server's start.
const WATCHED_AFTER: Duration = Duration::from_secs(2);
/// How long the primary may take to answer that it holds writes.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// How often the end of a refusal is looked for.
const LOOK: Duration = Duration::from_millis(250);
/// The longest wait before the next attempt, which costs the primary a snapshot.
const RETRY: Duration = Duration::from_secs(10);

/// Fails if the snapshot that begins so is refused.
pub(super) async fn check<R: Runtime>(
    shared: &Rc<Shared<R>>,
    primary: &Peer,
    id: Option<ReplicationId>,
    glimpse: Glimpse,
) -> io::Result<()> {
    crate::users::expect_snapshot(shared, glimpse.start);
    let Some(lost) = shared.engine.borrow().refusal(id, glimpse) else { return Ok(()) };
    if !can_take_over(shared).await {
        return Ok(());
    }
    let held = R::timeout(ANSWER_MAX, ask_to_hold(shared, primary, id)).await.ok().flatten();
    if !shared.engine.borrow_mut().begin_refusal(id, glimpse, held, R::now()) {
        return Ok(());
    }
    sometimes!("replica: refuses an empty primary");
    let why = reason(lost, id, shared.engine.borrow().keyspace.len());
    shared.engine.borrow_mut().note_refused(&why);
    shared.deliver();
    Err(io::Error::other(why))
}

async fn can_take_over<R: Runtime>(shared: &Shared<R>) -> bool {
    let watched_at = shared.engine.borrow().identity.started.mono + WATCHED_AFTER;
    while !shared.engine.borrow().can_take_over() && R::now() < watched_at {
        R::sleep(LOOK).await;
    }
    shared.engine.borrow().can_take_over()
}

/// Returns how much longer writes wait at the primary. It needs a second connection, as the first carries the snapshot.
async fn ask_to_hold<R: Runtime>(
    shared: &Shared<R>,
    primary: &Peer,
    id: Option<ReplicationId>,
) -> Option<Duration> {
    let mut greeting = Greeting::default();
    {
        let engine = shared.engine.borrow();
        greeting.authenticate(&engine.config.masteruser, &engine.config.masterauth.0);
        greeting
            .add("refused", &[b"REPLCONF", b"refused", id.filter(|_| engine.cluster.is_none())?.as_bytes()]);
    }
    let answer = primary.clone().last_answer::<R>(&greeting).await.ok()?;
    parse_u64(answer.strip_prefix(b":")?).map(Duration::from_millis)
}

/// INFO shows this text, and sentinels find the refused replication ID in it by its parentheses.
fn reason(lost: &str, id: Option<ReplicationId>, keys: usize) -> String {
    let its_id = id.map_or("no replication ID".to_owned(), |id| format!("an unknown replication ID ({id})"));
    format!(
        "The primary {lost} and has {its_id}, but this replica has {keys} keys. Full resync refused to \
         prevent data loss. To accept it and lose these keys, set replica-accept-empty-primary to yes."
    )
}

/// Waits until the refusal ends, or the primary is to be asked again.
pub(super) async fn wait<R: Runtime>(shared: &Shared<R>) {
    let until = R::now() + RETRY;
    while shared.engine.borrow().is_refusing() && R::now() < until {
        R::sleep(LOOK).await;
        shared.engine.borrow_mut().expire_refusal(R::now());
    }
}
