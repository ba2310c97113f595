//! Reads the project's transcripts from its source tree. The build script uses this file too.
#![allow(clippy::disallowed_methods, reason = "the files are read before a run begins")]

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

/// The folders whose subfolders have transcripts.
pub(super) const ROOTS: [&str; 2] = ["tests/transcripts", "sim/transcripts"];

/// The text of each transcript, by its path within the project.
pub(super) fn read(project: &Path) -> io::Result<BTreeMap<String, String>> {
    let mut texts = BTreeMap::new();
    for root in ROOTS {
        for folder in fs::read_dir(project.join(root))?.flatten().filter(|entry| entry.path().is_dir()) {
            for file in fs::read_dir(folder.path())?.flatten() {
                let path = format!("{root}/{}/{}", folder.file_name().display(), file.file_name().display());
                if path.ends_with(".txt") {
                    texts.insert(path, fs::read_to_string(file.path())?);
                }
            }
        }
    }
    Ok(texts)
}
