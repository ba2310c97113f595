//! Makes a snapshot of a replica whose link is down. It refuses SYNC, but its data do not change, so SCAN and DUMP give
//! those of one moment.

use std::collections::HashSet;
use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::FileExt;

use seawall_base::protocol::client::{Value, encode};
use seawall_data::dump::footer::{self, Checksum};
use seawall_data::dump::{VERSION_8_12, VERSION_MIN, VERSION_VALKEY_9, Version, Writer};
use seawall_data::persistence::rdb::{HEADER_BYTES, Report};
use seawall_engine::state::{NOTE_AUX, Record};
use seawall_engine::stored::{Kind, UserNotes};

use crate::connection::{Connection, is_refusal};
use crate::deployment::history::{databases, is_unchanged};
use crate::indexes::asking::{self, Failure, NOT_SHOWN};
use crate::indexes::{Catalog, files};
use crate::modules;
use crate::rate::RateLimit;
use crate::replies::{Fields, printable};
use crate::storage::mode::make_private;
use crate::storage::terminal::{Progress, note};
use crate::users::{self, Rules};

/// The codes of an RDB file's parts.
const NO_EVICT: u8 = 241;
const MODULE_AUX: u8 = 247;
const AUX: u8 = 250;
const EXPIRY_MS: u8 = 252;
const DATABASE: u8 = 254;
const END: u8 = 255;
const CHUNK_BYTES: usize = 256 << 10;

/// Writes an RDB file. `info` is what the node has just said on this connection.
pub fn write(
    connection: &mut Connection,
    info: &Fields,
    file: &File,
    progress: &Progress,
    rate: &RateLimit,
) -> io::Result<()> {
    let mut output = Output::begin(file, progress, rate);
    // Only nodes of a cluster or a group know it.
    connection.ask(&["READONLY"])?;
    for kind in Kind::keys_last() {
        write_kind(kind, connection, info, &mut output)?;
    }
    match is_unchanged(info, &Fields::of_lines(&connection.ask_ok(&["INFO"])?)) {
        true => output.end(),
        false => Err(io::Error::other("its data have changed while they were read")),
    }
}

fn write_kind(
    kind: Kind,
    connection: &mut Connection,
    info: &Fields,
    output: &mut Output<'_>,
) -> io::Result<()> {
    match kind {
        Kind::Functions => match connection.ask_ok(&["FUNCTION", "DUMP"]) {
            Err(e) if e.to_string().starts_with("ERR unknown command") => {}
            libraries => output.libraries(&libraries?)?,
        },
        // No command gives them, and a restore would drop them.
        Kind::RegionMetadata | Kind::Feed | Kind::ProxyTable => {}
        Kind::SharedUsers => output.users(&shared_users(connection, info)?),
        Kind::ModuleStates => {
            files::records(&catalog(connection, info)?).iter().for_each(|it| output.record(it))
        }
        Kind::Keys => databases(info).try_for_each(|(db, _)| copy_database(connection, db, output))?,
    }
    Ok(())
}

/// DUMP gives each value of a loadable module whole, but no command gives what the module keeps beside its keys.
pub fn note_modules(info: &Fields, report: &Report) {
    if modules::has_types(info) || !report.unknown_types().is_empty() {
        note(
            "Left out: the auxiliary data of loadable modules, if there are any, because the replica gives no snapshot.",
        );
    }
}

/// This replica may have the last copy of the keys, so a refusal does not end the backup.
fn catalog(connection: &mut Connection, info: &Fields) -> io::Result<Catalog> {
    match asking::catalog(connection, info, []) {
        Ok(catalog) => {
            let hidden = (catalog.is_partial && !catalog.is_empty()).then(|| NOT_SHOWN.into());
            catalog.unsupported().chain(hidden).for_each(|what| note(&format!("Left out: {what}.")));
            return Ok(catalog);
        }
        Err(Failure::Broken(error)) => return Err(error),
        Err(Failure::NoSearch) => {}
        Err(why) => note(&format!("Left out: search indexes, if there are any, because the replica {why}.")),
    }
    Ok(Catalog::default())
}

/// As with indexes, the keys matter more than what the replica refuses to tell.
fn shared_users(connection: &mut Connection, info: &Fields) -> io::Result<Rules> {
    if users::asking::count(connection, info)? > Some(0) {
        match users::asking::list(connection) {
            Err(e) if is_refusal(&e) => {
                note(&format!("Left out: shared users, because the replica answers {e}."))
            }
            listed => return Ok(listed?.shared),
        }
    }
    Ok(Rules::new())
}

/// SCAN may repeat a key, which a file must not. Keys are told apart by a hash of 128 bits.
fn copy_database(connection: &mut Connection, db: u64, output: &mut Output<'_>) -> io::Result<()> {
    connection.ask_ok(&["SELECT", &db.to_string()])?;
    output.writer.raw(&[DATABASE]);
    output.writer.length(db);
    output.blessed = blessed_keys(connection)?;
    let (mut seen, hasher, mut cursor) = (HashSet::new(), RandomState::new(), Some(b"0".to_vec()));
    while let Some(at) = cursor {
        let reply = connection.ask_ok(&[&b"SCAN"[..], &at, b"COUNT", b"100"])?;
        let Some([Value::Bulk(next), Value::Array(keys)]) = reply.as_values() else {
            return Err(unexpected(&reply));
        };
        let is_new = |key: &&[u8]| seen.insert([0, 1].map(|half| hasher.hash_one((half, key))));
        copy_keys(
            connection,
            &Vec::from_iter(keys.iter().filter_map(Value::as_bytes).filter(is_new)),
            output,
        )?;
        cursor = (next != b"0").then(|| next.clone());
    }
    Ok(())
}

/// The keys of the selected database that are protected from eviction. A server without BLESS has none.
fn blessed_keys(connection: &mut Connection) -> io::Result<HashSet<Vec<u8>>> {
    let (mut all, mut cursor) = (HashSet::new(), Some(b"0".to_vec()));
    while let Some(at) = cursor {
        let reply = connection.ask(&[&b"BLESS"[..], b"SCAN", &at, b"NO-EVICT", b"COUNT", b"1000"])?;
        let Some([Value::Bulk(next), Value::Array(keys)]) = reply.as_values() else {
            let is_unknown = reply.as_error().is_some_and(|it| it.starts_with(b"ERR unknown command"));
            if !is_unknown {
                note(&format!("Left out: blessings, if there are any, because {}.", unexpected(&reply)));
            }
            break;
        };
        all.extend(keys.iter().filter_map(Value::as_bytes).map(<[u8]>::to_vec));
        cursor = (next != b"0").then(|| next.clone());
    }
    Ok(all)
}

fn copy_keys(connection: &mut Connection, keys: &[&[u8]], output: &mut Output<'_>) -> io::Result<()> {
    let mut requests = Vec::new();
    for key in keys {
        encode(&mut requests, &[&b"PEXPIRETIME"[..], key]);
        encode(&mut requests, &[&b"DUMP"[..], key]);
    }
    connection.send(&requests)?;
    keys.iter().try_for_each(|key| match (connection.receive()?, connection.receive()?) {
        // It has just expired.
        (_, Value::Null) => Ok(()),
        (Value::Integer(expiry_ms), payload) => output.entry(key, expiry_ms, &payload),
        (other, _) => Err(unexpected(&other)),
    })
}

fn unexpected(reply: &Value) -> io::Error {
    io::Error::other(reply.as_error().map_or("it has sent an invalid reply".into(), printable))
}

/// The header is written last, when the version is known.
struct Output<'a> {
    file: &'a File,
    progress: &'a Progress,
    rate: &'a RateLimit,
    writer: Writer,
    checksum: Checksum,
    version: Version,
    /// The blessed keys of the database that is being written.
    blessed: HashSet<Vec<u8>>,
}

impl<'a> Output<'a> {
    fn begin(file: &'a File, progress: &'a Progress, rate: &'a RateLimit) -> Output<'a> {
        let mut writer = Writer::new(vec![AUX], false);
        writer.text(b"ctime");
        writer.integer(chrono::Utc::now().timestamp());
        Output {
            file,
            progress,
            rate,
            writer,
            checksum: Checksum::default(),
            version: VERSION_MIN,
            blessed: HashSet::new(),
        }
    }

    fn without_footer<'p>(&mut self, reply: &'p Value) -> io::Result<&'p [u8]> {
        let payload = reply.as_bytes().unwrap_or_default();
        let body = footer::open(payload).ok_or_else(|| unexpected(reply))?;
        self.version = self.version.max(footer::version(payload));
        Ok(body)
    }

    fn libraries(&mut self, payload: &Value) -> io::Result<()> {
        self.without_footer(payload).map(|body| self.writer.raw(body))
    }

    fn users(&mut self, all: &Rules) {
        if !all.is_empty() {
            make_private(self.file);
        }
        UserNotes::without_versions(all).texts().for_each(|note| self.record(&Record::Note(note.to_vec())));
    }

    fn record(&mut self, record: &Record) {
        match record {
            Record::Aux(bytes) => {
                self.writer.raw(&[MODULE_AUX]);
                self.writer.raw(bytes);
            }
            Record::Note(note) => {
                self.writer.raw(&[AUX]);
                self.writer.text(NOTE_AUX.as_bytes());
                self.writer.text(note);
            }
            Record::Command(_) => {}
        }
    }

    fn entry(&mut self, key: &[u8], expiry_ms: i64, payload: &Value) -> io::Result<()> {
        let (form, value) =
            self.without_footer(payload)?.split_at_checked(1).ok_or_else(|| unexpected(payload))?;
        if expiry_ms >= 0 {
            self.writer.raw(&[EXPIRY_MS]);
            self.writer.raw(&expiry_ms.to_le_bytes());
        }
        if self.blessed.contains(key) {
            self.writer.raw(&[NO_EVICT]);
            self.version = self.version.max(VERSION_8_12);
        }
        self.writer.raw(form);
        self.writer.text(key);
        self.writer.raw(value);
        if self.writer.out.len() < self.rate.step_bytes(CHUNK_BYTES) { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> io::Result<()> {
        let chunk = std::mem::take(&mut self.writer.out);
        self.file.write_all_at(&chunk, HEADER_BYTES as u64 + self.checksum.bytes())?;
        self.checksum.add(&chunk);
        self.rate.pace(chunk.len());
        self.progress.advance(chunk.len() as u64);
        Ok(())
    }

    fn end(mut self) -> io::Result<()> {
        let magic = if self.version >= VERSION_VALKEY_9 { "VALKEY" } else { "REDIS0" };
        let header = format!("{magic}{:03}", self.version);
        self.writer.raw(&[END]);
        self.flush()?;
        self.writer.raw(&self.checksum.value_after(header.as_bytes()).to_le_bytes());
        self.flush()?;
        self.file.write_all_at(header.as_bytes(), 0)
    }
}
