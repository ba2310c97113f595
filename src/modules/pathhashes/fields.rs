//! The fields at one path.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::Page;
use seawall_data::types::module::tree::{Item, Tree};
use seawall_data::types::{Movable, Moves, size_class};

/// The most bytes of a small map. Each write copies them.
const SMALL_BYTES_MAX: usize = 1024;

/// A name and its value.
pub type Pair<'a> = (&'a [u8], &'a [u8]);

/// A map from names to values.
#[derive(Clone, Debug)]
pub enum FieldMap {
    /// Names and values in the order of their arrival, each after a byte with its length.
    Small(Box<[u8]>),
    /// Sorted by hash and name. So a hash is a cursor that stays valid, and colliding names cost no time.
    Large(Tree<Field>),
}

#[derive(Clone, Debug)]
pub struct Field {
    hash: u64,
    name_bytes: usize,
    /// The name, and then the value.
    bytes: Rc<[u8]>,
}

/// It has 48 bits, since some clients keep a cursor in a double.
fn hash_of(name: &[u8]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(name) >> 16
}

impl Field {
    fn new((name, value): Pair<'_>) -> Field {
        let bytes = name.iter().chain(value).copied().collect();
        Field { hash: hash_of(name), name_bytes: name.len(), bytes }
    }

    fn pair(&self) -> Pair<'_> {
        self.bytes.split_at(self.name_bytes)
    }
}

impl Default for FieldMap {
    fn default() -> FieldMap {
        FieldMap::Small(Box::default())
    }
}

impl FieldMap {
    pub fn len(&self) -> usize {
        match self {
            FieldMap::Small(packed) => unpack(packed).count(),
            FieldMap::Large(tree) => tree.len(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.iter_from(0).next().is_none()
    }

    pub fn iter_from(&self, rank: usize) -> impl Iterator<Item = Pair<'_>> {
        let (packed, tree) = match self {
            FieldMap::Small(packed) => (&packed[..], None),
            FieldMap::Large(tree) => (&[][..], Some(tree)),
        };
        unpack(packed)
            .skip(rank)
            .chain(tree.into_iter().flat_map(move |it| it.iter_from(rank)).map(Field::pair))
    }

    pub fn get(&self, name: &[u8]) -> Option<&[u8]> {
        match self {
            FieldMap::Small(packed) => unpack(packed).find(|pair| pair.0 == name).map(|pair| pair.1),
            FieldMap::Large(tree) => find(tree, name).1.map(|field| field.pair().1),
        }
    }

    /// True if the field is new.
    pub fn set(&mut self, name: &[u8], value: &[u8]) -> bool {
        match self {
            FieldMap::Large(tree) => set_in(tree, (name, value)),
            FieldMap::Small(packed) => {
                let is_new = unpack(packed).all(|pair| pair.0 != name);
                let kept = unpack(packed).map(|pair| if pair.0 == name { (name, value) } else { pair });
                *self = FieldMap::of(&kept.chain(is_new.then_some((name, value))).collect::<Vec<_>>());
                is_new
            }
        }
    }

    /// True if the field existed.
    pub fn remove(&mut self, name: &[u8]) -> bool {
        let exists = self.get(name).is_some();
        match self {
            _ if !exists => {}
            FieldMap::Large(tree) => {
                let rank = find(tree, name).0;
                tree.remove(rank..rank + 1);
            }
            FieldMap::Small(packed) => {
                *self = FieldMap::of(&unpack(packed).filter(|pair| pair.0 != name).collect::<Vec<_>>());
            }
        }
        exists
    }

    /// The names must differ.
    fn of(pairs: &[Pair<'_>]) -> FieldMap {
        pack(pairs).map(FieldMap::Small).unwrap_or_else(|| {
            let mut tree = Tree::default();
            pairs.iter().for_each(|pair| _ = set_in(&mut tree, *pair));
            FieldMap::Large(tree)
        })
    }

    /// Shows fields from a cursor on until `each` returns false, and returns the next cursor. It is 0 at both ends.
    /// A field that is present throughout is shown at least once. A small map is shown whole.
    pub fn scan<'a>(&'a self, cursor: u64, each: &mut dyn FnMut(Pair<'a>) -> bool) -> u64 {
        let FieldMap::Large(tree) = self else {
            self.iter_from(0).for_each(|pair| _ = each(pair));
            return 0;
        };
        let (mut goes_on, mut last_hash) = (true, 0);
        for field in tree.iter_from(tree.seek(&|field| field.hash < cursor).0) {
            // A cursor cannot point between two fields with the same hash.
            if !goes_on && field.hash != last_hash {
                return field.hash;
            }
            (goes_on, last_hash) = (each(field.pair()) && goes_on, field.hash);
        }
        0
    }
}

/// `None` if the pairs are too long for a small map.
fn pack(pairs: &[Pair<'_>]) -> Option<Box<[u8]>> {
    let texts = || pairs.iter().flat_map(|(name, value)| [*name, *value]);
    let bytes: usize = texts().map(|text| 1 + text.len()).sum();
    if bytes > tuned!(SMALL_BYTES_MAX, 0..=32) {
        return None;
    }
    let mut packed = Vec::with_capacity(bytes);
    for text in texts() {
        packed.push(u8::try_from(text.len()).ok()?);
        packed.extend_from_slice(text);
    }
    Some(packed.into())
}

fn unpack(mut packed: &[u8]) -> impl Iterator<Item = Pair<'_>> {
    let mut text = move || {
        let length = packed.split_off_first()?;
        packed.split_off(..usize::from(*length))
    };
    std::iter::from_fn(move || text().zip(text()))
}

/// The rank at which a field stands or would stand, and the field if it exists.
fn find<'t>(tree: &'t Tree<Field>, name: &[u8]) -> (usize, Option<&'t Field>) {
    let hash = hash_of(name);
    let (rank, field) = tree.seek(&|it| it.hash < hash || (it.hash == hash && it.pair().0 < name));
    (rank, field.filter(|field| field.pair().0 == name))
}

fn set_in(tree: &mut Tree<Field>, pair: Pair<'_>) -> bool {
    let (rank, old) = find(tree, pair.0);
    let is_new = old.is_none();
    if is_new {
        tree.insert(rank, Field::new(pair));
    } else {
        tree.edit(rank, |field| *field = Field::new(pair));
    }
    is_new
}

impl Item for Field {
    fn memory_bytes(&self) -> usize {
        self.bytes.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.bytes.unshared_bytes()
    }
}

impl Movable for Field {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.bytes.defrag(moves)
    }
}

impl Item for FieldMap {
    fn memory_bytes(&self) -> usize {
        match self {
            FieldMap::Small(packed) => size_class(packed.len()),
            FieldMap::Large(tree) => tree.memory_bytes(),
        }
    }

    fn unshared_bytes(&self) -> usize {
        if let FieldMap::Large(tree) = self { tree.unshared_bytes() } else { self.memory_bytes() }
    }

    fn free_step(&mut self, allocations: &mut usize) -> bool {
        if let FieldMap::Large(tree) = self { tree.free_step(allocations) } else { true }
    }
}

impl Movable for FieldMap {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        match self {
            FieldMap::Large(tree) => tree.defrag(moves),
            FieldMap::Small(packed) => packed.defrag(moves),
        }
    }
}
