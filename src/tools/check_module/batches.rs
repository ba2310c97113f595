//! What a part of the replication stream says about the batches of a module. Pure.
//!
//! The primary has a change feed for all keys. So each batch in which a key has changed has a note of the feed, even if the
//! module has replicated nothing.

use seawall_base::protocol::client::{DecodeLimits, Decoder, Value};
use seawall_base::text::quote::write_quoted;
use seawall_engine::feed;

use super::report::shortened;
use super::requests::abridged;

/// The name of a field, after its length. Only those entries of the feed have it that are about a key.
const KEY_FIELD: &[u8] = b"\x03key";
/// These change no data.
const IGNORED: [&str; 6] = ["multi", "select", "ping", "replconf", "publish", "spublish"];

#[derive(Default)]
struct Batch {
    /// Whether the feed has any entry for it.
    has_change: bool,
    /// Whether the feed has an entry about a single key for it, and not only one about a flush.
    has_changed_key: bool,
    commands: Vec<String>,
}

pub struct Batches(Vec<Batch>);

impl Batches {
    /// `stream` begins and ends between two batches.
    pub fn of(stream: &[u8]) -> Batches {
        let (mut decoder, mut all) = (Decoder::new(DecodeLimits::default()), Vec::new());
        let (mut batch, mut is_open) = (Batch::default(), false);
        decoder.feed(stream);
        while let Ok(Some(command)) = decoder.next() {
            let words =
                Vec::from_iter(command.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes));
            let is = |name: &str| words.first().is_some_and(|it| it.eq_ignore_ascii_case(name.as_bytes()));
            is_open = is("multi") || is_open && !is("exec");
            if let Some(note) = words.get(1).filter(|it| is("ping") && feed::is_note(it)) {
                batch.has_change = true;
                batch.has_changed_key |= note.windows(KEY_FIELD.len()).any(|it| it == KEY_FIELD);
            }
            if !is("exec") && !IGNORED.into_iter().any(is) {
                batch.commands.push(text(&words));
            }
            all.extend((!is_open).then(|| std::mem::take(&mut batch)));
        }
        Batches(all)
    }

    pub fn has_writes(&self) -> bool {
        self.0.iter().any(|it| it.has_changed_key || !it.commands.is_empty())
    }

    /// Whether a batch has changed a key and replicated nothing, and a later one has replicated without a change.
    pub fn are_replicated_late(&self) -> bool {
        let mut later = self.0.iter().skip_while(|it| !(it.has_changed_key && it.commands.is_empty()));
        later.any(|it| !it.has_change && !it.commands.is_empty())
    }

    /// For a finding.
    pub fn lines(&self) -> Vec<String> {
        let commands = self.0.iter().flat_map(|it| &it.commands).map(|it| format!("Replicated: {it}"));
        let lines = shortened(commands.collect());
        if lines.is_empty() { vec!["Nothing was replicated.".into()] } else { lines }
    }
}

fn text(words: &[&[u8]]) -> String {
    let mut line = Vec::new();
    for word in words {
        let is_plain =
            !word.is_empty() && word.iter().all(|it| it.is_ascii_graphic() && !b"\"'".contains(it));
        if is_plain {
            line.extend(*word)
        } else {
            write_quoted(&mut line, word)
        }
        line.push(b' ');
    }
    abridged(line.trim_ascii_end())
}
