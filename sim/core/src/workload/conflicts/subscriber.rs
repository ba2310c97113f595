//! A client that listens at one server to what the clients of all regions publish.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_runtime::Runtime;

use super::stream_of;
use crate::client::Client;
use crate::deployment::{Number, address};
use crate::regions::{RegionChecker, vector_of};
use crate::runtime::SimRuntime;
use crate::session::words;
use crate::workload::replicated::Shared;

/// The requests of the other clients name it too.
const CHANNEL: &str = "news";
/// A fault may leave the connection half open, so it is opened again after this time without a message.
const SILENCE_MAX: Duration = Duration::from_secs(3);
const RECONNECT_PAUSE: Duration = Duration::from_millis(300);

/// Listens until the run stops its clients.
#[doc(hidden)]
pub async fn subscribe(shared: Shared, checker: RegionChecker, node: Number) {
    while !shared.stop.get() {
        listen(&shared, &checker, node).await;
        SimRuntime::sleep(RECONNECT_PAUSE).await;
    }
}

/// Returns when the connection fails, or the server may have lost writes since it has sent a message.
async fn listen(shared: &Shared, checker: &RegionChecker, node: Number) -> Option<()> {
    let stream = stream_of(shared, node)?;
    let mut client = Client::connect(address(node), SILENCE_MAX).await.ok()?;
    client.send(&[words(&["SUBSCRIBE", CHANNEL]), words(&["SSUBSCRIBE", CHANNEL])]).await.ok()?;
    while !shared.stop.get() {
        let output = client.receive().await.ok()?;
        (stream_of(shared, node)? == stream).then_some(())?;
        if let Some(text) = output.as_values()?.get(2).and_then(Value::as_bytes) {
            check(shared, checker, node, text);
        }
    }
    Some(())
}

/// The vector does not cover the writes of a suspended script yet.
fn check(shared: &Shared, checker: &RegionChecker, node: Number, text: &[u8]) {
    let settled = |engine: &Engine| vector_of(engine).filter(|_| !engine.is_script_suspended());
    let Some(vector) = shared.deployment.inspect(node, settled).flatten() else { return };
    shared.deployment.sim().count("messages compared with the writes before them");
    checker.on_message(node, text, &vector).into_iter().for_each(|it| shared.onlooker.accuse(it.into()));
}
