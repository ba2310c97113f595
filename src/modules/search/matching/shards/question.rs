//! What a shard is asked. The query travels as text, so a shard checks it as it checks a client's.
//!
//! The first release reads a question up to its statistics, and ignores the rest. What was added since stands in an
//! appendix there. A shard that finds none answers in the forms of that release.

use std::rc::Rc;

use seawall_search_index::{Scorer, Statistics};
use seawall_search_query::error::Error;
use seawall_search_query::language::Language;
use seawall_search_query::parse;
use seawall_search_query::query::Proximity;
use seawall_search_query::schema::{Definition, TextFields};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::records::{add_statistics, write_statistics};
use crate::arguments::ARGUMENTS_MAX;
use crate::matching::options::{FILTERS_MAX, Filter, QueryOptions};
use crate::matching::selection::{Detail, Order, Selection, Wanted};
use crate::wire::{Reader, Writer};

pub const COMMAND_NAME: &str = "ft._shardquery";
/// Of the question and its answer.
const FORMAT_VERSION: u64 = 1;
/// A later version only appends to it, so any will do.
const APPENDIX_VERSION: u64 = 1;

#[derive(Debug)]
pub struct Question {
    /// As the client has asked it.
    pub selection: Selection,
    /// Those of all shards, in the second round.
    pub statistics: Option<Rc<Statistics>>,
    pub is_for_statistics: bool,
    /// Whether the asked node reads stored numbers and lists.
    pub has_appendix: bool,
}

impl Question {
    pub fn request(&self, definition: &Definition) -> Vec<Vec<u8>> {
        let mut out = Writer::default();
        out.number(FORMAT_VERSION);
        out.number(digest(definition));
        out.flags([self.is_for_statistics]);
        write_selection(&mut out, &self.selection);
        out.list(self.statistics.as_deref(), write_statistics);
        write_appendix(&mut out, &self.selection);
        vec![COMMAND_NAME.into(), definition.name.clone(), out.0]
    }

    /// Reads the last argument of a request.
    pub fn decode(bytes: &[u8], definition: &Definition) -> Result<Question, Error> {
        const MALFORMED: &str = "ERR A shard does not understand the query of another";
        let input = &mut Reader(bytes);
        input.number().filter(|it| *it == FORMAT_VERSION).ok_or(MALFORMED)?;
        if input.number().ok_or(MALFORMED)? != digest(definition) {
            return Err("TRYAGAIN Shards have different definitions of the index".into());
        }
        Ok(Question::read(input).ok_or(MALFORMED)?)
    }

    fn read(input: &mut Reader<'_>) -> Option<Question> {
        let ([is_for_statistics], mut selection) = (input.flags()?, read_selection(input)?);
        let mut sum = Statistics::default();
        let statistics = input.optional(|it| add_statistics(it, &mut sum))?.map(|()| Rc::new(sum));
        let has_appendix = !input.0.is_empty();
        if has_appendix {
            read_appendix(input, &mut selection)?;
        }
        Some(Question { selection, statistics, is_for_statistics, has_appendix })
    }
}

fn write_appendix(out: &mut Writer, selection: &Selection) {
    out.number(APPENDIX_VERSION);
    out.flags([selection.explains, selection.profile.is_some(), selection.profile == Some(Detail::Limited)]);
    selection.fields.iter().for_each(|it| out.flags([it.is_items]));
}

fn read_appendix(input: &mut Reader<'_>, selection: &mut Selection) -> Option<()> {
    input.number()?;
    let [explains, is_profiled, is_limited] = input.flags()?;
    selection.explains = explains && selection.wants_scores;
    selection.profile = is_profiled.then_some(if is_limited { Detail::Limited } else { Detail::Full });
    selection.fields.iter_mut().try_for_each(|it| input.flags().map(|[is_items]| it.is_items = is_items))
}

/// Of the keys and fields that an index covers, and of its rules for words.
fn digest(definition: &Definition) -> u64 {
    let names = definition.fields.iter().flat_map(|it| [&it.name, &it.identifier]);
    let all = names.chain(&definition.rule.prefixes).chain(&definition.rule.filter);
    all.fold(definition.rule.key_type as u64 + 2 * definition.index_rules().number() as u64, |sum, name| {
        xxh3_64_with_seed(name, sum)
    })
}

fn write_selection(out: &mut Writer, selection: &Selection) {
    let Selection { text, options, wants_scores, order, skip, most, fields, whole, explains: _, profile: _ } =
        selection;
    out.flags([*wants_scores, *whole]);
    out.bytes(text);
    write_options(out, options);
    write_order(out, order);
    out.count(*skip);
    out.count(*most);
    out.list(fields, |out, Wanted { name, is_column_enough, is_array, is_items: _ }| {
        out.flags([*is_column_enough, *is_array]);
        out.bytes(name);
    });
}

fn read_selection(input: &mut Reader<'_>) -> Option<Selection> {
    let ([wants_scores, whole], text) = (input.flags()?, input.owned()?);
    let (options, order, skip, most) =
        (read_options(input)?, read_order(input)?, input.count()?, input.count()?);
    let fields = input.list(ARGUMENTS_MAX, |input| {
        let [is_column_enough, is_array] = input.flags()?;
        Some(Wanted { name: input.owned()?, is_column_enough, is_array, is_items: false })
    })?;
    Some(Selection {
        text,
        options,
        wants_scores,
        order,
        skip,
        most,
        fields,
        whole,
        explains: false,
        profile: None,
    })
}

fn write_order(out: &mut Writer, order: &Order) {
    match order {
        Order::Score => out.number(0),
        Order::Key => out.number(1),
        Order::Any => out.number(2),
        Order::By { name, is_ascending } => {
            out.number(if *is_ascending { 3 } else { 4 });
            out.bytes(name);
        }
    }
}

fn read_order(input: &mut Reader<'_>) -> Option<Order> {
    match input.number()? {
        0 => Some(Order::Score),
        1 => Some(Order::Key),
        2 => Some(Order::Any),
        by @ (3 | 4) => Some(Order::By { name: input.owned()?, is_ascending: by == 3 }),
        _ => None,
    }
}

/// Only the asked node watches the timeout.
fn write_options(out: &mut Writer, options: &QueryOptions) {
    let QueryOptions { parsing, scorer, scores_tags, timeout_ms: _, in_keys, filters } = options;
    let words = |out: &mut Writer, all: &Vec<Vec<u8>>| out.list(all, |out, word| out.bytes(word));
    out.flags([*scores_tags]);
    write_parsing(out, parsing);
    out.bytes(scorer.name().as_bytes());
    out.list(
        if let Scorer::Bm25StdTanh(factor) = scorer { Some(u64::from(*factor)) } else { None },
        Writer::number,
    );
    out.list(in_keys, words);
    out.list(filters.iter().map(|it| &it.0), words);
}

fn read_options(input: &mut Reader<'_>) -> Option<QueryOptions> {
    let ([scores_tags], parsing, scorer) =
        (input.flags()?, read_parsing(input)?, Scorer::named(input.bytes()?)?);
    let scorer = input.optional(Reader::count)?.map_or(scorer, Scorer::Bm25StdTanh);
    let in_keys = input.optional(|it| it.list(ARGUMENTS_MAX, Reader::owned))?;
    let filters = input.list(FILTERS_MAX, |it| it.list(5, Reader::owned).map(Filter))?;
    Some(QueryOptions { parsing, scorer, scores_tags, timeout_ms: 0, in_keys, filters })
}

fn write_parsing(out: &mut Writer, options: &parse::Options) {
    let parse::Options {
        dialect,
        params,
        verbatim,
        no_stop_words,
        language,
        in_fields,
        proximity,
        min_prefix,
    } = options;
    out.flags([*verbatim, *no_stop_words, proximity.in_order]);
    out.number((*dialect).into());
    out.list(params, |out, (name, value)| [name, value].into_iter().for_each(|it| out.bytes(it)));
    out.list(language.map(Language::number), Writer::number);
    out.list(in_fields, |out, fields| out.bytes(&fields.to_le_bytes()));
    out.list(proximity.slop.map(u64::from), Writer::number);
    out.count(*min_prefix);
}

fn read_parsing(input: &mut Reader<'_>) -> Option<parse::Options> {
    let [verbatim, no_stop_words, in_order] = input.flags()?;
    Some(parse::Options {
        dialect: input.count().filter(|it| (1..=4).contains(it))?,
        params: input.list(ARGUMENTS_MAX, |it| Some((it.owned()?, it.owned()?)))?,
        verbatim,
        no_stop_words,
        language: input.optional(|it| Language::numbered(it.number()?))?,
        in_fields: input.optional(|it| it.bytes()?.try_into().ok().map(TextFields::from_le_bytes))?,
        proximity: Proximity { slop: input.optional(Reader::count)?, in_order },
        min_prefix: input.count()?,
    })
}
