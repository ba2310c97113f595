//! Reads arbitrary bytes as a JSON path, in both dialects. It must be refused, or give results within its budget. All
//! ways of asking must agree, and a location that is written as a path must lead to its match.
//!
//! Input: a path, then optionally a zero byte and a JSON document.
#![no_main]

use libfuzzer_sys::fuzz_target;
use seawall_jsonpath::{Budget, Dialect, Located, Node, Path, View, portable_path};
use serde_json::Value as Json;

const DOCUMENT: &str =
    r#"{"a":[1,-2.5,"ü",null,true,[0,[]],{"a":{"b":"a.*"}}],"b":18446744073709551615," c":{"\n":1e308}}"#;
const STEPS: u64 = 100_000;

#[derive(Clone, Copy, Debug)]
struct Part<'d>(&'d Json);

/// The same place in the document, not an equal value.
impl PartialEq for Part<'_> {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.0, other.0)
    }
}

impl<'d> Node<'d> for Part<'d> {
    type Children = Box<dyn Iterator<Item = (&'d [u8], Self)> + 'd>;

    fn view(self) -> View<'d> {
        match self.0 {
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
        self.0.as_array().map(Vec::len).or(self.0.as_object().map(|members| members.len())).unwrap_or(0)
    }

    fn member(self, name: &[u8]) -> Option<Self> {
        self.0.get(std::str::from_utf8(name).expect("names are UTF-8")).map(Part)
    }

    fn element(self, index: usize) -> Option<Self> {
        self.0.get(index).map(Part)
    }

    fn children(self) -> Self::Children {
        let elements = self.0.as_array().into_iter().flatten().map(|it| (&b""[..], Part(it)));
        let members = self.0.as_object().into_iter().flatten().map(|(name, it)| (name.as_bytes(), Part(it)));
        Box::new(elements.chain(members))
    }
}

fn check_location(found: &Located<'_, Part<'_>>, root: Part<'_>) {
    let (text, covered) = portable_path(&found.steps);
    let path = Path::parse(&text, Dialect::Redis).expect("what we write is a path");
    let reached = path.first(root, &mut Budget::unlimited()).unwrap().expect("the location exists");
    assert_eq!(std::ptr::eq(reached.0, found.node.0), covered == found.steps.len());
}

fn check(path: &Path<'_>, root: Part<'_>) {
    let results = path.evaluate(root, &mut Budget::new(STEPS));
    let Ok(located) = path.locate(root, &mut Budget::new(STEPS)) else { return };
    let nodes = path.select(root, &mut Budget::unlimited()).unwrap();
    assert!(located.iter().map(|found| &found.node).eq(&nodes));
    assert!(results.into_iter().all(|results| results.len() == nodes.len()));
    assert_eq!(path.first(root, &mut Budget::unlimited()), Ok(nodes.first().copied()));
    located.iter().for_each(|found| check_location(found, root));
    if path.is_portable() && !nodes.is_empty() {
        let replicated = Path::parse(path.text(), Dialect::Redis).expect("a replica reads a portable path");
        assert_eq!(replicated.select(root, &mut Budget::unlimited()), Ok(nodes));
    }
}

fuzz_target!(|data: &[u8]| {
    let mut parts = data.splitn(2, |byte| *byte == 0);
    let text = parts.next().unwrap_or_default();
    let Ok(document) = serde_json::from_slice(parts.next().unwrap_or(DOCUMENT.as_bytes())) else { return };
    for dialect in [Dialect::Standard, Dialect::Redis] {
        match Path::parse(text, dialect) {
            Ok(path) => check(&path, Part(&document)),
            Err(error) => assert!(error.position() <= "$.".len() + text.len()),
        }
    }
});
