//! `--stat`: a line from INFO at each interval, in redis-cli's columns.

use std::time::Duration;

use seawall_base::text::size::human;

use super::client::Client;
use super::outcome::{Outcome, print};
use crate::replies::Fields;

const ROWS_PER_HEADER: usize = 20;
const HEADER: &str = "\
------- data ------ --------------------- load -------------------- - child -
keys       mem      clients blocked requests            connections
";
const ACTIVITIES: [(&str, &str); 3] =
    [("loading", "LOAD"), ("rdb_bgsave_in_progress", "SAVE"), ("aof_rewrite_in_progress", "AOF")];

pub fn run(client: &mut Client) -> Outcome {
    let mut now = info(client)?;
    let mut before = now.clone();
    loop {
        print(HEADER)?;
        for _ in 0..ROWS_PER_HEADER {
            print(row(&before, &now))?;
            before = std::mem::replace(&mut now, next_info(client));
        }
    }
}

fn info(client: &mut Client) -> Outcome<Fields> {
    Ok(Fields::of_lines(&client.prepared_link()?.ask_ok(&["INFO"])?))
}

/// A restart is one of the things to watch, so a failure is only reported.
fn next_info(client: &mut Client) -> Fields {
    loop {
        std::thread::sleep(client.options.interval_or(Duration::from_secs(1)));
        match info(client) {
            Ok(info) => return info,
            Err(stop) => stop.report(),
        }
        client.disconnect();
    }
}

fn row(before: &Fields, now: &Fields) -> String {
    let keys = now.key_counts().fold(0, |sum, (_, count)| count.all.saturating_add(sum));
    let memory = now.number("used_memory").map_or("-".into(), human);
    let [clients, blocked, connections] =
        ["connected_clients", "blocked_clients", "total_connections_received"]
            .map(|it| now.get(it).unwrap_or("-"));
    let activities =
        Vec::from_iter(ACTIVITIES.iter().filter(|it| now.is(it.0, "1")).map(|it| it.1)).join("+");
    let requests = requests(before, now);
    format!(
        "{keys:<10} {memory:<8} {clients:<7} {blocked:<7} {requests:<19} {connections:<11} {activities}\n"
    )
}

/// The counter begins at 0 again after a restart or CONFIG RESETSTAT.
fn requests(before: &Fields, now: &Fields) -> String {
    let [before, now] = [before, now].map(|it| it.number::<u64>("total_commands_processed").unwrap_or(0));
    format!("{now} (+{})", now.checked_sub(before).unwrap_or(now))
}
