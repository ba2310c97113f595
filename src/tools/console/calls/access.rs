//! The users and the newest audit records of one node.

use std::sync::LazyLock;

use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use sha2::{Digest, Sha256};

use super::wire::{self, SHOWN_BYTES_MAX};
use crate::console::client::link::words;
use crate::console::client::problem::{Kind, Problem};
use crate::console::client::view::Route;
use crate::console::client::{Client, Purpose};
use crate::console::web::token;

const RECORDS: &[u8] = b"1000";
/// With the hash of a password, a visitor who may only read could guess the password elsewhere.
static SALT: LazyLock<Result<String, String>> = LazyLock::new(token::random);

#[derive(Deserialize)]
pub struct Question {
    node: String,
}

/// The reply to ACL LIST, without the hashes of passwords.
pub fn users(client: &Client, question: &Question) -> Result<Json, Problem> {
    let salt = SALT.as_ref().map_err(|why| Kind::Refused.because(why))?;
    let mut reply = ask(client, question, &[b"ACL", b"LIST"])?;
    if let Value::Array(lines) = &mut reply {
        lines
            .iter_mut()
            .for_each(|it| *it = Value::Bulk(without_hashes(it.as_bytes().unwrap_or_default(), salt)));
    }
    Ok(json!({ "reply": wire::of_reply(&reply, usize::MAX) }))
}

pub fn audit(client: &Client, question: &Question) -> Result<Json, Problem> {
    let reply = ask(client, question, &[b"AUDIT", b"RECENT", b"COUNT", RECORDS])?;
    Ok(json!({ "reply": wire::of_reply(&reply, SHOWN_BYTES_MAX) }))
}

fn ask(client: &Client, question: &Question, command: &[&[u8]]) -> Result<Value, Problem> {
    client.at(Route::Node(&question.node), 0, Purpose::Read, |link| {
        Ok(link.ask_unless_denied(&[words(command)])?.pop().unwrap_or(Value::Null))
    })
}

/// Each hash becomes a short mark, by which the page can still tell that two nodes have different passwords.
fn without_hashes(line: &[u8], salt: &str) -> Vec<u8> {
    let shown = |(at, word): (usize, &[u8])| match at > 1 && word.starts_with(b"#") {
        true => {
            format!("#{}", hex::encode(&Sha256::new_with_prefix(salt).chain_update(word).finalize()[..6]))
                .into_bytes()
        }
        false => word.to_vec(),
    };
    Vec::from_iter(line.split(|it| *it == b' ').enumerate().map(shown)).join(&b' ')
}
