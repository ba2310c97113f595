//! Reads the audit log of each server and sentinel whenever it has written all its records.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::audit::Audit;
use serde_json::Value;

use super::{MARK, parameter};
use crate::environment::Life;
use crate::events::Rule;
use crate::features::count;
use crate::server;
use crate::world::World;

const AUDITED: Rule = Rule::new(
    "audited",
    "Each answered command has one audit record, or is counted as dropped. Lines are JSON, and numbered without gaps.",
);

/// The shortest time between two readings of a file.
const PERIOD: Duration = Duration::from_millis(300);

/// The record of a command that was answered.
pub(super) struct Expected {
    pub marker: String,
    pub event: &'static str,
    pub context: &'static str,
    pub result: &'static str,
}

/// What is known about the records of one process.
#[derive(Default)]
struct Log {
    expected: Vec<Expected>,
    read_at: Duration,
    read_bytes: usize,
    seq: u64,
    /// The event, the context and the result of each marker.
    marked: BTreeMap<String, [Value; 3]>,
    /// The records that the file counts as dropped, less those that were missed.
    dropped: u64,
}

thread_local!(static LOGS: RefCell<BTreeMap<Life, Log>> = RefCell::default());

pub(super) fn expect(life: Life, records: impl Iterator<Item = Expected>) {
    LOGS.with_borrow_mut(|logs| logs.entry(life).or_default().expected.extend(records));
}

pub(in crate::features) fn watch() {
    let check = |life, engine: &Engine| {
        // A sidecar has no audit log.
        (!engine.config.proxy.is_sidecar()).then_some(())?;
        let why = LOGS.with_borrow_mut(|logs| logs.entry(life).or_default().check(life, engine)).err()?;
        Some(AUDITED.broken(format!("the audit log {why}")))
    };
    server::watch(check, |_, _| ());
}

impl Log {
    fn check(&mut self, life: Life, engine: &Engine) -> Result<(), String> {
        let (audit, world) = (Audit::of(engine).ok_or("is off")?, World::current());
        let now = Duration::from_nanos(world.on_env(|env| env.now));
        let has_news = !self.expected.is_empty() || audit.records != self.seq;
        if !has_news || now < self.read_at + PERIOD || audit.unwritten_bytes() > 0 {
            return Ok(());
        }
        self.read_at = now;
        let path = engine.config.in_directory(&parameter(engine, "audit-log"));
        let bytes =
            world.on_disk(life.node, |disk, _| disk.peek(&path)).map_err(|e| format!("is gone: {e}"))?;
        self.read(&bytes, &engine.identity.run_id)?;
        self.check_expected(engine)
    }

    /// The lines of earlier processes may be torn by a crash.
    fn read(&mut self, bytes: &[u8], run_id: &str) -> Result<(), String> {
        let new =
            bytes.get(std::mem::replace(&mut self.read_bytes, bytes.len())..).ok_or("has become shorter")?;
        for line in String::from_utf8_lossy(new).split_inclusive('\n') {
            if self.seq > 0 || line.contains(run_id) {
                self.read_line(line).map_err(|why| format!("{why}: {}", line.escape_debug()))?;
            }
        }
        Ok(())
    }

    fn read_line(&mut self, line: &str) -> Result<(), &'static str> {
        let line = line.strip_suffix('\n').ok_or("ends within a line")?;
        let record: Value = serde_json::from_str(line).map_err(|_| "has a line that is no JSON")?;
        self.seq += 1;
        (record["seq"] == self.seq).then_some(()).ok_or("has a gap or a repetition in its numbers")?;
        self.dropped += record["count"].as_u64().filter(|_| record["event"] == "dropped").unwrap_or(0);
        let texts = [&record["keys"][0], &record["args"][0], &record["user"]];
        let Some(marker) = texts.into_iter().filter_map(Value::as_str).find(|it| it.contains(MARK)) else {
            return Ok(());
        };
        let fields = ["event", "context", "result"].map(|name| record[name].clone());
        self.marked.insert(marker.into(), fields).map_or(Ok(()), |_| Err("has a second record of a command"))
    }

    fn check_expected(&mut self, engine: &Engine) -> Result<(), String> {
        let [events, users] = ["audit-events", "audit-users"].map(|name| parameter(engine, name));
        std::mem::take(&mut self.expected).into_iter().try_for_each(|it| {
            let covers_user =
                users.is_empty() || users.contains("default") || !matches!(it.event, "read" | "write");
            self.check_record(&it, events.contains(it.event) && covers_user)
        })
    }

    fn check_record(&mut self, expected: &Expected, is_audited: bool) -> Result<(), String> {
        let (marker, fields) = (&expected.marker, [expected.event, expected.context, expected.result]);
        match self.marked.get(marker) {
            Some(found) if !is_audited => {
                return Err(format!("has {found:?} for {marker:?}, which is not asked for"));
            }
            Some(found) if *found != fields => {
                return Err(format!("has {found:?} for {marker:?}, and not {fields:?}"));
            }
            Some(_) => count("audit records judged"),
            None if !is_audited => {}
            None if self.dropped == 0 => return Err(format!("lacks {fields:?} for {marker:?}")),
            None => self.dropped -= 1,
        }
        Ok(())
    }
}
