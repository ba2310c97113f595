//! Values that no library writes. `ci/lib/console` has those of real libraries.

use std::time::Instant;

use proptest::prelude::*;

use super::budget::{BYTES_MAX, Budget, Failure};
use super::{compression, decode};

/// One of each serialization format, with references.
const SAMPLES: [&[u8]; 5] = [
    b"\x82\xa1a\x93\x01\xc0\xcb\x3f\xf8\0\0\0\0\0\0\xa1b\xd6\xff\0\0\0\x01",
    b"\x80\x04\x8c\x01m\x8c\x01C\x93\x94)\x81\x94}(\x8c\x01a]\x94(K\x01h\x01\x8a\x01\xffeub.",
    b"(dp0\nVa\np1\n(lp2\nI1\nag0\nas.",
    b"a:2:{i:0;O:1:\"C\":1:{s:1:\"a\";r:2;}i:1;R:2;}",
    b"\xac\xed\0\x05sr\0\x01C\0\0\0\0\0\0\0\x01\x03\0\x02I\0\x01nL\0\x01ot\0\x03LC;xp\0\0\0\x07q\0\x7e\0\x02w\x01zx",
];

fn text_of(bytes: &[u8]) -> String {
    let text = String::from_utf8(decode(bytes).content.unwrap_or_default()).unwrap();
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
fn a_value_that_contains_itself_is_written_once() {
    let expected = [
        r#"{ "a": [1, null, 1.5], "b": 1970-01-01T00:00:01Z }"#,
        r#"&1 m.C { "a": [ 1, *1, -1 ] }"#,
        r#"&1 { "a": [ 1, *1 ] }"#,
        r#"{ 0: &1 C { a: *1 }, 1: *1 }"#,
        r#"&1 C { n: 7, o: *1, b"z" }"#,
    ];
    assert_eq!(SAMPLES.map(text_of), expected);
}

#[test]
fn text_is_not_taken_for_a_format() {
    for text in ["", "7", "é", "\u{700}a", "a:b;", "cat.", "(see above).", "Very good.", "x^2", "s:1:\"ab\";"]
    {
        assert_eq!(decode(text.as_bytes()).formats, [""; 0], "{text}");
    }
}

#[test]
fn nesting_ends_at_the_limit_in_each_format() {
    let java_array = b"\xac\xed\0\x05ur\0\x02[L\0\0\0\0\0\0\0\0\x02\0\0xp\0\0\0\x01";
    for bytes in [
        vec![0x91; 100_000],
        [b"a:1:{i:0;".repeat(100_000), b"}".into()].concat(),
        [b"\x80\x02N".to_vec(), vec![0x85; 100_000], b".".into()].concat(),
        [java_array.to_vec(), b"uq\0\x7e\0\0\0\0\0\x01".repeat(100_000)].concat(),
        [b"\xac\xed\0\x05s".to_vec(), b"r\0\x01C\0\0\0\0\0\0\0\0\x02\0\0x".repeat(100_000)].concat(),
    ] {
        assert!(decode(&bytes).problem.is_some_and(|it| it.contains("100 levels")), "{:?}", &bytes[..8]);
    }
}

#[test]
fn a_pickle_cannot_multiply_a_long_name_or_a_long_tuple() {
    let name =
        [b"\x80\x04X\0\0\x10\0".to_vec(), vec![b'a'; 1 << 20], b"\x94".into(), b"h\0h\0\x93".repeat(1000)];
    let tuple = [b"\x80\x04(".to_vec(), vec![b'N'; 10_000], b"t\x94".into(), b"h\0h\0R".repeat(1000)];
    for parts in [name, tuple] {
        let decoded = decode(&[parts.concat(), b".".into()].concat());
        assert!(decoded.problem.is_some_and(|it| it.contains("the console's limit")));
    }
}

#[test]
fn empty_blocks_of_gzip_end_when_the_time_is_up() {
    let bytes =
        [&b"\x1f\x8b\x08\0\0\0\0\0\0\0"[..], &b"\x02\x08\x20\x80\0".repeat(10), b"\x03\0", &[0; 8]].concat();
    let mut budget = Budget::default();
    assert_eq!(compression::gzip(&bytes, &mut budget), Ok(Vec::new()));
    budget.end = Instant::now();
    assert_eq!(compression::gzip(&bytes, &mut budget), Err(Failure::TimedOut));
}

proptest! {
    #[test]
    fn a_damaged_value_gives_bounded_text_or_a_reason(
        sample in 0..SAMPLES.len(),
        changes in prop::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), any::<Option<u8>>()), 1..4),
    ) {
        let mut bytes = SAMPLES[sample].to_vec();
        for (at, from, byte) in changes {
            let at = at.index(bytes.len());
            bytes[at] = byte.unwrap_or(*from.get(SAMPLES[sample]));
        }
        let decoded = decode(&bytes);
        prop_assert_eq!(decoded.formats.is_empty(), decoded.content.is_none() && decoded.problem.is_none());
        prop_assert!(decoded.content.is_none_or(|it| it.len() <= BYTES_MAX));
    }
}
