//! A hash of all that an index takes from a key. A write that leaves it equal needs no indexing.

use seawall_search_query::document::{Document, Values};
use seawall_search_query::work::Work;
use xxhash_rust::xxh3::Xxh3Default;

const HASHED_BYTES_PER_UNIT: usize = 64;

pub fn fingerprint(document: &Document<'_>, work: &mut Work) -> u128 {
    let mut hasher = Hasher { state: Xxh3Default::new(), work };
    hasher.number(document.score);
    hasher.count(document.language.number() as usize);
    document.fields.iter().for_each(|values| hasher.values(values));
    hasher.state.digest128()
}

struct Hasher<'w> {
    state: Xxh3Default,
    work: &'w mut Work,
}

impl Hasher<'_> {
    fn values(&mut self, values: &Values<'_>) {
        match values {
            Values::Missing => self.count(usize::MAX),
            Values::Texts(texts) => self.list(texts, |hasher, text| hasher.bytes(text)),
            Values::Numbers(numbers) => self.list(numbers, |hasher, number| hasher.number(*number)),
            Values::LongNumbers(numbers) => self.list(numbers, |hasher, (number, digits)| {
                hasher.number(*number);
                hasher.bytes(digits);
            }),
            Values::Places(places) => self.list(places.as_flattened(), |hasher, it| hasher.number(*it)),
            Values::Shapes(shapes) => self.list(shapes, |hasher, shape| hasher.bytes(shape.encoded())),
            Values::Vectors(bytes) => self.bytes(bytes),
        }
    }

    fn list<T>(&mut self, all: &[T], each: impl Fn(&mut Self, &T)) {
        self.count(all.len());
        self.work.spend(all.len());
        all.iter().for_each(|item| each(self, item));
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.work.spend(bytes.len() / HASHED_BYTES_PER_UNIT);
        self.state.update(bytes);
    }

    fn number(&mut self, number: f64) {
        self.state.update(&number.to_le_bytes());
    }

    fn count(&mut self, count: usize) {
        self.state.update(&count.to_le_bytes());
    }
}
