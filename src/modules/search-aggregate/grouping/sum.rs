//! Sums that are exact and rounded once, so that the order of rows does not matter.

const DIGIT_BITS: u32 = 32;
/// The exponent of the least bit of any double.
const LEAST_EXPONENT: i32 = -1074;

/// A fixed-point number that is wide enough for all doubles. It has only the digits that were touched.
#[derive(Clone, Default, Debug)]
pub struct ExactSum {
    /// The lowest first. Carries wait until the end: an addition is below 2^85, so 2^42 of them fit.
    digits: Vec<i128>,
    first_place: usize,
    /// The sum of infinities and NaNs.
    not_finite: f64,
}

impl ExactSum {
    #[inline]
    pub fn add(&mut self, number: f64) {
        if !number.is_finite() {
            self.not_finite += number;
        } else if number != 0.0 {
            let (exponent, fraction) = ((number.abs().to_bits() >> 52) as u32, number.to_bits() % (1 << 52));
            let (shift, mantissa) =
                if exponent == 0 { (0, fraction) } else { (exponent - 1, fraction | 1 << 52) };
            let magnitude = i128::from(mantissa) << (shift % DIGIT_BITS);
            *self.digit((shift / DIGIT_BITS) as usize) += if number < 0.0 { -magnitude } else { magnitude };
        }
    }

    /// Exact unless the product overflows or underflows.
    pub fn add_product(&mut self, a: f64, b: f64) {
        split_product(a, b).into_iter().for_each(|part| self.add(part));
    }

    pub fn rounded(&self) -> f64 {
        if self.not_finite != 0.0 {
            return self.not_finite;
        }
        self.magnitude(1).or_else(|| self.magnitude(-1).map(|it| -it)).unwrap_or(0.0)
    }

    pub fn heap_bytes(&self) -> usize {
        self.digits.capacity() * size_of::<i128>()
    }

    #[inline]
    fn digit(&mut self, place: usize) -> &mut i128 {
        if self.digits.is_empty() {
            (self.digits, self.first_place) = (vec![0], place);
        } else if place < self.first_place {
            self.digits.splice(..0, std::iter::repeat_n(0, self.first_place - place));
            self.first_place = place;
        } else if place >= self.first_place + self.digits.len() {
            self.digits.resize(place - self.first_place + 1, 0);
        }
        &mut self.digits[place - self.first_place]
    }

    /// The sum times the sign, unless that is negative.
    fn magnitude(&self, sign: i128) -> Option<f64> {
        let (mut carry, mut low) = (0, Vec::with_capacity(self.digits.len()));
        for digit in &self.digits {
            carry += digit * sign;
            low.push(carry as u32);
            carry >>= DIGIT_BITS;
        }
        let mut high = u128::try_from(carry).ok()?;
        while let Some(digit) = low.pop_if(|_| high >> 64 == 0) {
            high = high << DIGIT_BITS | u128::from(digit);
        }
        // The remaining digits can only break a tie, which the lowest bit does as well.
        high |= u128::from(low.iter().any(|digit| *digit != 0));
        let shift = (self.first_place + low.len()) as u32 * DIGIT_BITS;
        Some(libm::scalbn(high as f64, LEAST_EXPONENT + shift as i32))
    }
}

/// The rounded product, and its error.
fn split_product(a: f64, b: f64) -> [f64; 2] {
    [a * b, libm::fma(a, b, -(a * b))]
}

/// What the standard deviation of a sample is computed from.
#[derive(Clone, Default, Debug)]
pub struct Moments {
    count: u64,
    sum: ExactSum,
    squares: ExactSum,
}

impl Moments {
    pub fn add(&mut self, number: f64) {
        self.count += 1;
        self.sum.add(number);
        self.squares.add_product(number, number);
    }

    /// With m near the mean and r = Σx − nm, the squared deviations are Σx² − nm² − 2mr − r²/n. The large terms cancel
    /// exactly.
    pub fn deviation(mut self) -> f64 {
        if self.count < 2 {
            return 0.0;
        }
        let count = self.count as f64;
        let mean = self.sum.rounded() / count;
        self.sum.add_product(-count, mean);
        let rest = self.sum.rounded();
        split_product(mean, mean).into_iter().for_each(|part| self.squares.add_product(-count, part));
        self.squares.add_product(-2.0 * mean, rest);
        self.squares.add_product(-rest, rest / count);
        (self.squares.rounded().abs() / (count - 1.0)).sqrt()
    }

    pub fn heap_bytes(&self) -> usize {
        self.sum.heap_bytes() + self.squares.heap_bytes()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn sum(numbers: impl IntoIterator<Item = f64>) -> f64 {
        let mut sum = ExactSum::default();
        numbers.into_iter().for_each(|it| sum.add(it));
        sum.rounded()
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn sum_equals_that_of_wide_integers(parts in prop::collection::vec((any::<i32>(), 0..88u32), 0..30)) {
            let integers = parts.iter().map(|(digits, shift)| i128::from(*digits) << shift);
            prop_assert_eq!(sum(integers.clone().map(|it| it as f64)), integers.sum::<i128>() as f64);
        }

        #[test]
        fn numbers_that_cancel_leave_no_error(a: f64, b: f64, other: f64) {
            prop_assert_eq!(sum([other, f64::MAX, a, f64::MAX, -other, b, f64::MIN, f64::MIN]), a + b);
        }

        #[test]
        fn deviation_does_not_depend_on_an_offset(offset in 0..1u64 << 52, step in 0..4u64) {
            let mut moments = Moments::default();
            (0..3).for_each(|at| moments.add((offset + at * step) as f64));
            prop_assert_eq!(moments.deviation(), step as f64);
        }
    }
}
