//! The log of writes.

use crate::console::client::link::Link;
use crate::console::client::policy::Description;
use crate::console::client::{Client, log};
use crate::prompt::reply::quoted;

const KEYS_MAX: usize = 8;
const KEY_BYTES_MAX: usize = 256;

/// Comes before the write is sent, so that one with an unknown outcome is in the log too.
pub fn record(client: &Client, link: &Link, db: u32, write: &Description) {
    let keys = write
        .keys
        .iter()
        .take(KEYS_MAX)
        .map(|key| format!(" {}", quoted(&key[..key.len().min(KEY_BYTES_MAX)])));
    let (keys, more) = (String::from_iter(keys), if write.keys.len() > KEYS_MAX { " ..." } else { "" });
    log(&format!(
        "{:?} sends {}{keys}{more} to {}, database {db}",
        client.user(),
        write.title(),
        link.address
    ));
}
