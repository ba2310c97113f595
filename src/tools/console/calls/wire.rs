//! Requests and replies as JSON. Bytes travel as base64 and integers as strings, so that both arrive unchanged.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::console::client::link::Words;

/// What a page shows of a string.
pub const SHOWN_BYTES_MAX: usize = 64 * 1024;

#[derive(Deserialize)]
#[serde(try_from = "String")]
pub struct Bytes(pub Vec<u8>);

impl TryFrom<String> for Bytes {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Bytes, &'static str> {
        STANDARD.decode(text).map(Bytes).map_err(|_| "bytes must be base64")
    }
}

pub fn words_of(command: &[Bytes]) -> Words {
    command.iter().map(|it| it.0.clone()).collect()
}

pub fn of_bytes(bytes: &[u8]) -> Json {
    STANDARD.encode(bytes).into()
}

/// A reply of RESP2. A string that is cut gets a form of its own, which equals that of no whole value.
pub fn of_reply(reply: &Value, bytes_max: usize) -> Json {
    match (reply, reply.as_bytes(), reply.as_values()) {
        (Value::Error(text), ..) => json!({ "error": of_bytes(text) }),
        (Value::Integer(number), ..) => json!({ "integer": number.to_string() }),
        (_, Some(bytes), _) if bytes.len() > bytes_max => {
            json!({ "start": of_bytes(&bytes[..bytes_max]), "length": bytes.len() })
        }
        (_, Some(bytes), _) => of_bytes(bytes),
        (.., Some(values)) => values.iter().map(|it| of_reply(it, bytes_max)).collect(),
        _ => Json::Null,
    }
}

/// Keeps the first values of a reply, in any depth. Returns whether it was whole.
pub fn shorten(reply: &mut Value, values_left: &mut usize) -> bool {
    *values_left = values_left.saturating_sub(1);
    let Value::Array(values) = reply else { return true };
    let mut is_whole = true;
    values.retain_mut(|value| {
        let is_kept = *values_left > 0;
        is_whole &= is_kept && shorten(value, values_left);
        is_kept
    });
    is_whole
}
