//! Writes one row in slices, since a list in it may have millions of items.

use std::rc::Rc;

use seawall_base::protocol::reply::Reply;
use seawall_search_aggregate::{List, Value};
use seawall_search_query::number;
use seawall_search_query::work::Work;

const VALUE_UNITS: usize = 8;
const WRITTEN_BYTES_PER_UNIT: usize = 16;

#[derive(Debug)]
enum Part {
    Value(Value),
    /// The items of a list from a position on.
    Items(Rc<List>, usize),
    Raw(&'static [u8]),
}

#[derive(Default, Debug)]
pub struct RowWriter {
    /// What is still to be written, the last part first.
    parts: Vec<Part>,
}

impl RowWriter {
    /// A row is a map. A wrapped one stands within another, as FT.AGGREGATE has it in RESP3.
    pub fn begin<'a>(
        &mut self,
        fields: impl DoubleEndedIterator<Item = [&'a Value; 2]>,
        is_wrapped: bool,
        reply: &mut Reply<'_>,
    ) {
        if is_wrapped {
            reply.raw(b"%2\r\n+extra_attributes\r\n");
            self.parts.push(Part::Raw(b"+values\r\n*0\r\n"));
        }
        let before = self.parts.len();
        self.parts.extend(fields.flatten().rev().cloned().map(Part::Value));
        reply.map((self.parts.len() - before) / 2);
    }

    /// True if the row is complete.
    pub fn write(&mut self, reply: &mut Reply<'_>, work: &mut Work) -> bool {
        while let Some(part) = self.parts.pop() {
            let start = reply.position();
            self.write_part(part, reply);
            work.spend(VALUE_UNITS + reply.position().saturating_sub(start) / WRITTEN_BYTES_PER_UNIT);
            if work.is_spent() {
                break;
            }
        }
        self.parts.is_empty()
    }

    fn write_part(&mut self, part: Part, reply: &mut Reply<'_>) {
        match part {
            Part::Raw(bytes) => reply.raw(bytes),
            Part::Value(Value::Null) => reply.null(),
            Part::Value(Value::Number(number)) => reply.bulk(number::format(number).as_bytes()),
            Part::Value(Value::Stored(number, digits)) => {
                reply.bulk(number::format_stored(number, &digits).as_bytes())
            }
            Part::Value(Value::Text(text)) => reply.bulk(&text),
            Part::Value(Value::Matches(matches)) => reply.bulk(&matches.json),
            Part::Value(Value::List(list)) => {
                reply.array(list.len());
                self.parts.push(Part::Items(list, 0));
            }
            Part::Items(list, at) => {
                if let Some(item) = list.get(at).cloned() {
                    self.parts.extend([Part::Items(list, at + 1), Part::Value(item)]);
                }
            }
        }
    }
}
