//! Data that can be written both as EDN and as JSON.

use seawall_base::protocol::client::Value;
use seawall_checker::edn;

#[derive(Clone, Copy, Debug)]
pub(super) enum Syntax {
    Edn,
    Json,
}

#[derive(Debug)]
pub(super) enum Datum {
    Nil,
    /// A number, a boolean or a quoted string: the same text in each syntax.
    Literal(String),
    Keyword(&'static str),
    List(Vec<Datum>),
    Map(Vec<(&'static str, Datum)>),
}

impl Datum {
    pub fn literal(value: impl ToString) -> Datum {
        Datum::Literal(value.to_string())
    }

    pub fn string(bytes: &[u8]) -> Datum {
        Datum::Literal(edn::string(bytes))
    }

    /// A key or value for Elle: an integer if it has the canonical form of one.
    pub fn element(bytes: &[u8]) -> Datum {
        Datum::Literal(edn::value(bytes))
    }

    /// Maps and doubles take their form in RESP2: JSON has no keys but strings, and no infinity.
    pub fn reply(value: &Value) -> Datum {
        match value {
            Value::Null => Datum::Nil,
            Value::Integer(number) => Datum::literal(number),
            Value::Boolean(truth) => Datum::literal(truth),
            Value::Double(number) => Datum::string(number.to_string().as_bytes()),
            Value::Error(text) => Datum::Map(vec![("error", Datum::string(text))]),
            Value::Array(all) | Value::Set(all) | Value::Push(all) => {
                Datum::List(all.iter().map(Datum::reply).collect())
            }
            Value::Map(pairs) => {
                Datum::List(pairs.iter().flat_map(|(key, value)| [key, value]).map(Datum::reply).collect())
            }
            Value::Simple(text)
            | Value::Bulk(text)
            | Value::BigNumber(text)
            | Value::Verbatim { text, .. } => Datum::string(text),
        }
    }

    pub fn text(self, syntax: Syntax) -> String {
        let (nil, between_items, after_name, between_fields) = match syntax {
            Syntax::Edn => ("nil", " ", " ", ", "),
            Syntax::Json => ("null", ",", ":", ","),
        };
        match (self, syntax) {
            (Datum::Nil, _) => nil.into(),
            (Datum::Literal(text), _) => text,
            (Datum::Keyword(name), Syntax::Edn) => format!(":{name}"),
            (Datum::Keyword(name), Syntax::Json) => format!("\"{name}\""),
            (Datum::List(all), _) => {
                let items: Vec<String> = all.into_iter().map(|item| item.text(syntax)).collect();
                format!("[{}]", items.join(between_items))
            }
            (Datum::Map(all), _) => {
                let fields = all.into_iter().map(|(name, value)| {
                    [Datum::Keyword(name).text(syntax), value.text(syntax)].join(after_name)
                });
                format!("{{{}}}", fields.collect::<Vec<String>>().join(between_fields))
            }
        }
    }
}
