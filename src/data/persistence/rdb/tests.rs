//! Tests of writing, reading and checking RDB files. `tests/server/dump` compares with real servers.

use proptest::collection::vec;
use proptest::prelude::*;
use seawall_base::text::number::parse_i64;

use super::{ACTIVITY, Activity, Broken, Check, Loader, Options, Part, Preparer, Saver, Used};
use crate::dump::tests::{limits, object, text, told};
use crate::dump::{Loaded, footer};
use crate::types::list::End;
use crate::types::stream::{Group, Stream};
use crate::types::{Object, ObjectRef, Payload, Set, SortedSet, Value};

/// The contents of a file, as text.
type Facts = Vec<String>;

fn told_of(value: &Loaded<'_>) -> String {
    match value {
        Loaded::Int(number) => told(Value::Int(*number)),
        Loaded::Text(text) => told(Value::Bytes(text)),
        Loaded::Object(object) => told(Value::Object(object.view())),
    }
}

fn fact(part: Part<'_>) -> String {
    match part {
        Part::Aux { name, value } => format!("aux {name:?} {value:?}"),
        Part::Database(database) => format!("database {database}"),
        Part::Sizes { keys, volatile } => format!("sizes {keys} {volatile}"),
        Part::Library(code) => format!("library {code:?}"),
        Part::Entry { key, value, expiry_ms, used } => entry(&key, &told_of(&value), expiry_ms, used),
        Part::End => "end".into(),
    }
}

fn entry(key: &[u8], value: &str, expiry_ms: Option<i64>, used: Used) -> String {
    format!("{key:?} {value} {expiry_ms:?} {used:?}")
}

/// Reads all parts that are available now.
fn read(loader: &mut Loader, facts: &mut Facts) -> Result<(), Broken> {
    while let Some(part) = loader.next()? {
        facts.push(fact(part));
    }
    Ok(())
}

/// Reads a file in chunks of these lengths, which repeat. An error discards what was read before.
fn facts(file: &[u8], lengths: &[usize]) -> Result<Facts, Broken> {
    let facts = facts_with(file, lengths, None);
    assert_eq!(facts, facts_with(file, lengths, Some(Preparer::default())), "prepared chunks are read alike");
    facts
}

fn facts_with(file: &[u8], lengths: &[usize], mut preparer: Option<Preparer>) -> Result<Facts, Broken> {
    let mut loader = Loader::new(limits(), file.len() as u64, true);
    let (mut facts, mut rest) = (Vec::new(), file);
    for length in lengths.iter().cycle() {
        let (chunk, after) = rest.split_at((*length).clamp(1, rest.len().max(1)).min(rest.len()));
        preparer
            .iter_mut()
            .for_each(|it| loader.expect(it.prepare(Some(chunk.to_vec()), chunk.len()).unwrap().unwrap()));
        for piece in chunk.chunks(chunk.len() / 2 + 1) {
            loader.feed(piece);
            read(&mut loader, &mut facts)?;
        }
        rest = after;
        if rest.is_empty() {
            break;
        }
    }
    loader.finish();
    read(&mut loader, &mut facts)?;
    Ok(facts)
}

/// A value of any type.
#[derive(Debug)]
enum Any {
    Text(Vec<u8>),
    Object(Object),
}

impl Any {
    fn value(&self) -> Value<'_> {
        match self {
            Any::Text(text) => parse_i64(text).map_or(Value::Bytes(text), Value::Int),
            Any::Object(object) => Value::Object(object.view()),
        }
    }
}

#[derive(Debug)]
struct Entry {
    database: usize,
    key: Vec<u8>,
    value: Any,
    expiry_ms: Option<i64>,
    used: Used,
}

fn entries() -> impl Strategy<Value = Vec<Entry>> {
    let value = prop_oneof![text().prop_map(Any::Text), object().prop_map(Any::Object)];
    let used = prop_oneof![
        Just(Used::Unknown),
        (0_u64..1 << 33).prop_map(Used::IdleSeconds),
        any::<u8>().prop_map(Used::Frequency)
    ];
    let expiry = proptest::option::of(0_i64..1 << 46);
    let entry = (0_usize..3, text(), value, expiry, used)
        .prop_map(|(database, key, value, expiry_ms, used)| Entry { database, key, value, expiry_ms, used });
    vec(entry, 0..12)
}

/// Saves these entries, and takes the bytes from the saver in between. Returns the file and its expected
/// contents.
fn saved(entries: &[Entry], options: Options) -> (Vec<u8>, Facts) {
    let (saver, mut finisher) = Saver::with_drafts(options);
    let saved = saved_by(entries, saver, |saver| finisher.finish(saver.take_draft()));
    assert_eq!(saved, saved_by(entries, Saver::new(options), Saver::take), "drafts give the same file");
    saved
}

fn saved_by(
    entries: &[Entry],
    mut saver: Saver,
    mut take: impl FnMut(&mut Saver) -> Vec<u8>,
) -> (Vec<u8>, Facts) {
    let (mut file, mut facts, mut database, mut sized) = (Vec::new(), Vec::new(), None, Vec::new());
    saver.aux("redis-ver", b"7.2.0");
    facts.push(format!("aux {:?} {:?}", b"redis-ver", b"7.2.0"));
    saver.library(b"#!lua name=l\n");
    facts.push(format!("library {:?}", b"#!lua name=l\n"));
    for e in entries {
        saver.database(e.database, 1000, 7);
        if database.replace(e.database) != Some(e.database) {
            facts.push(format!("database {}", e.database));
            if !sized.contains(&e.database) {
                sized.push(e.database);
                facts.push("sizes 1000 7".into());
            }
        }
        saver.entry(&e.key, e.value.value(), e.expiry_ms, e.used);
        facts.push(entry(&e.key, &told(e.value.value()), e.expiry_ms, e.used));
        if e.key.len().is_multiple_of(3) {
            file.extend(take(&mut saver));
        }
    }
    saver.end();
    file.extend(take(&mut saver));
    if let Some(header) = saver.final_header() {
        file[..header.len()].copy_from_slice(&header);
    }
    facts.push("end".into());
    (file, facts)
}

/// A value may be the payload of DUMP, or only look like one.
#[test]
fn compressed_texts_within_values_stay_as_they_are() {
    let inner = crate::dump::payload(Value::Bytes(&[b'a'; 90]), 10, true);
    let texts = [inner.clone(), inner[..6].to_vec(), vec![b'b'; 90], inner.repeat(9), vec![0xC3; 70]];
    let entries = texts.map(|text| Entry {
        database: 0,
        key: text.clone(),
        value: Any::Text(text),
        expiry_ms: None,
        used: Used::Unknown,
    });
    for compress in [false, true] {
        let (file, said) = saved(&entries, Options { compress, ..PLAIN });
        (1..=file.len()).for_each(|length| assert_eq!(facts(&file, &[length]).as_ref(), Ok(&said)));
    }
}

const PLAIN: Options = Options { compress: false, checksum: true, readers: 13, header: None };

proptest! {
    #[test]
    fn files_come_back_however_they_are_cut(
        entries in entries(),
        compress: bool,
        checksum: bool,
        lengths in vec(1_usize..60, 1..6),
    ) {
        let (file, said) = saved(&entries, Options { compress, checksum, ..PLAIN });
        let sum = u64::from_le_bytes(*file.last_chunk().expect("a checksum"));
        prop_assert_eq!(sum, if checksum { footer::checksum(&file[..file.len() - 8]) } else { 0 });
        for lengths in [&lengths, &std::vec![1], &std::vec![usize::MAX]] {
            prop_assert_eq!(facts(&file, lengths), Ok(said.clone()));
        }
    }

    #[test]
    fn a_flipped_bit_is_found(entries in entries(), bit in any::<prop::sample::Index>()) {
        let (mut file, _) = saved(&entries, PLAIN);
        let bit = bit.index(file.len() * 8);
        file[bit / 8] ^= 1 << (bit % 8);
        prop_assert!(facts(&file, &[100]).is_err());
    }

    #[test]
    fn without_a_checksum_changed_files_are_refused_or_whole(
        entries in entries(),
        changes in vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
    ) {
        let (mut file, _) = saved(&entries, Options { compress: true, checksum: false, ..PLAIN });
        for (place, byte) in changes {
            let place = place.index(file.len());
            file[place] = byte;
        }
        // The result does not depend on the chunks.
        prop_assert_eq!(facts(&file, &[1]), facts(&file, &[usize::MAX]));
        let mut check = Check::new(limits(), file.len() as u64, 0);
        check.feed(&file);
        let report = check.finish();
        prop_assert!(report.bytes <= file.len() as u64);
        prop_assert!(!report.to_string().is_empty());
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn a_file_that_is_cut_is_never_whole(entries in entries(), checksum: bool) {
        let (file, said) = saved(&entries, Options { compress: true, checksum, ..PLAIN });
        for length in 0..file.len() {
            let cut = &file[..length];
            prop_assert!(facts(cut, &[usize::MAX]).is_err());
            // With a longer announced length: the parts before the cut are returned, and nothing else.
            let mut loader = Loader::new(limits(), file.len() as u64, true);
            let mut told = Vec::new();
            loader.feed(cut);
            prop_assert_eq!(read(&mut loader, &mut told), Ok(()));
            prop_assert_eq!(&told[..], &said[..told.len()]);
            prop_assert!(told.len() < said.len());
            loader.finish();
            let broken = read(&mut loader, &mut told).expect_err("it is not whole");
            prop_assert!(broken.at <= length as u64);
            prop_assert_eq!(read(&mut loader, &mut told), Err(broken));
        }
    }
}

/// A file of this version with this body, and with a valid checksum if the version has one.
fn file(version: u16, body: &[u8]) -> Vec<u8> {
    let magic = if version >= 80 { format!("VALKEY{version:03}") } else { format!("REDIS{version:04}") };
    let mut file = [magic.as_bytes(), body, b"\xFF"].concat();
    if version >= 5 {
        let checksum = footer::checksum(&file);
        file.extend(checksum.to_le_bytes());
    }
    file
}

/// The contents of a file, without its end.
fn facts_of(version: u16, body: &[u8]) -> Facts {
    let file = file(version, body);
    let mut said = facts(&file, &[usize::MAX]).expect("a whole file");
    assert_eq!(facts(&file, &[1]).as_ref(), Ok(&said));
    assert_eq!(said.pop().as_deref(), Some("end"));
    said
}

fn refusal(version: u16, body: &[u8]) -> String {
    facts(&file(version, body), &[1]).expect_err("it cannot be read").what
}

fn list(texts: &[&[u8]]) -> String {
    let mut list = crate::types::List::default();
    list.push(End::Back, texts.iter().copied(), limits().list);
    told(Value::Object(Object::List(list).view()))
}

fn hash(fields: &[(&[u8], &[u8])]) -> String {
    let mut hash = crate::types::Hash::default();
    for (name, value) in fields {
        hash.set(name, value, crate::types::Expiry::Clear, limits().hash);
    }
    told(Value::Object(Object::Hash(hash).view()))
}

fn sorted_set(elements: &[(&[u8], f64)]) -> String {
    let mut set = SortedSet::default();
    for (member, score) in elements {
        set.set(member, *score, &limits().sorted_set);
    }
    told(Value::Object(Object::SortedSet(set).view()))
}

fn set(members: &[&[u8]]) -> String {
    let mut set = Set::default();
    for member in members {
        set.add(member, &limits().set, limits().hash.hash_key);
    }
    told(Value::Object(Object::Set(set).view()))
}

fn plain(key: &[u8], value: &str) -> String {
    entry(key, value, None, Used::Unknown)
}

#[test]
fn the_first_servers_files_are_read() {
    // Strings, a list, a set, a sorted set with decimal scores, a hash, each element by element; an expiry in
    // seconds.
    let body = [
        &b"\xFE\x00\x00\x01s\x05hello\x00\x01i\xC1\x2C\x01\x00\x01z\xC3\x05\x41\x09\x00x\xE0\xFF\x00"[..],
        b"\xFD\x40\xE2\x01\x00\x01\x01l\x02\x01a\xC0\xFB\x02\x01t\x02\x01a\x01b",
        b"\x03\x01o\x03\x01a\x031.5\x01b\xFE\x01c\xFF\x04\x01h\x01\x01f\x01v\xFE\x09\x00\x01n\x00",
    ];
    let said = [
        "database 0".to_owned(),
        plain(b"s", &told(Value::Bytes(b"hello"))),
        plain(b"i", &told(Value::Int(300))),
        plain(b"z", &told(Value::Bytes(&[b'x'; 265]))),
    ];
    let said = [
        &said[..],
        &[
            entry(b"l", &list(&[b"a", b"-5"]), Some(123_456_000), Used::Unknown),
            plain(b"t", &set(&[b"a", b"b"])),
            plain(b"o", &sorted_set(&[(b"a", 1.5), (b"b", f64::INFINITY), (b"c", f64::NEG_INFINITY)])),
            plain(b"h", &hash(&[(b"f", b"v")])),
            "database 9".to_owned(),
            plain(b"n", &told(Value::Bytes(b""))),
        ],
    ]
    .concat();
    for version in [1, 2, 4, 6, 9, 12] {
        assert_eq!(facts_of(version, &body.concat()), said, "version {version}");
    }
}

/// A ziplist of these elements. Each is given in its encoding, without the length of the element before.
fn ziplist(elements: &[&[u8]]) -> Vec<u8> {
    let (mut body, mut before, mut last) = (Vec::new(), 0, 10);
    for element in elements {
        last = 10 + body.len() as u32;
        body.push(before as u8);
        body.extend(*element);
        before = element.len() + 1;
    }
    let total = 10 + body.len() as u32 + 1;
    let mut all =
        [&total.to_le_bytes()[..], &last.to_le_bytes(), &(elements.len() as u16).to_le_bytes()].concat();
    all.extend(body);
    all.push(0xFF);
    all
}

/// A part with the key `k`, in this encoding and with these strings as its value.
fn part(form: u8, texts: &[&[u8]]) -> Vec<u8> {
    let mut part = vec![form, 1, b'k'];
    for text in texts {
        part.push(text.len() as u8);
        part.extend(*text);
    }
    part
}

#[test]
fn small_forms_of_old_servers_are_read() {
    let zipmap = b"\x02\x01f\x01\x001\x02gg\x03\x01xyz!\xFF";
    let fields: &[(&[u8], &[u8])] = &[(b"f", b"1"), (b"gg", b"xyz")];
    assert_eq!(facts_of(2, &part(9, &[zipmap])), [plain(b"k", &hash(fields))]);

    let pack = ziplist(&[b"\x01a", b"\xF6", b"\xC0\x2C\x01"]);
    let items = list(&[b"a", b"5", b"300"]);
    assert_eq!(facts_of(3, &part(10, &[&pack])), [plain(b"k", &items)]);
    let two = [&[14, 1, b'k', 2, pack.len() as u8][..], &pack, &[pack.len() as u8], &pack].concat();
    let items = list(&[b"a", b"5", b"300", b"a", b"5", b"300"]);
    assert_eq!(facts_of(7, &two), [plain(b"k", &items)]);

    let pack = ziplist(&[b"\x01a", b"\x031.5", b"\x01b", b"\xF3"]);
    assert_eq!(facts_of(6, &part(12, &[&pack])), [plain(b"k", &sorted_set(&[(b"a", 1.5), (b"b", 2.0)]))]);
    let fields: &[(&[u8], &[u8])] = &[(b"a", b"1.5"), (b"b", b"2")];
    assert_eq!(facts_of(4, &part(13, &[&pack])), [plain(b"k", &hash(fields))]);

    let ints = b"\x02\0\0\0\x02\0\0\0\xFF\xFF\x05\0";
    assert_eq!(facts_of(2, &part(11, &[ints])), [plain(b"k", &set(&[b"-1", b"5"]))]);
    // Redis 4.0: binary scores, and an expiry in milliseconds.
    let body = b"\xFB\x01\x01\xFC\x00\x01\0\0\0\0\0\0\x05\x01k\x01\x01a\0\0\0\0\0\0\xF8\x3F";
    let said = ["sizes 1 1".to_owned(), entry(b"k", &sorted_set(&[(b"a", 1.5)]), Some(256), Used::Unknown)];
    assert_eq!(facts_of(8, body), said);
    // Redis 5.0: idle time and LFU counter.
    let value = told(Value::Bytes(b"v"));
    let said =
        [entry(b"k", &value, None, Used::IdleSeconds(300)), entry(b"k", &value, Some(1), Used::Frequency(7))];
    let body = b"\xF8\x41\x2C\x00\x01k\x01v\xFC\x01\0\0\0\0\0\0\0\xF9\x07\x00\x01k\x01v";
    assert_eq!(facts_of(9, body), said);
}

#[test]
fn keys_without_elements_are_left_out() {
    let empty_pack = ziplist(&[]);
    let text = |bytes: &[u8]| [&[bytes.len() as u8][..], bytes].concat();
    let kept = b"\x00\x01k\x01v";
    for (form, value) in [
        (1, vec![0]),
        (2, vec![0]),
        (4, vec![0]),
        (5, vec![0]),
        (10, text(&empty_pack)),
        (11, text(b"\x02\0\0\0\0\0\0\0")),
        (14, vec![0]),
        (16, text(b"\x07\0\0\0\0\0\xFF")),
        (18, vec![0]),
    ] {
        let body = [&[form, 1, b'e'][..], &value, kept].concat();
        assert_eq!(facts_of(10, &body), [plain(b"k", &told(Value::Bytes(b"v")))], "form {form}");
        let file = file(10, &body);
        let mut check = Check::new(limits(), file.len() as u64, 0);
        check.feed(&file);
        assert_eq!(check.finish().empty_keys, 1);
    }
}

#[test]
fn a_broken_value_behind_one_without_elements_is_refused() {
    // An empty list; a string that cannot be decompressed.
    let body = b"\x01\x01e\x00\x00\x01k\xC3\x02\x05\xFF\xFF\x00\x01l\x01v";
    for length in [1, usize::MAX] {
        let broken = facts(&file(10, body), &[length]).expect_err("it is broken");
        assert_eq!(broken.key.as_deref(), Some(&b"k"[..]), "{broken}");
    }
}

#[test]
fn what_cannot_be_read_is_named() {
    // "ReJSON-RL", version 3, as a module encodes its type.
    let letters = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let place = |letter: &u8| letters.iter().position(|known| known == letter).expect("a letter") as u64;
    let id = b"ReJSON-RL".iter().fold(0, |id, letter| id << 6 | place(letter)) << 10 | 3;
    let id = [&b"\x81"[..], &id.to_be_bytes()].concat();
    for (version, body, said) in [
        (8, [&b"\x07\x01k"[..], &id, &[0]].concat(), "a value of the module type ReJSON-RL"),
        (9, [&b"\xF7"[..], &id, &[2, 1, 6]].concat(), "auxiliary data of a module is invalid"),
        (8, [&b"\x06\x01k"[..], &id].concat(), "a module value in the format of"),
        (10, b"\xF6\x01l\x03LUA\x00\x01c".to_vec(), "a function library in the format of"),
        (80, b"\xF3\x01j\x01\x05\x04".to_vec(), "an import of hash slots is invalid"),
        (12, b"\x16\x01k\x01\x01f\x01v".to_vec(), "a hash in the format of a Redis 7.4 release candidate"),
        (82, b"\x19\x01k\0\0\0\0\0\0\0\0\x01\0\x01f\x01v".to_vec(), "unknown opcode or value type 25"),
        (12, b"\x63\x01k\x01".to_vec(), "unknown opcode or value type 99"),
        (
            13,
            [b"\xF3\x01", &metadata(b"kmet", 0)[..], b"\x02\x05\x00\x00\x01k\x01v"].concat(),
            "metadata of the module class kmet",
        ),
        (6, b"\xFA\x01a\x01b".to_vec(), "opcode 250 is not valid in RDB version 6"),
    ] {
        let what = refusal(version, &body);
        assert!(what.starts_with(said), "{what:?} for {said:?}");
    }
    for (header, said) in [
        (&b"GARBAGE!!"[..], "this is not an RDB file"),
        (b"\x1f\x8b\x08\0\0\0\0\0\0", "this is not an RDB file, but one of gzip"),
        (b"REDIS0000", "can't handle RDB format version 0000"),
        (b"REDIS00x1", "can't handle RDB format version 00x1"),
        (b"VALKEY011", "can't handle RDB format version 011"),
    ] {
        let broken = facts(&[header, b"\xFF\0\0\0\0\0\0\0\0"].concat(), &[3]).expect_err("no header");
        assert!(broken.what.starts_with(said), "{broken}");
        assert_eq!(broken.at, 0);
    }
}

/// The ID of a metadata class with these flags.
fn metadata(name: &[u8; 4], flags: u32) -> [u8; 4] {
    let letters = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let place = |letter: &u8| letters.iter().position(|known| known == letter).expect("a letter") as u32;
    (name.iter().fold(0, |id, letter| id << 6 | place(letter)) << 8 | 1 << 3 | flags).to_le_bytes()
}

#[test]
fn metadata_that_may_be_left_out_is() {
    let body = [b"\xF3\x01", &metadata(b"kmet", 1)[..], b"\x05\x02xy\x03\0\0\0\0\x00\x00\x01k\x01v"].concat();
    assert_eq!(facts_of(13, &body), [plain(b"k", &told(Value::Bytes(b"v")))]);
}

#[test]
fn newer_parts_are_read() {
    let value = plain(b"k", &told(Value::Bytes(b"v")));
    assert_eq!(facts_of(12, b"\xF4\x05\x41\x00\x03\x00\x01k\x01v"), std::slice::from_ref(&value));
    assert_eq!(facts_of(11, b"\xF5\x02ab\x00\x01k\x01v"), [format!("library {:?}", b"ab"), value]);
    let timed = b"\x16\x01k\x01\x01f\x01v\x40\x42\x0F\0\0\0\0\0";
    assert!(facts_of(80, timed)[0].contains("Some(1000000)"));
}

#[test]
fn what_follows_the_end_stays() {
    for version in [4, 10] {
        let dump = file(version, b"\x00\x01k\x01v");
        let whole = [&dump, &b"*1\r\n$4\r\nPING\r\n"[..]].concat();
        for length in [1, 7, whole.len()] {
            let mut loader = Loader::new(limits(), whole.len() as u64, true);
            let mut said = Vec::new();
            for chunk in whole.chunks(length) {
                loader.feed(chunk);
                read(&mut loader, &mut said).expect("a whole dump");
            }
            assert_eq!(said.len(), 2);
            assert_eq!(loader.position(), dump.len() as u64);
            assert_eq!(loader.rest(), b"*1\r\n$4\r\nPING\r\n");
        }
    }
}

#[test]
fn a_length_that_cannot_be_is_refused_at_once() {
    for head in [&[0x81, 0x7F, 255, 255, 255, 255, 255, 255, 255][..], &[0x80, 255, 255, 255, 255]] {
        for part in [
            &b"\x00"[..],
            b"\x00\x01k",
            b"\x01\x01k",
            b"\x02\x01k",
            b"\x04\x01k",
            b"\x12\x01k",
            b"\x15\x01k",
            b"\xF5",
            b"\xFA",
            b"\x00\x01k\xC3",
        ] {
            let bytes = [b"REDIS0012", part, head, &[4]].concat();
            let mut loader = Loader::new(limits(), 1 << 20, true);
            loader.feed(&bytes);
            let broken = loader.next().expect_err("it is longer than the file");
            assert!(broken.what.contains("longer than the rest of the file"), "{broken}");
        }
    }
}

#[test]
fn a_large_value_is_read_as_it_comes() {
    let mut list = crate::types::List::default();
    let texts: Vec<_> =
        (0..20_000_u32).map(|n| n.wrapping_mul(2_654_435_761).to_string().into_bytes()).collect();
    list.push(End::Back, texts.iter().map(Vec::as_slice), limits().list);
    let mut saver = Saver::new(PLAIN);
    saver.entry(b"k", Value::Object(Object::List(list).view()), None, Used::Unknown);
    saver.end();
    let file = saver.take();
    let mut loader = Loader::new(limits(), file.len() as u64, true);
    let mut said = Vec::new();
    for chunk in file.chunks(1000) {
        loader.feed(chunk);
        read(&mut loader, &mut said).expect("a whole file");
        assert!(loader.rest().len() < 200, "what was read is kept in the value only");
    }
    assert_eq!(said.len(), 2);
}

#[test]
fn a_report_tells_what_and_where() {
    let body = b"\xFA\x09redis-ver\x067.0.15\xFE\x00\x00\x01k\x01v\xFC\x05\0\0\0\0\0\0\0\x00\x01e\x01v\x01\x04lost\x01";
    let whole = file(10, &[&body[..], b"\x01a"].concat());
    let mut check = Check::new(limits(), whole.len() as u64, 1000);
    assert!(!check.feed(&whole));
    let report = check.finish();
    assert!(report.is_sound());
    let said = "[info] RDB version 10\n[offset 27] AUX FIELD redis-ver = '7.0.15'\n[offset 66] \\o/ RDB looks OK! \\o/\n";
    assert!(report.to_string().starts_with(said), "{report}");
    for line in
        ["[info] db0: 1 list, 2 string", "[info] 3 keys read", "[info] 1 expires", "[info] 1 already expired"]
    {
        assert!(report.to_string().lines().any(|found| found == line), "{report}");
    }
    let cut = &whole[..9 + body.len()];
    let mut check = Check::new(limits(), cut.len() as u64, 1000);
    check.feed(cut);
    let report = check.finish();
    let broken = report.broken.as_ref().expect("it is cut");
    assert_eq!(broken.key.as_deref(), Some(&b"lost"[..]));
    assert!(report.to_string().contains("--- RDB ERROR DETECTED ---"));
}

/// A stream with a consumer that has asked for entries and got none.
fn polled_in_vain() -> Stream {
    let mut stream = Stream::default();
    stream.groups_mut().create(b"group", Group::default());
    let mut group = stream.edit_group(b"group").expect("it was made above");
    group.consumer_or_new(b"idle", 5);
    drop(group);
    stream
}

#[test]
fn a_consumer_that_polled_in_vain_leaves_a_file_readable_by_redis_7_0() {
    let stream = polled_in_vain();
    let mut saver = Saver::new(Options { readers: 10, ..PLAIN });
    saver.entry(b"a key", Value::Object(ObjectRef::Stream(&stream)), None, Used::Unknown);
    saver.end();
    assert_eq!((saver.final_header(), saver.needs()), (None, None));
    let file = saver.take();
    let mut loader = Loader::new(limits(), file.len() as u64, true);
    loader.feed(&file);
    let mut activities = Vec::new();
    while let Some(part) = loader.next().expect("a whole file") {
        if let Part::Aux { name, value } = part {
            assert_eq!(*name, *ACTIVITY);
            activities.extend(Activity::parse(&value));
        }
    }
    let [key, group, consumer] = [&b"a key"[..], b"group", b"idle"].map(<[u8]>::to_vec);
    assert_eq!(activities, [Activity { key, group, consumer, active_ms: None }]);
}

/// A hash with a field that expires at this time.
fn timed(at_ms: i64) -> crate::types::Hash {
    let mut hash = crate::types::Hash::default();
    hash.set(b"f", b"v", crate::types::Expiry::At(at_ms), limits().hash);
    hash
}

#[test]
fn the_header_says_what_the_file_holds() {
    let (plain, hash) = (crate::types::Hash::default(), timed(5));
    for (readers, value, header) in [
        (10, Value::Int(1), "REDIS0010"),
        (10, Value::Object(ObjectRef::Hash(hash.view())), "REDIS0012"),
        (13, Value::Object(ObjectRef::Hash(hash.view())), "REDIS0012"),
        (80, Value::Object(ObjectRef::Hash(hash.view())), "VALKEY080"),
        (80, Value::Object(ObjectRef::Hash(plain.view())), "REDIS0010"),
    ] {
        let mut saver = Saver::new(Options { readers, ..PLAIN });
        saver.entry(b"k", value, None, Used::Unknown);
        saver.end();
        let needs = saver.needs().map(|(version, key)| (version, key.to_vec()));
        assert_eq!(needs, (readers == 10 && header == "REDIS0012").then(|| (12, b"k".to_vec())));
        let said = saver.final_header().unwrap_or(*b"REDIS0010");
        assert_eq!(String::from_utf8_lossy(&said), header);
    }
    let mut saver = Saver::new(Options { header: Some(10), ..PLAIN });
    assert_eq!(saver.exceeds_header(), None);
    saver.entry(b"k", Value::Object(ObjectRef::Hash(hash.view())), None, Used::Unknown);
    assert_eq!(saver.exceeds_header(), Some((12, &b"k"[..])));
}

/// A stream with entries 1-0, 2-0 and 3-0 and wrong numbers: seven entries, a wrong number of elements in its
/// node, five in all, last ID 2-0, one ever added.
const MISCOUNTED: &[u8] = b"\x13\x01k\x01\x10\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0\
    \x36\x36\0\0\0\x28\0\x07\x01\0\x01\x01\x01\x81f\x02\0\x01\
    \x02\x01\0\x01\0\x01\x82v0\x03\x09\x01\x02\x01\x01\x01\0\x01\x82v1\x03\x09\x01\x02\x01\x02\x01\0\x01\x82v2\x03\x09\x01\xff\
    \x05\x02\0\x01\0\0\0\x01\0";

#[test]
fn numbers_that_the_data_tells_as_well_are_corrected() {
    let said = &facts_of(10, MISCOUNTED)[0];
    for right in ["len: 3", "last_id: StreamId { ms: 3, seq: 0 }", "entries_added: 3"] {
        assert!(said.contains(right), "{said}");
    }
    // A hash of two fields whose header says three.
    let hash_body = b"\x10\x01h\x11\x11\0\0\0\x06\0\x81a\x02\x01\x01\x81b\x02\x02\x01\xff";
    assert_eq!(facts_of(10, hash_body), [plain(b"h", &hash(&[(b"a", b"1"), (b"b", b"2")]))]);
    let file = file(10, MISCOUNTED);
    let mut loader = Loader::new(limits(), file.len() as u64, true);
    loader.feed(&file);
    read(&mut loader, &mut Vec::new()).expect("a whole file");
    assert!(loader.take_corrected().iter().all(|(key, _)| key == b"k"), "the log can name the key");
    let mut check = Check::new(limits(), file.len() as u64, 0);
    check.feed(&file);
    let report = check.finish();
    assert!(report.is_sound() && report.to_string().contains("key \"k\": the "), "{report}");
    // The header says five entries, and there are none: the data is lost.
    assert!(refusal(10, b"\x13\x01k\0\x05\x03\0\x01\0\0\0\x05\0").contains("is invalid"));
}

#[test]
fn pending_entries_whose_consumer_is_missing_get_one_without_a_name() {
    let nodes = &MISCOUNTED[..MISCOUNTED.len() - 9];
    let group = b"\x03\x03\0\x01\0\0\0\x03\x01\x01g\x02\0\x02\
        \x01\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0\x07\0\0\0\0\0\0\0\x05\0";
    let body = [nodes, group].concat();
    let said = &facts_of(10, &body)[0];
    assert!(said.contains("name: [], seen_ms: 7") && said.contains("} 7 5\""), "{said}");
    let file = file(10, &body);
    let mut loader = Loader::new(limits(), file.len() as u64, true);
    loader.feed(&file);
    read(&mut loader, &mut Vec::new()).expect("a whole file");
    assert!(loader.take_corrected().contains(&(b"k".to_vec(), "the consumer of pending entries")));
}

#[test]
fn a_pending_entry_of_two_consumers_is_that_of_the_later_one() {
    let nodes = &MISCOUNTED[..MISCOUNTED.len() - 9];
    let id = b"\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\0";
    let time = b"\x07\0\0\0\0\0\0\0";
    let group = [&b"\x03\x03\0\x01\0\0\0\x03\x01\x01g\x02\0\x02\x01"[..], id, time, b"\x05\x02"].concat();
    let consumer = |name: &[u8]| [b"\x01", name, time, b"\x01", id].concat();
    let said = &facts_of(10, &[nodes, &group, &consumer(b"a"), &consumer(b"b")].concat())[0];
    assert!(said.contains("name: [97], seen_ms: 7, active_ms: Some(7), pending: {}"), "{said}");
    assert!(said.contains("name: [98], seen_ms: 7, active_ms: Some(7), pending: {StreamId"), "{said}");
    assert!(refusal(10, &[nodes, &group, &consumer(b"a"), &consumer(b"a")].concat()).contains("is invalid"));
}

#[test]
fn a_field_that_hardly_ever_expires_stays_and_is_written_so_that_redis_loads_it() {
    let never_ms = i64::MAX - 1;
    for (readers, expected_ms) in [(80, never_ms), (12, (1 << 48) - 1)] {
        let mut saver = Saver::new(Options { readers, ..PLAIN });
        saver.entry(b"k", Value::Object(ObjectRef::Hash(timed(never_ms).view())), None, Used::Unknown);
        saver.end();
        let mut file = saver.take();
        if let Some(header) = saver.final_header() {
            file[..header.len()].copy_from_slice(&header);
        }
        let said = facts(&file, &[usize::MAX]).expect("a whole file");
        assert!(said[0].contains(&format!("Some({expected_ms})")), "{said:?}");
    }
}
