//! Bitmaps against plain strings, and their saved form against the library's own reader and writer.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use roaring::RoaringTreemap;
use seawall_base::work::Work;
use seawall_data::dump::{Fault, Reader, Writer};
use seawall_data::types::bitmap::{self as text, Field, Operation};
use seawall_data::types::module::{Module, ModuleRef, ModuleValue, Piece};

use crate::{Allowed, Bitmap, Bits, Exceeded, LOADER, combine};

/// Four chunks.
const BITS: u64 = 4 << 16;

/// Sets or clears `count` bits, from `start` on and `step` apart.
#[derive(Clone, Copy, Debug)]
struct Write {
    start: u64,
    count: u64,
    step: u64,
    value: bool,
}

/// These make arrays, bitsets and runs, full and empty chunks, and cross the borders between them.
fn writes() -> impl Strategy<Value = Vec<Write>> {
    let start = prop_oneof![0..BITS, (0..4u64).prop_map(|it| it << 16), 65_500..65_600u64];
    let count = prop_oneof![4 => 1..40u64, 2 => 4000..4200u64, 1 => Just(70_000u64)];
    let write = (start, count, prop_oneof![Just(1u64), 2..9u64], prop::bool::weighted(0.7));
    prop::collection::vec(
        write.prop_map(|(start, count, step, value)| Write { start, count, step, value }),
        0..5,
    )
}

fn apply(bitmap: &mut Bitmap, model: &mut Vec<u8>, writes: &[Write]) {
    for Write { start, count, step, value } in writes {
        for bit in (*start..BITS).step_by(*step as usize).take(*count as usize) {
            let len = model.len().max(bit as usize / 8 + 1);
            assert_eq!(bitmap.extend_to(bit), len > model.len());
            model.resize(len, 0);
            assert_eq!(bitmap.set(bit, *value), text::set(model, bit, *value));
        }
    }
}

fn model_of(writes: &[Write]) -> Vec<u8> {
    let mut model = Vec::new();
    apply(&mut Bitmap::default(), &mut model, writes);
    model
}

fn converted(model: &[u8]) -> Bitmap {
    Bitmap::of_text(model, 0..model.len(), usize::MAX).unwrap()
}

fn as_text(bitmap: &Bitmap) -> Vec<u8> {
    let mut bytes = vec![0; bitmap.len_bytes() as usize];
    for chunk in bitmap.chunks.iter_from(0) {
        assert!(chunk.ones() > 0 && chunk.ones() == chunk.bits().len());
        chunk
            .bits()
            .iter()
            .for_each(|offset| _ = text::set(&mut bytes, chunk.start() + u64::from(offset), true));
    }
    bytes
}

fn with_bits(bits: impl IntoIterator<Item = u64>) -> Bitmap {
    let mut bitmap = Bitmap::default();
    for bit in bits {
        bitmap.extend_to(bit);
        bitmap.set(bit, true);
    }
    bitmap
}

fn saved(bitmap: &Bitmap) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), true);
    ModuleRef::Whole(&Module::new(bitmap.clone())).save(&mut |piece| match piece {
        Piece::Length(number) => writer.length(number),
        Piece::Text(text) => writer.text(text),
        Piece::Raw(bytes) => writer.raw(bytes),
        Piece::End => {}
    });
    writer.out
}

/// Reads bytes that arrive in parts of this size.
fn loaded(bytes: &[u8], part_bytes: usize) -> Option<Bitmap> {
    let (mut builder, mut start, mut end) = ((LOADER.begin)(0)?, 0, 0);
    loop {
        end = bytes.len().min(end + part_bytes);
        let mut reader = Reader::of_part(&bytes[start..end], (bytes.len() - end) as u64);
        if let Some(module) = builder.go_on(&mut reader) {
            return module.get().cloned();
        }
        let Fault::Missing(_) = reader.fault() else { return None };
        start = end - reader.rest().len();
    }
}

fn form_of(len_bytes: u64, portable: &[u8], compresses: bool) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), compresses);
    writer.length(len_bytes);
    writer.text(portable);
    writer.out
}

fn fingerprint(bitmap: &Bitmap) -> u64 {
    ModuleRef::Whole(&Module::new(bitmap.clone())).fingerprint()
}

fn unlimited() -> Allowed {
    Allowed { bytes: usize::MAX, work: Work::unlimited() }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..<_>::default() })]

    #[test]
    fn a_bitmap_and_its_clone_follow_their_strings(before in writes(), after in writes()) {
        let old = model_of(&before);
        let clone = converted(&old);
        let (mut bitmap, mut model) = (clone.clone(), old.clone());
        apply(&mut bitmap, &mut model, &after);
        prop_assert!(as_text(&bitmap) == model && as_text(&clone) == old);
        prop_assert_eq!(fingerprint(&bitmap), fingerprint(&converted(&model)));
        prop_assert_eq!(fingerprint(&bitmap) == fingerprint(&clone), model == old);
        prop_assert!(as_text(&loaded(&saved(&bitmap), 999).unwrap()) == model);
    }

    #[test]
    fn reads_answer_as_for_a_string(writes in writes(), ends in prop::collection::vec((0..BITS, 0..90_000u64), 20)) {
        let model = model_of(&writes);
        let (bitmap, len_bits) = (converted(&model), model.len() as u64 * 8);
        let (ours, plain) = (Bits::Roaring(&bitmap), Bits::Text(&model));
        for (start, more) in writes.iter().map(|it| (it.start.saturating_sub(it.step), it.count)).chain(ends) {
            let field = Field { signed: true, bits: 1 + (more % 64) as u32 };
            prop_assert_eq!((ours.get(start), ours.read(field, start)), (plain.get(start), plain.read(field, start)));
            if start < len_bits {
                let range = start..=(start + more).min(len_bits - 1);
                let answers = |bits: Bits<'_>| (bits.count(range.clone()), [true, false].map(|it| bits.find(it, range.clone())));
                prop_assert_eq!(answers(ours), answers(plain));
            }
        }
    }

    #[test]
    fn operations_give_what_they_give_for_strings(all in prop::collection::vec((writes(), any::<bool>()), 1..4)) {
        use Operation::*;
        let models: Vec<_> = all.iter().map(|(writes, _)| model_of(writes)).collect();
        let bitmaps: Vec<_> = models.iter().map(|model| converted(model)).collect();
        let source = |at: usize| if all[at].1 { Bits::Text(&models[at]) } else { Bits::Roaring(&bitmaps[at]) };
        for operation in [And, Or, Xor, Not, Diff, Diff1, AndOr, One] {
            let count = if operation == Not { 1 } else { all.len() };
            let texts = models[..count].iter().map(Vec::as_slice);
            let expected = text::combine(operation, texts.clone(), texts.map(<[u8]>::len).max().unwrap());
            let result = combine(operation, &Vec::from_iter((0..count).map(source)), &mut unlimited()).unwrap();
            prop_assert!(as_text(&result) == expected, "{operation:?}");
            prop_assert!(as_text(&loaded(&saved(&result), 5000).unwrap()) == expected, "{operation:?}");
        }
    }

    #[test]
    fn the_library_reads_and_writes_the_same_form(writes in writes(), far in prop::collection::vec(0..1u64 << 34, 0..200)) {
        let model = model_of(&writes);
        let mut bitmap = converted(&model);
        let mut theirs: RoaringTreemap = (0..BITS).filter(|bit| text::get(&model, *bit)).collect();
        for bit in far {
            bitmap.extend_to(bit);
            prop_assert_eq!(bitmap.set(bit, true), !theirs.insert(bit));
        }
        let bytes = saved(&bitmap);
        let mut reader = Reader::new(&bytes);
        prop_assert_eq!(reader.length(), Some(bitmap.len_bytes()));
        let (ours, mut again) = (reader.text().unwrap(), Vec::new());
        let read = RoaringTreemap::deserialize_from(&ours[..]).unwrap();
        read.serialize_into(&mut again).unwrap();
        prop_assert!(reader.is_at_end() && read.iter().eq(&theirs) && again == *ours);
        let mut portable = Vec::new();
        theirs.serialize_into(&mut portable).unwrap();
        for compresses in [false, true] {
            let back = loaded(&form_of(bitmap.len_bytes(), &portable, compresses), 777).unwrap();
            prop_assert_eq!(fingerprint(&back), fingerprint(&bitmap));
        }
    }

    #[test]
    fn damaged_bytes_give_a_whole_bitmap_or_none(writes in writes(), damage in prop::collection::vec((0..90usize, any::<u8>()), 60)) {
        let whole = saved(&converted(&model_of(&writes)));
        prop_assert!((0..whole.len()).step_by(1 + whole.len() / 50).all(|end| loaded(&whole[..end], 1 << 20).is_none()));
        for (at, byte) in damage {
            let mut bytes = whole.clone();
            bytes[at % whole.len()] = byte;
            if let Some(bitmap) = loaded(&bytes, 4000) {
                prop_assert!(bitmap.memory_bytes() <= 100 + 30 * bytes.len());
                prop_assert_eq!(bitmap.find(true, bitmap.len_bytes() * 8..=u64::MAX - 1), None);
                prop_assert_eq!(fingerprint(&loaded(&saved(&bitmap), 4000).unwrap()), fingerprint(&bitmap));
            }
        }
    }
}

#[test]
fn malformed_forms_are_refused() {
    let bucket = |high: u8, key: u8, values: [u8; 2]| {
        [high, 0, 0, 0, 0x3A, 0x30, 0, 0, 1, 0, 0, 0, key, 0, 1, 0, 16, 0, 0, 0, values[0], 0, values[1], 0]
            .to_vec()
    };
    let accepts = |len_bytes, count: u64, parts: &[Vec<u8>]| {
        loaded(&form_of(len_bytes, &[count.to_le_bytes().to_vec(), parts.concat()].concat(), false), 3)
            .is_some()
    };
    assert!(
        accepts(0, 0, &[]) && accepts(Bitmap::BYTES_MAX, 0, &[]) && accepts(2, 1, &[bucket(0, 0, [1, 15])])
    );
    assert!(accepts(1 << 40, 2, &[bucket(0, 1, [1, 2]), bucket(1, 0, [1, 2])]));
    assert!(!accepts(Bitmap::BYTES_MAX + 1, 0, &[]), "too long");
    assert!(!accepts(2, 1, &[bucket(0, 0, [1, 16])]), "a bit beyond the length");
    assert!(!accepts(2, 1, &[bucket(0, 0, [2, 1])]), "values out of order");
    assert!(!accepts(2, 1, &[bucket(0, 0, [1, 2]), vec![0]]), "a byte too many");
    assert!(!accepts(2, u64::MAX, &[bucket(0, 0, [1, 2])]), "buckets are missing");
    assert!(!accepts(1 << 40, 2, &[bucket(1, 0, [1, 2]), bucket(1, 1, [1, 2])]), "a bucket twice");
}

#[test]
fn memory_follows_the_set_bits() {
    assert!(with_bits([0, 4_000_000_000]).memory_bytes() < 600);
    assert!(with_bits(0..1 << 16).memory_bytes() < 400, "a full chunk is one run");
    let mut bitmap = with_bits((0..4000).map(|it| 2 * it));
    (2..4000).for_each(|it| _ = bitmap.set(2 * it, false));
    assert!(bitmap.memory_bytes() < 700, "{}", bitmap.memory_bytes());
}

#[test]
fn a_write_beside_a_clone_copies_little_and_freeing_takes_steps() {
    let mut bitmap = with_bits((0..20_000).map(|it| it << 16));
    let clone = bitmap.clone();
    assert_eq!(bitmap.unshared_bytes(), 0);
    bitmap.set(1, true);
    assert!(bitmap.unshared_bytes() < 8192 && !clone.get(1));
    drop(clone);
    assert_eq!(bitmap.unshared_bytes(), bitmap.memory_bytes());
    assert!(
        (50..200).contains(&std::iter::repeat_with(|| bitmap.dismantle(200)).take_while(|it| !it).count())
    );
}

#[test]
fn a_complement_beyond_the_limits_is_refused() {
    let not = |last_bit: u64, bytes, work| {
        let result =
            combine(Operation::Not, &[Bits::Roaring(&with_bits([last_bit]))], &mut Allowed { bytes, work });
        result.map(|bitmap| bitmap.count(0..=last_bit))
    };
    assert_eq!(not(u32::MAX.into(), 16 << 20, Work::of_slices(1000)), Ok(u32::MAX.into()));
    assert_eq!(not(u32::MAX.into(), 1 << 20, Work::unlimited()), Err(Exceeded::Memory));
    assert_eq!(not(1 << 60, usize::MAX, Work::of_slices(1000)), Err(Exceeded::Time));
}
