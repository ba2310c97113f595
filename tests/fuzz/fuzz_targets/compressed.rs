//! Reads arbitrary bytes as compressed data. They must be refused or read to the end, with the same result in small pieces as
//! in one.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall_data::compression::{Content, Decoder};

/// A few bytes can grow to gigabytes, so only this much is read.
const OUTPUT_BYTES_MAX: usize = 1 << 20;

/// The output, or `None` after an error. It is empty if it would be too long.
fn decompressed(bytes: &[u8], piece_bytes: usize) -> Option<Vec<u8>> {
    let (mut decoder, mut all, mut room) = (Decoder::new(Content::Snapshot), Vec::new(), [0; 1000]);
    for piece in bytes.chunks(piece_bytes).map(Some).chain([None]) {
        match piece {
            Some(piece) => decoder.feed(piece),
            None => decoder.finish(),
        }
        while let length @ 1.. = decoder.read(&mut room).ok()? {
            all.extend_from_slice(&room[..length]);
            if all.len() > OUTPUT_BYTES_MAX {
                return Some(Vec::new());
            }
        }
    }
    Some(all)
}

fuzz_target!(|data: &[u8]| {
    let Some((piece_bytes, bytes)) = data.split_first() else { return };
    let (whole, in_pieces) =
        (decompressed(bytes, usize::MAX), decompressed(bytes, usize::from(*piece_bytes) + 1));
    // Zstandard checks a frame that it gets at once in another way, so only what both accept is compared.
    assert!(whole.zip(in_pieces).is_none_or(|(whole, in_pieces)| whole == in_pieces));
});
