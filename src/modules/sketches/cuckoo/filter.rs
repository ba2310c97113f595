//! The layers of a cuckoo filter: adding, deleting and compacting.

use seawall_base::work::Work;

use super::layer::{Item, Layer, VISIT_UNITS};
use crate::pages::Pages;
use crate::room::{NoRoom, Room};

/// Redis counts layers in 16 bits.
pub const LAYERS_MAX: usize = u16::MAX as usize;
/// Different items do not fill both of their buckets while a filter has this many places for each of them.
const SPARSE_PLACES_PER_ITEM: u64 = 1024;

/// What is fixed when a filter is made.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// Those of the first layer: a power of two.
    pub buckets: u64,
    pub bucket_size: u8,
    /// How many fingerprints one addition may move.
    pub iterations: u16,
    /// The factor from the buckets of one layer to those of the next: a power of two, or 0 if there is no next.
    pub expansion: u16,
}

impl Settings {
    /// Rounds as Redis does. `bucket_size` must not be 0, and `expansion` at most 32,768.
    pub fn new(capacity: u64, bucket_size: u8, iterations: u16, expansion: u16) -> Settings {
        let buckets = (capacity / u64::from(bucket_size)).next_power_of_two();
        let expansion = if expansion == 0 { 0 } else { expansion.next_power_of_two() };
        Settings { buckets, bucket_size, iterations, expansion }
    }

    /// The buckets of a layer. The first has the number 0.
    pub fn buckets_of(&self, number: usize) -> u64 {
        self.buckets.saturating_mul(u64::from(self.expansion).saturating_pow(number as u32))
    }

    pub fn bytes_of(&self, number: usize) -> u64 {
        self.buckets_of(number).saturating_mul(self.bucket_size.into())
    }

    pub(super) fn layer(&self, number: usize, places: Pages) -> Layer {
        Layer { places, buckets: self.buckets_of(number), bucket_size: self.bucket_size.into() }
    }
}

/// A cuckoo filter. It has at least one layer.
#[derive(Clone, Debug)]
pub struct CuckooFilter {
    pub(super) layers: Vec<Layer>,
    pub(crate) settings: Settings,
    pub(crate) items: u64,
    /// Those since the filter was last compacted.
    pub(crate) deletions: u64,
}

/// What has become of an item.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Addition {
    /// The filter has it once more.
    Added,
    /// It was only to be added if it is new, and the filter seems to have it.
    Present,
    /// It has no place, and the filter does not grow.
    Full,
}

/// Why a filter did not get the layer that an item needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// It has as many as are allowed.
    TooManyLayers,
    /// The filter is almost empty and would become too large. It has the same item many times.
    Repeated,
    /// The layer does not fit.
    NoRoom(NoRoom),
}

/// How far a filter may grow.
#[derive(Clone, Copy, Debug)]
pub struct GrowthLimits {
    pub layers: usize,
    pub room: Room,
    /// The size of all layers, if the filter is almost empty.
    pub sparse_bytes: u64,
}

/// How far the lookup of an item has come.
#[derive(Default, Debug)]
pub struct Search {
    item: Option<Item>,
    next_layer: usize,
    count: usize,
}

impl CuckooFilter {
    pub(crate) fn new(settings: Settings, room: &mut Room) -> Result<CuckooFilter, NoRoom> {
        let mut filter = CuckooFilter { layers: Vec::new(), settings, items: 0, deletions: 0 };
        filter.grow(room)?;
        Ok(filter)
    }

    fn grow(&mut self, room: &mut Room) -> Result<(), NoRoom> {
        let number = self.layers.len();
        let places = Pages::zeros(room.reserve(self.settings.bytes_of(number))?);
        self.layers.reserve_exact(1);
        self.layers.push(self.settings.layer(number, places));
        Ok(())
    }

    /// False if the filter certainly does not have the item.
    pub fn contains(&self, item: &[u8]) -> bool {
        let item = Item::of(item);
        self.layers.iter().any(|layer| layer.contains(item))
    }

    /// At least how often the filter has the item.
    pub fn count(&self, item: &[u8]) -> usize {
        let item = Item::of(item);
        self.layers.iter().map(|layer| layer.count(item)).sum()
    }

    /// [`CuckooFilter::contains`] in slices.
    pub(crate) fn search_any(&self, item: &[u8], search: &mut Search, work: &mut Work) -> Option<u64> {
        let item = *search.item.get_or_insert_with(|| Item::of(item));
        for layer in &self.layers[search.next_layer..] {
            work.begin_step(VISIT_UNITS)?;
            if layer.contains(item) {
                return Some(1);
            }
            search.next_layer += 1;
        }
        Some(0)
    }

    /// [`CuckooFilter::count`] in slices.
    pub(crate) fn search_all(&self, item: &[u8], search: &mut Search, work: &mut Work) -> Option<u64> {
        let item = *search.item.get_or_insert_with(|| Item::of(item));
        for layer in &self.layers[search.next_layer..] {
            work.begin_step(VISIT_UNITS + layer.bucket_size)?;
            (search.next_layer, search.count) = (search.next_layer + 1, search.count + layer.count(item));
        }
        Some(search.count as u64)
    }

    /// Adds an item, also if the filter has it already. The filter may grow to `layers_max` layers for that.
    pub fn add(&mut self, item: &[u8], layers_max: usize, room: &mut Room) -> Result<Addition, Refusal> {
        let mut limits = GrowthLimits { layers: layers_max, room: *room, sparse_bytes: u64::MAX };
        let addition = self.add_counted(item, false, &mut limits, &mut Work::unlimited());
        *room = limits.room;
        addition
    }

    pub(crate) fn add_counted(
        &mut self,
        item: &[u8],
        is_only_new: bool,
        limits: &mut GrowthLimits,
        work: &mut Work,
    ) -> Result<Addition, Refusal> {
        let item = Item::of(item);
        if is_only_new
            && self.layers.iter().inspect(|_| work.spend(VISIT_UNITS)).any(|layer| layer.contains(item))
        {
            return Ok(Addition::Present);
        }
        while !self.insert(item, work) {
            match self.settings.expansion {
                0 => return Ok(Addition::Full),
                _ if self.layers.len() >= limits.layers.min(LAYERS_MAX) => {
                    return Err(Refusal::TooManyLayers);
                }
                _ if self.grows_sparse_beyond(limits.sparse_bytes) => return Err(Refusal::Repeated),
                _ => self.grow(&mut limits.room).map_err(Refusal::NoRoom)?,
            }
        }
        self.items = self.items.saturating_add(1);
        Ok(Addition::Added)
    }

    fn places(&self) -> u64 {
        self.pages().map(|places| places.len() as u64).sum()
    }

    fn grows_sparse_beyond(&self, bytes_max: u64) -> bool {
        let places = self.places();
        self.items < places / SPARSE_PLACES_PER_ITEM
            && places.saturating_add(self.settings.bytes_of(self.layers.len())) > bytes_max
    }

    /// The most that adding this many items can cost. A new layer takes at least a bucket of them.
    pub(crate) fn adding_units_max(&self, items: usize, layers_max: usize) -> usize {
        let new_layers =
            if self.settings.expansion == 0 { 0 } else { items.div_ceil(self.settings.bucket_size.into()) };
        let layers = (self.layers.len() + new_layers).min(layers_max);
        (2 * layers + self.settings.iterations as usize).saturating_mul(items * VISIT_UNITS)
    }

    fn insert(&mut self, item: Item, work: &mut Work) -> bool {
        let rounds = self.settings.iterations.into();
        self.layers.iter_mut().rev().inspect(|_| work.spend(VISIT_UNITS)).any(|layer| layer.insert(item))
            || self.layers.last_mut().is_some_and(|newest| newest.insert_by_evicting(item, rounds, work))
    }

    /// Deletes an item once. False if the filter does not have it.
    pub fn delete(&mut self, item: &[u8]) -> bool {
        self.delete_counted(item, &mut Work::unlimited())
    }

    /// The filter must not be used if this spends all the work.
    pub(crate) fn delete_counted(&mut self, item: &[u8], work: &mut Work) -> bool {
        let (item, compacts) = (Item::of(item), self.next_deletion_compacts());
        if !self.layers.iter_mut().rev().any(|layer| layer.remove(item)) {
            return false;
        }
        (self.items, self.deletions) = (self.items.saturating_sub(1), self.deletions.saturating_add(1));
        if compacts {
            self.compact_within(false, work);
        }
        true
    }

    fn next_deletion_compacts(&self) -> bool {
        self.layers.len() > 1
            && self.deletions.saturating_add(1) as f64 > self.items.saturating_sub(1) as f64 * 0.1
    }

    pub(crate) fn deleting_units_max(&self) -> usize {
        if self.next_deletion_compacts() { self.compacting_units_max() } else { 0 }
    }

    pub(crate) fn compacting_units_max(&self) -> usize {
        (self.places() as usize).saturating_mul((self.layers.len() - 1) * VISIT_UNITS)
    }

    /// Moves fingerprints to older layers, and drops the newest layers if they become empty. Unless it is thorough, it
    /// ends with the first layer that stays. True if anything has changed.
    pub fn compact(&mut self, is_thorough: bool) -> bool {
        self.compact_within(is_thorough, &mut Work::unlimited())
    }

    /// The filter must not be used if this spends all the work.
    pub(crate) fn compact_within(&mut self, is_thorough: bool, work: &mut Work) -> bool {
        let mut is_changed = std::mem::take(&mut self.deletions) > 0;
        for number in (1..self.layers.len()).rev() {
            let (older, newer) = self.layers.split_at_mut(number);
            let moved = newer[0].move_into(older, work);
            let is_dropped = moved.all && newer.len() == 1 && self.layers.pop().is_some();
            is_changed |= moved.any || is_dropped;
            if !is_dropped && !is_thorough {
                break;
            }
        }
        is_changed
    }

    pub(crate) fn pages(&self) -> impl ExactSizeIterator<Item = &Pages> + Clone {
        self.layers.iter().map(|layer| &layer.places)
    }
}
