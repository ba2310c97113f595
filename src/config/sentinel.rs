//! Directives that begin with the word `sentinel`: their names, and which lines concern the same thing.
//!
//! What they mean is known in `seawall_ha::sentinel`.

use super::error::Place;

/// A directive that begins with the word `sentinel`.
#[derive(Clone, PartialEq, Eq)]
pub struct SentinelDirective {
    /// The words after `sentinel`.
    pub words: Vec<Vec<u8>>,
    /// Position of the directive, for error messages.
    pub place: Place,
    /// Whether the line stands in a file that the sentinel never writes, such as an included one.
    pub is_elsewhere: bool,
}

/// Omits the words, because there may be a password among them.
impl std::fmt::Debug for SentinelDirective {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SentinelDirective").field("place", &self.place).finish_non_exhaustive()
    }
}

/// A line that a sentinel writes to its file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SentinelLine {
    /// The words after `sentinel`.
    pub words: Vec<Vec<u8>>,
    /// Whether the line says nothing new, so that it need not be added.
    pub is_default: bool,
}

/// What a directive is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Scope {
    /// The sentinel as a whole. These directives are read first.
    Sentinel,
    /// A new group.
    Monitor,
    /// A group that `monitor` has introduced.
    Group,
}

/// All directives with the names that Redis 7 writes.
const DIRECTIVES: [(&str, Scope); 26] = [
    ("myid", Scope::Sentinel),
    ("current-epoch", Scope::Sentinel),
    ("announce-ip", Scope::Sentinel),
    ("announce-port", Scope::Sentinel),
    ("sentinel-user", Scope::Sentinel),
    ("sentinel-pass", Scope::Sentinel),
    ("resolve-hostnames", Scope::Sentinel),
    ("announce-hostnames", Scope::Sentinel),
    ("deny-scripts-reconfig", Scope::Sentinel),
    ("state-config-file", Scope::Sentinel),
    ("monitor", Scope::Monitor),
    ("down-after-milliseconds", Scope::Group),
    ("failover-timeout", Scope::Group),
    ("parallel-syncs", Scope::Group),
    ("notification-script", Scope::Group),
    ("client-reconfig-script", Scope::Group),
    ("auth-pass", Scope::Group),
    ("auth-user", Scope::Group),
    ("master-reboot-down-after-period", Scope::Group),
    ("config-epoch", Scope::Group),
    ("leader-epoch", Scope::Group),
    ("known-replica", Scope::Group),
    ("known-sentinel", Scope::Group),
    ("rename-command", Scope::Group),
    ("fence", Scope::Group),
    ("promote-stale", Scope::Group),
];

/// Other names of directives: those of Redis before 5 and of Valkey.
const ALIASES: [(&str, &str); 2] = [
    ("known-slave", "known-replica"),
    ("primary-reboot-down-after-period", "master-reboot-down-after-period"),
];

/// The names of all directives.
pub fn names() -> impl Iterator<Item = &'static str> {
    DIRECTIVES.iter().map(|(name, _)| *name)
}

/// The directive with this name, and what it is about.
pub fn directive(name: &[u8]) -> Option<(&'static str, Scope)> {
    let is_name = |known: &str| known.as_bytes().eq_ignore_ascii_case(name);
    let alias = ALIASES.iter().find(|(alias, _)| is_name(alias)).map(|(_, name)| *name);
    DIRECTIVES.iter().find(|(known, _)| alias.map_or_else(|| is_name(known), |name| name == *known)).copied()
}

/// Identifies what a line sets. A new line replaces the old one with the same subject.
pub fn subject(words: &[Vec<u8>]) -> Vec<u8> {
    let Some((name, scope)) = words.first().and_then(|name| directive(name)) else { return words.join(&0) };
    let group = words.get(1).filter(|_| scope != Scope::Sentinel);
    let command = words.get(2).filter(|_| name == "rename-command").map(|word| word.to_ascii_lowercase());
    let parts = [Some(name.as_bytes()), group.map(Vec::as_slice), command.as_deref()];
    parts.into_iter().flatten().collect::<Vec<_>>().join(&0)
}

/// Whether a directive has a password, which messages must not show.
pub fn is_secret(name: &[u8]) -> bool {
    [&b"auth-pass"[..], b"sentinel-pass"].iter().any(|secret| secret.eq_ignore_ascii_case(name))
}

/// Whether a sentinel has no use for a parameter: it has no data and follows no primary.
pub(super) fn ignores(parameter: &str) -> bool {
    matches!(parameter, "save" | "appendonly" | "replicaof" | "region" | "region-peer")
}
