//! Copies the base of the AOF to a member that is too far behind. A base is committed and on disk already, so the
//! sender needs no snapshot and no memory for that. The entries after it follow on the link.
//!
//! The reply to GROUP BASE is `+LENGTH HEADER`, and then the file.

use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{buggify, sometimes, tuned};
use seawall_engine::group::{Data, GroupState};
use seawall_ha::group::{Address, Header};
use seawall_runtime::{File, OpenMode, Runtime};
use tokio::io::AsyncWriteExt;
use tracing::{info, warn};

use super::input::{on_file_error, with};
use crate::clock::now;
use crate::persistence::group::changing::{self, Kept};
use crate::persistence::group::{fetching, reading, room};
use crate::replication::following::checksum::Seal;
use crate::shared::Shared;
use crate::wire::Wire;

/// The size of one read and one write.
const CHUNK_BYTES: usize = 256 << 10;

/// Sends the base on a connection on which GROUP BASE has come.
pub(crate) async fn serve<R: Runtime>(shared: &Rc<Shared<R>>, mut stream: Wire<R::Stream>) {
    match send(shared, &mut stream).await {
        Ok(()) => info!("The base of the AOF was sent to another member."),
        Err(e) if e.kind() == io::ErrorKind::InvalidData => {
            shared.engine.borrow_mut().repair_log(&e.to_string(), now::<R>())
        }
        Err(e) => warn!("Can't send the base of the AOF to another member: {e}"),
    }
}

async fn send<R: Runtime>(shared: &Shared<R>, stream: &mut Wire<R::Stream>) -> io::Result<()> {
    let (path, header) = reading::base(&shared.aof.borrow()).ok_or(io::ErrorKind::NotFound)?;
    // The open file can be read on after a rewrite has removed it.
    let mut base = Chunks::<R>::open(&path)?;
    let patience = Duration::from_secs(shared.engine.borrow().config.repl_timeout_seconds.into());
    let line = format!("+{} {}\r\n", base.file.length()?, header.text());
    R::timeout(patience, stream.write_all(line.as_bytes())).await??;
    while let Some(chunk) = base.next()? {
        if buggify!("group: sending the base breaks off") {
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        R::timeout(patience, stream.write_all(chunk)).await??;
        R::yield_now().await;
    }
    R::timeout(patience, stream.shutdown()).await?
}

/// Reads an RDB file, and compares its checksum at the end.
pub(super) struct Chunks<R: Runtime> {
    file: R::File,
    buffer: Vec<u8>,
    position: u64,
    seal: Seal,
}

impl<R: Runtime> Chunks<R> {
    pub fn open(path: &Path) -> io::Result<Chunks<R>> {
        let buffer = vec![0; tuned!(CHUNK_BYTES, 100..=8192)];
        Ok(Chunks { file: R::open(path, OpenMode::Read)?, buffer, position: 0, seal: Seal::default() })
    }

    pub fn next(&mut self) -> io::Result<Option<&[u8]>> {
        let length = self.file.read_at(&mut self.buffer, self.position)?;
        self.position += length as u64;
        self.seal.add(&self.buffer[..length]);
        if length > 0 { Ok(Some(&self.buffer[..length])) } else { self.seal.check_recent().map(|()| None) }
    }
}

/// Copies the base of another member, and installs it if the state machine wants that.
pub(super) async fn fetch<R: Runtime>(shared: Rc<Shared<R>>, from: Address) {
    info!("Copying the group's data from {from}.");
    sometimes!("group: copying a snapshot begins");
    if let Err(e) = room::attempt(&shared, try_fetch(&shared, from)).await {
        sometimes!("group: copying a snapshot fails");
        warn!("Can't copy the group's data: {e}");
        let timeout = Duration::from_millis(shared.engine.borrow().config.group.timeout_ms);
        R::sleep(timeout / 4).await;
    }
    with(&shared, |group, _| group.end_fetch());
}

async fn try_fetch<R: Runtime>(shared: &Rc<Shared<R>>, from: Address) -> io::Result<()> {
    let path = changing::incoming_path(shared)?;
    let fetched = fetching::fetch_base(shared, from, &path).await;
    if let Ok(header) = &fetched {
        install(shared, &path, header).await;
    }
    // After an installation there is no such file.
    let _ = R::remove(&path);
    fetched.map(drop)
}

async fn install<R: Runtime>(shared: &Rc<Shared<R>>, path: &Path, header: &Header) {
    let _turn = shared.group.files.lock().await;
    if with(shared, |group, now| group.on_fetched(header, now)) != Some(true) {
        return;
    }
    let kept = shared.engine.borrow().group.as_ref().map_or(Kept::Files, |state| to_keep(state, header));
    shared.engine.borrow_mut().invalidate_data(now::<R>());
    match changing::install(shared, path, header, kept).await {
        Ok(()) => drop(with(shared, |group, _| group.on_installed(header))),
        Err(e) => on_file_error(shared, &e),
    }
}

/// A log that ends in the epoch of the snapshot is a prefix of it.
fn to_keep(state: &GroupState, header: &Header) -> Kept {
    match state.group.raft().filter(|raft| raft.log().exists()) {
        Some(raft) if raft.log().end().epoch == header.base.position.epoch => Kept::Nothing,
        Some(raft) => Kept::EntriesFrom(raft.commit()),
        None if state.data == Data::Own && !state.group.local.has_data => Kept::Nothing,
        None => Kept::Files,
    }
}
