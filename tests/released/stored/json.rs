//! Replies in the form in which the JSON files of `data/` record them. Each byte is a character of Latin-1.

use std::collections::BTreeMap;
use std::path::Path;

use seawall::protocol::client::Value;
use serde_json::{Value as Json, json};

use crate::process::Client;

pub type Answers = BTreeMap<String, Json>;

pub fn read(file: &Path) -> Answers {
    serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap()
}

pub fn lines(answers: &Answers) -> String {
    answers.iter().map(|(name, answer)| format!("{name:?} {answer}\n")).collect()
}

fn json_of(value: &Value) -> Json {
    match value {
        Value::Array(values) => values.iter().map(json_of).collect(),
        Value::Integer(number) => json!(number),
        Value::Null => Json::Null,
        Value::Error(error) => json!({ "error": String::from_utf8_lossy(error) }),
        other => other.as_bytes().unwrap().iter().copied().map(char::from).collect::<String>().into(),
    }
}

fn ask_words(client: &mut Client, words: &[&str]) -> Json {
    let bytes = |word: &&str| word.chars().map(|letter| u8::try_from(letter).unwrap()).collect();
    ask_bytes(client, &words.iter().map(bytes).collect::<Vec<Vec<u8>>>())
}

pub fn ask_bytes(client: &mut Client, words: &[Vec<u8>]) -> Json {
    json_of(&client.ask_words(words))
}

pub fn ask(client: &mut Client, line: &str) -> Json {
    ask_words(client, &line.split(' ').collect::<Vec<_>>())
}

/// OK, or the first word of the error.
pub fn login(client: &mut Client, user: &str, password: &str) -> Json {
    let reply = ask(client, &format!("AUTH {user} {password}"));
    reply["error"].as_str().map_or_else(|| reply.clone(), |error| json!(error.split(' ').next()))
}

fn elements(reply: &Json) -> &[Json] {
    reply.as_array().unwrap_or_else(|| panic!("{reply} is no array"))
}

pub fn sorted(reply: &Json) -> Vec<&str> {
    let mut texts: Vec<_> = elements(reply).iter().map(|text| text.as_str().unwrap()).collect();
    texts.sort_unstable();
    texts
}

pub fn pairs(reply: &Json) -> BTreeMap<&str, &Json> {
    elements(reply).chunks(2).map(|pair| (pair[0].as_str().unwrap(), &pair[1])).collect()
}

/// All data that a client can read, as the lines of `content.json`.
pub fn content(client: &mut Client) -> String {
    let libraries = ask(client, "FUNCTION LIST");
    let mut found = Answers::from([
        ("functions".into(), elements(&libraries).iter().map(|library| library[1].clone()).collect()),
        ("function answers".into(), ask(client, "FCALL answer 0")),
    ]);
    for db in [0, 3] {
        client.run(&[&format!("SELECT {db}")]);
        for key in sorted(&ask(client, "KEYS *")) {
            let [kind, expiry] = ["TYPE", "PEXPIRETIME"].map(|command| ask_words(client, &[command, key]));
            let value = value(client, key, kind.as_str().unwrap());
            found.insert(format!("{db}/{key}"), json!([kind, expiry, value]));
        }
    }
    lines(&found)
}

fn value(client: &mut Client, key: &str, kind: &str) -> Json {
    let mut ask = |command, rest: &[&str]| ask_words(client, &[&[command, key], rest].concat());
    match kind {
        // A HyperLogLog also stores a cached count.
        "string" if key.ends_with("visitors") => ask("PFCOUNT", &[]),
        "string" => ask("GET", &[]),
        "list" => ask("LRANGE", &["0", "-1"]),
        "set" => sorted(&ask("SMEMBERS", &[])).into(),
        "zset" => ask("ZRANGE", &["0", "-1", "WITHSCORES"]),
        "hash" => pairs(&ask("HGETALL", &[]))
            .into_iter()
            .map(|(field, value)| json!([field, value, ask("HPEXPIRETIME", &["FIELDS", "1", field])[0]]))
            .collect(),
        "stream" => {
            let pending = ask("XPENDING", &["workers", "-", "+", "100"]);
            // The third part of each is a time since its delivery.
            let pending: Json = elements(&pending).iter().map(|it| json!([it[0], it[1], it[3]])).collect();
            json!([ask("XRANGE", &["-", "+"]), pending])
        }
        other => panic!("{key} has the type {other}"),
    }
}
