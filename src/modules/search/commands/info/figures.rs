//! The figures in FT.INFO. Those that stand for nothing here are 0, since clients expect their names.

use seawall_base::protocol::client::Value;
use seawall_base::text::parse_f64;
use seawall_engine::state::{Answer, Data};
use seawall_search_index::Figures;

use super::definition::names;
use super::tree::Tree::{self, Array, Bulk, Double, Integer, Map};
use super::tree::{Pairs, name};
use crate::cursors::Cursors;
use crate::index::{Failed, Handle, Index};

const MEGABYTE: f64 = (1 << 20) as f64;
const ERRORS: &str = "Index Errors";
const BACKFILL: &str = "background indexing status";
const FIELDS: &str = "field statistics";
const FAILURES: [&str; 3] = ["indexing failures", "last indexing error", "last indexing error key"];
const COLLECTOR: [&str; 7] = [
    "bytes_collected",
    "total_ms_run",
    "total_cycles",
    "average_cycle_time_ms",
    "last_run_time_ms",
    "gc_numeric_trees_missed",
    "gc_blocks_denied",
];

/// An index, with what the other shards have answered to FT.INFO.
pub struct Totals<'a> {
    pub index: &'a Index,
    /// False on a replica whose primary is among those shards.
    pub has_own_part: bool,
    pub shards: &'a [Answer],
}

/// The value of a key in a map of RESP2.
fn find<'a>(map: &'a Value, key: &str) -> Option<&'a Value> {
    map.as_values()?
        .as_chunks()
        .0
        .iter()
        .find(|[it, _]| it.as_bytes() == Some(key.as_bytes()))
        .map(|it| &it[1])
}

fn failed_in(map: &Value) -> Option<Failed> {
    let [count, error, key] = FAILURES.map(|key| find(find(map, ERRORS)?, key));
    let last = (String::from_utf8_lossy(error?.as_bytes()?).into(), key?.as_bytes()?.into());
    Some(Failed { count: count?.as_integer()?.try_into().ok().filter(|it| *it > 0)?, last: Some(last) })
}

pub fn cursors(cursors: &Cursors, index: &Handle, data: Data<'_>) -> Tree {
    Map(vec![
        ("global_idle", Integer(cursors.idle_count())),
        ("global_total", Integer(cursors.len())),
        ("index_capacity", Integer(data.config().search().index_cursor_limit())),
        ("index_total", Integer(cursors.count_of(index))),
    ])
}

impl Totals<'_> {
    pub fn pairs(&self, data: Data<'_>, cursors: Tree) -> Pairs {
        let (figures, stop_words) = (self.index.store.figures(), &self.index.definition().stop_words);
        let mut pairs = [self.sizes(&figures), self.means(&figures), self.progress(data)].concat();
        let collector = COLLECTOR
            .map(|key| (key, Double(if key == "total_cycles" { figures.merges as f64 } else { 0.0 })));
        pairs.extend([("gc_stats", Map(collector.into())), ("cursor_stats", cursors)]);
        pairs.extend(
            stop_words.iter().map(|it| ("stopwords_list", Array(it.iter().cloned().map(Bulk).collect()))),
        );
        let dialects = ["dialect_1", "dialect_2", "dialect_3", "dialect_4"].map(|key| (key, Integer(0)));
        pairs.push(("dialect_stats", Map(dialects.into())));
        pairs.extend([
            (ERRORS, self.with_pause(self.errors(Some(&self.index.failures.all), |it| Some(it)))),
            (FIELDS, self.fields()),
        ]);
        pairs
    }

    fn of_all(&self, key: &str, own: f64) -> impl Iterator<Item = f64> {
        let number = |it: &Value| it.as_integer().map(|it| it as f64).or_else(|| parse_f64(it.as_bytes()?));
        let others = self.shards.iter().filter_map(move |it| number(find(&it.reply, key)?));
        others.chain(self.has_own_part.then_some(own))
    }

    fn count(&self, key: &'static str, own: usize) -> (&'static str, Tree) {
        (key, Integer(self.of_all(key, own as f64).sum::<f64>() as usize))
    }

    fn size(&self, key: &'static str, own_bytes: usize) -> (&'static str, Tree) {
        (key, Double(self.of_all(key, own_bytes as f64 / MEGABYTE).sum()))
    }

    fn sizes(&self, figures: &Figures) -> Pairs {
        vec![
            self.count("num_docs", self.index.store.len()),
            self.count("max_doc_id", figures.rows),
            self.count("num_terms", figures.terms),
            self.count("num_records", figures.postings),
            self.size("inverted_sz_mb", figures.text_bytes),
            self.size("vector_index_sz_mb", self.index.vector_bytes()),
            self.count("total_inverted_index_blocks", figures.segments),
            self.size("offset_vectors_sz_mb", figures.position_bytes),
            self.size("doc_table_size_mb", figures.document_bytes),
            self.size("sortable_values_size_mb", figures.column_bytes),
            self.size("key_table_size_mb", figures.key_table_bytes),
            self.size("tag_overhead_sz_mb", figures.tag_bytes),
            self.size("text_overhead_sz_mb", 0),
            self.size("total_index_memory_sz_mb", self.index.memory_bytes()),
            self.size("geoshapes_sz_mb", 0),
        ]
    }

    /// Of this node.
    fn means(&self, figures: &Figures) -> Pairs {
        let mean = |sum: usize, count: usize| Double(sum as f64 / count.max(1) as f64);
        vec![
            ("records_per_doc_avg", mean(figures.postings, figures.rows)),
            ("bytes_per_record_avg", mean(figures.text_bytes + figures.tag_bytes, figures.postings)),
            ("offsets_per_term_avg", Double(0.0)),
            ("offset_bits_per_record_avg", mean(8 * figures.position_bytes, figures.postings)),
        ]
    }

    fn progress(&self, data: Data<'_>) -> Pairs {
        let share = self.of_all("percent_indexed", self.index.indexed_share(data)).fold(1.0, f64::min);
        vec![
            self.count("hash_indexing_failures", self.index.failures.all.count as usize),
            ("total_indexing_time", Double(0.0)),
            ("indexing", Integer((share < 1.0).into())),
            ("percent_indexed", Double(share)),
            ("number_of_uses", Integer(self.index.uses as usize)),
            ("cleaning", Integer(0)),
        ]
    }

    /// Adds the field by which Redis 8 tells that a backfill has ended for memory.
    fn with_pause(&self, mut errors: Tree) -> Tree {
        let is_told = |shard: &Answer| find(&shard.reply, ERRORS).and_then(|it| find(it, BACKFILL)).is_some();
        if let Map(pairs) = &mut errors
            && (self.has_own_part && self.index.lacks_memory() || self.shards.iter().any(is_told))
        {
            pairs.push((BACKFILL, name("OOM failure")));
        }
        errors
    }

    /// `part` finds the map that has the errors in a shard's reply.
    fn errors(&self, own: Option<&Failed>, part: impl Fn(&Value) -> Option<&Value>) -> Tree {
        let others = self.shards.iter().filter_map(|it| failed_in(part(&it.reply)?));
        let all = Vec::from_iter(own.filter(|_| self.has_own_part).cloned().into_iter().chain(others));
        let count = all.iter().map(|it| it.count).fold(0, u64::saturating_add);
        let (error, key) = all.into_iter().find_map(|it| it.last).unwrap_or(("N/A".into(), "N/A".into()));
        Map(FAILURES.into_iter().zip([Integer(count as usize), name(error), Bulk(key)]).collect())
    }

    fn fields(&self) -> Tree {
        let errors = |id: usize| {
            self.errors(self.index.failures.by_field.get(&id), |it| find(it, FIELDS)?.as_values()?.get(id))
        };
        let fields = self.index.definition().fields.iter().enumerate();
        Array(fields.map(|(id, field)| Map([names(field), vec![(ERRORS, errors(id))]].concat())).collect())
    }
}
