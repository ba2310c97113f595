//! Reads the replies of FT.SEARCH, FT.AGGREGATE and FT.CURSOR READ, in both versions of the protocol.

use seawall_base::protocol::client::Value;

use super::question::{Order, Question};

#[derive(Clone, Default, Debug)]
pub struct Answer {
    /// FT.AGGREGATE has none that counts.
    pub total: Option<usize>,
    pub rows: Vec<Row>,
    /// 0 if no rows are left.
    pub cursor: i64,
    /// It is in RESP3, and has no warning.
    pub claims_all: bool,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Row {
    pub key: String,
    pub score: f64,
    /// The price or the distance.
    pub value: Option<f64>,
}

impl Answer {
    /// Adds the rows of a reply. `None` if it is an error.
    pub fn add(&mut self, question: &Question, reply: &Value) -> Option<()> {
        let read =
            || self.read(question, reply).unwrap_or_else(|| panic!("{question} has the reply {reply:?}"));
        reply.as_error().is_none().then(read)
    }

    fn read(&mut self, question: &Question, reply: &Value) -> Option<()> {
        if matches!(question.order, Order::Key { .. }) {
            return self.read_page(reply);
        }
        self.claims_all = lacks_warning(reply);
        let (total, rows): (_, Option<_>) = match reply.as_values() {
            Some([total, rest @ ..]) => {
                let hits = rest.chunks(2 + usize::from(question.loads_price || question.knn.is_some()));
                (total, hits.map(|it| row(it.first(), it.get(1), it.get(2))).collect())
            }
            _ => {
                let hit = |it| row(get(it, "id"), get(it, "score"), get(it, "extra_attributes"));
                (get(reply, "total_results")?, get(reply, "results")?.as_values()?.iter().map(hit).collect())
            }
        };
        (self.total, self.rows) = (Some(total.as_integer()? as usize), rows?);
        Some(())
    }

    fn read_page(&mut self, reply: &Value) -> Option<()> {
        let [page, cursor] = reply.as_values()? else { return None };
        (self.cursor, self.claims_all) = (cursor.as_integer()?, lacks_warning(page));
        for result in
            page.as_values().map_or_else(|| get(page, "results")?.as_values(), |all| all.get(1..))?
        {
            let fields = get(result, "extra_attributes").unwrap_or(result);
            self.rows.push(row(get(fields, "__key"), get(fields, "__score"), Some(fields))?);
        }
        Some(())
    }
}

fn row(key: Option<&Value>, score: Option<&Value>, fields: Option<&Value>) -> Option<Row> {
    let value = fields.and_then(|all| number(get(all, "price").or(get(all, "distance"))?));
    Some(Row { key: String::from_utf8_lossy(key?.as_bytes()?).into(), score: number(score?)?, value })
}

fn lacks_warning(reply: &Value) -> bool {
    get(reply, "warning").and_then(Value::as_values).is_some_and(<[_]>::is_empty)
}

fn number(value: &Value) -> Option<f64> {
    if let Value::Double(it) = value {
        Some(*it)
    } else {
        str::from_utf8(value.as_bytes()?).ok()?.parse().ok()
    }
}

/// In a map, or in an array of names and values.
fn get<'a>(map: &'a Value, name: &str) -> Option<&'a Value> {
    let is_it = |it: &Value| it.as_bytes() == Some(name.as_bytes());
    match map {
        Value::Map(pairs) => pairs.iter().find(|pair| is_it(&pair.0)).map(|pair| &pair.1),
        _ => map.as_values()?.chunks(2).find(|pair| is_it(&pair[0]))?.get(1),
    }
}
