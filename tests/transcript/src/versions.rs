//! Conditions that select servers in a transcript.
//!
//! A condition is a list of alternatives: `redis >= 7.2 | valkey`. Our own server is named `ours`, and also
//! `group` while it is the primary of one.

/// The kind and version of a server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// `ours`, `redis`, `valkey`, or `search` for a Redis with RediSearch.
    pub kind: String,
    /// The numbers of the version, the most significant first. Empty for our own server.
    pub version: Vec<u32>,
    /// Whether it is the primary of a group in strong mode.
    pub is_group: bool,
}

impl Identity {
    /// Our own server.
    pub fn ours() -> Identity {
        Identity { kind: "ours".into(), version: Vec::new(), is_group: false }
    }

    /// Our own server as the primary of a group.
    pub fn group() -> Identity {
        Identity { is_group: true, ..Identity::ours() }
    }

    /// Parses the output of `--version`, such as `Redis server v=7.0.15 sha=...`. It may also be another
    /// build of our own server.
    pub fn parse(text: &str) -> Option<Identity> {
        let kind = text.split_whitespace().next()?.to_lowercase();
        if kind == "seawall" {
            return Some(Identity::ours());
        }
        let version = text.split_whitespace().find_map(|word| word.strip_prefix("v="))?;
        Some(Identity { kind, version: numbers(version)?, is_group: false })
    }

    /// Whether this is our own server.
    pub fn is_ours(&self) -> bool {
        self.kind == "ours"
    }

    fn is_named(&self, name: &str) -> bool {
        name == self.kind || self.is_group && name == "group"
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Bound {
    Any,
    From(Vec<u32>),
    Below(Vec<u32>),
}

/// A condition that selects servers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Condition {
    alternatives: Vec<(String, Bound)>,
}

impl Condition {
    /// Parses alternatives that are separated by `|`.
    pub fn parse(text: &str) -> Option<Condition> {
        let alternatives = text.split('|').map(alternative).collect::<Option<_>>()?;
        Some(Condition { alternatives })
    }

    /// Whether the condition selects this server.
    pub fn holds(&self, server: &Identity) -> bool {
        self.alternatives.iter().any(|(kind, bound)| server.is_named(kind) && bound.holds(&server.version))
    }

    /// Whether a part of a transcript applies to this server. Our own server must pass all parts, except
    /// those marked `!ours`, or `!group` if it is in one. `!group` alone excludes no other server.
    pub fn is_for(&self, server: &Identity) -> bool {
        let mut kinds = self.alternatives.iter().map(|(kind, _)| kind);
        match server.is_ours() {
            true => !kinds.filter_map(|kind| kind.strip_prefix('!')).any(|name| server.is_named(name)),
            false => self.holds(server) || kinds.all(|kind| kind == "!group"),
        }
    }
}

impl Bound {
    fn holds(&self, version: &[u32]) -> bool {
        match self {
            Bound::Any => true,
            Bound::From(first) => version >= &first[..],
            Bound::Below(end) => version < &end[..],
        }
    }
}

fn alternative(text: &str) -> Option<(String, Bound)> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let (kind, bound) = match words[..] {
        [kind] => (kind, Bound::Any),
        [kind, ">=", version] => (kind, Bound::From(numbers(version)?)),
        [kind, "<", version] => (kind, Bound::Below(numbers(version)?)),
        _ => return None,
    };
    matches!(kind, "ours" | "!ours" | "group" | "!group" | "redis" | "valkey" | "search")
        .then(|| (kind.into(), bound))
}

fn numbers(version: &str) -> Option<Vec<u32>> {
    version.split('.').map(|number| number.parse().ok()).collect()
}
