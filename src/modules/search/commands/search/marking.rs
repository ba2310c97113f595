//! HIGHLIGHT and SUMMARIZE: which fields get them.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_search_aggregate::Value;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::highlight::{Highlighter, Summary, Tags};
use seawall_search_query::language::Language;
use seawall_search_query::query::Query;
use seawall_search_query::schema::{Definition, FieldId, Kind};
use seawall_search_query::work::Work;

use crate::arguments::Arguments;

/// The longest tag or separator. Each may be repeated for every word of a text.
const MARK_BYTES_MAX: usize = 256;

#[derive(Default, Debug)]
pub struct Marks {
    tags: BTreeMap<FieldId, Rc<Tags>>,
    summaries: BTreeMap<FieldId, Rc<Summary>>,
}

impl Marks {
    pub fn read_highlight(&mut self, rest: &mut Arguments<'_>, definition: &Definition) -> Result<(), Error> {
        let fields = marked_fields(rest, definition)?;
        let tags = Rc::new(tags(rest).ok_or("Bad arguments for HIGHLIGHT")?);
        self.tags.extend(fields.into_iter().map(|id| (id, tags.clone())));
        Ok(())
    }

    pub fn read_summarize(&mut self, rest: &mut Arguments<'_>, definition: &Definition) -> Result<(), Error> {
        let fields = marked_fields(rest, definition)?;
        let summary = Rc::new(summary(rest).ok_or("Bad arguments for SUMMARIZE")?);
        self.summaries.extend(fields.into_iter().map(|id| (id, summary.clone())));
        Ok(())
    }
}

fn marked_fields(rest: &mut Arguments<'_>, definition: &Definition) -> Result<Vec<FieldId>, Error> {
    if definition.options.no_offsets || definition.options.no_highlights {
        return Err("Cannot use highlight/summarize because NOOFSETS was specified at index level".into());
    }
    let names = if rest.accept("FIELDS") { rest.list("FIELDS")? } else { &[] };
    let named = |name: &&[u8]| {
        definition.field(name).map(|it| it.0).ok_or_else(|| format!("No such property `{}`", shown(name)))
    };
    let mut all: Vec<_> = if names.is_empty() {
        (0..definition.fields.len()).collect()
    } else {
        names.iter().map(named).collect::<Result<_, _>>()?
    };
    all.retain(|id| matches!(definition.fields[*id].kind, Kind::Text(_)));
    Ok(all)
}

fn mark(rest: &mut Arguments<'_>) -> Option<Vec<u8>> {
    rest.next().filter(|it| it.len() <= MARK_BYTES_MAX).map(<[u8]>::to_vec)
}

fn tags(rest: &mut Arguments<'_>) -> Option<Tags> {
    Some(if rest.accept("TAGS") { Tags { open: mark(rest)?, close: mark(rest)? } } else { Tags::default() })
}

fn summary(rest: &mut Arguments<'_>) -> Option<Summary> {
    let mut summary = Summary::default();
    loop {
        if rest.accept("FRAGS") {
            summary.fragments = rest.unsigned("FRAGS").ok()?;
        } else if rest.accept("LEN") {
            summary.words = rest.unsigned("LEN").ok()?;
        } else if rest.accept("SEPARATOR") {
            summary.separator = mark(rest)?;
        } else {
            return Some(summary);
        }
    }
}

#[derive(Debug)]
pub struct Marker {
    marks: Marks,
    highlighter: Highlighter,
    definition: Rc<Definition>,
}

impl Marker {
    /// `None` if no field is marked.
    pub fn new(marks: Marks, query: &Query, definition: &Rc<Definition>) -> Option<Box<Marker>> {
        let is_needed = !marks.tags.is_empty() || !marks.summaries.is_empty();
        is_needed.then(|| {
            Box::new(Marker { marks, highlighter: Highlighter::new(query), definition: definition.clone() })
        })
    }

    /// `None` if the field stays as it is.
    pub fn apply(
        &mut self,
        name: &[u8],
        value: &Value,
        language: Option<Language>,
        work: &mut Work,
    ) -> Option<Vec<u8>> {
        let Value::Text(text) = value else { return None };
        let (fields, Marks { tags, summaries }) = (&self.definition.fields, &self.marks);
        let id = tags
            .keys()
            .chain(summaries.keys())
            .find(|id| fields[**id].name == name || fields[**id].identifier == name)?;
        let (tags, summary) = (tags.get(id).map(Rc::as_ref), summaries.get(id).map(Rc::as_ref));
        let language = language.unwrap_or(self.definition.rule.language);
        Some(self.highlighter.apply(&self.definition, language, *id, text, tags, summary, work))
    }
}
