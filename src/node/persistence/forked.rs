//! A snapshot that a child makes, because a loaded module has a data type. The child sends it in pieces, each behind a
//! report. Without the report of its end, the save has failed.

use std::future::poll_fn;
use std::io::{self, Write};
use std::mem::take;
use std::time::Duration;

use bytes::{Buf, BufMut};
use seawall_base::{injected, sometimes, tuned};
use seawall_data::dump::module::ModuleAux;
use seawall_data::keyspace::SnapshotStep;
use seawall_data::persistence::aof::BaseForm;
use seawall_engine::Engine;
use seawall_engine::host::{self, Child, Order};
use seawall_engine::persistence::SaveHead;
use seawall_ha::replication::Needs;
use seawall_runtime::Runtime;

use super::form::{Form, Streamed};

const PIECE_BYTES: usize = 128 << 10;
const BUCKETS: usize = 4;
/// How soon an abort is noticed while the child is silent.
const PATIENCE: Duration = Duration::from_millis(20);

/// What the child knows after a piece.
#[derive(Default)]
pub(super) struct Report {
    pub is_last: bool,
    pub keys: u64,
    pub needs: Option<Needs>,
    pub exceeds_header: Option<Needs>,
    pub final_header: Option<[u8; 9]>,
}

impl Report {
    fn encode(&self, piece_bytes: usize) -> Vec<u8> {
        let mut out = vec![self.is_last.into()];
        out.put_u64(self.keys);
        out.put_slice(&self.final_header.unwrap_or_default());
        for needs in [&self.needs, &self.exceeds_header] {
            let (version, key) = needs.as_ref().map_or((0, &[][..]), |it| (it.version, &it.key));
            out.put_u16(version);
            out.put_u64(key.len() as u64);
            out.put_slice(key);
        }
        out.put_u64(piece_bytes as u64);
        out
    }

    /// Also returns the length of the piece. `None` if bytes are missing.
    fn parse(from: &mut &[u8]) -> Option<(Report, usize)> {
        let (is_last, keys) = (from.try_get_u8().ok()? == 1, from.try_get_u64().ok()?);
        let final_header = from.split_off(..9)?.try_into().ok().filter(|header| *header != [0; 9]);
        let mut needs = || {
            let (version, length) = (from.try_get_u16().ok()?, from.try_get_u64().ok()?);
            let key = from.split_off(..length as usize)?.to_vec();
            Some((version > 0).then_some(Needs { version, key }))
        };
        let report = Report { is_last, keys, needs: needs()?, exceeds_header: needs()?, final_header };
        Some((report, from.try_get_u64().ok()? as usize))
    }
}

/// Runs in the child, which has no other threads and never waits for the node.
pub(crate) fn write(
    engine: &mut Engine,
    mut head: SaveHead,
    Order { parts, streamed }: Order,
    out: &mut dyn Write,
) -> io::Result<()> {
    head.libraries.retain(|_| parts.functions);
    let streamed =
        streamed.map(|(version, is_uncompressed, codec)| Streamed { version, is_uncompressed, codec });
    let mut form = Form::begin(BaseForm::Dump, engine, &head, parts, streamed);
    if parts.data {
        add_aux(&mut form, engine, true);
        add_data(&mut form, engine, &head, out)?;
        add_aux(&mut form, engine, false);
    }
    while engine.save_step(usize::MAX, |_, _| ()) != SnapshotStep::Done {}
    send(&mut form, engine.persistence.shown(), true, out)
}

fn add_aux(form: &mut Form, engine: &mut Engine, is_before_keys: bool) {
    if let (Form::Dump(saver, _), Some(host)) = (form, engine.hosting.host()) {
        for aux in host.save_aux(engine, is_before_keys) {
            ModuleAux::parse(&aux)
                .iter()
                .for_each(|it| saver.aux(host::NEEDED_TYPE, it.type_name.as_bytes()));
            saver.module_aux(&aux);
        }
    }
}

fn add_data(form: &mut Form, engine: &mut Engine, head: &SaveHead, out: &mut dyn Write) -> io::Result<()> {
    let access = engine.saves_use().then(|| engine.access());
    let types = Vec::from_iter(engine.hosting.aux_types().flatten().copied());
    loop {
        let (keys, mut sent) = (engine.persistence.shown(), Ok(()));
        let is_done = !form.add_state(engine, head)
            && engine.save_step_with_blessings(BUCKETS, |db, shown, mut is_blessed| {
                host::show_in_parts(shown, &types, &mut |shown| {
                    form.show(head, db, (shown, take(&mut is_blessed)), access, false);
                    if sent.is_ok() {
                        sent = send_if_due(form, keys, out);
                    }
                })
            }) == SnapshotStep::Done;
        sent.and_then(|()| send_if_due(form, keys, out))?;
        if is_done {
            return Ok(());
        }
    }
}

fn send_if_due(form: &mut Form, keys: u64, out: &mut dyn Write) -> io::Result<()> {
    if form.buffered() >= tuned!(PIECE_BYTES, 1..=2048) { send(form, keys, false, out) } else { Ok(()) }
}

fn send(form: &mut Form, keys: u64, is_last: bool, out: &mut dyn Write) -> io::Result<()> {
    let piece = form.take_at_once(is_last)?;
    let report = Report {
        is_last,
        keys,
        needs: form.needs(),
        exceeds_header: form.exceeds_header(),
        final_header: form.final_header(),
    };
    out.write_all(&report.encode(piece.len()))?;
    out.write_all(&piece)
}

/// The parent's end.
pub(crate) struct Forked {
    child: io::Result<Box<dyn Child>>,
    input: Vec<u8>,
    /// What is missing of the piece of `report`.
    missing_bytes: usize,
    pub(super) report: Report,
}

impl Forked {
    pub fn new(child: io::Result<Box<dyn Child>>) -> Forked {
        Forked { child, input: Vec::new(), missing_bytes: 0, report: Report::default() }
    }

    pub fn is_done(&self) -> bool {
        self.report.is_last && self.missing_bytes == 0
    }

    /// The next bytes of the snapshot, perhaps none. The caller can look at each report before it gets its piece.
    pub async fn take<R: Runtime>(&mut self) -> io::Result<Vec<u8>> {
        if self.missing_bytes == 0 && (self.report.is_last || self.take_report().is_some()) {
            return Ok(Vec::new());
        }
        if self.missing_bytes == 0 || self.input.is_empty() {
            self.read::<R>().await?;
        }
        let rest = self.input.split_off(self.missing_bytes.min(self.input.len()));
        self.missing_bytes -= self.input.len();
        Ok(std::mem::replace(&mut self.input, rest))
    }

    fn take_report(&mut self) -> Option<()> {
        let mut rest = &self.input[..];
        (self.report, self.missing_bytes) = Report::parse(&mut rest)?;
        self.input.drain(..self.input.len() - rest.len());
        Some(())
    }

    async fn read<R: Runtime>(&mut self) -> io::Result<()> {
        let child = self.child.as_mut().map_err(|e| io::Error::other(format!("can't fork: {e}")))?;
        match R::timeout(PATIENCE, poll_fn(|cx| child.poll_read(cx, &mut self.input)))
            .await
            .ok()
            .transpose()?
        {
            Some(0) if injected!("module-dead-child-is-a-save") => {
                (self.report.is_last, self.missing_bytes) = (true, 0)
            }
            Some(0) => {
                sometimes!("module: child of a snapshot dies");
                return Err(io::Error::other("the child process has ended before its snapshot was complete"));
            }
            _ => {}
        }
        Ok(())
    }
}
