//! What a page can ask for, once it has a session. `page/api.js` is the other end.

mod access;
mod delete;
mod edit;
mod keys;
mod overview;
mod prompt;
mod pubsub;
mod read;
mod wire;
mod write_log;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value as Json, json};

use super::client::problem::{Kind, Problem};
use super::client::{Client, Settings, VIEW_AGE_MAX};
use super::decode;

#[derive(Deserialize)]
struct Encoded {
    bytes: wire::Bytes,
}

pub fn run(client: &Client, name: &str, body: &[u8]) -> Result<Json, Problem> {
    match name {
        "session" => Ok(session(client)),
        "overview" => Ok(overview::run(client)),
        "doctor" => doctor(client),
        "keys" | "refresh-keys" => keys::run(client, &parsed(body)?),
        "read" => read::run(client, &parsed(body)?),
        "edit" => edit::run(client, &parsed(body)?),
        "prompt" => prompt::run(client, &parsed(body)?),
        "decode" => Ok(decoded(&parsed(body)?)),
        "delete" => delete::run(client, &parsed(body)?),
        "users" => access::users(client, &parsed(body)?),
        "audit" => access::audit(client, &parsed(body)?),
        "subscribe" => pubsub::subscribe(client, &parsed(body)?),
        "unsubscribe" => Ok(pubsub::unsubscribe(client, &parsed(body)?)),
        "messages" => pubsub::messages(client, &parsed(body)?),
        "publish" => pubsub::publish(client, &parsed(body)?),
        _ => Err(Kind::Refused.because("There is no such call.")),
    }
}

/// Whether pages may make this call without any input of the user. They report input by the call `session`.
pub fn is_polled(name: &str) -> bool {
    matches!(name, "overview" | "doctor" | "read" | "refresh-keys" | "decode" | "audit" | "messages")
}

pub fn may_write(name: &str) -> bool {
    matches!(name, "edit" | "prompt" | "delete" | "publish")
}

fn parsed<T: DeserializeOwned>(body: &[u8]) -> Result<T, Problem> {
    serde_json::from_slice(body).map_err(|e| Kind::Refused.because(format!("The call is malformed: {e}")))
}

fn session(client: &Client) -> Json {
    let Settings { address, allows_writes, first_db, .. } = &client.settings;
    json!({ "user": client.user(), "address": address, "writes": allows_writes, "db": first_db })
}

fn doctor(client: &Client) -> Result<Json, Problem> {
    let found = client.view(VIEW_AGE_MAX).found.clone().map_err(|why| Kind::Unavailable.because(why))?;
    let report = crate::doctor::report_on(found, &client.settings.search, client.settings.node_timeout);
    let report = report.map_err(|why| Kind::Unavailable.because(why))?;
    Ok(json!(report))
}

fn decoded(encoded: &Encoded) -> Json {
    let decode::Decoded { formats, content, problem } = decode::decode(&encoded.bytes.0);
    json!({ "formats": formats, "content": content.as_deref().map(wire::of_bytes), "problem": problem })
}
