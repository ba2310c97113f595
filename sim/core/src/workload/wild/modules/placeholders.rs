//! What the `@name` in a template stands for.

use super::template::Draft;
use crate::workload::wild::values::KEYS;

/// The samples of a round lie within this time before the present, so that `*` is later than all of them.
const SAMPLES_MS: i64 = 300;

/// Placeholders that are templates themselves.
const PARTS: &[(&str, &str)] = &[
    ("number", "0|1|1|2|3|1.5|-1|0.1|-2.25|1e3|1e-7|1e17|@small|@small"),
    ("fraction", "0|0.01|0.5|0.9|1"),
    ("item", "a|b|@small|@small|@text"),
    // JSON
    ("factor", "2|-3|0.5|1.5|10|0|1e308|9223372036854775807"),
    ("position", "0|0|1|2|-1|-2|5"),
    // Time series
    ("sample", "@number|@number|@number|@number|@number|@number|@number|nan"),
    ("time", "@next|@next|@next|@next|@past|*"),
    ("policy", "BLOCK|FIRST|LAST|LAST|MIN|MAX|SUM"),
    (
        "series",
        "[RETENTION 0|100|250|5000] [CHUNK_SIZE 48|64|128] [DUPLICATE_POLICY @policy] [IGNORE 0|5|20 0|1.5]",
    ),
    ("new-series", "@series [ENCODING COMPRESSED|UNCOMPRESSED]"),
    ("labels", "LABELS site a|a|b [unit|room 1|2]"),
    ("filter", "site=a|site=a|site=(a,b)|site=b [unit!=1|room=|unit!=]"),
    (
        "aggregator",
        "min|max|sum|avg|count|first|last|range|std.p|std.s|var.p|var.s|twa|twa|countnan|countall",
    ),
    ("range", "-|@past +|@now [LATEST] [FILTER_BY_VALUE 0 100] [COUNT 1|5|100]"),
    // Only a range with ends of its own keeps the number of empty buckets small.
    ("filled", "@past @now [ALIGN -|+|3] AGGREGATION @aggregator|min,max 7|50 [BUCKETTIMESTAMP -|+|~] EMPTY"),
    ("buckets", "@range [AGGREGATION @aggregator 7|50|1000]"),
    // Arrays
    ("index", "0|1|2|3|7|@small|@small|4095|4096|70000|1099511627776"),
    ("span", "0|0|2|250 1|5|40|300"),
    ("wide-span", "0|0|3|4096 2|300|5000|1099511627776"),
    // Bitmaps. A value may be a string, so most offsets are low.
    ("bit", "0|7|@small|@small|@small|@small|@small|@small|4000|65500"),
    // Path hashes
    ("route", "a|a|ab|abc|b|1|@small|@small|@text"),
];

impl Draft<'_> {
    pub(super) fn add_placeholder(&mut self, name: &str) {
        match name {
            "key" => self.add_key(0),
            "second" => self.add_key(1),
            "other" => self.add_other_key(),
            "text" => self.words.push(self.values.text(self.random)),
            "small" => self.add_below(200),
            "next" | "past" | "now" => self.add_time(name),
            "header" | "layer" => self.add_chunk(name == "layer"),
            "valkey-filter" => self.add_valkey_filter(),
            _ if self.add_of_json(name) || self.add_of_vectors(name) => {}
            _ => match PARTS.iter().find(|part| part.0 == name) {
                Some(part) => self.add(part.1),
                None => assert!(self.add_of_search(name), "no placeholder is named {name}"),
            },
        }
    }

    /// Now and then it is a key of another type.
    fn add_key(&mut self, further: usize) {
        let kind =
            if self.random.percent(1) { *self.random.pick(&self.values.kinds) } else { self.values.kind };
        self.push(self.values.key_of(kind, self.distance + further));
    }

    fn add_other_key(&mut self) {
        let further = 1 + self.random.below(KEYS - 1);
        self.add_key(further);
    }

    pub(super) fn add_below(&mut self, limit: usize) {
        let number = self.random.below(limit);
        self.push_number(number);
    }

    /// The `next` time is at least that of the round's samples so far.
    fn add_time(&mut self, name: &str) {
        let newest_ms = &mut self.values.module.newest_ms;
        let after_ms = match name {
            "next" => {
                *newest_ms = (*newest_ms + self.random.below(20) as i64).min(SAMPLES_MS);
                *newest_ms
            }
            "past" => self.random.below(*newest_ms as usize + 1) as i64,
            _ => SAMPLES_MS,
        };
        self.push_number(self.values.now_ms - SAMPLES_MS + after_ms);
    }

    fn add_chunk(&mut self, is_layer: bool) {
        match self.values.module.chunks[usize::from(is_layer)].clone() {
            chunk if chunk.is_empty() => self.add("9 12345678"),
            chunk => self.words.extend(chunk),
        }
    }

    /// The argument of BF.LOAD: a filter that doubles, with one layer of 64 random bits, 3 hashes and 4 of 6 items.
    fn add_valkey_filter(&mut self) {
        let [one, bytes, items, capacity] = [1, 8, 4, 6].map(u64::to_le_bytes);
        let [error_rate, tightening] = [0.1, 0.5].map(f64::to_le_bytes);
        let head = [&[1][..], &2_u32.to_le_bytes(), &error_rate, &tightening, &[1], &one].concat();
        let bitmap =
            [&[1][..], &bytes, &3_u32.to_le_bytes(), &[7; 32], &self.random.word().to_le_bytes()].concat();
        self.push([&head[..], &(bitmap.len() as u64).to_le_bytes(), &bitmap, &items, &capacity].concat());
    }
}
