//! TS.GET and TS.INFO.

use std::task::{Poll, ready};

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;
use seawall_data::types::module::ModuleValue;
use seawall_data::types::size_class;
use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure};

use super::base::{self, CATEGORY, READING};
use super::listing::{LabelList, Shown, begin_row, begin_rows};
use super::slices::{Sliced, Writer};
use super::words::require;
use super::{links, values};
use crate::read::{HiddenCount, dismantle_samples, text_units};
use crate::store::{Chunk, Rule, Series};

/// The work of describing a chunk or a rule.
const ENTRY_UNITS: usize = 50;

pub const GET: Command = Command {
    name: "ts.get",
    arity: -2,
    categories: &[Category::Fast, CATEGORY],
    summary: "Returns the newest sample of a time series.",
    syntax: "key [LATEST]",
    handler: get,
    ..READING
};

pub const INFO: Command = Command {
    name: "ts.info",
    tips: &["dont_cache"],
    summary: "Returns the figures, settings, labels and rules of a time series.",
    complexity: "O(1); with DEBUG O(C) with C the chunks",
    syntax: "key [DEBUG]",
    handler: info,
    ..GET
};

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 3 {
        return Err(Failure::arity("ts.get"));
    }
    let (key, shows_open) = (base::readable(call, 1)?, call.len() == 3);
    let last = base::read(call, &key)?.samples.last();
    require(!shows_open || call.arg_is(2, "LATEST"), "wrong 3rd argument")?;
    let open = if shows_open { links::open_bucket(call, key.bytes) } else { None };
    values::write_sample(&mut call.reply, open.or(last));
    Ok(())
}

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 3 {
        return Err(Failure::arity("ts.info"));
    }
    let (key, shows_chunks) = (base::readable(call, 1)?, call.len() == 3 && call.arg_is(2, "DEBUG"));
    let series = base::read(call, &key)?.clone();
    let (source, rules) = (links::source(call, key.bytes), links::rules(call, key.bytes));
    let (source, debug_key) = (source.map(|(name, _)| name), shows_chunks.then(|| key.bytes.into()));
    let rule_bytes =
        size_of_val(series.rules()) + series.rules().iter().map(Rule::memory_bytes).sum::<usize>();
    let part = Part::Figures(HiddenCount::default());
    call.read_in_slices(Sliced(Info { series, source, rules, rule_bytes, debug_key, part }));
    Ok(())
}

/// The reply of TS.INFO.
#[derive(Debug)]
struct Info {
    series: Series,
    source: Option<Vec<u8>>,
    /// Those of the series's rules that count.
    rules: Vec<Rule>,
    rule_bytes: usize,
    /// The key, with DEBUG.
    debug_key: Option<Box<[u8]>>,
    part: Part,
}

/// The part of the reply that is being written.
#[derive(Debug)]
enum Part {
    Figures(HiddenCount),
    Labels(LabelList),
    /// From this index on.
    Rules(usize),
    /// From this time on.
    Chunks(u64),
    End,
}

impl Writer for Info {
    fn write(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        loop {
            self.part = match &mut self.part {
                Part::Figures(hidden) => {
                    let hidden = ready!(hidden.count(&self.series.samples, self.series.oldest(), work));
                    self.write_head(hidden, reply)
                }
                Part::Labels(labels) => {
                    ready!(labels.write(&Shown::All, work, reply));
                    self.begin_links(reply)
                }
                &mut Part::Rules(index) => self.write_rule(index, work, reply),
                &mut Part::Chunks(since) => self.write_next_chunk(since, reply),
                Part::End => return Poll::Ready(()),
            };
            work.spend(ENTRY_UNITS);
            ready!(work.check());
        }
    }

    fn held_bytes(&self) -> usize {
        2 * self.rule_bytes
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        dismantle_samples(&mut self.series.samples, work)
    }
}

impl Info {
    fn write_head(&self, hidden: (usize, u64), reply: &mut Reply<'_>) -> Part {
        reply.map(if self.debug_key.is_some() { 16 } else { 14 });
        write_figures(reply, &self.series, hidden);
        write_description(reply, &self.series);
        Part::Labels(LabelList::begin(self.series.labels.clone(), &Shown::All, named(reply, "labels")))
    }

    fn begin_links(&self, reply: &mut Reply<'_>) -> Part {
        match &self.source {
            Some(source) => named(reply, "sourceKey").bulk(source),
            None => named(reply, "sourceKey").null(),
        }
        begin_rows(named(reply, "rules"), self.rules.len());
        Part::Rules(0)
    }

    fn write_rule(&self, index: usize, work: &mut Work, reply: &mut Reply<'_>) -> Part {
        let Some(rule) = self.rules.get(index) else { return self.write_tail(reply) };
        begin_row(reply, &rule.destination, 3);
        reply.integer(rule.grid.duration_ms as i64);
        reply.simple(&rule.aggregator().name().to_ascii_uppercase());
        reply.integer(rule.grid.align_ms as i64);
        work.spend_step(text_units(rule.destination.len()));
        Part::Rules(index + 1)
    }

    fn write_tail(&self, reply: &mut Reply<'_>) -> Part {
        named(reply, "ignoreMaxTimeDiff").integer(self.series.settings.ignore_ms as i64);
        named(reply, "ignoreMaxValDiff").double(self.series.settings.ignore_difference);
        let Some(key) = &self.debug_key else { return Part::End };
        named(reply, "keySelfName").bulk(key);
        named(reply, "Chunks").array(self.series.samples.chunk_count());
        Part::Chunks(0)
    }

    /// An empty series has one empty chunk.
    fn write_next_chunk(&self, since: u64, reply: &mut Reply<'_>) -> Part {
        let newest = self.series.samples.newest();
        let chunk = self.series.samples.chunks_since(since).next().map_or(newest, |chunk| chunk);
        write_chunk(reply, chunk);
        if std::ptr::eq(chunk, newest) { Part::End } else { Part::Chunks(chunk.last().time + 1) }
    }
}

fn named<'r, 'a>(reply: &'r mut Reply<'a>, name: &str) -> &'r mut Reply<'a> {
    reply.simple(name);
    reply
}

fn write_figures(reply: &mut Reply<'_>, series: &Series, (hidden, first_time): (usize, u64)) {
    let samples = &series.samples;
    let figures = [
        ("totalSamples", (samples.len() - hidden) as u64),
        ("memoryUsage", (size_class(size_of::<Series>()) + series.memory_bytes()) as u64),
        ("firstTimestamp", first_time),
        ("lastTimestamp", samples.last().map_or(0, |last| last.time)),
        ("retentionTime", series.settings.retention_ms),
        ("chunkCount", samples.chunk_count() as u64),
        ("chunkSize", series.settings.chunk_bytes.into()),
    ];
    figures.into_iter().for_each(|(name, figure)| named(reply, name).integer(figure as i64));
}

fn write_description(reply: &mut Reply<'_>, series: &Series) {
    let is_compressed = series.samples.newest().is_compressed();
    named(reply, "chunkType").simple(if is_compressed { "compressed" } else { "uncompressed" });
    match series.settings.policy {
        Some(policy) => named(reply, "duplicatePolicy").simple(policy.name()),
        None => named(reply, "duplicatePolicy").null(),
    }
}

fn write_chunk(reply: &mut Reply<'_>, chunk: &Chunk) {
    let time = |time: u64| if chunk.is_empty() { -1 } else { time as i64 };
    let each = if chunk.is_empty() { 0.0 } else { chunk.size_bytes() as f32 / chunk.len() as f32 };
    reply.map(5);
    named(reply, "startTimestamp").integer(time(chunk.first().time));
    named(reply, "endTimestamp").integer(time(chunk.last().time));
    named(reply, "samples").integer(chunk.len() as i64);
    named(reply, "size").integer(chunk.size_bytes().into());
    named(reply, "bytesPerSample").double(each.into());
}
