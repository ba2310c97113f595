//! Makes a file durable that a start has found. After a crash of the process, its end may be only in the page cache.

use std::io;

use seawall_base::{sometimes, tuned};
use seawall_runtime::File;

const CHUNK_BYTES: usize = 1 << 20;

/// After a failure the kernel takes the unwritten pages for clean, and reports that only once. The next start would read
/// them, and its sync would succeed without storing them. So they are written again before this start fails.
pub(super) async fn sync(file: &impl File) -> io::Result<()> {
    let synced = file.sync().await.map(drop);
    if synced.is_err() {
        sometimes!("load: file is written again after a failed sync");
        _ = write_again(file);
    }
    synced
}

/// It is not known which part was durable. The end goes first, since it is the likeliest to be missing.
fn write_again(file: &impl File) -> io::Result<()> {
    let (mut chunk, length) = (vec![0; tuned!(CHUNK_BYTES, 100..=5000)], file.length()?);
    let chunk_bytes = chunk.len() as u64;
    for start in (0..length.div_ceil(chunk_bytes)).rev().map(|number| number * chunk_bytes) {
        let (mut position, end) = (start, length.min(start + chunk_bytes));
        while position < end {
            let read = file.read_at(&mut chunk[..(end - position) as usize], position)?;
            position += match file.write_at(&chunk[..read], position)? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                written => written as u64,
            };
        }
    }
    Ok(())
}
