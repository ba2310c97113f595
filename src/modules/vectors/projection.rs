//! REDUCE: a matrix that maps vectors to fewer dimensions.

use std::rc::Rc;

use seawall_data::types::module::pages::Page;

/// The matrix is part of the saved set, since the first versions of Redis 8 chose it at random.
#[derive(Clone, Debug)]
pub struct Projection {
    /// For each input, its weights in all outputs. So the outputs are computed side by side, each in Redis's order.
    weights: Rc<[f32]>,
    outputs: usize,
}

impl Projection {
    /// The matrix of a new set: the first rows of a Hadamard matrix, divided by the root of their length.
    pub fn new(inputs: usize, outputs: usize) -> Projection {
        let scale = 1.0 / (inputs as f32).sqrt();
        Projection::of(inputs, outputs, |input, output| match (input & output).count_ones() % 2 {
            0 => scale,
            _ => -scale,
        })
    }

    /// A matrix of little-endian floats, with a row for each output.
    pub fn of_saved(inputs: usize, outputs: usize, saved: &[u8]) -> Projection {
        let floats = saved.as_chunks().0;
        Projection::of(inputs, outputs, |input, output| f32::from_le_bytes(floats[output * inputs + input]))
    }

    fn of(inputs: usize, outputs: usize, weight: impl Fn(usize, usize) -> f32) -> Projection {
        let mut weights: Rc<[f32]> = std::iter::repeat_n(0.0, inputs * outputs).collect();
        for (input, column) in Rc::make_mut(&mut weights).chunks_mut(outputs).enumerate() {
            column.iter_mut().enumerate().for_each(|(output, it)| *it = weight(input, output));
        }
        Projection { weights, outputs }
    }

    /// One row of what [`Projection::of_saved`] reads.
    pub fn saved_row(&self, output: usize) -> Vec<u8> {
        self.weights.chunks(self.outputs).flat_map(|column| column[output].to_le_bytes()).collect()
    }

    pub fn inputs(&self) -> usize {
        self.weights.len() / self.outputs
    }

    pub fn apply(&self, vector: &[f32]) -> Vec<f32> {
        let mut sums = vec![0.0; self.outputs];
        for (component, column) in vector.iter().zip(self.weights.chunks(self.outputs)) {
            sums.iter_mut().zip(column).for_each(|(sum, weight)| *sum += component * weight);
        }
        sums
    }

    pub fn memory_bytes(&self) -> usize {
        self.weights.memory_bytes()
    }

    pub fn unshared_bytes(&self) -> usize {
        self.weights.unshared_bytes()
    }
}
