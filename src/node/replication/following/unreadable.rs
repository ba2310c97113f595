//! What a replica does after a snapshot with a value of a type that it lacks.
//!
//! Each further snapshot would cost the primary a fork and a transfer, and fail again. So the replica asks for none while the
//! primary has that key. It asks for the key's type instead.

use std::time::Duration;

use seawall_base::protocol::client::Greeting;
use seawall_runtime::Runtime;
use tracing::{info, warn};

use crate::log_text::excerpt;
use crate::peer::Peer;
use crate::persistence::UnknownValue;
use crate::shared::Shared;

/// The interval at which the primary is asked for the key.
const LOOK: Duration = Duration::from_secs(2);
/// The primary may refuse that question, or may have written the same type in another way. So there is an attempt after this
/// time in any case.
const WAIT_MAX: Duration = Duration::from_secs(3600);
/// The reply to TYPE for a key that does not exist.
const NO_KEY: &[u8] = b"+none";

/// Waits until the key is gone, or an operator repeats REPLICAOF.
pub(super) async fn wait<R: Runtime>(shared: &Shared<R>, primary: &Peer, value: &UnknownValue) {
    let key = excerpt(&value.key);
    warn!(
        "This replica asks for no further snapshot while the master has the key \"{key}\". Delete it there, or repeat \
         REPLICAOF here to try again"
    );
    shared.engine.borrow_mut().following.holds_back_resync = true;
    let until = R::now() + WAIT_MAX;
    while shared.engine.borrow().following.holds_back_resync && R::now() < until {
        if ask_for_type(shared, primary, value).await.is_some_and(|answer| answer == NO_KEY) {
            return info!("The master has no key \"{key}\" any more");
        }
        R::sleep(LOOK).await;
    }
}

async fn ask_for_type<R: Runtime>(
    shared: &Shared<R>,
    primary: &Peer,
    value: &UnknownValue,
) -> Option<Vec<u8>> {
    let mut greeting = Greeting::default();
    {
        let config = &shared.engine.borrow().config;
        greeting.authenticate(&config.masteruser, &config.masterauth.0);
    }
    if value.db > 0 {
        greeting.add("select", &[b"SELECT", value.db.to_string().as_bytes()]);
    }
    greeting.add("type", &[b"TYPE", &value.key]);
    primary.clone().last_answer::<R>(&greeting).await.ok()
}
