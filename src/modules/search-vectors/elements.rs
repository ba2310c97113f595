//! The six types of elements, from and to numbers.

use half::{bf16, f16};
use seawall_search_query::schema::Element;

/// Appends a number of a JSON array. False if an integer type cannot hold it. A float that is too large becomes infinite.
pub fn append(element: Element, number: f64, out: &mut Vec<u8>) -> bool {
    match element {
        Element::Float64 => out.extend(number.to_le_bytes()),
        Element::Float32 => out.extend((number as f32).to_le_bytes()),
        Element::Float16 => out.extend(f16::from_f32_const(number as f32).to_le_bytes()),
        Element::BFloat16 => out.extend(bf16::from_f32_const(number as f32).to_le_bytes()),
        Element::Int8 if f64::from(number as i8) == number => out.push((number as i8).cast_unsigned()),
        Element::Uint8 if f64::from(number as u8) == number => out.push(number as u8),
        Element::Int8 | Element::Uint8 => return false,
    }
    true
}

/// The elements of a vector. Nothing is rounded.
pub(crate) fn numbers(element: Element, vector: &[u8]) -> Vec<f64> {
    match element {
        Element::Float64 => each(vector, f64::from_le_bytes),
        Element::Float32 => each(vector, f32::from_le_bytes),
        Element::Float16 => each(vector, |it| f16::from_le_bytes(it).to_f32()),
        Element::BFloat16 => each(vector, |it| bf16::from_le_bytes(it).to_f32()),
        Element::Int8 => each(vector, i8::from_le_bytes),
        Element::Uint8 => each(vector, u8::from_le_bytes),
    }
}

fn each<const N: usize, T: Into<f64>>(vector: &[u8], read: impl Fn([u8; N]) -> T) -> Vec<f64> {
    vector.as_chunks().0.iter().map(|it| read(*it).into()).collect()
}
