//! Small files in which a node records a fact for its next start.
//!
//! A record is padded to a fixed length within one sector, and overwritten in place. So a power loss leaves the old
//! text or the new one.

use std::io;
use std::path::Path;

use seawall_runtime::{File, OpenMode, Runtime};

use super::files::directory_of;

const RECORD_BYTES: usize = 160;

/// Writes the lines of a record at once. The returned future ends when they are durable.
pub(super) fn write<R: Runtime>(
    path: &Path,
    lines: &[&str],
) -> io::Result<impl Future<Output = io::Result<()>> + 'static + use<R>> {
    let text = format!("{:RECORD_BYTES$}\n", lines.join("\n"));
    if text.len() > RECORD_BYTES + 1 {
        return Err(io::Error::other("the record is too long"));
    }
    let file = R::open(path, OpenMode::ReadWrite)?;
    let mut written = 0;
    while written < text.len() {
        written += file.write_at(&text.as_bytes()[written..], written as u64)?;
    }
    let directory = directory_of(path).to_owned();
    Ok(async move {
        file.sync().await?;
        R::sync_directory(&directory).await
    })
}

/// The lines of a record. There are none if the file is missing.
pub(super) fn read<R: Runtime>(path: &Path) -> io::Result<Vec<String>> {
    let text = match R::read_file(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Vec::new(),
        Err(e) => return Err(io::Error::new(e.kind(), format!("Can't read {}: {e}", path.display()))),
        Ok(text) => text,
    };
    Ok(String::from_utf8_lossy(&text).trim_end().lines().map(str::to_owned).collect())
}
