//! The tasks of an active-active region: its background work, and one for each link.

mod dialling;
mod link;
pub(crate) mod merge_file;
pub(crate) mod state_file;

use std::rc::Rc;
use std::time::Duration;

use seawall_engine::background::Kind;
use seawall_engine::regions::Outgoing;
use seawall_runtime::Runtime;
use tracing::info;

use crate::background::run_slice;
use crate::background::turn::give_turn;
use crate::effects::flush_effects;
use crate::peer::Connection;
use crate::shared::Shared;
use crate::wire::Wire;

const TICK: Duration = Duration::from_millis(100);

pub(crate) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut diallers = dialling::Diallers::default();
    loop {
        shared.wait_while_frozen().await;
        let has_more = run_slice(&shared, Kind::Merging);
        flush_effects(&shared);
        shared.deliver();
        diallers.update(&shared);
        if has_more {
            give_turn(&shared, Kind::Merging).await;
        } else if shared.engine.borrow().observation.has_started {
            R::sleep(TICK).await;
        } else {
            _ = R::timeout(TICK, shared.region_news.notified()).await;
        }
    }
}

/// Serves a peer that has sent REGION SYNC. `input` has followed its request.
pub(crate) async fn serve<R: Runtime>(
    shared: &Rc<Shared<R>>,
    mut link: Outgoing,
    wire: Wire<R::Stream>,
    input: Vec<u8>,
) {
    let connection = Connection::accepted(wire, input, link::timeout(shared, false)).with_small_reads();
    let ended = link::run(shared, &mut link, connection, Vec::new(), || true).await;
    info!("A peer no longer reads from this region: {}", ended.reason);
}
