//! What a node keeps in memory about its gaps and their file.

use std::path::{Path, PathBuf};

use seawall_data::persistence::aof::gaps::GapRecord;
use seawall_runtime::Runtime;

use super::rules::Tracker;

#[derive(Default)]
pub(crate) struct Gaps {
    /// No write in the AOF has a later timestamp, and the data were not replaced later.
    pub changed_seconds: i64,
    /// `None` while nothing is recorded.
    pub(super) open: Option<(Tracker, GapFile)>,
    pub(super) is_probing: bool,
    pub(super) is_saving: bool,
}

pub(super) struct GapFile {
    pub path: PathBuf,
    pub temporary: PathBuf,
    /// What the file has, if that is known.
    pub saved: Option<GapRecord>,
}

impl GapFile {
    pub fn read<R: Runtime>(home: &Path, aof_name: &str) -> GapFile {
        let path = home.join(format!("{aof_name}.gaps"));
        let saved = R::read_file(&path).ok().and_then(|text| GapRecord::parse(&text));
        GapFile { path, temporary: home.join(format!("{aof_name}.gaps.new")), saved }
    }
}
