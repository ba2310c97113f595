//! What both directions of a link between regions share.
//!
//! Each primary connects to each peer, and reads that peer's writes: `incoming.rs`. The peer serves that connection:
//! `outgoing.rs`. Both give the frames that have arrived to a state machine of `seawall_regions::links`, and do what it
//! returns. A link belongs to the writer at which it began, and ends with it.

use seawall_base::time::Now;
use seawall_config::Config;
use seawall_regions::format::VERSION;
use seawall_regions::links::{Ended, Local};
use tracing::{info, warn};

use super::lifecycle::may_link;
use super::state::RegionState;
use crate::Engine;
use crate::activity::Activity;

pub(super) const NO_PRIMARY: &str = "this server is no longer the primary of its region";

/// The last argument of REGION SYNC from a reader that knows notices, and the reply of a sender that does. A server of the
/// first format passes over that argument, and answers OK.
pub const EXTENDED: &str = "EXTENDED";
/// The code of the error for REGION SYNC from a region that was removed.
pub(super) const REMOVED: &str = "REMOVED";

/// What the task of a link has to do next.
pub struct Turn {
    /// The task drops this much from the beginning of its input.
    pub used_bytes: usize,
    /// The next turn has work at once.
    pub has_more: bool,
    /// The task must not read until the next turn, and the silence of the other end does not count as a timeout.
    pub is_paused: bool,
    /// It is paused until another link has applied something.
    pub waits_for_news: bool,
    /// The other end may be busy with a large key, so it may be silent for all of `repl-timeout`.
    pub is_merging: bool,
}

/// One end of a link, as its task in the node sees it.
pub trait Link {
    /// Whether new batches give it work, so that its task must be woken for them.
    const SENDS_BATCHES: bool;

    /// Handles the frames at the beginning of `input`, and appends frames to the output. The flag beside the output says
    /// whether it has room: without it, earlier output has not left yet. An error ends the link.
    fn turn(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        out: (&mut Vec<u8>, bool),
        now: Now,
    ) -> Result<Turn, Ended>;

    /// The ID of the writer that the link belongs to, and its number among that writer's links.
    fn id(&self) -> (u64, u64);

    /// Must be called when the link has ended, so that it holds no backlog and no merge any longer.
    fn close(&self, engine: &mut Engine) {
        let (writer, link) = self.id();
        // A later writer counts its links from the beginning, so this number may be that of another link there.
        if let Some(peers) = &mut RegionState::of(engine).peers
            && peers.writer == writer
        {
            peers.close(link);
        }
    }
}

/// What the state machine of a link may use of this server. Fails if the link's writer has ended.
pub(super) fn local(engine: &mut Engine, writer: u64, may_apply: bool, now: Now) -> Result<Local<'_>, Ended> {
    let (may_link, may_walk) = (may_link(engine), engine.may_run(Activity::KeyWalk, now.mono));
    match engine.regions.as_deref_mut() {
        Some(RegionState { store: Some(store), peers: Some(peers), .. })
            if may_link && peers.writer == writer =>
        {
            Ok(Local { store, keyspace: &engine.keyspace, peers, now, may_apply, may_walk })
        }
        _ => Err(NO_PRIMARY.into()),
    }
}

/// The request by which this server, after it has logged in at a peer, asks for that peer's writes.
pub fn sync_request(config: &Config, peer: &str) -> [String; 7] {
    let (version, databases) = (VERSION.to_string(), config.database_count().to_string());
    ["REGION", "SYNC", &version, &config.region.name, peer, &databases, EXTENDED].map(str::to_owned)
}

/// Notes for INFO why the link to an address of the peer `name` has ended. `None` forgets the address.
pub fn note_failure(engine: &mut Engine, name: &str, address: &str, ended: Option<Ended>) {
    let RegionState { peers: Some(peers), now, .. } = RegionState::of(engine) else { return };
    // That peer is there, and may have writes that this server lacks.
    if ended.as_ref().is_some_and(|it| it.reason.starts_with("LOADING")) {
        peers.note_contact(now.mono);
    }
    let Ok(peer) = peers.get(name) else { return };
    let Some(Ended { reason, is_refused }) = ended else { return drop(peer.errors.remove(address)) };
    if reason.starts_with(REMOVED) {
        peer.note_exclusion();
    }
    let error = (is_refused, format!("{address}: {reason}"));
    match peer.errors.insert(address.to_owned(), error.clone()) {
        // The link is tried again and again, and would fill the log.
        Some(before) if before == error => {}
        _ if is_refused => warn!("The link to region {name} at {address} is refused: {reason}"),
        _ => info!("No link to region {name} at {address}: {reason}"),
    }
}
