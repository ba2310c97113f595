//! A cuckoo filter as the value of a key: its fields in RDB files, and the header of CF.SCANDUMP.

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::{Fields, Module, ModuleValue, ValueType};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::filter::{CuckooFilter, LAYERS_MAX, Settings};
use super::layer::Layer;
use crate::chunks::{Misfit, place_of};
use crate::fields::{ArrivingString, BadHeader, Packed, Position, narrow, once};
use crate::pages::Pages;
use crate::room::Room;

static TYPE: ValueType = ValueType::of_module("MBbloomCF");
const VERSION: u16 = 4;

pub const LOADER: TypeLoader = TypeLoader {
    value_type: &TYPE,
    begin: |version| {
        (version <= VERSION)
            .then(|| Box::new(Builder { is_old: version < VERSION, ..Builder::default() }) as _)
    },
};

/// What comes before the layers.
#[derive(Clone, Copy, Debug)]
struct Head {
    layers: usize,
    items: u64,
    deletions: u64,
    settings: Settings,
}

impl Head {
    fn read(from: &mut Reader<'_>, is_old: bool) -> Option<Head> {
        let (layers, buckets, items) = (from.unsigned_count()?, from.unsigned()?, from.unsigned()?);
        let (deletions, bucket_size, iterations, expansion) = match is_old {
            true => (0, 2, 20, 1),
            false => (from.unsigned()?, narrow(from)?, narrow(from)?, narrow(from)?),
        };
        let settings = Settings { buckets, bucket_size, iterations, expansion };
        Head { layers, items, deletions, settings }.checked()
    }

    fn unpack(from: &mut Packed<'_>) -> Option<Head> {
        let (items, buckets, deletions, layers) = (from.u64()?, from.u64()?, from.u64()?, from.u64()?);
        let (bucket_size, iterations, expansion) = (from.u16()?.try_into().ok()?, from.u16()?, from.u16()?);
        let settings = Settings { buckets, bucket_size, iterations, expansion };
        Head { layers: layers.try_into().ok()?, items, deletions, settings }
            .checked()
            .filter(|_| from.0.is_empty())
    }

    fn checked(self) -> Option<Head> {
        let Settings { buckets, bucket_size, iterations, expansion } = self.settings;
        let layers_max = if expansion == 0 { 1 } else { LAYERS_MAX };
        let are_powers = buckets.is_power_of_two() && expansion.max(1).is_power_of_two();
        (are_powers && bucket_size > 0 && iterations > 0 && (1..=layers_max).contains(&self.layers))
            .then_some(self)
    }

    fn into_filter(self, mut layers: Vec<Layer>) -> CuckooFilter {
        layers.shrink_to_fit();
        CuckooFilter { layers, settings: self.settings, items: self.items, deletions: self.deletions }
    }
}

#[derive(Debug, Default)]
struct Builder {
    /// Versions before 4 have no settings but the buckets, and all their layers have one size.
    is_old: bool,
    head: Option<Head>,
    layers: Vec<Layer>,
    buckets: Option<u64>,
    places: ArrivingString,
}

impl Builder {
    fn read_layer(&mut self, from: &mut Reader<'_>, settings: &Settings) -> Option<Layer> {
        let number = self.layers.len();
        if !self.is_old {
            once(&mut self.buckets, from, |from| {
                from.unsigned().filter(|it| *it == settings.buckets_of(number))
            })?;
        }
        self.places.go_on(from)?;
        let (_, places) = self.places.take()?;
        self.buckets = None;
        (places.len() as u64 == settings.bytes_of(number)).then(|| settings.layer(number, places))
    }
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        let head = once(&mut self.head, from, |from| Head::read(from, self.is_old))?;
        while self.layers.len() < head.layers {
            let layer = self.read_layer(from, &head.settings)?;
            self.layers.push(layer);
        }
        Some(Module::new(head.into_filter(std::mem::take(&mut self.layers))))
    }
}

impl CuckooFilter {
    pub(crate) const HEADER_BYTES: usize = 38;

    /// The first chunk of CF.SCANDUMP.
    pub(crate) fn header(&self) -> Vec<u8> {
        let Settings { buckets, bucket_size, iterations, expansion } = self.settings;
        let long = [self.items, buckets, self.deletions, self.layers.len() as u64].map(u64::to_le_bytes);
        let short = [bucket_size.into(), iterations, expansion].map(u16::to_le_bytes);
        [long.as_flattened(), short.as_flattened()].concat()
    }

    /// The filter that the first chunk of CF.SCANDUMP describes, with all places free.
    pub fn of_header(header: &[u8], room: &mut Room) -> Result<CuckooFilter, BadHeader> {
        let head = Head::unpack(&mut Packed(header)).ok_or(BadHeader::Malformed)?;
        let sizes = (0..head.layers).map(|number| head.settings.bytes_of(number));
        room.reserve(sizes.clone().fold(0, u64::saturating_add)).map_err(BadHeader::NoRoom)?;
        let layers =
            sizes.enumerate().map(|(number, len)| head.settings.layer(number, Pages::zeros(len as usize)));
        Ok(head.into_filter(layers.collect()))
    }

    /// Writes a later chunk of CF.SCANDUMP. Redis refuses one that is empty.
    pub fn load_chunk(&mut self, cursor: i64, chunk: &[u8]) -> Result<(), Misfit> {
        let (layer, offset) = place_of(self.pages(), cursor, chunk)?;
        self.layers[layer].places.write(offset, chunk);
        if chunk.is_empty() { Err(Misfit::Cursor) } else { Ok(()) }
    }

    fn save_head(&self, out: &mut Fields<'_>) {
        let Settings { buckets, bucket_size, iterations, expansion } = self.settings;
        [self.layers.len() as u64, buckets, self.items, self.deletions]
            .into_iter()
            .for_each(|it| out.unsigned(it));
        [bucket_size.into(), iterations, expansion].into_iter().for_each(|it| out.unsigned(it.into()));
    }

    fn bytes_beside_pages(&self) -> usize {
        size_class(self.layers.capacity() * size_of::<Layer>())
    }
}

impl ModuleValue for CuckooFilter {
    type Progress = Position;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        VERSION
    }

    fn len(&self) -> usize {
        self.items as usize
    }

    fn memory_bytes(&self) -> usize {
        self.bytes_beside_pages() + self.pages().map(Pages::memory_bytes).sum::<usize>()
    }

    fn unshared_bytes(&self) -> usize {
        self.bytes_beside_pages() + self.pages().map(Pages::unshared_bytes).sum::<usize>()
    }

    fn save(&self, position: &mut Position, out: &mut Fields<'_>) -> bool {
        if position.is_at_start() {
            self.save_head(out);
        }
        let layer = &self.layers[position.part];
        if position.offset == 0 {
            out.unsigned(layer.buckets);
        }
        position.save_string(&[], &layer.places, out);
        position.part == self.layers.len()
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.layers.pop_if(|layer| layer.places.dismantle(pages));
        self.layers.is_empty()
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.layers);
        moves.each(&mut self.layers, |layer, moves| layer.places.defrag(moves))
    }
}
