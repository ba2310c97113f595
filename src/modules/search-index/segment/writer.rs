//! Appends documents to the open segment.

use std::borrow::Cow;

use seawall_search_query::document::{Document, Values};
use seawall_search_query::schema::{Definition, Field, FieldId, KeyType, Kind};
use seawall_search_query::words::{each_tag, lower_case};

use super::column::Column;
use super::dictionary::{presence_term, tag_prefix};
use super::postings::Usage;
use super::tokens::{BUFFER_ITEMS_MAX, Token, Tokens};
use super::{Row, Segment};
use crate::collections::bytes_of;

/// Estimates for [`Row::size_bytes`].
const ROW_BYTES: usize = 48;
const POSTING_BYTES: usize = 4;
const VALUE_BYTES: usize = 16;

/// It keeps only buffers and a cache.
#[derive(Default, Debug)]
pub struct Writer {
    tokens: Tokens,
    tag: Vec<u8>,
}

/// A row that is being written.
struct NewRow<'a> {
    segment: &'a mut Segment,
    row: u16,
    length: u32,
    top_frequency: u32,
    size_bytes: usize,
}

impl Writer {
    /// Appends a row, of which the caller has set `doc` and `fingerprint`. Returns its number.
    pub fn append(
        &mut self,
        segment: &mut Segment,
        definition: &Definition,
        (key, document): (&[u8], &Document),
        row: Row,
    ) -> u16 {
        let (number, size_bytes) = (segment.rows.len() as u16, ROW_BYTES + key.len());
        let mut new = NewRow { segment, row: number, length: 0, top_frequency: 1, size_bytes };
        self.add_texts(&mut new, definition, document);
        for (id, (field, values)) in definition.fields.iter().zip(&document.fields).enumerate() {
            self.add_tags(&mut new, id, field, values);
            new.add_values(id, field, values);
            new.copy_tag(definition, id, values);
        }
        let size_bytes = new.size_bytes.try_into().unwrap_or(u32::MAX);
        let field_count = definition.fields.len() as u16;
        let row = Row { top_frequency: new.top_frequency, size_bytes, field_count, ..row };
        new.segment.push_row(key, row, new.length, document.score);
        number
    }

    fn add_texts(&mut self, new: &mut NewRow, definition: &Definition, document: &Document) {
        if new.row == 0 {
            self.tokens.forget_terms();
        }
        new.length = self.tokens.read(definition, document, &mut new.segment.texts);
        self.tokens.drain_by_term(|tokens| new.add_term(definition, tokens));
    }

    fn add_tags(&mut self, new: &mut NewRow, id: FieldId, field: &Field, values: &Values) {
        if field.flags.index_missing && !matches!(values, Values::Missing) {
            new.add_tag(&presence_term(id));
        }
        let (Kind::Tag(options), Values::Texts(texts), false) = (&field.kind, values, field.flags.no_index)
        else {
            return;
        };
        for text in texts {
            each_tag(field, options, text, &mut |tag| {
                self.tag.extend(tag_prefix(id));
                self.tag.extend_from_slice(tag);
                new.add_tag(&self.tag);
                self.tag.clear();
            });
        }
        self.tag.shrink_to(BUFFER_ITEMS_MAX);
    }

    pub fn memory_bytes(&self) -> usize {
        self.tokens.memory_bytes() + bytes_of(&self.tag)
    }
}

impl NewRow<'_> {
    fn add_term(&mut self, definition: &Definition, tokens: &[Token]) {
        let mut usage = tokens.iter().fold(Usage::default(), |sum, it| Usage {
            frequency: sum.frequency.saturating_add(it.frequency),
            fields: sum.fields | 1 << it.text_number,
        });
        self.top_frequency = self.top_frequency.max(usage.frequency);
        if definition.options.no_frequencies {
            usage.frequency = 1;
        }
        let (texts, term) = (&mut self.segment.texts, tokens[0].term);
        let Some(posting) = texts.add_posting(term, self.row) else { return };
        let placed = if definition.options.no_offsets { &[] } else { tokens };
        texts.postings.describe(posting, usage, placed.iter().map(|it| it.position));
        self.size_bytes += POSTING_BYTES + tokens.len() + texts.terms.get(term as usize).len();
        self.segment.posting_count += 1;
    }

    fn add_tag(&mut self, term: &[u8]) {
        let number = self.segment.tags.find_or_add(term);
        if self.segment.tags.add_posting(number, self.row).is_some() {
            self.size_bytes += POSTING_BYTES + term.len();
            self.segment.posting_count += 1;
        }
    }

    fn add_values(&mut self, id: FieldId, field: &Field, values: &Values) {
        match values {
            Values::Numbers(numbers) => {
                self.extend_column(id, numbers.len(), |it| it.numbers.extend(numbers))
            }
            Values::LongNumbers(numbers) => {
                self.size_bytes += numbers.iter().map(|it| it.1.len()).sum::<usize>();
                self.extend_column(id, numbers.len(), |column| {
                    numbers.iter().for_each(|(number, digits)| column.push_number(*number, digits))
                });
            }
            Values::Places(places) => self.extend_column(id, places.len(), |column| {
                column.longitudes.extend(places.iter().map(|place| place[0]));
                column.numbers.extend(places.iter().map(|place| place[1]));
            }),
            Values::Shapes(shapes) => {
                self.size_bytes += shapes.iter().map(|it| it.encoded().len()).sum::<usize>();
                self.extend_column(id, shapes.len(), |column| {
                    shapes.iter().for_each(|it| column.texts.push(it.encoded()))
                });
            }
            Values::Texts(texts) if field.has_column() => {
                texts.iter().for_each(|it| self.add_text(id, field, it))
            }
            _ => {}
        }
    }

    fn add_text(&mut self, id: FieldId, field: &Field, text: &[u8]) {
        let text = if field.flags.unnormalized { Cow::from(text) } else { lower_case(text) };
        self.size_bytes += text.len();
        self.extend_column(id, 1, |column| column.texts.push(&text));
    }

    /// Not of JSON, where a string, a boolean and an array can give the same values.
    fn copy_tag(&mut self, definition: &Definition, id: FieldId, values: &Values) {
        let (field, row) = (&definition.fields[id], self.row);
        if let (KeyType::Hash, Kind::Tag(_), Values::Texts(texts)) =
            (definition.rule.key_type, &field.kind, values)
            && let [text] = &texts[..]
            && !field.has_column()
        {
            self.extend_column(id, 0, |column| column.offer_copy(row, text));
        }
    }

    fn extend_column(&mut self, field: FieldId, count: usize, extend: impl FnOnce(&mut Column)) {
        let columns = &mut self.segment.columns;
        let at = columns.binary_search_by_key(&field, |it| it.field).unwrap_or_else(|at| {
            columns.insert(at, Column { field, ..Column::default() });
            at
        });
        let column = &mut columns[at];
        self.segment.column_bytes -= column.memory_bytes();
        (0..count).for_each(|_| column.push_row(self.row));
        extend(column);
        self.segment.column_bytes += column.memory_bytes();
        self.size_bytes += count * VALUE_BYTES;
    }
}
