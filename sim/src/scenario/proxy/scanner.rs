//! A client that scans slowly, so that failovers and slot migrations fall between two of its requests.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::connection::{Connection, Ended};
use super::load::{Kind, TAGS};
use crate::events::Rule;
use crate::random::Random;

const WHOLE_SCAN: Rule =
    Rule::new("whole-scan", "A scan through a proxy returns each key that exists all the time.").of("P22");

/// A database that no other workload uses.
const DATABASE: &str = "7";
const KEYS: usize = 60;
const PAUSE_MAX: Duration = Duration::from_millis(150);

/// Writes its keys, and scans for them until the connection ends.
pub(super) async fn scan(mut connection: Connection<'_>, random: &mut Random) -> Result<(), Ended> {
    let load = connection.load;
    if load.kind == Kind::Group {
        connection.call(&["SELECT", DATABASE]).await?;
    }
    let keys = Vec::from_iter((0..KEYS).map(|it| load.key(TAGS[it % TAGS.len()], &format!("scanned{it}"))));
    connection
        .call(&Vec::from_iter(["MSET"].into_iter().chain(keys.iter().flat_map(|key| [key, "1"]))))
        .await?;
    loop {
        let found = scan_once(&mut connection, random).await?;
        if let Some(key) = keys.iter().find(|key| !found.contains(*key)) {
            return Err(load.accuse(WHOLE_SCAN.broken(format!("a whole scan misses {key}")).key(key)));
        }
    }
}

async fn scan_once(connection: &mut Connection<'_>, random: &mut Random) -> Result<BTreeSet<String>, Ended> {
    let (mut found, mut cursor) = (BTreeSet::new(), "0".to_owned());
    loop {
        connection.load.pause(random, PAUSE_MAX).await?;
        let reply = connection.call(&["SCAN", &cursor, "MATCH", "*scanned*", "COUNT", "8"]).await?;
        let Some([next, keys]) = reply.as_values() else { return Ok(found) };
        found.extend(keys.as_values().unwrap_or_default().iter().map(text));
        cursor = text(next);
        if cursor == "0" {
            return Ok(found);
        }
    }
}

fn text(value: &Value) -> String {
    String::from_utf8_lossy(value.as_bytes().unwrap_or_default()).into_owned()
}
