//! Reads all data of a node, in the form in which the checkers compare them with what the clients were told.

use std::collections::BTreeSet;
use std::io;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::{Content, Found, Reading};
use seawall_data::keyspace::{EntryRef, ObjectRef, Value as Stored, View};
use seawall_data::types::list::End;
use seawall_data::types::stream::StreamId;
use seawall_engine::Engine;

use super::batch::HASH;
use crate::client::Client;

/// Prefix of keys that are compared between nodes only. The clients do not record their writes to them.
pub const UNNOTED: &str = "unnoted:";

/// Reads all keys of the selected database.
pub(super) async fn read_database(client: &mut Client, reading: &mut Reading) -> io::Result<()> {
    for name in texts(call(client, &["KEYS", "*"]).await?) {
        let key = String::from_utf8_lossy(&name).into_owned();
        if name == HASH {
            let fields = texts(call(client, &["HGETALL", &key]).await?);
            for pair in fields.as_chunks::<2>().0 {
                let content = Content::Text(pair[1].clone());
                reading.keys.insert(pair[0].clone(), Found { content, deadline_ms: None });
            }
        } else if !key.starts_with(UNNOTED)
            && let Some(found) = read_key(client, &key).await?
        {
            reading.keys.insert(name, found);
        }
    }
    Ok(())
}

/// Reads a key and its expiry in one transaction. Returns `None` if it has expired, or if another shard owns it.
async fn read_key(client: &mut Client, key: &str) -> io::Result<Option<Found>> {
    let read: &[&str] = match key.split(':').next() {
        Some("list") => &["LRANGE", key, "0", "-1"],
        Some("set") => &["SMEMBERS", key],
        Some("zset") => &["ZRANGE", key, "0", "-1"],
        Some("stream") => &["XRANGE", key, "-", "+"],
        Some("typed") => &["TYPED.RANGE", key],
        _ => &["GET", key],
    };
    let words = |words: &[&str]| words.iter().map(|word| word.as_bytes().to_vec()).collect();
    client.send(&[words(&["MULTI"]), words(read), words(&["PEXPIRETIME", key]), words(&["EXEC"])]).await?;
    let mut is_foreign = false;
    for _ in 0..3 {
        is_foreign |= client.receive().await?.as_error().is_some_and(|text| text.starts_with(b"MOVED"));
    }
    let reply = client.receive().await?;
    if is_foreign {
        return Ok(None);
    }
    let (value, expiry) = match refuse(reply)? {
        Value::Array(both) => match <[Value; 2]>::try_from(both) {
            Ok([value, Value::Integer(expiry)]) => (value, expiry),
            _ => return Err(io::ErrorKind::InvalidData.into()),
        },
        _ => return Err(io::ErrorKind::InvalidData.into()),
    };
    let content = match (value, read[0]) {
        (Value::Null, _) => return Ok(None),
        (Value::Bulk(text), _) => Content::Text(text),
        (elements, "SMEMBERS" | "ZRANGE") => Content::Set(BTreeSet::from_iter(texts(elements))),
        (entries, "XRANGE") => {
            let entries = entries.as_values().unwrap_or_default().iter();
            Content::List(entries.filter_map(|entry| last_word(entry.as_values()?.get(1)?)).collect())
        }
        (elements, _) => Content::List(texts(elements)),
    };
    Ok(Some(Found { content, deadline_ms: (expiry >= 0).then_some(expiry) }))
}

/// The value of a stream entry's only field.
fn last_word(fields: &Value) -> Option<Vec<u8>> {
    fields.as_values()?.last()?.as_bytes().map(<[u8]>::to_vec)
}

/// Sends a command. An error reply is returned as an error.
pub(super) async fn call(client: &mut Client, words: &[&str]) -> io::Result<Value> {
    refuse(client.call(words).await?)
}

fn refuse(value: Value) -> io::Result<Value> {
    match value {
        Value::Error(text) => Err(io::Error::other(String::from_utf8_lossy(&text).into_owned())),
        value => Ok(value),
    }
}

fn texts(value: Value) -> Vec<Vec<u8>> {
    let text = |value| match value {
        Value::Bulk(text) | Value::Simple(text) => text,
        other => format!("{other:?}").into_bytes(),
    };
    match value {
        Value::Array(all) | Value::Set(all) => all.into_iter().map(text).collect(),
        other => vec![text(other)],
    }
}

/// Reads all data of a node from its engine, from outside the simulated world.
pub fn read_node(engine: &Engine) -> Reading {
    let mut reading = Reading::default();
    for database in &engine.keyspace.databases {
        let mut cursor = 0;
        loop {
            cursor = database.scan(cursor, |entry| database.with_value(entry, |it| note(&mut reading, it)));
            if cursor == 0 {
                break;
            }
        }
    }
    reading
}

fn note(reading: &mut Reading, entry: EntryRef<'_>) {
    if entry.key().starts_with(UNNOTED.as_bytes()) {
        return;
    }
    let content = match entry.value() {
        Stored::Object(ObjectRef::List(list)) => {
            let mut elements = Vec::new();
            list.take(End::Front, 0, usize::MAX, |element| elements.push(element.to_vec()));
            Content::List(elements)
        }
        Stored::Object(ObjectRef::Set(set)) => {
            let mut members = BTreeSet::new();
            set.for_each(|member| {
                members.insert(member.to_vec());
            });
            Content::Set(members)
        }
        Stored::Object(ObjectRef::SortedSet(set)) => {
            Content::Set(set.elements(0..set.len(), false).map(|element| element.member.to_vec()).collect())
        }
        Stored::Object(ObjectRef::Stream(stream)) => {
            let (mut all, ids) = (Vec::new(), StreamId::MIN..=StreamId::MAX);
            stream.log().visit(ids, usize::MAX, |it| all.extend(it.words().last().map(|it| it.to_vec())));
            Content::List(all)
        }
        Stored::Object(ObjectRef::Hash(hash)) => {
            hash.each(i64::MIN, |field| {
                let found = Found { content: Content::Text(field.value.to_vec()), deadline_ms: None };
                reading.keys.insert(field.name.to_vec(), found);
            });
            return;
        }
        Stored::Object(ObjectRef::Module(module)) => match crate::loadable::elements_of(module) {
            Some(elements) => Content::List(elements),
            None => Content::Text(format!("{:016x}", module.fingerprint()).into_bytes()),
        },
        value => {
            let mut text = Vec::new();
            value.write_to(&mut text);
            Content::Text(text)
        }
    };
    reading.keys.insert(entry.key().to_vec(), Found { content, deadline_ms: entry.expiry() });
}
