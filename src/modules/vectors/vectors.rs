//! Vectors as they are stored, and their cosine distances. All steps use `f32` in Redis's order, so the stored bytes are
//! those of Redis.
//!
//! An *encoded* vector is its quantised components, followed by its norm and its range as little-endian floats.

use seawall_data::types::{Movable, Moves};

use crate::hnsw::{Near, Node, Space};
use crate::kernels::{Kernels, prefetch};
use crate::rows::Rows;

/// The most components of a vector.
pub const DIMENSIONS_MAX: usize = 65_536;
/// Norm and range.
const SCALES_BYTES: usize = 8;
/// How many vectors are being fetched while one is compared.
const FETCHED_AHEAD: usize = 3;

/// How the components of a vector are stored, after they were divided by its norm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quantization {
    /// As floats.
    Floats = 0,
    /// As signed bytes. 127 stands for the *range*, which is the largest absolute component.
    Bytes = 1,
    /// As bits that are set for positive components.
    Bits = 2,
}

/// How vectors of one length are encoded.
#[derive(Clone, Copy, Debug)]
pub struct Encoding {
    /// How a component is stored.
    pub quantization: Quantization,
    /// The number of components.
    pub dimensions: usize,
}

/// The parts of an encoded vector.
#[derive(Clone, Copy, Debug)]
pub struct Parts<'a> {
    /// The quantised components.
    pub components: &'a [u8],
    /// The length that the vector had.
    pub norm: f32,
    /// With [`Quantization::Bytes`] the component that 127 stands for, and otherwise 0.
    pub range: f32,
}

impl Parts<'_> {
    /// Takes an encoded vector apart.
    #[inline]
    pub fn of(encoded: &[u8]) -> Parts<'_> {
        let (components, scales) =
            encoded.split_last_chunk().expect("an encoded vector ends with its scales");
        let scales = u64::from_le_bytes(*scales);
        Parts::with_scales(components, scales)
    }

    /// Components with [`Parts::scales`].
    #[inline]
    pub fn with_scales(components: &[u8], scales: u64) -> Parts<'_> {
        Parts {
            components,
            norm: f32::from_bits(scales as u32),
            range: f32::from_bits((scales >> 32) as u32),
        }
    }

    /// The bits of the range above those of the norm.
    pub fn scales(self) -> u64 {
        u64::from(self.range.to_bits()) << 32 | u64::from(self.norm.to_bits())
    }

    /// The encoded vector.
    pub fn joined(self) -> Vec<u8> {
        [self.components, &self.scales().to_le_bytes()].concat()
    }
}

impl Encoding {
    /// The bytes of the quantised components.
    pub fn components_bytes(self) -> usize {
        match self.quantization {
            Quantization::Floats => self.dimensions * size_of::<f32>(),
            Quantization::Bytes => self.dimensions,
            Quantization::Bits => self.dimensions.div_ceil(64) * size_of::<u64>(),
        }
    }

    /// Whether these can be the components of a vector.
    pub fn accepts(self, components: &[u8]) -> bool {
        let is_out_of_range = self.quantization == Quantization::Bytes && components.contains(&0x80);
        components.len() == self.components_bytes() && !is_out_of_range
    }

    /// Encodes a vector of the right length.
    pub fn encode(self, mut vector: Vec<f32>) -> Vec<u8> {
        let norm = norm(&vector);
        vector.iter_mut().for_each(|it| *it /= norm);
        let (components, range) = match self.quantization {
            Quantization::Floats => {
                (vector.iter().flat_map(|it| canonical(*it).to_le_bytes()).collect(), 0.0)
            }
            Quantization::Bytes => to_bytes(&vector),
            Quantization::Bits => (to_bits(&vector), 0.0),
        };
        Parts { components: &components, norm: canonical(norm), range }.joined()
    }

    /// The vector that was encoded, as far as the quantisation has kept it.
    pub fn decode(self, encoded: &[u8]) -> Vec<f32> {
        let Parts { components, norm, range } = Parts::of(encoded);
        let sign = |at: usize| if components[at / 8] >> (at % 8) & 1 == 1 { 1.0 } else { -1.0 };
        match self.quantization {
            Quantization::Floats => floats(components).map(|it| it * norm).collect(),
            Quantization::Bytes => {
                components.iter().map(|it| f32::from(*it as i8) * range / 127.0 * norm).collect()
            }
            Quantization::Bits => (0..self.dimensions).map(sign).collect(),
        }
    }
}

/// The little-endian floats in these bytes.
pub fn floats(bytes: &[u8]) -> impl Iterator<Item = f32> {
    bytes.as_chunks().0.iter().map(|it| f32::from_le_bytes(*it))
}

/// The length of a vector, or 1 if that is 0.
fn norm(vector: &[f32]) -> f32 {
    let (groups, rest) = vector.as_chunks();
    let sum = groups.iter().fold(0.0, |sum, [a, b, c, d]| sum + (a * a + b * b + c * c + d * d));
    let sum: f32 = rest.iter().fold(sum, |sum, it| sum + it * it);
    if sum == 0.0 { 1.0 } else { sum.sqrt() }
}

/// Processors give NaN different bits.
fn canonical(number: f32) -> f32 {
    if number.is_nan() { f32::NAN } else { number }
}

fn to_bytes(vector: &[f32]) -> (Vec<u8>, f32) {
    let range = vector.iter().map(|it| it.abs()).fold(0.0, |most, it| if it > most { it } else { most });
    let scale = Some(127.0 / range).filter(|scale| scale.is_finite()).unwrap_or(0.0);
    // This rounds half away from zero, without a call for each component.
    let round = |it: f32| (it + 0.5_f32.next_down().copysign(it)) as i32;
    (vector.iter().map(|it| round(it * scale).clamp(-127, 127) as u8).collect(), range)
}

fn to_bits(vector: &[f32]) -> Vec<u8> {
    let word = |group: &[f32]| group.iter().rev().fold(0, |word, it| word << 1 | u64::from(*it > 0.0));
    vector.chunks(64).flat_map(|group| word(group).to_le_bytes()).collect()
}

/// Encoded vectors in the order of a graph's nodes. Clones share their pages.
#[derive(Clone, Debug)]
pub struct Vectors {
    encoding: Encoding,
    kernels: &'static Kernels,
    rows: Rows<u8>,
}

impl Vectors {
    /// No vectors yet.
    pub fn new(encoding: Encoding) -> Vectors {
        Vectors {
            encoding,
            kernels: Kernels::best(),
            rows: Rows::new(encoding.components_bytes() + SCALES_BYTES),
        }
    }

    /// How they are encoded.
    pub fn encoding(&self) -> Encoding {
        self.encoding
    }

    /// Adds an encoded vector at the end.
    pub fn push(&mut self, encoded: &[u8]) {
        self.rows.push(encoded);
    }

    /// Removes a vector. The last one takes its place.
    pub fn swap_remove(&mut self, node: Node) {
        self.rows.swap_remove(node);
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self) -> usize {
        self.rows.pages.memory_bytes()
    }

    /// The part of these bytes that no clone shares.
    pub fn unshared_bytes(&self) -> usize {
        self.rows.pages.unshared_bytes()
    }

    /// Frees pages of vectors that are no longer needed, while `pages` lasts. True if none is left.
    pub fn free_step(&mut self, pages: &mut usize) -> bool {
        self.rows.pages.free_step(pages)
    }

    #[inline(always)]
    fn cosine_distance(&self, a: Parts<'_>, b: Parts<'_>) -> f32 {
        let (kernels, x, y) = (self.kernels, a.components, b.components);
        let distance = match self.encoding.quantization {
            Quantization::Floats => 1.0 - kernels.dot_floats(x, y),
            Quantization::Bytes => {
                1.0 - kernels.dot_bytes(x, y) as f32 * ((a.range / 127.0) * (b.range / 127.0))
            }
            Quantization::Bits => kernels.differing_bits(x, y) as f32 * 2.0 / self.encoding.dimensions as f32,
        };
        // NaN, which a primary of Redis may send, is as far away as can be.
        if distance < 2.0 { distance.max(0.0) } else { 2.0 }
    }
}

impl Space for Vectors {
    #[inline]
    fn vector(&self, node: Node) -> &[u8] {
        self.rows.get(node)
    }

    fn distance(&self, a: &[u8], b: &[u8]) -> f32 {
        self.cosine_distance(Parts::of(a), Parts::of(b))
    }

    fn measure(&self, from: &[u8], nodes: &[Node], out: &mut Vec<Near>) {
        let from = Parts::of(from);
        nodes.iter().take(FETCHED_AHEAD).for_each(|node| prefetch(self.vector(*node)));
        out.extend(nodes.iter().enumerate().map(|(at, &node)| {
            if let Some(later) = nodes.get(at + FETCHED_AHEAD) {
                prefetch(self.vector(*later));
            }
            Near::new(self.cosine_distance(from, Parts::of(self.vector(node))), node)
        }));
    }
}

impl Movable for Vectors {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.rows.defrag(moves)
    }
}
