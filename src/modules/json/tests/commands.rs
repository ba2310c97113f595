//! Commands against a model, and on a replica.

use proptest::prelude::*;
use proptest::sample::{Index, select};
use seawall_data::types::module::ModuleValue;
use serde_json::{Value as Json, json};

use super::server::{Server, WRITERS};
use super::{NAMES, any_json};
use crate::Document;
use crate::formats::printer::print;

/// The paths and the JSON pointers of all values.
fn locations(value: &Json, here: (String, String), all: &mut Vec<(String, String)>) {
    let members = value.as_object().into_iter().flatten().map(|(name, it)| (json!(name), name.clone(), it));
    let elements =
        value.as_array().into_iter().flatten().zip(0..).map(|(it, at)| (json!(at), at.to_string(), it));
    for (selector, token, child) in members.chain(elements) {
        locations(child, (format!("{}[{selector}]", here.0), format!("{}/{token}", here.1)), all);
    }
    all.push(here);
}

/// RFC 7396.
fn merge(target: &mut Json, patch: &Json) {
    let Json::Object(members) = patch else { return *target = patch.clone() };
    if !target.is_object() {
        *target = json!({});
    }
    for (name, part) in members {
        match part {
            Json::Null => drop(target.as_object_mut().map(|it| it.remove(name))),
            _ => merge(&mut target[name], part),
        }
    }
}

/// Changes a value of the model. Returns the command for it, what it adds to the path, and its further arguments.
fn change(target: &mut Json, kind: u8, at: Index, new: &Json) -> (&'static str, String, Vec<String>) {
    let (text, name, none) = (new.to_string(), *at.get(NAMES), String::new());
    match (kind, &mut *target) {
        (0..3, Json::Array(elements)) => {
            let index = at.index(elements.len() + 1);
            elements.splice(index..index, [new.clone(), new.clone()]);
            ("JSON.ARRINSERT", none, vec![index.to_string(), text.clone(), text])
        }
        (3, Json::Array(elements)) if !elements.is_empty() => {
            let index = at.index(elements.len());
            elements.remove(index);
            ("JSON.ARRPOP", none, vec![index.to_string()])
        }
        (4, Json::Array(elements)) if elements.len() > 3 => {
            let first = at.index(elements.len() / 2);
            *elements = elements[first..elements.len() - 1].to_vec();
            ("JSON.ARRTRIM", none, vec![first.to_string(), "-2".into()])
        }
        (5, Json::Array(elements)) => {
            *elements =
                elements.iter().enumerate().filter(|(at, _)| at % 3 != 1).map(|it| it.1.clone()).collect();
            ("JSON.DEL", "[1::3]".into(), vec![])
        }
        (0..4, Json::Object(members)) => {
            members.insert(name.into(), new.clone());
            ("JSON.SET", format!("[{}]", json!(name)), vec![text])
        }
        (4..6, Json::Object(members)) if members.len() > 1 => {
            members.remove(name);
            ("JSON.DEL", format!("[{}]", json!(name)), vec![])
        }
        (0..6, Json::String(old)) => {
            old.push_str(&text);
            ("JSON.STRAPPEND", none, vec![json!(text).to_string()])
        }
        _ => {
            merge(target, new);
            ("JSON.MERGE", none, vec![text])
        }
    }
}

fn content(bulk: &str) -> Json {
    serde_json::from_str(bulk.split_once("\r\n").expect("a bulk string").1).expect("it is JSON")
}

fn large_document(server: &Server) -> Option<&Document> {
    server.value("k")?.whole()
}

fn path() -> impl Strategy<Value = String> {
    const SEGMENTS: &[&str] = &[
        ".*",
        ".*",
        ".*",
        "..*",
        ".a",
        ".b",
        "..a",
        "..[0]",
        "[0]",
        "[-1]",
        "[-20]",
        "[0,0,2]",
        "[::-2]",
        "[1:]",
        "[?@>1]",
        "[?@.a==@.b]",
        "[' s']",
        "['l\\n']",
        ".ü",
        "['a','c']",
    ];
    let parts = (select(&["$", "$", "$", ""][..]), prop::collection::vec(select(SEGMENTS), 0..3));
    parts
        .prop_map(|(root, segments)| [root, &segments.concat()].concat())
        .prop_map(|it| if it.is_empty() { ".".into() } else { it })
}

/// In a template, `P` is a path, `V` a value, and `N` a number.
fn command() -> impl Strategy<Value = Vec<String>> {
    const TEMPLATES: &[&str] = &[
        "JSON.SET k P V",
        "JSON.SET k P V NX",
        "JSON.SET k P [0.1,2,3,4,5,6.7] FPHA FP16",
        "JSON.MSET k P V other $ V",
        "JSON.MSET k P V k P N",
        "JSON.MERGE k P V",
        r#"JSON.MERGE k P {"a":null,"b":null,"l\n":null,"":{"c":1}}"#,
        "JSON.DEL k P",
        "JSON.CLEAR k P",
        "JSON.TOGGLE k P",
        "JSON.NUMINCRBY k P N",
        "JSON.NUMMULTBY k P N",
        "JSON.NUMPOWBY k P N",
        r#"JSON.STRAPPEND k P "x""#,
        r#"JSON.STRAPPEND k "x""#,
        "JSON.ARRAPPEND k P V 0.5",
        "JSON.ARRINSERT k P N V",
        "JSON.ARRPOP k P N",
        "JSON.ARRPOP k",
        "JSON.ARRTRIM k P N N",
        "JSON.GET k P INDENT _ P",
        "JSON.RESP k P",
        "JSON.OBJKEYS k P",
        "JSON.ARRINDEX k P V N N",
    ];
    (select(TEMPLATES), [path(), path()], any_json(), [-4..9i32, -4..9]).prop_map(
        |(template, paths, value, numbers)| {
            let fill = |(at, word): (usize, &str)| match word {
                "P" => paths[at / 3 % 2].clone(),
                "V" => value.to_string(),
                "N" => numbers[at % 2].to_string(),
                _ => word.into(),
            };
            template.split(' ').enumerate().map(fill).collect()
        },
    )
}

fn words(owned: &[String]) -> Vec<&str> {
    owned.iter().map(String::as_str).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_document_follows_a_model_and_its_clones_do_not(
        first in any_json(),
        steps in prop::collection::vec((any::<[Index; 2]>(), 0..8u8, any_json()), 1..30),
    ) {
        let (mut server, mut model) = (Server::primary(), json!([first]));
        server.ask(&["JSON.SET", "k", "$", &model.to_string()]);
        for ([place, at], kind, new) in steps {
            let (mut all, before) = (Vec::new(), large_document(&server).map(|it| (it.clone(), print(it.root()))));
            locations(&model, ("$".into(), String::new()), &mut all);
            // A container comes after its content, and should be chosen often.
            let (path, pointer) = place.get(&all[if kind % 2 == 0 { 0 } else { all.len().saturating_sub(3) }..]);
            let (name, more, rest) = change(model.pointer_mut(pointer).expect("it exists"), kind, at, &new);
            let reply = server.ask(&[&[name, "k", &format!("{path}{more}")], &words(&rest)[..]].concat());
            prop_assert_eq!(&content(&server.ask(&["JSON.GET", "k"])), &model, "{} {}{}: {}", name, path, more, reply);
            prop_assert!(before.is_none_or(|(clone, text)| print(clone.root()) == text));
            while server.engine.free_garbage() {}
            // One is a running sum, and the other looks at each page.
            prop_assert!(large_document(&server).is_none_or(|it| it.memory_bytes() == it.unshared_bytes()));
        }
    }

    #[test]
    fn a_replica_gets_every_change_and_a_failure_makes_none(
        first in any_json(),
        writer in select(WRITERS),
        commands in prop::collection::vec(command(), 1..25),
    ) {
        let (mut primary, mut replica) = (Server::primary(), Server::replica(writer));
        let document = json!({"a": [first, 3, true], "b": first}).to_string();
        let create = ["JSON.SET", "k", "$", &document, "NX"].map(String::from);
        for command in commands.iter().flat_map(|it| [&create[..], it]) {
            let (before, reply) = (primary.fingerprints(), primary.ask(&words(command)));
            let propagated = primary.propagated();
            if reply.starts_with('-') || reply == "$-1\r\n" {
                prop_assert!(propagated.is_empty() && primary.fingerprints() == before, "{:?}: {}", command, reply);
            }
            propagated.iter().for_each(|request| replica.apply(request));
            prop_assert_eq!(primary.fingerprints(), replica.fingerprints(), "{:?}", command);
        }
    }
}

/// What replicas get for a command on a document.
fn propagated(document: &str, command: &[&str]) -> Vec<String> {
    let mut server = Server::primary();
    server.ask(&["JSON.SET", "k", "$", document]);
    server.propagated();
    server.ask(command);
    let lines =
        server.propagated().into_iter().map(|request| request.words().collect::<Vec<_>>().join(&b' '));
    lines.map(|line| String::from_utf8(line).expect("it is UTF-8")).collect()
}

#[test]
fn replicas_get_only_what_redis_and_valkey_read_alike() {
    let sent = |command: &str| {
        propagated(r#"{"a":[2,3],"b":{" s":1,"t":1}}"#, &command.split(' ').collect::<Vec<_>>())
    };
    assert_eq!(sent("JSON.NUMINCRBY k .a[-1] 1"), ["JSON.NUMINCRBY k .a[-1] 1"]);
    assert_eq!(sent("JSON.DEL k $.a[*]"), [r#"JSON.DEL k $["a"][1]"#, r#"JSON.DEL k $["a"][0]"#]);
    assert_eq!(sent("JSON.NUMPOWBY k $.a[0] 3"), [r#"JSON.SET k $["a"][0] 8"#]);
    assert_eq!(
        sent(r#"JSON.MERGE k $ {"a":null,"c":1}"#),
        [r#"JSON.SET k $["c"] 1"#, r#"JSON.DEL k $["a"]"#]
    );
    assert_eq!(sent("JSON.NUMINCRBY k $.b.* 1"), [r#"JSON.SET k $["b"] {" s":2,"t":2}"#]);
    assert_eq!(sent("JSON.NUMMULTBY k $.a[0] 1.5"), [r#"JSON.SET k $["a"][0] 3.0"#]);
    assert_eq!(sent("JSON.ARRTRIM k $.a -1 -1"), [r#"JSON.ARRTRIM k $["a"] 1 1"#]);
    assert_eq!(sent("JSON.NUMINCRBY k $.a[0] 126"), ["JSON.SET k $.a[0] 128"]);
    assert_eq!(sent(r#"JSON.SET k $["\""] 1"#), [r#"JSON.SET k $['"'] 1"#]);
    assert_eq!(sent("JSON.DEL k $.*"), ["DEL k"]);
    assert_eq!(sent("JSON.SET k $.a[0] 2"), [""; 0]);
}

#[test]
fn a_long_read_shows_one_moment() {
    let (mut server, numbers, mut reply) = (Server::primary(), Json::from_iter(0..20_000), Vec::new());
    server.ask(&["JSON.SET", "k", "$", &numbers.to_string()]);
    assert!(server.begin(&["JSON.GET", "k"], &mut reply));
    assert_eq!(server.ask(&["JSON.SET", "k", "$[-1]", "null"]), "+OK\r\n");
    server.finish_read(&mut reply);
    assert_eq!(content(&String::from_utf8_lossy(&reply)), numbers);
}
