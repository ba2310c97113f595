//! A member without data cannot make a snapshot. For a rewrite it fetches the base of another member.
//!
//! That base ends somewhere within its own files. The *remainder* is a new increment with the entries from there to
//! the increment that the rewrite opens. These entries are committed, so they are copied while the log goes on.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use seawall_base::sometimes;
use seawall_data::persistence::aof::Sums;
use seawall_engine::group::last_selected;
use seawall_ha::group::policy::compaction::{Verdict, may_adopt};
use seawall_ha::group::{Group, Header};
use seawall_runtime::Runtime;
use tracing::info;

use super::fetching::{create, fetch_base};
use super::reading;
use super::segments::{Point, Segment};
use crate::clock::now;
use crate::persistence::behind::Behind;
use crate::shared::Shared;

/// How often a condition is checked.
const POLL: Duration = Duration::from_millis(20);

/// Waits until another member has a later base than this one, and fetches it. Returns what it contains.
pub(in crate::persistence) async fn fetch_later_base<R: Runtime>(
    shared: &Shared<R>,
    path: &Path,
) -> io::Result<Header> {
    let from = wait_for(shared, Group::source_of_later_base).await;
    info!("Copying the base of the AOF from {from}.");
    let header = fetch_base(shared, from, path).await?;
    match wait_for(shared, |group| Some(may_adopt(group, &header)).filter(|it| *it != Verdict::Wait)).await {
        Verdict::Go => Ok(header),
        _ => Err(io::Error::other("that base does not fit this member's log")),
    }
}

async fn wait_for<R: Runtime, T>(shared: &Shared<R>, look: impl Fn(&Group) -> Option<T>) -> T {
    loop {
        if let Some(found) = shared.engine.borrow().group.as_ref().and_then(|state| look(&state.group)) {
            return found;
        }
        R::sleep(POLL).await;
    }
}

/// The increment that is being written.
pub(in crate::persistence) struct Remainder<R: Runtime> {
    file: Behind<R>,
    segment: Segment,
    /// The offset at which it ends, and the database that is selected there.
    pub end: u64,
    pub db: usize,
}

impl<R: Runtime> Remainder<R> {
    /// Begins it behind the base that has this header.
    pub async fn begin(shared: &Shared<R>, path: PathBuf, header: Header) -> io::Result<Remainder<R>> {
        let (bytes, end, db) = (header.commands(), header.base.position.offset, header.db);
        let mut remainder =
            Remainder { file: create(shared, &path)?, segment: Segment::new(path, header), end, db };
        remainder.write(bytes).await.map(|()| remainder)
    }

    /// Copies the entries up to a committed offset.
    pub async fn extend(&mut self, shared: &Shared<R>, until: u64) -> io::Result<()> {
        while self.end < until {
            let bytes = read(shared, self.end, until)?;
            if bytes.is_empty() {
                R::sleep(POLL).await;
                continue;
            }
            sometimes!("group: entries are copied behind a fetched base");
            (self.end, self.db) = (self.end + bytes.len() as u64, last_selected(&bytes).unwrap_or(self.db));
            self.write(bytes).await?;
            R::yield_now().await;
        }
        Ok(())
    }

    async fn write(&mut self, mut bytes: Vec<u8>) -> io::Result<()> {
        let mut sums = Sums::default();
        sums.add(&bytes);
        sums.write(&mut bytes);
        self.segment.bytes += bytes.len() as u64;
        self.segment.note_point(Point { offset: self.end, position: self.segment.bytes });
        self.file.write(bytes).await
    }

    /// The file is not synced yet.
    pub async fn finish(self) -> io::Result<(R::File, Segment)> {
        Ok((self.file.end().await?, self.segment))
    }
}

fn read<R: Runtime>(shared: &Shared<R>, from: u64, until: u64) -> io::Result<Vec<u8>> {
    let entries = reading::read(&shared.aof.borrow(), from).inspect_err(|e| {
        if e.kind() == io::ErrorKind::InvalidData {
            shared.engine.borrow_mut().repair_log(&e.to_string(), now::<R>());
        }
    })?;
    Ok(reading::limited(entries.into_iter(), &(from..until)).make_contiguous().concat())
}
