//! Subscribes, fetches the messages of a subscription, and publishes.

use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::{self, Bytes, SHOWN_BYTES_MAX};
use super::write_log;
use crate::console::client::link::words;
use crate::console::client::policy::{self, Effect};
use crate::console::client::problem::{Kind, Problem};
use crate::console::client::subscriptions::{Message, Mode};
use crate::console::client::view::Route;
use crate::console::client::{Client, Purpose};
use crate::console::web::token;

#[derive(Deserialize)]
pub struct Topic {
    mode: Mode,
    name: Bytes,
}

/// The tabs of one link share a client, so a subscription's ID is random.
#[derive(Deserialize)]
pub struct Handle {
    id: String,
}

#[derive(Deserialize)]
pub struct Publication {
    mode: Mode,
    channel: Bytes,
    message: Bytes,
}

pub fn subscribe(client: &Client, topic: &Topic) -> Result<Json, Problem> {
    let id = token::random().map_err(|why| Kind::Refused.because(why))?;
    client.subscriptions.add(client, &id, topic.mode, &topic.name.0)?;
    Ok(json!({ "id": id }))
}

pub fn unsubscribe(client: &Client, handle: &Handle) -> Json {
    client.subscriptions.remove(&handle.id);
    json!({})
}

pub fn messages(client: &Client, handle: &Handle) -> Result<Json, Problem> {
    let (inbox, waits_for) = client.subscriptions.fetch(client, &handle.id)?;
    let messages = Vec::from_iter(inbox.messages.iter().map(encoded));
    Ok(json!({ "messages": messages, "dropped": inbox.dropped, "gap": inbox.gap, "waitsFor": waits_for }))
}

fn encoded(Message { unix_ms, channel, start, length }: &Message) -> Json {
    let whole = wire::of_bytes(start);
    let message = if start.len() < *length { json!({ "start": whole, "length": length }) } else { whole };
    json!({ "unixMs": unix_ms, "channel": wire::of_bytes(channel), "message": message })
}

pub fn publish(
    client: &Client,
    Publication { mode, channel, message }: &Publication,
) -> Result<Json, Problem> {
    let (command, route): (&[u8], _) = if *mode == Mode::Shard {
        (b"SPUBLISH", Route::Key(&channel.0))
    } else {
        (b"PUBLISH", Route::AnyPrimary)
    };
    let request = words(&[command, &channel.0, &message.0]);
    let description = policy::expect(&request, Effect::Writes)?;
    let reply: Value = client.at(route, 0, Purpose::Write, |link| {
        write_log::record(client, link, 0, &description);
        let reply = link.ask(&request).map_err(Problem::after_write)?;
        Problem::of_reply(&reply).map_or(Ok(reply), Err)
    })?;
    Ok(json!({ "reply": wire::of_reply(&reply, SHOWN_BYTES_MAX) }))
}
