//! Redis's encodings of a Bloom filter: the fields in RDB files, and the header of BF.SCANDUMP.

use seawall_data::dump::Reader;
use seawall_data::types::module::Fields;

use super::filter::{BloomFilter, Format, Growth, read_layer_count};
use super::layer::{Layer, Shape};
use crate::chunks::{Misfit, place_of};
use crate::fields::{ArrivingString, BadHeader, Packed, Position, narrow, once};
use crate::pages::Pages;
use crate::room::Room;

pub const VERSION: u16 = 4;

const NOT_ROUNDED: u32 = 1;
const LONG_HASHES: u32 = 4;
const NOT_SCALING: u32 = 8;

/// What comes before the layers.
#[derive(Clone, Copy, Debug)]
struct Head {
    items: u64,
    layers: usize,
    options: u32,
    expansion: u32,
}

impl Head {
    fn of(filter: &BloomFilter) -> Head {
        let option = |is_set: bool, bit: u32| if is_set { bit } else { 0 };
        let options = option(matches!(filter.format, Format::Redis { is_rounded: false, .. }), NOT_ROUNDED)
            | option(matches!(filter.format, Format::Redis { has_short_hashes: false, .. }), LONG_HASHES)
            | option(!filter.growth.is_scaling, NOT_SCALING);
        Head {
            items: filter.items(),
            layers: filter.layers.len(),
            options,
            expansion: filter.growth.expansion,
        }
    }

    fn read(from: &mut Reader<'_>, version: u16) -> Option<Head> {
        let (items, layers) = (from.unsigned()?, read_layer_count(from)?);
        let options = if version >= 2 { narrow(from)? } else { 0 };
        Some(Head { items, layers, options, expansion: if version >= 4 { narrow(from)? } else { 2 } })
    }

    /// The filter with these layers, unless the numbers contradict each other.
    fn into_filter(self, mut layers: Vec<Layer>) -> Option<BloomFilter> {
        let has = |bit: u32| self.options & bit != 0;
        let format = Format::Redis { has_short_hashes: !has(LONG_HASHES), is_rounded: !has(NOT_ROUNDED) };
        let growth =
            Growth { expansion: self.expansion, is_scaling: !has(NOT_SCALING) && self.expansion > 0 };
        layers.shrink_to_fit();
        let filter = BloomFilter { layers, growth, format };
        let are_options_known = self.options & !(NOT_ROUNDED | LONG_HASHES | NOT_SCALING) == 0;
        (are_options_known && self.layers > 0 && filter.items() == self.items).then_some(filter)
    }
}

fn is_valid(shape: &Shape, bytes: u64) -> bool {
    shape.fits(bytes) && 0.0 < shape.error_rate && shape.error_rate < 1.0
}

pub fn save(filter: &BloomFilter, position: &mut Position, out: &mut Fields<'_>) -> bool {
    if position.is_at_start() {
        let Head { items, layers, options, expansion } = Head::of(filter);
        [items, layers as u64, options.into(), expansion.into()].into_iter().for_each(|it| out.unsigned(it));
    }
    let Layer { shape, bytes } = &filter.layers[position.part];
    if position.offset == 0 {
        save_shape(shape, out);
    }
    if position.save_string(&[], bytes, out) {
        out.unsigned(shape.items);
    }
    position.part == filter.layers.len()
}

fn save_shape(shape: &Shape, out: &mut Fields<'_>) {
    out.unsigned(shape.capacity);
    out.double(shape.error_rate);
    out.unsigned(shape.hashes.into());
    out.double(shape.bits_per_item);
    out.unsigned(shape.bits);
    out.unsigned(shape.exponent.into());
}

fn read_shape(from: &mut Reader<'_>, version: u16) -> Option<Shape> {
    let (capacity, error_rate) = (from.unsigned()?, from.double()?);
    let (hashes, bits_per_item) = (narrow(from)?, from.double()?);
    let (bits, exponent) = match version {
        0 => ((capacity as f64 * bits_per_item) as u64, 0),
        _ => (from.unsigned()?, narrow(from)?),
    };
    Some(Shape { capacity, items: 0, error_rate, bits_per_item, bits, hashes, exponent })
}

/// A filter whose fields are being read.
#[derive(Debug, Default)]
pub struct Builder {
    version: u16,
    head: Option<Head>,
    layers: Vec<Layer>,
    shape: Option<Shape>,
    string: ArrivingString,
}

impl Builder {
    pub fn new(version: u16) -> Builder {
        Builder { version, ..Builder::default() }
    }

    pub fn read(&mut self, from: &mut Reader<'_>) -> Option<BloomFilter> {
        let head = once(&mut self.head, from, |from| Head::read(from, self.version))?;
        while self.layers.len() < head.layers {
            let layer = self.read_layer(from)?;
            self.layers.push(layer);
        }
        head.into_filter(std::mem::take(&mut self.layers))
    }

    fn read_layer(&mut self, from: &mut Reader<'_>) -> Option<Layer> {
        let shape = once(&mut self.shape, from, |from| read_shape(from, self.version))?;
        self.string.go_on(from)?;
        let shape = Shape { items: from.whole(Reader::unsigned)?, ..shape };
        let (_, bytes) = self.string.take()?;
        self.shape = None;
        is_valid(&shape, bytes.len() as u64).then_some(Layer { shape, bytes })
    }
}

impl BloomFilter {
    /// The first chunk of BF.SCANDUMP.
    pub(crate) fn header(&self) -> Vec<u8> {
        let Head { items, layers, options, expansion } = Head::of(self);
        let mut header = items.to_le_bytes().to_vec();
        header.extend([layers as u32, options, expansion].map(u32::to_le_bytes).as_flattened());
        for Layer { shape, bytes } in &self.layers {
            let rates = [shape.error_rate, shape.bits_per_item];
            header.extend([bytes.len() as u64, shape.bits, shape.items].map(u64::to_le_bytes).as_flattened());
            header.extend(rates.map(f64::to_le_bytes).as_flattened());
            header.extend(shape.hashes.to_le_bytes());
            header.extend(shape.capacity.to_le_bytes());
            header.push(shape.exponent);
        }
        header
    }

    /// The filter that the first chunk of BF.SCANDUMP describes, with no bit set.
    pub fn of_header(header: &[u8], room: &mut Room) -> Result<BloomFilter, BadHeader> {
        let (head, shapes) = unpack_header(&mut Packed(header)).ok_or(BadHeader::Malformed)?;
        let bytes = shapes.iter().fold(0, |sum, (_, bytes)| bytes.saturating_add(sum));
        room.reserve(bytes).map_err(BadHeader::NoRoom)?;
        let layers =
            shapes.into_iter().map(|(shape, len)| Layer { shape, bytes: Pages::zeros(len as usize) });
        head.into_filter(layers.collect()).ok_or(BadHeader::Malformed)
    }

    /// Writes a later chunk of BF.SCANDUMP.
    pub fn load_chunk(&mut self, cursor: i64, chunk: &[u8]) -> Result<(), Misfit> {
        let (layer, offset) = place_of(self.pages(), cursor, chunk)?;
        self.layers[layer].bytes.write(offset, chunk);
        Ok(())
    }
}

fn unpack_header(from: &mut Packed<'_>) -> Option<(Head, Vec<(Shape, u64)>)> {
    let head = Head {
        items: from.u64()?,
        layers: from.u32()? as usize,
        options: from.u32()?,
        expansion: from.u32()?,
    };
    let shapes = (0..head.layers).map(|_| unpack_shape(from)).collect::<Option<_>>()?;
    from.0.is_empty().then_some((head, shapes))
}

/// A layer's numbers, and how many bytes it has.
fn unpack_shape(from: &mut Packed<'_>) -> Option<(Shape, u64)> {
    let (bytes, bits, items) = (from.u64()?, from.u64()?, from.u64()?);
    let (error_rate, bits_per_item, hashes) = (from.f64()?, from.f64()?, from.u32()?);
    let shape =
        Shape { capacity: from.u64()?, items, error_rate, bits_per_item, bits, hashes, exponent: from.u8()? };
    is_valid(&shape, bytes).then_some((shape, bytes))
}
