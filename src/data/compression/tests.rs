//! What an encoder writes, and frames with each option of LZ4, are read in pieces of any size. Damage is never missed.

use std::io::Write;

use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use proptest::prelude::*;

use super::*;

fn decompressed(bytes: &[u8], piece_bytes: usize) -> Result<Vec<u8>, Damage> {
    let (mut decoder, mut all, mut room) =
        (Decoder::new(Content::Snapshot), Vec::new(), vec![0; piece_bytes]);
    for piece in bytes.chunks(piece_bytes).map(Some).chain([None]) {
        match piece {
            Some(piece) => decoder.feed(piece),
            None => decoder.finish(),
        }
        while let length @ 1.. = decoder.read(&mut room)? {
            all.extend_from_slice(&room[..length]);
        }
    }
    Ok(all)
}

/// Pieces of repeated words, so that later ones refer to earlier ones.
fn pieces() -> impl Strategy<Value = Vec<Vec<u8>>> {
    let word = prop_oneof![Just(b"REDIS0010".to_vec()), prop::collection::vec(any::<u8>(), 1..40)];
    prop::collection::vec(
        (word, prop_oneof![1..4usize, 1..9000usize]).prop_map(|(word, count)| word.repeat(count)),
        1..12,
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..<_>::default() })]

    #[test]
    fn a_file_is_read_with_its_replaced_header(pieces in pieces(), codec in 0..2usize, piece_bytes in 7..70_000usize) {
        let mut encoder = Encoder::new(Codec::ALL[codec], Content::Snapshot).keeping_plain(9);
        let mut file = encoder.compress(b"REDIS0010x");
        file.extend(pieces.iter().flat_map(|piece| encoder.compress(piece)));
        file.extend(encoder.end());
        let start = plain_start(file.first_chunk().unwrap());
        file[start..start + 9].copy_from_slice(b"VALKEY081");
        prop_assert!(decompressed(&file, piece_bytes) == Ok([&b"VALKEY081x"[..], &pieces.concat()].concat()));
        prop_assert!(decompressed(&file[..piece_bytes % file.len()], 4096).is_err() || piece_bytes % file.len() == ENVELOPE_BYTES);
    }

    #[test]
    fn each_piece_of_a_stream_is_read_at_once(pieces in pieces(), codec in 0..2usize) {
        let (mut encoder, mut decoder) = (Encoder::new(Codec::ALL[codec], Content::Stream), Decoder::new(Content::Stream));
        for piece in pieces {
            decoder.feed(&encoder.compress(&piece));
            let mut room = vec![0; piece.len() + 1];
            prop_assert_eq!(decoder.read(&mut room), Ok(piece.len()));
            prop_assert!(room.starts_with(&piece));
        }
    }

    #[test]
    fn frames_of_lz4_with_checksums_are_read_or_refused(pieces in pieces(), options: [bool; 4], damaged: prop::sample::Index) {
        let plain = pieces.concat();
        let info = FrameInfo::new()
            .content_checksum(true)
            .block_checksums(options[0])
            .content_size(options[1].then_some(plain.len() as u64))
            .block_mode(if options[2] { BlockMode::Linked } else { BlockMode::Independent })
            .block_size(if options[3] { BlockSize::Max64KB } else { BlockSize::Max1MB });
        let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
        encoder.write_all(&plain).unwrap();
        let mut file = encoder.finish().unwrap().repeat(2);
        prop_assert!(decompressed(&file, 999) == Ok(plain.repeat(2)));
        // Without its magic, the second frame counts as bytes after the end.
        *damaged.get_mut(&mut file) ^= 0x10;
        prop_assert!(decompressed(&file, 999).ok().is_none_or(|read| read == plain.repeat(2) || read == plain));
    }
}

#[test]
fn a_larger_window_is_refused_before_it_is_allocated() {
    let frame = [ZSTD_MAGIC, &[0, (28 - 10) << 3, 1, 0, 0]].concat();
    assert_eq!(
        decompressed(&frame, 100).unwrap_err().what,
        "the Zstandard data need a window of more than 128 MB"
    );
}
