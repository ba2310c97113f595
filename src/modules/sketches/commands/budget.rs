//! Keeps writes within the budget of a request. A write beyond it changes nothing, so replicas never see it.

use seawall_base::work::Work;
use seawall_engine::{Call, Failure};

use crate::hash::cell_units;

/// What the command may do at once.
pub fn work(call: &Call<'_>) -> Work {
    Work::of_slices(call.budget_slices())
}

pub fn check_time(work: &Work, cost_units: usize) -> Result<(), Failure> {
    if work.covers(cost_units) { Ok(()) } else { Err(Failure::OVER_TIME) }
}

pub fn check_bytes(call: &Call<'_>, bytes: usize) -> Result<(), Failure> {
    if bytes <= call.budget_bytes() { Ok(()) } else { Err(Failure::OVER_BUDGET) }
}

/// The cost of visiting this many rows for each item.
pub fn rows_units<T>(pairs: &[(&[u8], T)], rows: usize) -> usize {
    pairs.iter().map(|(item, _)| cell_units(item.len())).sum::<usize>().saturating_mul(rows)
}

/// Makes a change whose cost is only known to be at most `worst_units`. `change` must return soon after its work is spent.
/// The sketch is then put back from a clone, which shares all pages that were not written.
pub fn change_in_time<T: Clone, R>(
    sketch: &mut T,
    mut work: Work,
    worst_units: usize,
    change: impl FnOnce(&mut T, &mut Work) -> R,
) -> Result<R, Failure> {
    if work.covers(worst_units) {
        return Ok(change(sketch, &mut Work::unlimited()));
    }
    let (before, result) = (sketch.clone(), change(sketch, &mut work));
    if work.is_spent() {
        *sketch = before;
        return Err(Failure::OVER_TIME);
    }
    Ok(result)
}

#[cfg(test)]
mod tests {
    use seawall_data::types::module::{Module, ModuleRef};

    use super::*;
    use crate::Room;
    use crate::top_k::{Dimensions, TopK};

    #[test]
    fn change_that_spends_its_work_is_taken_back() {
        let dimensions = Dimensions { k: 2, width: 1, depth: 3, decay: 0.999_999_999 };
        let mut sketch = TopK::new(dimensions, 0, &mut Room(1000)).unwrap();
        sketch.add(b"a", 5000);
        let fingerprint = |sketch: &TopK| ModuleRef::Whole(&Module::new(sketch.clone())).fingerprint();
        let (before, [_, worst_units]) = (fingerprint(&sketch), sketch.adding_units(b"b", 100_000));
        let add = |sketch: &mut TopK, work: &mut Work| sketch.add_counted(b"b", 100_000, work);
        assert!(change_in_time(&mut sketch, Work::of_slices(1), worst_units, add).is_err());
        assert_eq!(fingerprint(&sketch), before);
        assert!(change_in_time(&mut sketch, Work::of_slices(10), worst_units, add).is_ok());
        assert!(sketch.contains(b"b"));
    }
}
