//! Documents, and paths that find something in them.
//!
//! In each object `n` is a number, `s` a string, `b` a boolean, `a` an array and `o` an object.

use seawall_differential::random::Random;

use super::template::Draft;
use crate::workload::wild::values::long_tailed;

const DEPTH_MAX: usize = 2;
const NUMBERS: &[&str] = &["0", "1", "1", "2", "-7", "0.5", "0.1", "300", "1e17", "9223372036854775807"];
const STRINGS: &[&str] =
    &[r#""a""#, r#""b""#, r#""""#, r#""h\u00e9\n""#, r#""a text that is longer than most""#];
/// Paths of objects, without the name that follows. Those without `$` are legacy paths.
const PARENTS: &[&str] = &[
    "$",
    "$",
    "$",
    "$",
    "$.o",
    "$.",
    "$.",
    "$.*",
    "$['o','x']",
    "$[?(@.n>0)]",
    "$..[?@.b==true]",
    "",
    ".o",
    ".",
];
const PATHS: &[&str] = &[
    "$",
    ".",
    "$.*",
    "$..*",
    "$.x",
    "$.a[0]",
    "$.a[-1]",
    "$.a[1:3]",
    "$.a[0,0,2]",
    "$.a[?@>1]",
    r#"$["q\"'"]"#,
];

impl Draft<'_> {
    /// False if the placeholder is not one of JSON.
    pub(super) fn add_of_json(&mut self, name: &str) -> bool {
        match name {
            "document" => self.add_json(object),
            "json" => self.add_json(value),
            "string" => self.push_one_of(STRINGS),
            "path" if self.random.percent(50) => self.push_one_of(PATHS),
            "path" => self.add("@.n|@.s|@.b|@.a|@.o|@.x"),
            _ if name.starts_with('.') => self.add_path(name),
            _ => return false,
        }
        true
    }

    fn add_json(&mut self, make: fn(usize, &mut Random) -> String) {
        let mut texts = std::iter::repeat_with(|| make(0, self.random));
        self.words.extend(texts.find(|text| text.len() <= self.values.value_bytes_max).map(Vec::from));
    }

    fn add_path(&mut self, member: &str) {
        let parent = *self.random.pick(PARENTS);
        self.push([parent, member].concat());
    }
}

fn object(depth: usize, random: &mut Random) -> String {
    let (n, s, b) = (random.pick(NUMBERS), random.pick(STRINGS), random.percent(50));
    let mut text = format!(r#"{{"n":{n},"s":{s},"b":{b},"a":{}"#, array(depth + 1, random));
    if depth < DEPTH_MAX && random.percent(70) {
        text += &format!(r#","o":{}"#, object(depth + 1, random));
    }
    if random.percent(20) {
        text += &format!(r#","{}":null"#, random.pick(&["x", r#"q\"'"#]));
    }
    text + "}"
}

fn array(depth: usize, random: &mut Random) -> String {
    let (len, has_numbers) = (long_tailed(12, random), random.percent(40));
    let element = |_| if has_numbers { (*random.pick(&NUMBERS[..8])).into() } else { value(depth, random) };
    format!("[{}]", (0..len).map(element).collect::<Vec<_>>().join(","))
}

fn value(depth: usize, random: &mut Random) -> String {
    match random.below(10) {
        0 if depth < DEPTH_MAX => object(DEPTH_MAX, random),
        1 if depth < DEPTH_MAX => array(depth + 1, random),
        2 => (*random.pick(&["null", "true", "{}", "[]"])).into(),
        3..6 => (*random.pick(STRINGS)).into(),
        _ => (*random.pick(NUMBERS)).into(),
    }
}
