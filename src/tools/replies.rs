//! Reads the replies that describe a server. All text that leaves this module can be printed on a terminal.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use seawall_base::protocol::client::Value;

/// The bytes as text, with control characters escaped.
pub fn printable(bytes: &[u8]) -> String {
    let mut text = String::new();
    for letter in String::from_utf8_lossy(bytes).chars() {
        match letter {
            '"' | '\'' | '\\' => text.push(letter),
            _ => text.extend(letter.escape_debug()),
        }
    }
    text
}

/// As in `1 key` and `2 keys`.
pub fn counted(count: impl ToString, thing: &str) -> String {
    let count = count.to_string();
    format!("{count} {thing}{}", if count == "1" { "" } else { "s" })
}

/// As in `3 keys, 1 function library and 2 search indexes`.
pub fn with_definitions(keys: String, libraries: usize, indexes: usize) -> String {
    let part =
        |count, one, many| (count > 0).then(|| format!("{count} {}", if count == 1 { one } else { many }));
    match (
        part(libraries, "function library", "function libraries"),
        part(indexes, "search index", "search indexes"),
    ) {
        (Some(libraries), Some(indexes)) => format!("{keys}, {libraries} and {indexes}"),
        (Some(one), None) | (None, Some(one)) => format!("{keys} and {one}"),
        (None, None) => keys,
    }
}

/// The lines of a reply that is a text.
pub fn lines(reply: &Value) -> impl Iterator<Item = String> {
    let all = reply.as_bytes().unwrap_or_default().split(|byte| *byte == b'\n');
    all.map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty()).map(printable)
}

/// A text in a reply of names and values.
pub fn field<'a>(reply: &'a Value, name: &str) -> &'a [u8] {
    let mut pairs = reply.as_values().unwrap_or_default().as_chunks::<2>().0.iter();
    let pair = pairs.find(|pair| pair[0].as_bytes() == Some(name.as_bytes()));
    pair.and_then(|pair| pair[1].as_bytes()).unwrap_or_default()
}

/// `HOST:PORT`, with brackets around an IPv6 address.
pub fn join_address(host: &str, port: &str) -> String {
    let needs_brackets = host.contains(':') && !host.starts_with('[');
    if needs_brackets { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// The host of `HOST:PORT`, without brackets.
pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// The keys of a database, by INFO.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeyCount {
    pub all: u64,
    pub without_ttl: u64,
}

impl fmt::Display for KeyCount {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} ({} with a TTL)", counted(self.all, "key"), self.all - self.without_ttl)
    }
}

/// Names with their values.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Fields(pub BTreeMap<String, String>);

impl Fields {
    /// From lines of `name:value`, as in INFO. The lines of modules all have one name, so theirs is `module:name=NAME`.
    pub fn of_lines(reply: &Value) -> Fields {
        let pair = |line: String| {
            let separator = if line.starts_with("module:name=") { ',' } else { ':' };
            line.split_once(separator).map(|(name, value)| (name.into(), value.into()))
        };
        Fields(lines(reply).filter_map(pair).collect())
    }

    /// From an array of names and values, as in CONFIG GET.
    pub fn of_pairs(reply: &Value) -> Fields {
        let pair = |two: &[Value; 2]| Some((printable(two[0].as_bytes()?), printable(two[1].as_bytes()?)));
        Fields(reply.as_values().unwrap_or_default().as_chunks::<2>().0.iter().filter_map(pair).collect())
    }

    /// From `name=value,name=value`.
    fn of_list(text: &str) -> Fields {
        let pairs = text.split(',').filter_map(|pair| pair.split_once('='));
        Fields(pairs.map(|(name, value)| (name.into(), value.into())).collect())
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    pub fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.parse().ok()
    }

    /// Whether the field has this value.
    pub fn is(&self, name: &str, value: &str) -> bool {
        self.get(name) == Some(value)
    }

    /// The address in two fields. Port 0 is that of a client that only copies the data.
    pub fn address(&self, host: &str, port: &str) -> Option<String> {
        Some(join_address(self.get(host)?, self.get(port).filter(|port| *port != "0")?))
    }

    /// Of INFO: the databases that have keys.
    pub fn key_counts(&self) -> impl Iterator<Item = (u64, KeyCount)> {
        let numbers = self.0.keys().filter_map(|name| name.strip_prefix("db")?.parse().ok());
        numbers.map(|db| (db, self.key_count(db))).filter(|(_, count)| count.all > 0)
    }

    /// Of INFO: the keys of one database.
    pub fn key_count(&self, db: u64) -> KeyCount {
        let list = Fields::of_list(self.get(&format!("db{db}")).unwrap_or_default());
        let [all, with_ttl] = ["keys", "expires"].map(|name| list.number::<u64>(name).unwrap_or(0));
        KeyCount { all, without_ttl: all.saturating_sub(with_ttl) }
    }

    /// The lists in the fields `PREFIX0`, `PREFIX1` and so on.
    pub fn numbered(&self, prefix: &str) -> impl Iterator<Item = Fields> {
        (0..).map_while(move |number| self.get(&format!("{prefix}{number}"))).map(Fields::of_list)
    }
}
