//! The file that records that a directory belongs to a region, and whether its other files have that region's writes.
//!
//! A start learns two things from it that the data cannot tell: that its `region` line is missing, and that it has lost
//! writes. A backup has metadata too, and must open on a plain server.

use std::path::PathBuf;

use seawall_config::Config;

use super::state::{Found, RegionState, StateFile};
use crate::Engine;

const NAME: &str = "region.state";
/// The second line. Any other counts as writes that were only in memory.
const SAVED: &str = "writes saved";
const UNSAVED: &str = "writes unsaved";

/// Where a server keeps the file.
pub fn state_path(config: &Config) -> PathBuf {
    config.in_directory(NAME)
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
    let is_saved = |text: &[u8]| text.split(|byte| *byte == b'\n').any(|line| line == SAVED.as_bytes());
    let found =
        text.map_or(Found::Nothing, |text| if is_saved(text) { Found::Saved } else { Found::Unsaved });
    let state = RegionState::of(engine);
    (state.state_file, state.open_merge_file) =
        (StateFile { found, remove: Some(remove) }, Some(open_merge_file));
}

impl RegionState {
    /// Whether an earlier process has had writes that this one has not loaded.
    pub(super) fn has_lost_writes(&self) -> bool {
        match self.state_file.found {
            Found::Nothing => false,
            Found::Saved => self.has_begun_metadata,
            Found::Unsaved => true,
        }
    }

    /// The text that the file should have. `None` if it has to stay as it is. `has_saved` says that the process ends with
    /// a snapshot.
    pub(super) fn due_text(&self, config: &Config, has_saved: bool) -> Option<String> {
        self.store.as_ref().filter(|_| config.region.is_enabled())?;
        // A loss is on record until the writes are back.
        let is_saved = (has_saved || config.appendonly) && (self.is_serving() || !self.has_lost_writes());
        let has_waited =
            !self.is_serving() && self.state_file.found != Found::Nothing && !self.has_lost_writes();
        (!has_waited)
            .then(|| format!("region {}\n{}\n", config.region.name, if is_saved { SAVED } else { UNSAVED }))
    }
}

impl StateFile {
    /// Must be called when the server has no parameter `region` any more.
    pub(super) fn on_leaving(&mut self, config: &Config) {
        self.remove.take().into_iter().for_each(|remove| remove(config));
    }
}
