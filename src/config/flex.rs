//! The parameters of cold values on an SSD. They are looked up, so they are not for each request.

use std::path::PathBuf;

use super::rows::flex::{ROWS, number};
use super::store::Config;

/// The parameters of a server with `enable-flex yes`.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct FlexSettings {
    /// `flex-storage-path`, which may be relative to `dir`.
    pub directory: PathBuf,
    /// `flex-hot-threshold`
    pub hot_threshold: f64,
    /// `flex-max-storage`, unless it is 0.
    pub storage_bytes_max: Option<u64>,
    /// `flex-threads`
    pub threads: usize,
    /// `flex-all-cold`
    pub is_all_cold: bool,
}

#[doc(hidden)]
impl Config {
    /// `None` if all values stay in memory.
    pub fn flex(&self) -> Option<FlexSettings> {
        let text =
            |name| ROWS.iter().find(|row| row.name == name).map_or(&[][..], |row| self.stored_text(row));
        (text("enable-flex") == b"yes" && self.sentinel.is_none()).then(|| FlexSettings {
            directory: self.in_directory(&String::from_utf8_lossy(text("flex-storage-path"))),
            hot_threshold: number(text("flex-hot-threshold")).unwrap_or_default(),
            storage_bytes_max: number(text("flex-max-storage")).filter(|bytes| *bytes > 0),
            threads: number(text("flex-threads")).unwrap_or(1),
            is_all_cold: text("flex-all-cold") == b"yes",
        })
    }
}
