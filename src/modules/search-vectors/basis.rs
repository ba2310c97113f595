//! The few directions in which the vectors of a field are longest.
//!
//! A common offset or a dominant dimension would use up the range of a byte. So a code keeps the components along these
//! axes as floats, and only the remainder as bytes. The axes are orthonormal, so distances and dot products are the sums
//! of those of both parts. Axes that fit the data badly cost nothing: a remainder is never longer than its vector.

use crate::exact::dot;

pub const AXES: usize = 3;
/// Of the power iteration. A direction that matters dominates so clearly that few suffice.
const ITERATIONS: usize = 2;

/// Up to [`AXES`] orthonormal vectors.
#[derive(Default, Debug)]
pub struct Basis {
    axes: Vec<Vec<f64>>,
}

impl Basis {
    /// How many vectors [`Basis::of_sample`] should get.
    pub fn sample_len(dimensions: usize) -> usize {
        ((1 << 17) / dimensions.max(1)).clamp(4, 32)
    }

    /// About the first singular vectors of a sample.
    pub fn of_sample(mut sample: Vec<Vec<f64>>) -> Basis {
        let mut basis = Basis::default();
        while let Some(mut axis) = (basis.axes.len() < AXES).then(|| main_direction(&sample)).flatten() {
            basis.split(&mut axis);
            let Some(axis) = normalized(axis).filter(|axis| basis.accepts(axis)) else { break };
            for vector in &mut sample {
                take_component(vector, &axis);
            }
            basis.axes.push(axis);
        }
        basis
    }

    /// `None` unless the axes are orthonormal.
    pub fn of_axes(mut axes: impl Iterator<Item = Vec<f64>>) -> Option<Basis> {
        let mut basis = Basis::default();
        axes.try_for_each(|axis| basis.accepts(&axis).then(|| basis.axes.push(axis)))?;
        Some(basis)
    }

    fn accepts(&self, axis: &[f64]) -> bool {
        let mut deviations = self.axes.iter().map(|other| dot(axis, other)).chain([dot(axis, axis) - 1.0]);
        self.axes.len() < AXES && deviations.all(|it| it.abs() < 1e-12)
    }

    pub fn axes(&self) -> &[Vec<f64>] {
        &self.axes
    }

    /// Returns the components along the axes, and leaves the remainder.
    pub fn split(&self, vector: &mut [f64]) -> [f64; AXES] {
        std::array::from_fn(|at| self.axes.get(at).map_or(0.0, |axis| take_component(vector, axis)))
    }

    pub fn memory_bytes(&self) -> usize {
        self.axes.iter().map(|axis| size_of_val(&**axis)).sum()
    }
}

fn main_direction(sample: &[Vec<f64>]) -> Option<Vec<f64>> {
    let (_, longest) = sample.iter().map(|it| (dot(it, it), it)).max_by(|a, b| a.0.total_cmp(&b.0))?;
    (0..ITERATIONS).try_fold(longest.clone(), |direction, _| {
        let mut next = vec![0.0; direction.len()];
        sample.iter().for_each(|vector| add_multiple(&mut next, dot(vector, &direction), vector));
        normalized(next)
    })
}

fn take_component(vector: &mut [f64], axis: &[f64]) -> f64 {
    let component = dot(vector, axis);
    add_multiple(vector, -component, axis);
    component
}

fn add_multiple(sum: &mut [f64], factor: f64, vector: &[f64]) {
    sum.iter_mut().zip(vector).for_each(|(sum, it)| *sum += factor * it);
}

fn normalized(mut vector: Vec<f64>) -> Option<Vec<f64>> {
    let factor = Some(1.0 / dot(&vector, &vector).sqrt()).filter(|it| it.is_normal())?;
    vector.iter_mut().for_each(|it| *it *= factor);
    Some(vector)
}
