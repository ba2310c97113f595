//! A chain of layers, of which the last takes new items.

use seawall_base::work::Work;
use seawall_data::dump::Reader;

use super::layer::{HASHES_MAX, Hashes, Layer, Shape, ValkeyFormat};
use crate::pages::Pages;
use crate::room::{NoRoom, Room};
use crate::work::PROBE_UNITS;

/// The limit for clients. Some work on each layer is done at once, such as cloning it.
pub const LAYERS_MAX: usize = 65_535;

/// Reads a number of layers. Files may have more than clients can make.
pub(super) fn read_layer_count(from: &mut Reader<'_>) -> Option<usize> {
    from.unsigned_count().filter(|count| *count <= LAYERS_MAX || !from.is_limited())
}

/// A Bloom filter. It has at least one layer.
#[derive(Clone, Debug)]
pub struct BloomFilter {
    pub(crate) layers: Vec<Layer>,
    pub(crate) growth: Growth,
    pub(crate) format: Format,
}

/// How a filter grows.
#[derive(Clone, Copy, Debug)]
pub struct Growth {
    /// The factor from the capacity of one layer to that of the next. Redis also stores one if it does not scale.
    pub expansion: u32,
    pub is_scaling: bool,
}

impl Growth {
    pub const NONSCALING: Growth = Growth { expansion: 2, is_scaling: false };

    pub fn by(expansion: u32) -> Growth {
        Growth { expansion, is_scaling: expansion > 0 }
    }
}

/// How a filter hashes, and which sizes its layers get.
#[derive(Clone, Debug)]
pub enum Format {
    /// Filters of old versions have hashes of 32 bits, or sizes that are rounded to powers of two.
    Redis {
        has_short_hashes: bool,
        is_rounded: bool,
    },
    Valkey(Box<ValkeyFormat>),
}

/// What a new filter is made from.
#[derive(Clone, Debug)]
pub struct Plan {
    pub capacity: u64,
    pub error_rate: f64,
    pub growth: Growth,
    pub format: Format,
}

/// Why an item was not added.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// The filter does not scale.
    Full,
    /// The error rate of the next layer would be 0.
    TooPrecise,
    /// The filter has as many layers as are allowed.
    TooManyLayers,
    /// The next layer does not fit.
    NoRoom(NoRoom),
}

impl Format {
    pub const REDIS: Format = Format::Redis { has_short_hashes: false, is_rounded: false };

    /// The layer that follows `last`, which is the last of `count`.
    fn next_shape(&self, last: &Shape, count: usize, growth: Growth) -> Result<Shape, Refusal> {
        let capacity = last.capacity.saturating_mul(growth.expansion.into());
        let shape = match self {
            _ if !growth.is_scaling => return Err(Refusal::Full),
            Format::Redis { is_rounded, .. } => {
                let rate = last.error_rate / 2.0;
                (rate > 0.0).then(|| Shape::of_redis(capacity, rate, *is_rounded))
            }
            Format::Valkey(format) => {
                let rate = format.layer_error_rate(count);
                (rate > f64::MIN_POSITIVE).then(|| Shape::of_valkey(capacity, rate))
            }
        };
        shape.ok_or(Refusal::TooPrecise)
    }
}

impl Plan {
    /// Redis lowers higher error rates to this.
    const REDIS_ERROR_RATE_MAX: f64 = 0.25;
    /// Layers up to which [`Plan::check_growth_to`] looks.
    const FORESEEN_LAYERS_MAX: usize = 4096;

    fn first_shape(&self) -> Result<Shape, Refusal> {
        if let Format::Valkey(_) = self.format {
            return Ok(Shape::of_valkey(self.capacity, self.error_rate));
        }
        // The rates of all layers add up to twice that of the first.
        let rate =
            self.error_rate.min(Plan::REDIS_ERROR_RATE_MAX) / if self.growth.is_scaling { 2.0 } else { 1.0 };
        (rate > 0.0).then(|| Shape::of_redis(self.capacity, rate, false)).ok_or(Refusal::TooPrecise)
    }

    /// Whether the filter could grow to a capacity within the room.
    pub fn check_growth_to(&self, wanted: u64, mut room: Room) -> Result<(), Refusal> {
        let (mut shape, mut capacity) = (self.first_shape()?, 0);
        for count in 1..=Plan::FORESEEN_LAYERS_MAX {
            room.reserve(shape.bits / 8).map_err(Refusal::NoRoom)?;
            capacity = shape.capacity.saturating_add(capacity);
            if capacity >= wanted {
                return Ok(());
            }
            shape = self.format.next_shape(&shape, count, self.growth)?;
        }
        Err(Refusal::TooPrecise)
    }
}

fn empty_layer(shape: Shape, room: &mut Room) -> Result<Layer, Refusal> {
    let len = room.reserve(shape.bits / 8).map_err(Refusal::NoRoom)?;
    Ok(Layer { shape, bytes: Pages::zeros(len) })
}

impl BloomFilter {
    pub(crate) fn new(plan: &Plan, room: &mut Room) -> Result<BloomFilter, Refusal> {
        let layers = vec![empty_layer(plan.first_shape()?, room)?];
        Ok(BloomFilter { layers, growth: plan.growth, format: plan.format.clone() })
    }

    fn hashes(&self, item: &[u8]) -> Hashes {
        match &self.format {
            Format::Redis { has_short_hashes: false, .. } => Hashes::of_redis(item),
            Format::Redis { has_short_hashes: true, .. } => Hashes::of_old_redis(item),
            Format::Valkey(format) => Hashes::of_valkey(item, &format.seed),
        }
    }

    fn has(&self, item: Hashes, work: &mut Work) -> bool {
        self.layers.iter().rev().any(|layer| layer.contains(item, work))
    }

    /// False if the item was certainly never added.
    pub fn contains(&self, item: &[u8]) -> bool {
        self.has(self.hashes(item), &mut Work::unlimited())
    }

    /// [`BloomFilter::contains`] in slices. The state has the number of layers that are left.
    pub(crate) fn search(
        &self,
        item: &[u8],
        state: &mut Option<(Hashes, usize)>,
        work: &mut Work,
    ) -> Option<u64> {
        let (item, left) = state.get_or_insert_with(|| (self.hashes(item), self.layers.len()));
        for layer in self.layers[..*left].iter().rev() {
            work.begin_step(0)?;
            if layer.contains(*item, work) {
                return Some(1);
            }
            *left -= 1;
        }
        Some(0)
    }

    /// Adds an item. False if the filter seems to have it already.
    pub fn add(&mut self, item: &[u8], room: &mut Room) -> Result<bool, Refusal> {
        self.add_counted(item, LAYERS_MAX, room, &mut Work::unlimited())
    }

    pub(crate) fn add_counted(
        &mut self,
        item: &[u8],
        layers_max: usize,
        room: &mut Room,
        work: &mut Work,
    ) -> Result<bool, Refusal> {
        let item = self.hashes(item);
        if self.has(item, work) {
            return Ok(false);
        }
        self.make_space(layers_max, room)?;
        self.layers.last_mut().expect("a filter has a layer").insert(item, work);
        Ok(true)
    }

    /// The most that adding this many items can cost.
    pub(crate) fn adding_units_max(&self, items: usize) -> usize {
        let last = &self.layers.last().expect("a filter has a layer").shape;
        let new_layers = (last.items.saturating_add(items as u64) / last.capacity) as usize;
        let hashes: usize = self.layers.iter().map(|layer| layer.shape.hashes as usize).sum();
        (hashes + new_layers * HASHES_MAX as usize).saturating_mul(items * 2 * PROBE_UNITS)
    }

    fn make_space(&mut self, layers_max: usize, room: &mut Room) -> Result<(), Refusal> {
        let last = &self.layers.last().expect("a filter has a layer").shape;
        if last.items >= last.capacity {
            (self.layers.len() < layers_max).then_some(()).ok_or(Refusal::TooManyLayers)?;
            let layer = empty_layer(self.format.next_shape(last, self.layers.len(), self.growth)?, room)?;
            self.layers.reserve_exact(1);
            self.layers.push(layer);
        }
        Ok(())
    }

    /// The number of items that were added.
    pub fn items(&self) -> u64 {
        self.layers.iter().fold(0, |sum, layer| layer.shape.items.saturating_add(sum))
    }

    /// The number of items at which the filter needs another layer.
    pub fn capacity(&self) -> u64 {
        self.layers.iter().fold(0, |sum, layer| layer.shape.capacity.saturating_add(sum))
    }

    pub(crate) fn pages(&self) -> impl Iterator<Item = &Pages> + Clone {
        self.layers.iter().map(|layer| &layer.bytes)
    }
}
