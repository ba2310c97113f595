//! What FT.SEARCH loads for a hit, and how it writes that.

use std::rc::Rc;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_search_aggregate::Value;
use seawall_search_query::error::Error;
use seawall_search_query::language::Language;
use seawall_search_query::number;
use seawall_search_query::query::Query;
use seawall_search_query::schema::Definition;
use seawall_search_query::work::Work;

use super::marking::Marker;
use super::request::Request;
use crate::matching::{Order, ReportWriter, Row, Selection, Wanted, distance_names, unexplained};

/// A position in [`Row::values`]. `None` if no document can have the value.
type Position = Option<usize>;

#[derive(Debug)]
pub struct Layout {
    has_scores: bool,
    pub explains: bool,
    payload: Option<Position>,
    sort_key: Option<Position>,
    language: Position,
    /// For the first values of a row: the field, and its name in the reply. `None` for NOCONTENT.
    content: Option<Vec<[Vec<u8>; 2]>>,
    marker: Option<Box<Marker>>,
}

impl Layout {
    pub fn new(request: Request<'_>, query: &Query, definition: &Rc<Definition>) -> (Layout, Selection) {
        let content = request.has_content.then(|| content_of(&request, query));
        let (mut selection, rule) = (request.selection, &definition.rule);
        let is_array = selection.options.parsing.dialect >= 3;
        let stored = |name: &Vec<u8>, is_array| Wanted { is_array, ..Wanted::stored(name) };
        selection.whole = request.has_content && request.returned.is_none();
        selection.fields = content.iter().flatten().map(|[field, _]| stored(field, is_array)).collect();
        let mut add = |wanted: Option<Wanted>| {
            wanted.map(|it| selection.fields.push(it)).map(|()| selection.fields.len() - 1)
        };
        let payload =
            request.has_payloads.then(|| add(rule.payload_field.as_ref().map(|it| stored(it, false))));
        let sort_key =
            request.has_sort_keys.then(|| add(sorted_field(&selection.order).map(Wanted::sort_key)));
        let marker = Marker::new(request.marks, query, definition);
        let language = add(marker.as_ref().and(rule.language_field.as_ref()).map(|it| stored(it, false)));
        (
            Layout {
                has_scores: selection.wants_scores,
                explains: selection.explains,
                payload,
                sort_key,
                language,
                content,
                marker,
            },
            selection,
        )
    }

    /// The elements of one hit in RESP2.
    pub fn width(&self) -> usize {
        let parts =
            [true, self.has_scores, self.payload.is_some(), self.sort_key.is_some(), self.content.is_some()];
        parts.into_iter().map(usize::from).sum()
    }

    pub fn write(&mut self, row: &mut Row, reply: &mut Reply<'_>, work: &mut Work) -> Result<(), Error> {
        let is_map = reply.version() != Version::Resp2;
        if is_map {
            reply.map(self.width() + 1);
        }
        self.write_head(row, reply)?;
        self.write_content(row, reply, work);
        if is_map {
            labelled("values", reply).array(0);
        }
        Ok(())
    }

    fn write_head(&self, row: &mut Row, reply: &mut Reply<'_>) -> Result<(), Error> {
        labelled("id", reply).bulk(&row.key);
        if self.has_scores {
            self.write_score(row, labelled("score", reply))?;
        }
        if let Some(at) = self.payload {
            write_value(value_at(row, at), labelled("payload", reply));
        }
        if let Some(at) = self.sort_key {
            write_sort_key(value_at(row, at), labelled("sortkey", reply));
        }
        Ok(())
    }

    /// Like the rest of a hit, its explanation is written in one step, which the caller pays for by its bytes.
    fn write_score(&self, row: &mut Row, reply: &mut Reply<'_>) -> Result<(), Error> {
        if !self.explains {
            reply.double(row.score);
            return Ok(());
        }
        reply.array(2);
        reply.double(row.score);
        let explanation = row.explanation.take().unwrap_or_else(unexplained);
        ReportWriter::new(explanation).write(reply, &mut Work::unlimited()).map(drop)
    }

    fn write_content(&mut self, row: &mut Row, reply: &mut Reply<'_>, work: &mut Work) {
        let Some(content) = &self.content else { return };
        let language = value_at(row, self.language).as_text().and_then(Language::named);
        remove_repeated(content, row);
        let named = content
            .iter()
            .zip(&row.values)
            .filter_map(|([field, name], value)| Some((field, name, value.as_ref()?)));
        let all = named.chain(row.whole.iter().map(|(name, value)| (name, name, value)));
        labelled("extra_attributes", reply).map(all.clone().count());
        for (field, name, value) in all {
            reply.bulk(name);
            match self.marker.as_mut().and_then(|it| it.apply(field, value, language, work)) {
                Some(marked) => reply.bulk(&marked),
                None => write_value(value, reply),
            }
        }
    }
}

fn sorted_field(order: &Order) -> Option<&[u8]> {
    if let Order::By { name, .. } = order { Some(name) } else { None }
}

/// Distances and the field of SORTBY come first, as in RediSearch. Without RETURN they precede the whole key.
fn content_of(request: &Request<'_>, query: &Query) -> Vec<[Vec<u8>; 2]> {
    let first = distance_names(query).chain(sorted_field(&request.selection.order)).map(|name| [name, name]);
    let first = first.filter(|it| request.returned.as_ref().is_none_or(|returned| returned.contains(it)));
    let mut content: Vec<[Vec<u8>; 2]> = Vec::new();
    for [field, name] in first.chain(request.returned.iter().flatten().copied()) {
        if !content.iter().any(|it| it[1] == name) {
            content.push([field.to_vec(), name.to_vec()]);
        }
    }
    content
}

/// A field of the whole key that has come first already stands there, with its text as it is stored.
fn remove_repeated(content: &[[Vec<u8>; 2]], row: &mut Row) {
    for ([_, name], value) in content.iter().zip(&mut row.values) {
        if let Some(at) = row.whole.iter().position(|it| it.0 == *name) {
            *value = Some(row.whole.remove(at).1);
        }
    }
}

fn value_at(row: &Row, at: Position) -> &Value {
    at.and_then(|at| row.values[at].as_ref()).unwrap_or(&Value::Null)
}

/// In RESP3 each part of a hit has a name.
fn labelled<'r, 'a>(name: &str, reply: &'r mut Reply<'a>) -> &'r mut Reply<'a> {
    if reply.version() != Version::Resp2 {
        reply.simple(name);
    }
    reply
}

fn write_value(value: &Value, reply: &mut Reply<'_>) {
    match (value, value.as_text()) {
        (Value::Matches(matches), _) => reply.bulk(&matches.json),
        _ if let Some(number) = value.spelled_number() => reply.bulk(number.as_bytes()),
        (_, Some(text)) => reply.bulk(text),
        (_, None) => reply.null(),
    }
}

fn write_sort_key(value: &Value, reply: &mut Reply<'_>) {
    match (value, value.as_text()) {
        // From 2^53 on, the shortest text of a double is another integer than the stored one.
        (Value::Stored(number, digits), _) if !digits.is_empty() || (9e15..1e20).contains(&number.abs()) => {
            reply.bulk(format!("#{}", number::format_stored(*number, digits)).as_bytes())
        }
        (Value::Number(number) | Value::Stored(number, _), _) => reply.bulk(format!("#{number}").as_bytes()),
        (_, Some(text)) => reply.bulk(&[b"$", text].concat()),
        (_, None) => reply.null(),
    }
}
