//! Valkey's encodings of a Bloom filter: the fields in RDB files, and the argument of BF.LOAD.
//!
//! In both, a layer is a *bitmap*: a version, the number of bytes, that of hashes, the seed, and then the bytes.

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;

use super::filter::{BloomFilter, Format, Growth, read_layer_count};
use super::layer::{Layer, Shape, ValkeyFormat};
use crate::fields::{ArrivingString, Packed, Position, narrow, once};
use crate::pages::Pages;

pub const VERSION: u16 = 1;
const BITMAP_VERSION: u8 = 1;
const LOAD_VERSION: u8 = 1;
const PREFIX_BYTES: usize = 45;

type Seed = [u8; 32];

/// What comes before the layers.
#[derive(Clone, Copy, Debug)]
struct Head {
    layers: usize,
    expansion: u32,
    error_rate: f64,
    tightening: f64,
    is_seed_random: bool,
}

impl Head {
    fn read(from: &mut Reader<'_>) -> Option<Head> {
        let (layers, expansion) = (read_layer_count(from)?, narrow(from)?);
        let (error_rate, tightening) = (from.double()?, from.double()?);
        Some(Head { layers, expansion, error_rate, tightening, is_seed_random: from.unsigned()? == 1 })
    }

    /// The filter with these layers, unless the numbers contradict each other.
    fn into_filter(self, layers: Vec<(Layer, Seed)>) -> Option<BloomFilter> {
        let Head { error_rate, tightening, is_seed_random, .. } = self;
        let ((_, seed), earlier) = layers.split_last()?;
        let are_full = earlier.iter().all(|(it, own)| it.shape.items == it.shape.capacity && own == seed);
        let are_rates = [error_rate, tightening].iter().all(|rate| 0.0 < *rate && *rate < 1.0);
        let format =
            Format::Valkey(Box::new(ValkeyFormat { error_rate, tightening, seed: *seed, is_seed_random }));
        let mut layers: Vec<Layer> = layers.into_iter().map(|(layer, _)| layer).collect();
        layers.shrink_to_fit();
        (are_full && are_rates).then_some(BloomFilter { layers, growth: Growth::by(self.expansion), format })
    }
}

fn prefix(layer: &Layer, seed: &Seed) -> Vec<u8> {
    let (len, hashes) = ((layer.bytes.len() as u64).to_le_bytes(), layer.shape.hashes.to_le_bytes());
    [&[BITMAP_VERSION][..], &len, &hashes, seed].concat()
}

fn layer_of(prefix: &[u8], bytes: Pages, capacity: u64, items: u64) -> Option<(Layer, Seed)> {
    let mut from = Packed(prefix);
    let (version, len, hashes, seed) = (from.u8()?, from.u64()?, from.u32()?, from.array()?);
    let shape = Shape { capacity, items, bits: len.checked_mul(8)?, hashes, ..Shape::default() };
    let is_valid = version == BITMAP_VERSION && len == bytes.len() as u64 && shape.fits(len);
    is_valid.then_some((Layer { shape, bytes }, seed))
}

pub fn save(
    filter: &BloomFilter,
    format: &ValkeyFormat,
    position: &mut Position,
    out: &mut Fields<'_>,
) -> bool {
    if position.is_at_start() {
        save_head(filter, format, out);
    }
    let layer = &filter.layers[position.part];
    if position.save_string(&prefix(layer, &format.seed), &layer.bytes, out) {
        out.unsigned(layer.shape.capacity);
    }
    (position.part == filter.layers.len()).then(|| out.unsigned(layer.shape.items)).is_some()
}

fn save_head(filter: &BloomFilter, format: &ValkeyFormat, out: &mut Fields<'_>) {
    out.unsigned(filter.layers.len() as u64);
    out.unsigned(if filter.growth.is_scaling { filter.growth.expansion.into() } else { 0 });
    out.double(format.error_rate);
    out.double(format.tightening);
    out.unsigned(format.is_seed_random.into());
}

/// A filter whose fields are being read.
#[derive(Debug, Default)]
pub struct Builder {
    head: Option<Head>,
    layers: Vec<(Layer, Seed)>,
    bitmap: ArrivingString<PREFIX_BYTES>,
}

impl Builder {
    pub fn read(&mut self, from: &mut Reader<'_>) -> Option<BloomFilter> {
        let head = once(&mut self.head, from, Head::read)?;
        while self.layers.len() < head.layers {
            let layer = self.read_layer(from, self.layers.len() + 1 == head.layers)?;
            self.layers.push(layer);
        }
        head.into_filter(std::mem::take(&mut self.layers))
    }

    fn read_layer(&mut self, from: &mut Reader<'_>, is_last: bool) -> Option<(Layer, Seed)> {
        self.bitmap.go_on(from)?;
        let (capacity, items) = from.whole(|from| {
            let capacity = from.unsigned()?;
            Some((capacity, if is_last { from.unsigned()? } else { capacity }))
        })?;
        let (prefix, bytes) = self.bitmap.take()?;
        layer_of(&prefix, bytes, capacity, items)
    }
}

impl BloomFilter {
    /// The filter in the argument of BF.LOAD. `None` if that is malformed.
    pub fn of_valkey_dump(dump: &[u8]) -> Option<BloomFilter> {
        let mut from = Packed(dump.strip_prefix(&[LOAD_VERSION])?);
        let (expansion, error_rate, tightening) = (from.u32()?, from.f64()?, from.f64()?);
        let (is_seed_random, layers) = (from.u8()? == 1, from.u64()?.try_into().ok()?);
        let head = Head { layers, expansion, error_rate, tightening, is_seed_random };
        let layers = (0..layers).map(|_| unpack_layer(&mut from)).collect::<Option<_>>()?;
        head.into_filter(layers).filter(|_| from.0.is_empty())
    }
}

fn unpack_layer(from: &mut Packed<'_>) -> Option<(Layer, Seed)> {
    let len = from.u64()?.try_into().ok()?;
    let (prefix, bytes) = from.bytes(len)?.split_at_checked(PREFIX_BYTES)?;
    let (items, capacity) = (from.u64()?, from.u64()?);
    layer_of(prefix, Pages::of(bytes), capacity, items)
}
