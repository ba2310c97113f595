//! Builds a file in one of two formats: RDB, or commands as in the AOF.

use std::io;
use std::ops::Range;

use seawall_base::codec::Codec;
use seawall_data::dump::{BackLengths, Version};
use seawall_data::keyspace::{Access, Shown};
use seawall_data::persistence::aof::{BaseForm, LogBase};
use seawall_data::persistence::rdb::{Options, Saver, Used};
use seawall_engine::imports::Imports;
use seawall_engine::persistence::{Position, Purpose, SaveHead};
use seawall_engine::replication::following::Writer;
use seawall_engine::replication::rdb_dialect;
use seawall_engine::state::{NOTE_AUX, Record};
use seawall_engine::{Engine, REDIS_VERSION, regions};
use seawall_ha::replication::{Needs, Parts};
use seawall_ha::shard::ShardState;
use seawall_runtime::{Now, Runtime};

use super::finishing::Finishing;

/// About an RDB file that is sent while it is made.
#[derive(Clone, Copy)]
pub(crate) struct Streamed {
    /// The version in the header, which cannot be changed later.
    pub version: Version,
    /// All its replicas have asked for that.
    pub is_uncompressed: bool,
    /// The codec that all its replicas have agreed on.
    pub codec: Option<Codec>,
}

/// A file that is being built. It collects bytes, which the caller takes and writes.
pub(super) enum Form {
    Dump(Box<Saver>, Finishing),
    Log(Box<LogBase>),
}

impl Form {
    /// Starts a file with everything that precedes the entries. For replicas, `reads` is the RDB version that
    /// they support; other files are written for `rdb-compatibility`.
    pub fn begin(
        form: BaseForm,
        engine: &Engine,
        head: &SaveHead,
        parts: Parts,
        streamed: Option<Streamed>,
    ) -> Form {
        let config = &engine.config;
        match form {
            BaseForm::Dump => {
                let codec = match head.purpose {
                    Purpose::Dump => config.file_codec(),
                    Purpose::Sync | Purpose::Base | Purpose::Backup => streamed.and_then(|it| it.codec),
                };
                let compress = config.rdbcompression
                    && codec.is_none()
                    && !streamed.is_some_and(|it| it.is_uncompressed);
                let (header, checksum) = (streamed.map(|it| it.version), engine.uses_rdb_checksums());
                let form = |is_short| if is_short { BackLengths::Short } else { BackLengths::Padded };
                let (readers, back_lengths) = match (head.purpose, rdb_dialect(config)) {
                    (Purpose::Sync, _) => (parts.reads, parts.short_back_lengths.map(form)),
                    (Purpose::Dump | Purpose::Base | Purpose::Backup, it) => {
                        (it.version, Some(it.back_lengths))
                    }
                };
                let (mut saver, finisher) =
                    Saver::with_drafts(Options { compress, checksum, readers, header });
                saver.set_back_lengths(back_lengths);
                write_header(&mut saver, head);
                engine.strong.saved_state().iter().for_each(|it| saver.aux(ShardState::AUX, it.as_bytes()));
                engine.stream_writer_field().iter().for_each(|it| saver.aux(Writer::AUX, it.as_bytes()));
                head.libraries.iter().for_each(|library| saver.library(library));
                Form::Dump(Box::new(saver), Finishing::new(finisher.compressing(codec)))
            }
            BaseForm::Log => {
                let seconds = head.at.wall.seconds();
                let mut base =
                    LogBase::new(config.writes_aof_timestamps().then_some(seconds), config.aof_checksum);
                base.set_compression(config.rdbcompression);
                head.libraries.iter().for_each(|library| base.library(library));
                head.imports
                    .iter()
                    .for_each(|job| base.command(&[b"CLUSTER", b"SYNCSLOTS", b"HANDOFF", job]));
                Form::Log(Box::new(base))
            }
        }
    }

    /// Adds the next record of a module's state or of a region. False if none is left.
    pub fn add_state(&mut self, engine: &mut Engine, head: &SaveHead) -> bool {
        let form = if matches!(self, Form::Dump(..)) { BaseForm::Dump } else { BaseForm::Log };
        let Some(record) = engine.next_state_record(form) else { return self.add_cells(engine, head) };
        match (self, record) {
            (Form::Dump(saver, _), Record::Aux(bytes)) => saver.module_aux(&bytes),
            (Form::Dump(saver, _), Record::Note(note)) => {
                // A replica keeps all bytes until it knows whether there are keys.
                saver.database(0, head.databases[0].0, head.databases[0].1);
                saver.aux(NOTE_AUX, &note);
            }
            (Form::Log(base), Record::Note(note)) => base.command(&[b"PING", &note]),
            (Form::Log(base), Record::Command(words)) => {
                base.command(&words.iter().map(Vec::as_slice).collect::<Vec<_>>())
            }
            _ => debug_assert!(false, "the record is for another form"),
        }
        true
    }

    /// Adds some metadata of a region. False if none are left.
    fn add_cells(&mut self, engine: &mut Engine, head: &SaveHead) -> bool {
        let Form::Dump(saver, _) = self else { return false };
        regions::save_step(engine, &mut |name, value| {
            // A replica keeps all bytes until it knows whether there are keys.
            let first = head.databases.iter().position(|(keys, _)| *keys > 0).unwrap_or(0);
            saver.database(first, head.databases[first].0, head.databases[first].1);
            saver.aux(name, value);
        })
    }

    /// Adds what the snapshot shows of a database. `access` is set if idle times or counters must be written.
    pub fn show(
        &mut self,
        head: &SaveHead,
        database: usize,
        (shown, is_blessed): (Shown<'_>, bool),
        access: Option<Access>,
        forgets_expiry: bool,
    ) {
        let kept = |expiry: Option<i64>| expiry.filter(|_| !forgets_expiry);
        let used = |clock| access.map_or(Used::Unknown, |access| used(access, clock, head.at));
        match self {
            Form::Dump(saver, _) => {
                let (keys, volatile) = head.databases[database];
                saver.database(database, keys, volatile);
                if is_blessed {
                    saver.bless_next();
                }
                match shown {
                    Shown::Whole(entry) => {
                        saver.entry(entry.key(), entry.value(), kept(entry.expiry()), used(entry.clock()));
                    }
                    Shown::Begin(begun) => {
                        saver.begin(begun.key, begun.head, kept(begun.expiry), used(begun.clock));
                    }
                    Shown::Part(part) => saver.part(part),
                }
            }
            Form::Log(base) => {
                base.database(database);
                if is_blessed {
                    base.bless_next();
                }
                match shown {
                    Shown::Whole(entry) => base.entry(entry.key(), entry.value(), kept(entry.expiry())),
                    Shown::Begin(begun) => base.begin(begun.key, begun.head, kept(begun.expiry)),
                    Shown::Part(part) => base.part(part),
                }
            }
        }
    }

    /// Number of bytes that have collected, before compression.
    pub fn buffered(&self) -> usize {
        match self {
            Form::Dump(saver, _) => saver.buffered(),
            Form::Log(base) => base.buffered(),
        }
    }

    /// Returns the next bytes of the file, perhaps none. What has collected is passed on from `bytes.start` on, if that
    /// needs no wait for the last piece, and from `bytes.end` on in any case.
    pub async fn take<R: Runtime>(&mut self, bytes: Range<usize>) -> io::Result<Vec<u8>> {
        let buffered = self.buffered();
        match self {
            Form::Dump(saver, finishing) => {
                if finishing.is_free().await? && buffered >= bytes.start || buffered >= bytes.end {
                    finishing.begin::<R>(saver.take_draft()).await?;
                }
                Ok(finishing.take())
            }
            Form::Log(base) => Ok(if buffered >= bytes.start { base.take() } else { Vec::new() }),
        }
    }

    /// Returns the rest of the file.
    pub async fn end<R: Runtime>(&mut self) -> io::Result<Vec<u8>> {
        match self {
            Form::Dump(saver, finishing) => {
                saver.end();
                finishing.begin::<R>(saver.take_draft()).await?;
                finishing.wait().await.map(|()| finishing.take())
            }
            Form::Log(base) => Ok(base.take()),
        }
    }

    /// Finishes what has collected on this thread.
    pub fn take_at_once(&mut self, is_last: bool) -> io::Result<Vec<u8>> {
        match self {
            Form::Dump(saver, finishing) => {
                if is_last {
                    saver.end();
                }
                finishing.at_once(saver.take_draft())
            }
            Form::Log(base) => Ok(base.take()),
        }
    }

    /// What the file needs from its readers, if that is more than they are known to support.
    pub fn needs(&self) -> Option<Needs> {
        match self {
            Form::Dump(saver, _) => saver.needs().map(|(version, key)| Needs { version, key: key.to_vec() }),
            Form::Log(_) => None,
        }
    }

    /// Like [`Self::needs`], but compared with the version in the header. For headers that cannot be changed
    /// later.
    pub fn exceeds_header(&self) -> Option<Needs> {
        match self {
            Form::Dump(saver, _) => {
                saver.exceeds_header().map(|(version, key)| Needs { version, key: key.to_vec() })
            }
            Form::Log(_) => None,
        }
    }

    /// The header that must replace the one at the beginning of the file; `None` if that is right.
    pub fn final_header(&self) -> Option<[u8; 9]> {
        match self {
            Form::Dump(saver, _) => saver.final_header(),
            Form::Log(_) => None,
        }
    }
}

/// Writes the AUX fields of an RDB file.
fn write_header(saver: &mut Saver, head: &SaveHead) {
    saver.aux("redis-ver", REDIS_VERSION.as_bytes());
    saver.aux("redis-bits", usize::BITS.to_string().as_bytes());
    saver.aux("ctime", head.at.wall.seconds().to_string().as_bytes());
    saver.aux("used-mem", head.used_memory.to_string().as_bytes());
    if let Some(Position { id, offset, db }) = head.position {
        saver.aux("repl-stream-db", db.to_string().as_bytes());
        saver.aux("repl-id", id.as_bytes());
        saver.aux("repl-offset", offset.to_string().as_bytes());
    }
    // Other servers ignore unknown names.
    if let Some(origin) = head.origin {
        saver.aux("repl-origin", origin.as_bytes());
    }
    if let Some(followed) = &head.followed {
        saver.aux("repl-followed", followed.as_bytes());
    }
    if let Some(start) = head.start {
        saver.aux("repl-start", start.text().as_bytes());
    }
    head.imports.iter().for_each(|job| saver.aux(Imports::AUX, job));
    saver.aux("aof-base", if matches!(head.purpose, Purpose::Base | Purpose::Backup) { b"1" } else { b"0" });
}

/// The idle time or counter of a key, as an RDB file contains it.
fn used(access: Access, clock: u32, at: Now) -> Used {
    let now_ms = at.wall.millis();
    match access {
        Access::Lru => Used::IdleSeconds(access.idle_seconds(clock, now_ms).into()),
        Access::Lfu { .. } => Used::Frequency(access.frequency(clock, now_ms) as u8),
    }
}
