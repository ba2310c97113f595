//! Lets a primary wait for its peers after a start, and writes the marks that make regions members of one deployment.
//! `seawall_regions::links` decides both.

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_regions::Mark;
use seawall_regions::links::Situation;
use seawall_regions::store::Record;
use tracing::{info, warn};

use super::figures::Figures;
use super::lifecycle::write_uncounted;
use super::state::{Region, RegionState, Start, is_primary};
use crate::activity::Activity;
use crate::clients::client::Closing;
use crate::request::gates::writes_refused;
use crate::roles::group::GroupState;
use crate::roles::replication::Replication;
use crate::{Engine, Failure};

/// Most starts catch up within this time. Requests wait for so long, since scripts send theirs as soon as the port is open.
const HOLD_TIME: Duration = Duration::from_secs(1);
const HOLD_STEP: Duration = Duration::from_millis(5);

impl RegionState {
    #[inline(always)]
    pub fn is_serving(&self) -> bool {
        self.start == Start::Serving
    }

    /// When a request should be tried again at a primary that has just been promoted, and may still have to catch up. It
    /// finds that out only with its writer, which a tick begins. A group may not get one, and serves as a plain one then.
    pub fn awaits_writer_until(&self, now: Monotonic) -> Option<Monotonic> {
        let is_new = self.primary_since.is_none_or(|since| now < since + HOLD_TIME);
        (is_new && self.start == Start::Unknown && self.refused_adoption.is_none()).then(|| now + HOLD_STEP)
    }

    /// When a request that finds this server catching up should be tried again. `None` if it has to be refused.
    pub fn holds_requests_until(&self, now: Monotonic) -> Option<Monotonic> {
        let Start::CatchingUp(since) = self.start else { return None };
        (now < since + HOLD_TIME).then(|| now + HOLD_STEP)
    }
}

/// Ends the wait after a start when it is time, and sets the marks that are due.
pub(super) fn update(engine: &mut Engine, now: Now) {
    let is_serving = RegionState::of(engine).is_serving();
    let has_followed = has_followed(engine.group.as_deref_mut(), engine.following.was_linked, is_serving);
    let (oldest_format, timeout) = (
        oldest_format(&engine.replication, engine.group.as_deref()),
        engine.config.region.peer_timeout_seconds,
    );
    let (is_primary, state) = (is_primary(engine), RegionState::of(engine));
    state.primary_since = is_primary.then(|| state.primary_since.unwrap_or(now.mono));
    // Without its writes, a region would let clients overwrite the real values. Only an operator may decide that.
    let needs_peer = state.has_lost_writes() && timeout != 0;
    let timeout = if needs_peer { Duration::MAX } else { Duration::from_secs(timeout.into()) };
    let (Some(peers), start) = (&mut state.peers, &mut state.start) else {
        if has_followed {
            state.start = Start::Serving;
        }
        return;
    };
    let mut situation = Situation::default();
    (situation.oldest_format, situation.has_begun_metadata) = (oldest_format, state.has_begun_metadata);
    situation.was_excluded = state.state_file.is_refused;
    peers.observe(situation, now.mono);
    situation.was_excluded = peers.is_excluded();
    state.state_file.is_refused = situation.was_excluded;
    if *start != Start::Serving {
        let may_serve = has_followed || peers.has_caught_up(timeout, now.mono);
        if needs_peer && !may_serve && *start == Start::Unknown {
            warn!(
                "This region has lost writes, so it serves only when a peer has brought it up to date. To let it serve the data that it has, send CONFIG SET region-peer-timeout 0."
            );
        }
        advance(start, may_serve, peers.has_caught_up(Duration::MAX, now.mono), now.mono);
    }
    situation.is_serving = *start == Start::Serving;
    peers.observe(situation, now.mono);
    write_due_marks(engine, now);
}

/// Whether this server has followed a primary that serves. A primary that catches up links with no replica. That of a group
/// has followers all the same, so its members tell each other.
fn has_followed(group: Option<&mut GroupState>, was_linked: bool, is_serving: bool) -> bool {
    let Some(state) = group else { return was_linked };
    state.group.observe_region(is_serving);
    state.group.follows_serving_primary()
}

fn advance(start: &mut Start, may_serve: bool, has_writes: bool, now: Monotonic) {
    match (*start, may_serve) {
        (Start::Unknown, false) => {
            info!("This region answers LOADING until it has caught up with its peers.")
        }
        (Start::CatchingUp(_), true) if has_writes => {
            info!("This region has caught up with its peers, and serves.")
        }
        (Start::CatchingUp(_), true) => warn!(
            "No peer has brought this region up to date within region-peer-timeout. It serves the data that it has."
        ),
        _ => {}
    }
    *start = match *start {
        _ if may_serve => Start::Serving,
        Start::Unknown => Start::CatchingUp(now),
        waiting => waiting,
    };
}

/// The oldest format among the other servers of this region.
fn oldest_format(replication: &Replication, group: Option<&GroupState>) -> Option<u8> {
    let replicas = replication.served().filter(|(_, it)| it.capabilities.region && !it.only_snapshot);
    let formats = replicas.map(|(_, it)| it.capabilities.region_format());
    formats.chain(group.and_then(|it| it.group.oldest_region_format())).min()
}

fn write_due_marks(engine: &mut Engine, now: Now) {
    loop {
        // The random number is drawn only when it is needed, so that a tick leaves the generator as it is.
        let is_due = due_mark(Figures::of(engine), now, 0).is_some();
        let mark = is_due
            .then(|| engine.secret_random())
            .and_then(|random| due_mark(Figures::of(engine), now, random));
        if !mark.is_some_and(|mark| write_mark(engine, &mark, now)) {
            return;
        }
    }
}

fn due_mark(figures: Figures<'_>, now: Now, random: u64) -> Option<Mark> {
    figures.writer()?.due_mark(&figures.store()?.vector, now.mono, || random)
}

/// False if this server may not write now.
fn write_mark(engine: &mut Engine, mark: &Mark, now: Now) -> bool {
    if !is_primary(engine) || !engine.may_run(Activity::Import, now.mono) {
        return false;
    }
    let is_written = Record::parse(&mark.encode()).is_some_and(|record| write_uncounted(engine, &record));
    Region::of(engine).into_iter().for_each(|mut region| region.update_peers());
    is_written
}

/// Removes a region from the deployment, or with `is_member` admits one again that was removed. It does nothing at a
/// replica, whose primary decides that. Fails if the primary cannot write now.
pub fn set_membership(engine: &mut Engine, name: &str, is_member: bool, now: Now) -> Result<(), Failure> {
    let next = |engine: &Engine| {
        let (figures, is_own) = (Figures::of(engine), name == engine.config.region.name);
        let vector = &figures.writer().and(figures.store())?.vector;
        Mark::membership(vector, name, is_member)
            .filter(|_| !is_own && (!is_member || vector.is_removed(name)))
    };
    while let Some(mark) = next(engine) {
        let is_refused = engine.group.is_some() && writes_refused(engine, now.mono).is_some();
        if is_refused || !write_mark(engine, &mark, now) {
            return Err(Failure::fixed(
                "TRYAGAIN This server takes no writes now, so it cannot change the members",
            ));
        }
    }
    Ok(())
}

/// Must be called when the version vector has got the mark of a later format.
#[cold]
pub(super) fn on_new_format(engine: &mut Engine) {
    let format = Figures::of(engine).format();
    if is_primary(engine) {
        info!("This region uses format {format} from now on. Older servers cannot be its replicas or peers.");
    }
    let old = engine
        .replication
        .served()
        .filter(|(_, it)| it.capabilities.region_format() < format && !it.only_snapshot);
    for client in Vec::from_iter(old.map(|(client, _)| client)) {
        engine.close_session(client, Closing::Now);
    }
}
