//! Codes: rounded vectors, each with an upper bound of its distance from the true one. With COSINE the true vector is
//! normalized first. Saved graphs contain codes, and nodes must agree on them, so no bit of them may change.
//!
//! | precision | components | then, in four bytes each |
//! |---|---|---|
//! | floats | `f32` | norm, error |
//! | bytes | the remainder of [`Basis::split`], from -127 to 127 | the components along the axes, scale, sum of squares, error |
//!
//! An *irregular* vector has no useful code: it is not finite, or too long, or has no direction for COSINE. Its error is
//! infinite, and its norm stands for the least distance that it can have.

use seawall_search_query::schema::{Element, Metric, Vector};
use seawall_vectors::kernels::Kernels;

use crate::basis::{AXES, Basis};
use crate::elements::numbers;
use crate::exact::{dot, sum};

/// With fewer dimensions, bytes save little and tell neighbours apart badly.
const BYTES_DIMENSIONS_MIN: usize = 64;
const FLOATS_TAIL_BYTES: usize = 8;
const BYTES_TAIL_BYTES: usize = 4 * (AXES + 3);
/// Distances between such vectors fit `f32`.
const SQUARED_NORM_MAX: f64 = 1e36;
/// More than the relative error of all steps in `f64`.
const DOUBLE_ERROR: f64 = 1e-10;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Precision {
    Floats,
    Bytes,
}

impl Precision {
    /// The precision of settled vectors.
    pub fn of(field: &Vector) -> Precision {
        if field.dimensions < BYTES_DIMENSIONS_MIN { Precision::Floats } else { Precision::Bytes }
    }

    pub fn code_bytes(self, dimensions: usize) -> usize {
        match self {
            Precision::Floats => dimensions * size_of::<f32>() + FLOATS_TAIL_BYTES,
            Precision::Bytes => dimensions + BYTES_TAIL_BYTES,
        }
    }

    /// The code in this precision for a regular code in floats.
    pub fn convert(self, floats: &[u8], basis: &Basis) -> Vec<u8> {
        match self {
            Precision::Floats => floats.to_vec(),
            Precision::Bytes => to_bytes(Floats::of(floats), basis),
        }
    }

    /// Whether bytes of the right length can be the code of a regular vector.
    pub fn accepts(self, code: &[u8]) -> bool {
        match self {
            Precision::Floats => seawall_vectors::vectors::floats(code).all(f32::is_finite),
            Precision::Bytes => {
                let code = Bytes::of(code);
                !code.components.contains(&0x80) && (code.squared_norm() + code.error).is_finite()
            }
        }
    }
}

/// A code that is taken apart. All figures are those of the rounded vector.
pub trait Code<'a>: Copy {
    fn of(code: &'a [u8]) -> Self;
    fn error(&self) -> f64;
    fn squared_norm(&self) -> f64;
    fn dot(&self, other: &Self, kernels: &Kernels) -> f64;
    fn squared_distance(&self, other: &Self, kernels: &Kernels) -> f64;

    /// The least distance of an irregular vector from any other.
    fn irregular_distance(&self) -> Option<f64> {
        None
    }
}

#[derive(Clone, Copy)]
pub struct Floats<'a> {
    components: &'a [u8],
    norm: f64,
    error: f64,
}

impl Floats<'_> {
    pub fn numbers(&self) -> Vec<f64> {
        numbers(Element::Float32, self.components)
    }
}

impl<'a> Code<'a> for Floats<'a> {
    #[inline(always)]
    fn of(code: &'a [u8]) -> Self {
        let (components, tail) = code.split_at(code.len() - FLOATS_TAIL_BYTES);
        Floats { components, norm: float(tail, 0), error: float(tail, 1) }
    }
    fn error(&self) -> f64 {
        self.error
    }
    fn squared_norm(&self) -> f64 {
        self.norm * self.norm
    }
    #[inline(always)]
    fn dot(&self, other: &Self, kernels: &Kernels) -> f64 {
        kernels.dot_floats(self.components, other.components).into()
    }
    #[inline(always)]
    fn squared_distance(&self, other: &Self, kernels: &Kernels) -> f64 {
        kernels.squared_distance(self.components, other.components).into()
    }
    fn irregular_distance(&self) -> Option<f64> {
        self.error.is_infinite().then_some(self.norm)
    }
}

#[derive(Clone, Copy)]
pub struct Bytes<'a> {
    components: &'a [u8],
    along_axes: [f64; AXES],
    scale: f64,
    squared_remainder: f64,
    error: f64,
}

impl Bytes<'_> {
    #[inline(always)]
    fn sum_along_axes(&self, other: &Self, term: impl Fn(f64, f64) -> f64) -> f64 {
        let ([a, b, c], [x, y, z]) = (self.along_axes, other.along_axes);
        term(a, x) + term(b, y) + term(c, z)
    }

    /// The dot products of its bytes with those of four codes.
    #[inline(always)]
    pub fn four_products(&self, [a, b, c, d]: [&[u8]; 4], kernels: &Kernels) -> [i32; 4] {
        let len = self.components.len();
        kernels.four_dots_of_bytes(self.components, [&a[..len], &b[..len], &c[..len], &d[..len]])
    }

    /// [`Code::dot`] from the dot product of the bytes.
    #[inline(always)]
    pub fn dot_from(&self, other: &Self, product: i32) -> f64 {
        self.sum_along_axes(other, |a, b| a * b) + self.dot_of_remainders(other, product)
    }

    /// [`Code::squared_distance`] from the dot product of the bytes.
    #[inline(always)]
    pub fn squared_distance_from(&self, other: &Self, product: i32) -> f64 {
        let along_axes = self.sum_along_axes(other, |a, b| (a - b) * (a - b));
        let squares = along_axes + (self.squared_remainder + other.squared_remainder);
        (squares - 2.0 * self.dot_of_remainders(other, product)).abs()
    }

    #[inline(always)]
    fn dot_of_remainders(&self, other: &Self, product: i32) -> f64 {
        f64::from(product) * (self.scale * other.scale)
    }
}

impl<'a> Code<'a> for Bytes<'a> {
    #[inline(always)]
    fn of(code: &'a [u8]) -> Self {
        let (components, tail) = code.split_at(code.len() - BYTES_TAIL_BYTES);
        let (along_axes, scale) = ([float(tail, 0), float(tail, 1), float(tail, 2)], float(tail, AXES));
        let squared_remainder = f64::from(u32::from_le_bytes(tail.as_chunks().0[AXES + 1])) * (scale * scale);
        Bytes { components, along_axes, scale, squared_remainder, error: float(tail, AXES + 2) }
    }
    fn error(&self) -> f64 {
        self.error
    }
    #[inline(always)]
    fn squared_norm(&self) -> f64 {
        self.sum_along_axes(self, |a, b| a * b) + self.squared_remainder
    }
    #[inline(always)]
    fn dot(&self, other: &Self, kernels: &Kernels) -> f64 {
        self.dot_from(other, kernels.dot_bytes(self.components, other.components))
    }
    #[inline(always)]
    fn squared_distance(&self, other: &Self, kernels: &Kernels) -> f64 {
        self.squared_distance_from(other, kernels.dot_bytes(self.components, other.components))
    }
}

#[inline(always)]
fn float(tail: &[u8], at: usize) -> f64 {
    f32::from_le_bytes(tail.as_chunks().0[at]).into()
}

pub fn is_regular(floats: &[u8]) -> bool {
    Floats::of(floats).irregular_distance().is_none()
}

/// The code in floats of a vector of the field.
pub fn to_floats(field: &Vector, vector: &[u8]) -> Vec<u8> {
    let mut numbers = numbers(field.element, vector);
    let squared_norm = dot(&numbers, &numbers);
    let factor = match field.metric {
        Metric::Cosine if (1e-100..1e100).contains(&squared_norm) => 1.0 / squared_norm.sqrt(),
        Metric::L2 | Metric::InnerProduct if squared_norm < SQUARED_NORM_MAX => 1.0,
        metric => return irregular(metric, &numbers),
    };
    numbers.iter_mut().for_each(|it| *it *= factor);
    let norm = squared_norm.sqrt() * factor;
    floats_code(&numbers, norm as f32, rounded_up(error_as_floats(&numbers) + norm * DOUBLE_ERROR))
}

fn irregular(metric: Metric, numbers: &[f64]) -> Vec<u8> {
    let is_last = match metric {
        Metric::InnerProduct => numbers.iter().any(|it| it.is_nan()),
        Metric::L2 | Metric::Cosine => {
            numbers.iter().any(|it| !it.is_finite()) || numbers.iter().all(|it| *it == 0.0)
        }
    };
    let least = if is_last { f32::INFINITY } else { f32::NEG_INFINITY };
    floats_code(&vec![0.0; numbers.len()], least, f32::INFINITY)
}

fn floats_code(numbers: &[f64], norm: f32, error: f32) -> Vec<u8> {
    let floats = numbers.iter().map(|it| *it as f32).chain([norm, error]);
    floats.map(f32::to_le_bytes).collect::<Vec<_>>().into_flattened()
}

fn to_bytes(floats: Floats<'_>, basis: &Basis) -> Vec<u8> {
    let mut remainder = floats.numbers();
    let along_axes = basis.split(&mut remainder);
    let (mut code, scale, error) = quantize(&remainder);
    let squares = Kernels::best().dot_bytes(&code, &code);
    // A squared distance is a difference of such squares, so its root has half the digits of `f64`.
    let cancellation = f64::from(squares).sqrt() * f64::from(scale) * 1e-7;
    let error = floats.error + error + error_as_floats(&along_axes) + cancellation;
    code.extend(along_axes.iter().flat_map(|it| (*it as f32).to_le_bytes()));
    code.extend([scale.to_le_bytes(), squares.to_le_bytes(), rounded_up(error).to_le_bytes()].as_flattened());
    code
}

/// Signed bytes, the number that 1 stands for, and the norm of the error.
fn quantize(numbers: &[f64]) -> (Vec<u8>, f32, f64) {
    /// A sum with this has no fraction, and has the rounded number in its lowest bits.
    const ROUNDING: f64 = (3_u64 << 51) as f64;
    let range = f64::from_bits(numbers.iter().map(|it| it.abs().to_bits()).fold(0, u64::max));
    let scale = f64::from(rounded_up(range / 127.0));
    let inverse = 1.0 / scale;
    let mut bytes = Vec::with_capacity(numbers.len() + BYTES_TAIL_BYTES);
    bytes.extend(numbers.iter().map(|it| (it * inverse + ROUNDING).to_bits() as u8));
    (bytes, scale as f32, error_of(numbers, |it| (it * inverse + ROUNDING - ROUNDING) * scale))
}

fn error_as_floats(numbers: &[f64]) -> f64 {
    error_of(numbers, |it| f64::from(it as f32))
}

fn error_of(numbers: &[f64], round: impl Fn(f64) -> f64) -> f64 {
    sum(numbers, numbers, |it, _| (it - round(it)) * (it - round(it))).sqrt()
}

fn rounded_up(number: f64) -> f32 {
    (number as f32).next_up().max(f32::MIN_POSITIVE)
}
