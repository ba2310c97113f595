//! Paths on the documents of `serde_json`, whose members are sorted by name.

mod examples;
mod limits;
mod properties;

use serde_json::Value as Json;

use crate::{Budget, Dialect, Found, Node, Path, SelectError, View};

impl<'d> Node<'d> for &'d Json {
    type Children = Box<dyn Iterator<Item = (&'d [u8], Self)> + 'd>;

    fn view(self) -> View<'d> {
        match self {
            Json::Null => View::Null,
            Json::Bool(truth) => View::Bool(*truth),
            Json::Number(number) => (number.as_i64().map(View::Int).or(number.as_u64().map(View::Uint)))
                .unwrap_or(View::Float(number.as_f64().unwrap())),
            Json::String(text) => View::Text(text.as_bytes()),
            Json::Array(_) => View::Array,
            Json::Object(_) => View::Object,
        }
    }

    fn child_count(self) -> usize {
        self.as_array().map(Vec::len).or(self.as_object().map(|members| members.len())).unwrap_or(0)
    }

    fn member(self, name: &[u8]) -> Option<Self> {
        self.get(std::str::from_utf8(name).expect("names are UTF-8"))
    }

    fn element(self, index: usize) -> Option<Self> {
        self.get(index)
    }

    fn children(self) -> Self::Children {
        let elements = self.as_array().into_iter().flatten().map(|element| (&b""[..], element));
        Box::new(
            elements.chain(
                self.as_object().into_iter().flatten().map(|(name, member)| (name.as_bytes(), member)),
            ),
        )
    }
}

fn to_json<'d>(found: &Found<'d, &'d Json>) -> Json {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).expect("strings are UTF-8");
    let children = (0..).map_while(|at| found.child(at)).map(|(name, it)| (text(name), to_json(&it)));
    found.node().cloned().unwrap_or_else(|| match found.view() {
        View::Null => Json::Null,
        View::Bool(truth) => truth.into(),
        View::Int(number) => number.into(),
        View::Uint(number) => number.into(),
        View::Float(number) => serde_json::Number::from_f64(number).expect("numbers are finite").into(),
        View::Text(bytes) => text(bytes).into(),
        View::Array => children.map(|it| it.1).collect(),
        View::Object => children.collect(),
    })
}

fn parsed(path: &str) -> Path<'_> {
    Path::parse(path.as_bytes(), Dialect::Standard).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The results as an array, or the error as a string. A search that stops wherever it can must give the same.
fn answer(text: &str, document: &Json, dialect: Dialect) -> Json {
    let [at_once, in_slices] = [u64::MAX, 0].map(|steps| match Path::parse(text.as_bytes(), dialect) {
        Ok(path) => answer_in_slices(&path, document, Budget::new(steps)),
        Err(error) => error.to_string().into(),
    });
    assert_eq!(at_once, in_slices, "{text}");
    at_once
}

fn answer_in_slices(path: &Path<'_>, document: &Json, mut budget: Budget) -> Json {
    let (mut results, mut all) = (path.results(document), Vec::new());
    loop {
        match results.next(&mut budget) {
            Ok(Some(found)) => all.push(to_json(&found)),
            Ok(None) => return all.into(),
            Err(SelectError::TooMuchWork) => budget.renew(),
            Err(error) => return error.to_string().into(),
        }
    }
}
