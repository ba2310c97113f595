//! What a peer sends is refused or applied whole, whatever its bytes. They are spelled out here, which also pins the format.

mod server;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;
use seawall_regions::links::Message;

fn text(bytes: &[u8]) -> Vec<u8> {
    [&[bytes.len() as u8], bytes].concat()
}

/// One of a few dots, so that operations meet.
fn dot() -> impl Strategy<Value = Vec<u8>> {
    (1..4_u64, 1..3_u64)
        .prop_map(|(time, writer)| [&[2], &time.to_le_bytes()[..], &writer.to_le_bytes()].concat())
}

/// A value, or for a type with counters perhaps a sum or a reset.
fn content(kind: u8, role: u8) -> Vec<u8> {
    let one = &1_u64.to_le_bytes()[..];
    match (kind, role) {
        (1 | 3 | 5, 2) => [&[2], one, &[6, 0, 0, 0]].concat(),
        (1 | 3 | 5, 3) => [&[3], one, one, one, &[2, 0, 0]].concat(),
        _ => [&[1, 0], &text(b"12345678")[..]].concat(),
    }
}

prop_compose! {
    /// A valid section, but none that a real history would have. JSON is left out, since this crate cannot load it.
    fn section()(kind in prop::sample::select(&[0_u8, 1, 3, 4, 5, 6][..]), name in 0..4_u8, role in 0..5_u8, old in dot(), new in dot()) -> Vec<u8> {
        let name = vec![name; [0, 0, 0, 1, 1, 1, 24][usize::from(kind)]];
        let added = if role == 0 { Vec::new() } else { [new, content(kind, role)].concat() };
        let operation = match (role, kind) {
            (4, 3..) => [vec![2, kind], text(&old)].concat(),
            (4, _) => [vec![0], old, vec![0], text(b"v")].concat(),
            _ => [vec![1, kind], text(&name), text(&[old, vec![1]].concat()), text(&added)].concat(),
        };
        [&b"\0\x01k\0"[..], &text(&operation)].concat()
    }
}

/// The type, name, role and payload of an element that only the second format has. `a` and `b` vary it.
fn finer_element(which: u8, a: u8, b: u8) -> (u8, Vec<u8>, Vec<u8>, Vec<u8>) {
    let (plain, word) = (vec![0], |number: u8| u64::from(number).to_le_bytes().to_vec());
    match which {
        0 => (5, vec![a], vec![2 + 2 * (b % 2)], f64::from(b).to_le_bytes().to_vec()),
        1 => (3, vec![a], [vec![7], word(b + 1), word(a), word(1)].concat(), vec![b'0' + b]),
        2 => (7, vec![0, 0, 0, a], plain, vec![b; 1 + 33 * usize::from(b)]),
        3 => (8, vec![0, 0, 0, a], plain, vec![b; 48]),
        4 => (9, vec![b'e', a, 1], plain, [text(b"field"), text(&[b])].concat()),
        5 => (9, vec![b'f'], plain, vec![a, 1, b, 1, 0, 0, b, 0]),
        6 => (9, vec![b'g', 1, a % 2], plain, [vec![b, 1, 2, 0, 0], word(1), vec![a, 1]].concat()),
        7 => (9, vec![b'c', 1, a % 2, 1, b], plain, vec![2]),
        _ => (9, vec![b'p', 1, a % 2, b, 1], plain, vec![2, 2, a]),
    }
}

prop_compose! {
    /// The same for the second format. It writes or removes a cell, or clears its type.
    fn finer_section()(which in 0..9_u8, a in 0..4_u8, b in 0..3_u8, action in 0..8_u8, old in dot(), new in dot()) -> Vec<u8> {
        let (kind, name, role, payload) = finer_element(which, a, b);
        let added = if action == 0 { Vec::new() } else { [new, vec![1], role, text(&payload)].concat() };
        let operation = match action {
            1 => [vec![2, kind], text(&old)].concat(),
            _ => [vec![1, kind], text(&name), text(&[old, vec![1]].concat()), text(&added)].concat(),
        };
        [&b"\0\x01k\0"[..], &text(&operation)].concat()
    }
}

fn any_section() -> impl Strategy<Value = Vec<u8>> {
    prop_oneof![section(), finer_section()]
}

proptest! {
    #[test]
    fn valid_operations_apply_in_any_order_and_cut_ones_are_refused(sections in vec(any_section(), 1..60)) {
        let bytes = sections.concat();
        prop_assert!(server::receive_any(&bytes));
        prop_assert!(!server::receive_any(&bytes[..bytes.len() - 1]));
    }

    #[test]
    fn changed_bytes_leave_values_that_agree_with_their_cells(sections in vec(any_section(), 1..20), changes in vec(any::<(Index, u8)>(), 1..4)) {
        let mut bytes = sections.concat();
        changes.into_iter().for_each(|(at, byte)| *at.get_mut(&mut bytes) = byte);
        server::receive_any(&bytes);
    }

    #[test]
    fn short_frame_with_a_wrong_bit_is_refused(body in vec(any::<u8>(), 0..200), at: Index, bit in 0..8_u8) {
        let (length, checksum) = (body.len() as u16, xxhash_rust::xxh3::xxh3_64(&body) as u32);
        let mut frame = [&length.to_le_bytes()[..], &(!length).to_le_bytes(), &checksum.to_le_bytes(), &body].concat();
        prop_assert_eq!(Message::parse(&frame, 1000), Ok(Some((Message::Batches(&body), frame.len()))));
        prop_assert_eq!(Message::parse(&frame[..at.index(frame.len())], 1000), Ok(None));
        *at.get_mut(&mut frame) ^= 1_u8 << bit;
        prop_assert!(Message::parse(&frame, 1000).is_err());
    }

    #[test]
    fn frame_with_a_wrong_bit_or_beyond_the_limit_is_refused(body in vec(any::<u8>(), 0..200), at: Index, bit in 0..8_u8) {
        let mut frame = Vec::new();
        Message::Batches(&body).write(&mut frame);
        prop_assert_eq!(Message::parse(&frame, 1000), Ok(Some((Message::Batches(&body), frame.len()))));
        prop_assert_eq!(Message::parse(&frame[..at.index(frame.len())], 1000), Ok(None));
        prop_assert!(Message::parse(&frame[..16], body.len()).is_err_and(|why| why.contains("oversized")));
        *at.get_mut(&mut frame) ^= 1_u8 << bit;
        prop_assert!(Message::parse(&frame, 1000).is_err());
    }
}
