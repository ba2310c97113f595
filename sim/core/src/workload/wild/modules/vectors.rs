//! Vectors, attributes and filters. Each VADD must repeat the settings of its set, so these follow from the key.

use super::template::Draft;
use crate::workload::wild::values::KEYS;

/// The settings of a set: the dimensions of its inputs, and the words of VADD before the vector and after the name.
/// With the least M, a few elements have several levels and compete for links.
const SETTINGS: [(usize, &str, &str); 7] = [
    (2, "", "M 4"),
    (3, "", "NOQUANT M 4"),
    (9, "", "BIN M 4"),
    (6, "REDUCE 3", "Q8 M 4"),
    (17, "", "NOQUANT"),
    (5, "REDUCE 2", "NOQUANT M 5"),
    (33, "", "M 4"),
];
/// Few values, so that many distances are equal.
const COMPONENTS: &[f32] = &[0.0, 1.0, 1.0, -1.0, 0.5, 2.0, -0.3, 0.1, 7.25, 1e-3];
const ELEMENTS: usize = 24;
const ATTRIBUTES: &[&str] = &[r#"{"n":1}"#, r#"{"n":5,"s":"a"}"#, r#"{"s":"b","a":[1,2]}"#, ""];
const FILTERS: &[&str] = &[".n > 1", r#".s == "a" or .n < 2"#, "1 in .a"];

impl Draft<'_> {
    /// False if the placeholder is not one of vector sets.
    pub(super) fn add_of_vectors(&mut self, name: &str) -> bool {
        let key = (self.values.focus + self.distance) % KEYS;
        let (dimensions, before, after) = SETTINGS[(self.values.variant + key) % SETTINGS.len()];
        match name {
            "reduce" => self.add(before),
            "vector" => self.add_vector(dimensions),
            "set" => self.add(after),
            "element" if self.random.percent(40) => self.push("a"),
            "element" => self.add_below(ELEMENTS),
            "attribute" => self.push_one_of(ATTRIBUTES),
            "expression" => self.push_one_of(FILTERS),
            _ => return false,
        }
        true
    }

    fn add_vector(&mut self, dimensions: usize) {
        let vector: Vec<f32> = (0..dimensions).map(|_| *self.random.pick(COMPONENTS)).collect();
        if self.random.percent(60) {
            self.push("FP32");
            return self.push(vector.iter().flat_map(|it| it.to_le_bytes()).collect::<Vec<_>>());
        }
        self.push("VALUES");
        self.push_number(dimensions);
        vector.into_iter().for_each(|component| self.push_number(component));
    }
}
