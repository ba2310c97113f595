//! Makes the data follow the log: does the [steps](Step) that the policy names. Meanwhile the member votes and
//! acknowledges, since both need only the log.

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use seawall_base::{buggify, sometimes, tuned};
use seawall_engine::activity::Activity;
use seawall_engine::replication::following::Instead;
use seawall_engine::session::{SessionHandle, User};
use seawall_ha::group::Header;
use seawall_ha::group::policy::applying::Step;
use seawall_runtime::{Address, Runtime};
use tracing::warn;

use super::copying::Chunks;
use super::input::{on_file_error, with};
use crate::clock::now;
use crate::persistence::group::dropped;
use crate::persistence::group::reading::{self, limited};
use crate::persistence::load_rdb;
use crate::replication::following::applier::{Applier, SLICE};
use crate::replication::serving::offer_stream;
use crate::shared::Shared;

/// How often it is checked whether entries have been written.
const POLL: Duration = Duration::from_millis(2);
/// At most this many entries are taken from memory at once.
const ENTRIES_MAX: usize = 64;

struct Applying<R: Runtime> {
    shared: Rc<Shared<R>>,
    applier: Applier,
    /// The session that applies. There is none while this member is the primary.
    client: Option<SessionHandle>,
    /// Committed entries that are not applied yet, and the generation and offset of the data that they continue.
    entries: VecDeque<Bytes>,
    continues: (u64, u64),
}

/// Runs until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut applying = Applying {
        shared,
        applier: Applier::default(),
        client: None,
        entries: VecDeque::new(),
        continues: (0, 0),
    };
    loop {
        applying.shared.wait_while_frozen().await;
        if let Err(e) = applying.step().await {
            on_file_error(&applying.shared, &e);
            R::sleep(POLL).await;
        }
    }
}

impl<R: Runtime> Applying<R> {
    async fn step(&mut self) -> io::Result<()> {
        let (shared, step) = (&self.shared, self.shared.engine.borrow().applying_step());
        let is_in_use = shared.engine.borrow().is_data_in_use();
        match step {
            None => self.wait().await,
            Some(_) if is_in_use => shared.wait_for(Activity::ApplyingLog).await,
            Some(Step::DropData) => drop_data(shared),
            Some(Step::LoadBase) => load_base(shared).await?,
            Some(Step::Invalidate) => shared.engine.borrow_mut().invalidate_data(now::<R>()),
            Some(Step::GiveUp(offset)) => give_up(shared, offset).await,
            Some(Step::Apply(_)) if buggify!("group: data are loaded again") => {
                shared.engine.borrow_mut().invalidate_data(now::<R>())
            }
            Some(Step::Apply(range)) => self.apply(range).await?,
        }
        Ok(())
    }

    async fn wait(&mut self) {
        if let Some(client) = self.client.take_if(|_| self.shared.engine.borrow().is_serving_group()) {
            self.shared.engine.borrow_mut().disconnect(client);
        }
        self.shared.group.applicable.notified().await;
    }

    async fn apply(&mut self, range: Range<u64>) -> io::Result<()> {
        if self.entries.is_empty() || self.continues != (generation(&self.shared), range.start) {
            (self.applier, self.entries) = (Applier::default(), read(&self.shared, &range)?);
        }
        if self.entries.is_empty() {
            R::sleep(POLL).await;
            return Ok(());
        }
        let applied = self.apply_slice();
        self.continues = (generation(&self.shared), self.shared.engine.borrow().replication.stream.offset());
        if let Err(why) = applied {
            self.shared
                .engine
                .borrow_mut()
                .fail_data(format!("{why}, at offset {} of the log", self.continues.1), now::<R>());
        }
        with(&self.shared, |_, _| ());
        offer_stream(&self.shared, &mut self.shared.engine.borrow_mut());
        if let Some(client) = self.client.filter(|_| self.applier.is_held) {
            self.shared.pause_for_disk(client).await;
        }
        if self.continues.1 < range.end {
            R::yield_now().await;
        }
        Ok(())
    }

    fn apply_slice(&mut self) -> Result<(), String> {
        let (client, begun) = (self.session(), R::now());
        let engine = &mut *self.shared.engine.borrow_mut();
        engine.begin_stream(client);
        while let Some(entry) = self.entries.front_mut().filter(|_| R::now() - begun <= SLICE) {
            if !self.applier.read(entry).map_err(|malformed| malformed.to_string())? {
                return Err("an entry ends within a command".to_owned());
            }
            let (bytes, applied) = self.applier.apply::<R>(engine, client, entry);
            entry.advance(bytes);
            applied.map_err(|unapplied| unapplied.to_string())?;
            self.entries.pop_front_if(|entry| entry.is_empty());
            if self.applier.is_held {
                self.entries.iter().skip(1).for_each(|later| engine.fetch_ahead_in(client, later));
                break;
            }
        }
        Ok(())
    }

    fn session(&mut self) -> SessionHandle {
        *self.client.get_or_insert_with(|| {
            let nowhere = Address::Unix("group".into());
            self.shared.engine.borrow_mut().sessions.open(
                nowhere.clone(),
                nowhere,
                Some(User::Internal),
                now::<R>(),
            )
        })
    }
}

fn generation<R: Runtime>(shared: &Shared<R>) -> u64 {
    shared.engine.borrow().group.as_ref().map_or(0, |state| state.generation)
}

/// The first entries of a range: from memory, or else from the files.
fn read<R: Runtime>(shared: &Shared<R>, range: &Range<u64>) -> io::Result<VecDeque<Bytes>> {
    let engine = shared.engine.borrow();
    let Some(log) = engine.group.as_ref().and_then(|state| state.group.raft()).map(|raft| raft.log()) else {
        return Ok(VecDeque::new());
    };
    if let Some(entries) = log.cached(range.start) {
        return Ok(limited(entries.take(tuned!(ENTRIES_MAX, 1..=4)), range));
    }
    if !engine.aof.policy.is_off() {
        sometimes!("group: entries are applied from a file");
        return Ok(limited(reading::read(&shared.aof.borrow(), range.start)?.into_iter(), range));
    }
    Ok(VecDeque::new())
}

fn drop_data<R: Runtime>(shared: &Rc<Shared<R>>) {
    shared.engine.borrow_mut().do_without_data(now::<R>());
    with(shared, |_, _| ());
}

/// Clients may have seen these data, so they are kept in a file.
async fn give_up<R: Runtime>(shared: &Rc<Shared<R>>, offset: u64) {
    if let Err(e) = dropped::keep_data(shared).await {
        warn!("Can't keep the data that differ in a file: {e}");
    }
    // It may have been elected meanwhile.
    if shared.engine.borrow().applying_step() == Some(Step::GiveUp(offset)) {
        let why = format!("The data differ from those of the other members, at offset {offset} of the log");
        shared.engine.borrow_mut().give_up_data(why, offset, now::<R>());
        with(shared, |_, _| ());
    }
}

/// Replaces the data with those of the base.
async fn load_base<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let (path, header) = reading::base(&shared.aof.borrow()).ok_or(io::ErrorKind::NotFound)?;
    let begun = generation(shared);
    shared.engine.borrow_mut().begin_full_sync(0, Instead::OfAll, now::<R>());
    shared.deliver();
    let loaded = load_rdb(shared, &path).await;
    match loaded {
        _ if generation(shared) != begun => {}
        Ok(()) => end_load(shared, &header),
        Err(e) => {
            check_base::<R>(&path).await?;
            shared
                .engine
                .borrow_mut()
                .fail_data(format!("{} cannot be loaded: {e}", path.display()), now::<R>());
        }
    }
    with(shared, |_, _| ());
    Ok(())
}

fn end_load<R: Runtime>(shared: &Shared<R>, header: &Header) {
    let mut engine = shared.engine.borrow_mut();
    // Only libraries that were loaded beside other data can fail.
    let _ = engine.end_full_sync(None, &[], now::<R>());
    engine.adopt_header(header);
}

/// Tells damage from a file that is sound and does not fit this server, such as one with more databases.
async fn check_base<R: Runtime>(path: &Path) -> io::Result<()> {
    let about = |e: io::Error| io::Error::new(e.kind(), format!("the base of the AOF: {e}"));
    let mut base = Chunks::<R>::open(path).map_err(about)?;
    while base.next().map_err(about)?.is_some() {
        R::yield_now().await;
    }
    Ok(())
}
