//! Compares the listpack with a plain list of texts, and with bytes that Redis wrote.

use proptest::collection::vec;
use proptest::prelude::*;

use super::{Item, Listpack, ListpackRef, Spaced};

/// Texts around the lengths at which the encoding changes, and integers around the limits of their encodings.
fn text() -> impl Strategy<Value = Vec<u8>> {
    let boundaries = prop_oneof![
        -130..56_i64,
        Just(127),
        (any::<i64>(), 0..64).prop_map(|(number, shift)| number >> shift),
        Just(128),
        Just(4095),
        Just(-4096),
        Just(-4097),
        Just(32767),
        Just(-32769),
        Just(8388607),
        Just(-8388609),
        Just(i64::from(i32::MAX)),
        Just(i64::from(i32::MIN) - 1),
        Just(i64::MIN),
        any::<i64>(),
    ];
    prop_oneof![
        4 => boundaries.prop_map(|number| number.to_string().into_bytes()),
        4 => vec(any::<u8>(), 0..20),
        1 => prop_oneof![Just(63), Just(64), Just(127), Just(128), Just(4095), Just(4096), Just(16400)]
            .prop_map(|len| vec![b'x'; len]),
    ]
}

#[derive(Clone, Debug)]
enum Step {
    Insert(usize, Vec<u8>),
    Replace(usize, Vec<u8>),
    Remove(usize, usize),
    Append(Vec<Vec<u8>>),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (any::<usize>(), text()).prop_map(|(at, text)| Step::Insert(at, text)),
        2 => (any::<usize>(), text()).prop_map(|(at, text)| Step::Replace(at, text)),
        1 => (any::<usize>(), 0..4_usize).prop_map(|(at, count)| Step::Remove(at, count)),
        1 => vec(text(), 0..4).prop_map(Step::Append),
    ]
}

fn place(pack: &Listpack, index: usize) -> usize {
    pack.view().seek(index as i64).unwrap_or(pack.view().end())
}

fn pack_of(texts: &[Vec<u8>]) -> Listpack {
    let mut pack = Listpack::new();
    texts.iter().for_each(|text| pack.push_back(Item::of(text)));
    pack
}

fn lean(pack: Listpack) -> Listpack {
    Listpack::from_bytes(pack.into_lean_bytes(|_| true))
}

fn apply(step: Step, pack: &mut Listpack, model: &mut Vec<Vec<u8>>) {
    match step {
        Step::Insert(at, text) => {
            let at = at % (model.len() + 1);
            pack.insert(place(pack, at), Item::of(&text));
            model.insert(at, text);
        }
        Step::Replace(at, text) if !model.is_empty() => {
            let at = at % model.len();
            pack.replace(place(pack, at), Item::of(&text));
            model[at] = text;
        }
        Step::Remove(at, count) => {
            let at = at % (model.len() + 1);
            pack.remove_many(place(pack, at), count);
            model.drain(at..(at + count).min(model.len()));
        }
        Step::Append(texts) => {
            pack.append(pack_of(&texts).view());
            pack.push_all(texts.iter().map(|text| Item::of(text)));
            model.extend(texts.iter().cloned().chain(texts.iter().cloned()));
        }
        Step::Replace(..) => {}
    }
}

proptest! {
    #[test]
    fn agrees_with_a_row_of_texts(steps in vec(step(), 0..40), lean_from in 0..30_usize) {
        let (mut pack, mut model) = (Listpack::new(), Vec::new());
        for (number, step) in steps.into_iter().enumerate() {
            if number == lean_from {
                pack = lean(pack);
            }
            apply(step, &mut pack, &mut model);
            let view = pack.view();
            prop_assert_eq!(ListpackRef::parse(view.bytes()).is_some(), number < lean_from);
            prop_assert_eq!(view.standard_bytes(), pack_of(&model).into_bytes());
            prop_assert_eq!(view.iter().map(Item::to_vec).collect::<Vec<_>>(), model.clone());
            prop_assert_eq!(view.iter().rev().map(Item::to_vec).collect::<Vec<_>>(), model.iter().rev().cloned().collect::<Vec<_>>());
            prop_assert_eq!(view.len(), model.len());
            for index in -(model.len() as i64)..model.len() as i64 {
                let expected = &model[index.rem_euclid(model.len() as i64) as usize];
                let place = view.seek(index).expect("within");
                prop_assert_eq!(&view.get(place).to_vec(), expected);
                let found = view.find(view.start(), expected, 0).expect("it is there");
                prop_assert_eq!(&view.get(found).to_vec(), expected);
            }
            prop_assert!(view.seek(model.len() as i64).is_none());
        }
    }

    #[test]
    fn space_at_the_front_changes_neither_bytes_nor_memory(
        steps in vec((any::<bool>(), proptest::option::weighted(0.6, text())), 0..80),
    ) {
        let (mut pack, mut spaced) = (Listpack::new(), Spaced::from(Listpack::new()));
        for (at_front, text) in steps {
            let outermost = pack.view().seek(if at_front { 0 } else { -1 });
            match (text.as_deref().map(Item::of), outermost) {
                (Some(item), _) if at_front => {
                    pack.push_front(item);
                    spaced.push_front(item);
                }
                (Some(item), _) => {
                    pack.push_back(item);
                    spaced.push_back(item);
                }
                (None, Some(place)) => {
                    let visit = |item: Item<'_>| assert_eq!(item, pack.view().get(place));
                    if at_front { spaced.pop_front(visit) } else { spaced.pop_back(visit) }
                    pack.remove(place);
                }
                (None, None) => spaced.edit(|_| ()),
            }
            prop_assert_eq!(spaced.view(), pack.view());
            prop_assert_eq!((spaced.count(), spaced.memory_bytes()), (pack.view().len(), pack.memory_bytes()));
        }
        prop_assert_eq!(Listpack::from(spaced), pack);
    }

    #[test]
    fn any_bytes_are_refused_or_can_be_walked(mut bytes in vec(any::<u8>(), 0..60)) {
        let total = (bytes.len() as u32).to_le_bytes();
        for (byte, fixed) in bytes.iter_mut().zip(total) {
            *byte = fixed;
        }
        if let Some(view) = ListpackRef::parse(&bytes) {
            prop_assert_eq!(view.iter().count(), view.iter().rev().count());
        }
    }
}

#[test]
fn more_elements_than_the_header_counts() {
    let mut pack = Listpack::new();
    (0..70_000).for_each(|number| pack.push_back(Item::Int(number)));
    assert_eq!(pack.view().len(), 70_000);
    pack.remove_many(pack.view().start(), 10_000);
    assert_eq!(pack.view().len(), 60_000);
    assert_eq!(pack.view().iter().next(), Some(Item::Int(10_000)));
}

#[test]
fn a_lean_listpack_takes_any_number_of_elements_of_any_length() {
    let mut texts = vec![vec![b'x'; 65_535], vec![0xFF; 65_536]];
    let mut pack = lean(pack_of(&texts));
    for number in 0..300 {
        texts.push(number.to_string().into_bytes());
        pack.push_back(Item::Int(number));
        assert_eq!(pack, lean(pack_of(&texts)));
    }
    while texts.pop().is_some() {
        pack.remove(place(&pack, texts.len()));
        assert_eq!(pack.view().standard_bytes(), pack_of(&texts).into_bytes());
    }
}

#[test]
fn a_frequent_name_is_shared_among_rare_ones() {
    let stored = |number| lean(pack_of(&[b"last_seen".to_vec(), format!("rare:{number:06}").into_bytes()]));
    let packs = Vec::from_iter((0..50_000).map(stored));
    assert!(packs[2..].iter().all(|it| it.view().bytes().len() == 2 + 12 + 1));
    let read = Vec::from_iter(packs[7].view().iter());
    assert_eq!(read, [Item::Bytes(b"last_seen"), Item::Bytes(b"rare:000007")]);
}

/// The body of the `DUMP` of a list with "a", 1, -5, 300, 70000 and a text of 70 bytes, by redis-server
/// 7.0.15.
#[test]
fn is_byte_for_byte_what_redis_writes() {
    let mut pack = Listpack::new();
    let long = "x".repeat(70);
    for text in ["a", "1", "-5", "300", "70000", long.as_str()] {
        pack.push_back(Item::of(text.as_bytes()));
    }
    let mut expected = vec![0x68, 0, 0, 0, 6, 0];
    expected.extend([0x81, b'a', 2, 1, 1, 0xDF, 0xFB, 2, 0xC1, 0x2C, 2, 0xF2, 0x70, 0x11, 0x01, 4, 0xE0, 70]);
    expected.extend(long.as_bytes());
    expected.extend([72, 0xFF]);
    expected[0] = expected.len() as u8;
    assert_eq!(pack.view().bytes(), expected);
}
