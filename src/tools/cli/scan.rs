//! `--scan`: lists keys.

use seawall_base::protocol::client::Value;

use super::client::Client;
use super::options::Arguments;
use super::outcome::{Outcome, failed, print};
use super::request::argument;
use super::shards;
use crate::replies::printable;

pub fn run(client: &mut Client) -> Outcome {
    shards::for_each(client, |client| for_each_step(client, 1, print_keys))
}

fn print_keys(client: &mut Client, keys: &[&[u8]]) -> Outcome {
    print(Vec::from_iter(keys.iter().flat_map(|key| client.style.key(key))))
}

/// Scans the server to which the client is connected.
pub fn for_each_step(
    client: &mut Client,
    steps_per_pause: u32,
    mut on_keys: impl FnMut(&mut Client, &[&[u8]]) -> Outcome,
) -> Outcome {
    let (pattern, count) = (pattern(client.options)?, client.options.count.to_string());
    let mut cursor = b"0".to_vec();
    loop {
        for _ in 0..steps_per_pause {
            let request: [&[u8]; 6] = [b"SCAN", &cursor, b"MATCH", &pattern, b"COUNT", count.as_bytes()];
            let reply = client.prepared_link()?.ask(&request)?;
            on_keys(client, &read_step(&reply, &mut cursor)?)?;
            if cursor == b"0" {
                return Ok(());
            }
        }
        client.pause()?;
    }
}

fn pattern(options: &Arguments) -> Outcome<Vec<u8>> {
    let given = options.quoted_pattern.as_ref().or(options.pattern.as_ref());
    given.map_or(Ok("*".into()), |word| argument(word, options.quoted_pattern.is_some()))
}

/// Returns the keys, and advances the cursor.
fn read_step<'a>(reply: &'a Value, cursor: &mut Vec<u8>) -> Outcome<Vec<&'a [u8]>> {
    let Some([Value::Bulk(next), Value::Array(keys)]) = reply.as_values() else {
        return failed(format!(
            "SCAN error: {}",
            printable(reply.as_error().unwrap_or(b"the reply has no cursor"))
        ));
    };
    cursor.clone_from(next);
    Ok(keys.iter().filter_map(Value::as_bytes).collect())
}
