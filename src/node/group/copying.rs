//! Copies the base of the AOF to a member that is too far behind. A base is committed and on disk already, so the
//! sender needs no snapshot and no memory for that. The entries after it follow on the link.
//!
//! The reply to GROUP BASE is `+LENGTH HEADER`, and then the file.

use std::io;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::{sometimes, tuned};
use tokio::io::AsyncWriteExt;
use tracing::{info, warn};

use super::input::{greeting, on_file_error, peer, with};
use crate::group::{Address, Header};
use crate::node::clock::now;
use crate::node::peer::Connection;
use crate::node::persistence::Behind;
use crate::node::persistence::group::{changing, reading};
use crate::node::replication::following::checksum::Seal;
use crate::node::shared::Shared;
use crate::node::wire::Wire;
use crate::runtime::{File, OpenMode, Runtime};

/// The size of one read and one write.
const CHUNK_BYTES: usize = 256 << 10;

/// Sends the base on a connection on which GROUP BASE has come.
pub(in crate::node) async fn serve<R: Runtime>(shared: &Rc<Shared<R>>, mut stream: Wire<R::Stream>) {
    match send(shared, &mut stream).await {
        Ok(()) => info!("The base of the AOF was sent to another member."),
        Err(e) if e.kind() == io::ErrorKind::InvalidData => {
            shared.engine.borrow_mut().repair_log(&e.to_string())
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
    if let Err(e) = try_fetch(&shared, from).await {
        sometimes!("group: copying a snapshot fails");
        warn!("Can't copy the group's data: {e}");
        let timeout = Duration::from_millis(shared.engine.borrow().config.group.timeout_ms);
        R::sleep(timeout / 4).await;
    }
    with(&shared, |group, _| group.end_fetch());
}

async fn try_fetch<R: Runtime>(shared: &Rc<Shared<R>>, Address { host, port }: Address) -> io::Result<()> {
    let mut connection = peer(shared, host, port).connect::<R>().await?;
    connection.send(greeting(shared, b"BASE").bytes()).await?;
    let (length, header) = read_head(&mut connection).await?;
    let path = changing::incoming_path(shared)?;
    let received = receive(&mut connection, length, &path).await;
    if received.is_ok() {
        install(shared, &path, &header).await;
    }
    // After an installation there is no such file.
    let _ = R::remove(&path);
    received
}

async fn read_head<R: Runtime>(connection: &mut Connection<R>) -> io::Result<(u64, Header)> {
    let mut line = connection.line().await?;
    if line == b"+OK" {
        line = connection.line().await?;
    }
    let parts = str::from_utf8(&line).ok().and_then(|line| line.strip_prefix('+')?.split_once(' '));
    let head = parts.and_then(|(length, header)| length.parse().ok().zip(Header::parse(header.as_bytes())));
    head.ok_or_else(|| io::Error::other(format!("it replies {}", line.escape_ascii())))
}

async fn receive<R: Runtime>(connection: &mut Connection<R>, mut left: u64, path: &Path) -> io::Result<()> {
    let file = R::open(path, OpenMode::ReadWrite)?;
    file.set_length(0)?;
    let (mut file, mut seal, mut gathered) = (Behind::<R>::new(file, true), Seal::default(), Vec::new());
    while left > 0 {
        if connection.bytes().is_empty() {
            connection.fill().await?;
        }
        let piece =
            &connection.bytes()[..connection.bytes().len().min(usize::try_from(left).unwrap_or(usize::MAX))];
        seal.add(piece);
        gathered.extend_from_slice(piece);
        left -= piece.len() as u64;
        connection.pass(piece.len());
        if gathered.len() >= tuned!(CHUNK_BYTES, 100..=8192) || left == 0 {
            file.write(std::mem::take(&mut gathered)).await?;
        }
    }
    seal.check_recent()?;
    file.end().await?.sync().await.map(drop)
}

async fn install<R: Runtime>(shared: &Rc<Shared<R>>, path: &Path, header: &Header) {
    let _turn = shared.group.files.lock().await;
    if with(shared, |group, now| group.on_fetched(header, now)) != Some(true) {
        return;
    }
    shared.engine.borrow_mut().invalidate_data(now::<R>());
    match changing::install(shared, path, header).await {
        Ok(()) => drop(with(shared, |group, _| group.on_installed(header))),
        Err(e) => on_file_error(shared, &e),
    }
}
