//! The file that records that a directory belongs to a region, and whether its other files have that region's writes.
//!
//! A start learns two things from it that the data cannot tell: that its `region` line is missing, and that it has lost
//! writes. A backup has metadata too, and must open on a plain server.

use std::collections::BTreeMap;
use std::path::PathBuf;

use seawall_config::Config;
use seawall_regions::Dot;

use super::state::{Found, OpenMergeFile, RegionState, StateFile};
use crate::Engine;

const NAME: &str = "region.state";
/// The second line. Any other counts as writes that were only in memory.
const SAVED: &str = "writes saved";
const LOGGED: &str = "writes logged";
const UNSAVED: &str = "writes unsaved";
/// A further line, while the peers refuse this region.
const REFUSED: &str = "refused";
/// Begins a further line for each region, with the writer and the time of its last write that the files have.
pub const LAST_WRITE: &str = "last ";

/// Where a server keeps the file. Servers that share a directory differ in `dbfilename`.
pub fn state_path(config: &Config) -> PathBuf {
    match &config.dbfilename[..] {
        "dump.rdb" => config.in_directory(NAME),
        other => config.in_directory(&format!("{other}.{NAME}")),
    }
}

/// Why a server without a `region` line does not start in a directory that has the file.
pub fn missing_line(config: &Config, text: &[u8]) -> String {
    let line = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    format!(
        "This directory belongs to an active-active region, but the line '{}' is missing. Put it back, with the \
         'region-peer' lines. To leave the regions for good, without the writes that the peers lack, remove {}",
        line[..line.len().min(64)].escape_ascii(),
        state_path(config).display()
    )
}

/// Gives the engine of a region the text that its start has found, and its way to files for merges. Without that, merges
/// stay in memory.
pub fn set_files(
    engine: &mut Engine,
    text: Option<&[u8]>,
    remove: fn(&Config),
    open_merge_file: OpenMergeFile,
) {
    let has = |wanted: &str| {
        text.is_some_and(|it| it.split(|byte| *byte == b'\n').any(|it| it == wanted.as_bytes()))
    };
    let found = match text {
        None => Found::Nothing,
        Some(_) if has(SAVED) || has(LOGGED) && engine.config.appendonly => Found::Saved,
        Some(_) => Found::Unsaved,
    };
    let dot_of = |line: &str| {
        let (writer, time) = line.strip_prefix(LAST_WRITE)?.split_once(' ')?;
        Some(Dot { writer: writer.parse().ok()?, time: time.parse().ok()? })
    };
    let last_writes = String::from_utf8_lossy(text.unwrap_or_default()).lines().filter_map(dot_of).collect();
    let state = RegionState::of(engine);
    state.state_file = StateFile { found, last_writes, is_refused: has(REFUSED), remove: Some(remove) };
    state.open_merge_file = Some(open_merge_file);
}

impl RegionState {
    /// Whether an earlier process has had writes that this one has not loaded.
    pub(super) fn has_lost_writes(&self) -> bool {
        match self.state_file.found {
            Found::Nothing => false,
            Found::Saved => {
                let lacks = |dot: &Dot| self.store.as_ref().is_some_and(|it| !it.vector.covers(*dot));
                self.has_begun_metadata || self.state_file.last_writes.iter().any(lacks)
            }
            Found::Unsaved => true,
        }
    }

    /// The text that the file should have. `None` if it has to stay as it is. `has_saved` says that the process ends with
    /// a snapshot.
    pub(super) fn due_text(&self, config: &Config, has_saved: bool) -> Option<String> {
        // A replica has the file before it gets any data.
        (config.region.is_enabled() && (self.store.is_some() || !config.replicaof.is_empty()))
            .then_some(())?;
        // A loss is on record until the writes are back.
        let is_saved = (has_saved || config.appendonly) && (self.is_serving() || !self.has_lost_writes());
        let has_waited =
            !self.is_serving() && self.state_file.found != Found::Nothing && !self.has_lost_writes();
        let writes = match (is_saved, has_saved) {
            (true, true) => SAVED,
            (true, false) => LOGGED,
            (false, _) => UNSAVED,
        };
        let refusal = if self.state_file.is_refused { REFUSED } else { "" };
        let mut last_writes = BTreeMap::<&str, Dot>::new();
        for writer in self.store.iter().filter(|_| is_saved).flat_map(|it| it.vector.real_writers()) {
            let last = last_writes.entry(&writer.region).or_default();
            *last = writer.last.max(*last);
        }
        let lines = String::from_iter(
            last_writes.values().map(|it| format!("{LAST_WRITE}{} {}\n", it.writer, it.time)),
        );
        (!has_waited).then(|| format!("region {}\n{writes}\n{refusal}\n{lines}", config.region.name))
    }
}

impl StateFile {
    /// Must be called when the server has no parameter `region` any more.
    pub(super) fn on_leaving(&mut self, config: &Config) {
        self.remove.take().into_iter().for_each(|remove| remove(config));
    }
}
