//! The machines, keys and times of a finding.

use std::time::Duration;

use crate::environment::NodeId;
use crate::events::{Event, Finding, Record, Rule, quoted, seconds};

/// Most letters of a verdict that are repeated.
const LETTERS_MAX: usize = 320;
/// Most keys that are named.
const KEYS_MAX: usize = 4;

/// Where and when a failure shows.
#[derive(Debug)]
pub(super) struct Witness {
    /// Never empty. The machine that is most likely at fault comes first.
    pub nodes: Vec<NodeId>,
    pub since: Duration,
    pub at: Duration,
}

impl Witness {
    /// The machines that the checker has given, and those that its text names. If there are none, all servers.
    pub fn of(finding: &Finding, record: &Record) -> Witness {
        let text = readable(finding.text.lines().next().unwrap_or_default(), record);
        let named = text.split([' ', ',', ':', '.']).filter(|word| word.contains('-'));
        let names = finding.nodes.iter().map(String::as_str).chain(named);
        let panicked = record.last_running.filter(|_| finding.rule == Rule::NO_PANIC);
        let mut nodes = distinct(panicked.into_iter().chain(names.filter_map(|name| record.node(name))));
        if nodes.is_empty() {
            nodes = record.servers();
        }
        nodes.extend(nodes.is_empty().then_some(NodeId::SCENARIO));
        let at = finding.at.unwrap_or(record.end);
        Witness { nodes, since: finding.since.unwrap_or(at), at }
    }

    /// The same witness, with this machine first.
    pub fn led_by(self, node: NodeId) -> Witness {
        Witness { nodes: distinct([node].into_iter().chain(self.nodes)), ..self }
    }

    /// The events of all machines until the failure was seen.
    pub fn past<'a>(&self, record: &'a Record) -> &'a [Event] {
        &record.events[..record.events.partition_point(|event| event.at <= self.at)]
    }

    /// What was seen, with its machines, keys and time.
    pub fn describe(&self, finding: &Finding, record: &Record) -> String {
        let keys: Vec<String> = finding.keys.iter().take(KEYS_MAX).map(|key| quoted(key)).collect();
        let keys = if keys.is_empty() { String::new() } else { format!(" Keys: {}.", keys.join(", ")) };
        format!(
            "{}. Nodes: {}.{keys} Seen at {}.",
            summary(finding, record),
            record.names(&self.nodes),
            seconds(self.at)
        )
    }
}

/// The beginning of a finding's text. The second line of a lost write says which one it is.
fn summary(finding: &Finding, record: &Record) -> String {
    let mut lines = finding.text.lines();
    let (first, second) = (lines.next().unwrap_or_default(), lines.next().unwrap_or_default());
    let is_continued = second.starts_with("  ") && !finding.keys.is_empty();
    let text = readable(
        &if is_continued { format!("{first}; {}", second.trim()) } else { first.to_owned() },
        record,
    );
    shortened(&text)
}

/// A text that fits into a sentence, without its full stop.
pub(super) fn shortened(text: &str) -> String {
    match text.char_indices().nth(LETTERS_MAX) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text.trim_end_matches('.').to_owned(),
    }
}

/// A checker's text with the names of the tracks (`node 2` becomes `server-2`), and with times in milliseconds.
pub(super) fn readable(text: &str, record: &Record) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match machine(&words, word, record) {
            Some((replaced, name)) => drop(words.splice(words.len() - replaced.., [name])),
            None => words.push(rounded(word).unwrap_or_else(|| word.to_owned())),
        }
    }
    words.join(" ")
}

/// If this word is the number of a machine: how many of the words before it the name replaces, and that name.
fn machine(before: &[String], word: &str, record: &Record) -> Option<(usize, String)> {
    let (replaced, kind) = match before {
        [.., last] if ["node", "nodes", "Nodes"].contains(&last.as_str()) => (1, "server"),
        [.., last] if last == "sentinel" => (1, "sentinel"),
        [.., first, and] if and == "and" && first.starts_with("server-") => (0, "server"),
        _ => return None,
    };
    record.node(&format!("{kind}-{}", word.trim_end_matches([',', ':', '.'])))?;
    Some((replaced, format!("{kind}-{word}")))
}

/// A word such as `1.234567891s:` with three decimals.
fn rounded(word: &str) -> Option<String> {
    let time = word.trim_end_matches([',', ':', '.', ';']);
    let number =
        time.strip_suffix('s').filter(|number| number.find('.').is_some_and(|dot| number.len() > dot + 4))?;
    Some(format!("{:.3} s{}", number.parse::<f64>().ok()?, &word[time.len()..]))
}

pub(super) fn distinct(nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
    let mut all = Vec::new();
    for node in nodes {
        if !all.contains(&node) {
            all.push(node);
        }
    }
    all
}
