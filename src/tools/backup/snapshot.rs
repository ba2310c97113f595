//! Fetches a snapshot with SYNC, and checks it while it arrives.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::num::NonZeroUsize;
use std::os::unix::fs::FileExt;

use seawall_base::protocol::client::encode;
use seawall_config::Config;
use seawall_data::dump::{Limits, VERSION_8_8};
use seawall_data::persistence::rdb::{Check, Keys, Report};
use seawall_data::types::HashKey;

use super::TRANSFER_TIMEOUT;
use super::choice::Wanted;
use super::description::{ShardFile, checksum};
use super::head::Head;
use super::scan;
use crate::connection::{Connection, Login};
use crate::deployment::Node;
use crate::deployment::history::covers;
use crate::rate::RateLimit;
use crate::replies::printable;
use crate::storage::mode::make_private;
use crate::storage::terminal::{Progress, note};

const CHUNK_BYTES: usize = 256 << 10;
/// The kind of error for a snapshot with a value of an unknown type. Any further snapshot would have it too.
pub const UNKNOWN_TYPE: io::ErrorKind = io::ErrorKind::Unsupported;
const CUT: &str = "it has closed the connection before the end";
/// The longest line before the snapshot.
const LINE_BYTES_MAX: u64 = 4096;

/// Replaces the content of `file` with a snapshot of this node.
pub fn fetch(
    node: &Node,
    wanted: &Wanted<'_>,
    login: &Login,
    file: &File,
    progress: &Progress,
    rate: &RateLimit,
) -> io::Result<ShardFile> {
    let (mut connection, now) = node.connect_holding(wanted.origin, login, TRANSFER_TIMEOUT)?;
    let (report, head) = if wanted.staleness().is_some() && now.is("master_link_status", "down") {
        node.keep_ages(&mut connection)?;
        scan::write(&mut connection, &now, file, progress, rate)?;
        check_file(file).inspect(|(report, _)| scan::note_modules(&now, report))?
    } else {
        receive(request(connection, node)?, file, progress, rate)?
    };
    file.set_len(report.bytes)?;
    for name in report.unknown_types() {
        note(&format!("Only a server with the module of the type {name} can load {}.", wanted.file));
    }
    let shard = describe(node, wanted, &report, &head, checksum(file, |_| ())?);
    let position = shard.replication_id.as_ref().zip(shard.replication_offset);
    match position.is_none_or(|(id, offset)| covers(&wanted.origin.info, &now, id, offset)) {
        true => Ok(shard),
        false => Err(io::Error::other("its snapshot lacks writes from before the backup")),
    }
}

/// How values are held while they are read. That has no effect on what is written.
pub fn limits() -> Limits {
    use std::hash::{BuildHasher, RandomState};
    let random = || RandomState::new().hash_one(());
    Limits::of(&Config::default(), HashKey::new(random(), random()))
        .with_types(seawall_commands::table().loaders().with_unknown())
}

/// Asks for the snapshot, and returns its bytes. Older servers refuse some options, and work without them.
pub fn request(mut connection: Connection, node: &Node) -> io::Result<impl Read> {
    connection.ask(&[
        "REPLCONF",
        "capa",
        "eof",
        "capa",
        "triggers",
        "capa",
        &format!("rdb-{VERSION_8_8}"),
    ])?;
    connection.ask(&["REPLCONF", "rdb-only", "1"])?;
    if let Some(version) = node.info.get("valkey_version") {
        connection.ask(&["REPLCONF", "version", version])?;
    }
    let mut sync = Vec::new();
    encode(&mut sync, &["SYNC"]);
    connection.send(&sync)?;
    let mut input = BufReader::new(connection.into_socket());
    skip_head(&mut input).map_err(explained).map(|()| input)
}

/// Reads up to the snapshot. The server sends empty lines while it prepares it.
fn skip_head(input: &mut impl BufRead) -> io::Result<()> {
    loop {
        let mut line = Vec::new();
        input.take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
        match &line[..] {
            b"\n" => {}
            [b'$', .., b'\n'] => return Ok(()),
            [] => return Err(io::ErrorKind::UnexpectedEof.into()),
            [b'-', text @ ..] | text => return Err(io::Error::other(printable(text.trim_ascii_end()))),
        }
    }
}

/// The format of the snapshot tells where it ends, so neither its length nor its end mark is needed.
pub fn receive(
    mut input: impl Read,
    file: &File,
    progress: &Progress,
    rate: &RateLimit,
) -> io::Result<(Report, Head)> {
    let mut head = Head::new(limits());
    let (mut check, mut buffer, mut written) = (Check::new(limits(), u64::MAX, 0), vec![0; CHUNK_BYTES], 0);
    loop {
        let chunk = read_some(&mut input, &mut buffer[..rate.step_bytes(CHUNK_BYTES)])?;
        rate.pace(chunk.len());
        if head.feed(chunk) {
            make_private(file);
        }
        file.write_all_at(chunk, written)?;
        written += chunk.len() as u64;
        progress.advance(chunk.len() as u64);
        if !check.feed(chunk) {
            return Ok((verdict(check)?, head));
        }
    }
}

fn check_file(file: &File) -> io::Result<(Report, Head)> {
    let mut head = Head::new(limits());
    let (mut check, mut buffer, mut read) = (Check::new(limits(), u64::MAX, 0), vec![0; CHUNK_BYTES], 0);
    loop {
        let length = file.read_at(&mut buffer, read)?;
        read += length as u64;
        head.feed(&buffer[..length]);
        if length == 0 || !check.feed(&buffer[..length]) {
            return Ok((verdict(check)?, head));
        }
    }
}

fn verdict(check: Check) -> io::Result<Report> {
    match check.finish() {
        Report { broken: Some(why), .. } => {
            let kind = if why.key_of_unknown_type().is_some() { UNKNOWN_TYPE } else { io::ErrorKind::Other };
            Err(io::Error::new(kind, format!("its snapshot cannot be restored: {why}")))
        }
        report => Ok(report),
    }
}

fn read_some<'a>(input: &mut impl Read, buffer: &'a mut [u8]) -> io::Result<&'a [u8]> {
    match input.read(buffer).map_err(explained)? {
        0 => Err(explained(io::ErrorKind::UnexpectedEof.into())),
        length => Ok(&buffer[..length]),
    }
}

/// Whether the server has closed the connection within the snapshot.
pub fn is_cut(error: &io::Error) -> bool {
    error.to_string() == CUT
}

fn explained(error: io::Error) -> io::Error {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => io::Error::other(CUT),
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => io::Error::other("it has stopped sending"),
        _ if error.to_string().starts_with("NOPERM") => {
            io::Error::other(format!("{error}. If the user has +sync only at replicas, add --from-replica."))
        }
        _ => error,
    }
}

fn describe(node: &Node, wanted: &Wanted<'_>, report: &Report, head: &Head, crc64: String) -> ShardFile {
    // A forkless snapshot of Valkey names its offset again at its end.
    let field = |name: &str| {
        let found = report.aux.iter().rfind(|(_, it, _)| it == name.as_bytes());
        found.map(|(.., value)| printable(value))
    };
    ShardFile {
        file: wanted.file.clone(),
        bytes: report.bytes,
        crc64,
        keys: report.databases.values().map(Keys::count).sum(),
        shared_users: NonZeroUsize::new(head.users.count()),
        triggers: node.info.get("seawall_version").and_then(|_| NonZeroUsize::new(head.trigger_count())),
        slots: wanted.slots.as_ref().map(|all| all.iter().map(|it| [*it.start(), *it.end()]).collect()),
        time: field("ctime").and_then(|text| text.parse().ok()),
        stale: wanted.staleness(),
        node: node.address.clone(),
        server: node.product(),
        replication_id: field("repl-id"),
        replication_offset: field("repl-offset").and_then(|text| text.parse().ok()),
    }
}
