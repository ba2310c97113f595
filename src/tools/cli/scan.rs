//! `--scan`: lists the keys of one server.

use seawall_base::protocol::client::Value;

use super::client::Client;
use super::options::Arguments;
use super::outcome::{Outcome, failed, print};
use super::request::argument;
use crate::replies::printable;

pub fn run(client: &mut Client) -> Outcome {
    let (pattern, count) = (pattern(client.options)?, client.options.count.to_string());
    let mut cursor = b"0".to_vec();
    loop {
        let request: [&[u8]; 6] = [b"SCAN", &cursor, b"MATCH", &pattern, b"COUNT", count.as_bytes()];
        let reply = client.prepared_link()?.ask(&request)?;
        cursor = print_keys(client, &reply)?;
        if cursor == b"0" {
            return Ok(());
        }
        client.pause()?;
    }
}

fn pattern(options: &Arguments) -> Outcome<Vec<u8>> {
    let given = options.quoted_pattern.as_ref().or(options.pattern.as_ref());
    given.map_or(Ok("*".into()), |word| argument(word, options.quoted_pattern.is_some()))
}

/// Returns the next cursor.
fn print_keys(client: &Client, reply: &Value) -> Outcome<Vec<u8>> {
    let Some([Value::Bulk(cursor), Value::Array(keys)]) = reply.as_values() else {
        return failed(format!(
            "SCAN error: {}",
            printable(reply.as_error().unwrap_or(b"the reply has no cursor"))
        ));
    };
    print(Vec::from_iter(keys.iter().filter_map(Value::as_bytes).flat_map(|key| client.style.key(key))))?;
    Ok(cursor.clone())
}
