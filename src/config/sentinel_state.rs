//! A sentinel's `state-config-file`, and the user's file from which that state has grown: its *basis*.
//!
//! The state overrides the user's lines, until the user edits them. To notice edits, the state's first line has a short
//! digest of each thing that the user's file said. It is a comment, so other versions read the file too.

use std::collections::BTreeSet;
use std::net::IpAddr;

use sha2::{Digest, Sha256};

use super::error::{ConfigError, Warning};
use super::file::Include;
use super::sentinel::{Scope, SentinelDirective, directive, subject};
use super::store::Config;

const BASIS: &str = "# Digests of the configuration from which this state has grown:";
/// The words of a `monitor` line up to the group's name, and up to its address.
const NAME_END: usize = 2;
const ADDRESS_END: usize = 4;
/// What a sentinel has learnt about the servers at an address.
const LEARNT: [&str; 4] = ["monitor", "config-epoch", "known-replica", "known-sentinel"];
/// What keeps a sentinel from voting twice. No edit replaces it.
const VOTES: [&str; 2] = ["current-epoch", "leader-epoch"];

type Words = [Vec<u8>];
/// The address of a host.
type LookUp = fn(&str) -> Option<IpAddr>;

impl Config {
    /// Reads a sentinel's state, without the parts that edits of the user's file have outdated.
    #[doc(hidden)]
    pub fn load_state(
        &mut self,
        source: &str,
        text: &[u8],
        read: Include<'_>,
        look_up: LookUp,
    ) -> Result<Vec<Warning>, ConfigError> {
        let given = self.sentinel.as_ref().map_or(0, Vec::len);
        let mut warnings = self.load(source, text, read)?;
        let all = self.sentinel.get_or_insert_default();
        let saved = all.split_off(given);
        let files = Files { given: &all.clone(), saved: &saved, basis: basis_in(text), look_up };
        for line in &saved {
            match files.outdated(&line.words) {
                Some(reason) => warnings.push(Warning { place: line.place.clone(), reason }),
                None => all.push(files.with_edited_quorum(line.clone())),
            }
        }
        Ok(warnings)
    }

    /// The first line of the state.
    pub(super) fn basis_of_state(&self) -> Vec<u8> {
        let given = self.sentinel.iter().flatten().filter(|line| line.is_elsewhere);
        let digests: BTreeSet<String> = given.flat_map(|line| digests(&line.words)).collect();
        format!("{BASIS} {}\n", Vec::from_iter(digests).join(" ")).into_bytes()
    }
}

pub(super) fn without_basis(text: &[u8]) -> Vec<u8> {
    let lines = text.split_inclusive(|byte| *byte == b'\n');
    lines.filter(|line| !line.starts_with(BASIS.as_bytes())).collect::<Vec<_>>().concat()
}

fn basis_in(text: &[u8]) -> Option<BTreeSet<String>> {
    let text = String::from_utf8_lossy(text);
    let line = text.lines().find_map(|line| line.strip_prefix(BASIS))?;
    Some(line.split_whitespace().map(str::to_owned).collect())
}

/// A `monitor` line says three things: that a group exists, its address, and its quorum.
fn digests(words: &Words) -> Vec<String> {
    match is_monitor(words) {
        true => vec![digest(&words[..NAME_END]), digest(&words[..ADDRESS_END]), digest(&quorum(words))],
        false => vec![digest(words)],
    }
}

fn digest(words: &Words) -> String {
    let sum = Sha256::new_with_prefix(name(words)).chain_update(words[1..].join(&0)).finalize();
    format!("{:08x}", u32::from_be_bytes([sum[0], sum[1], sum[2], sum[3]]))
}

fn name(words: &Words) -> &'static str {
    directive(&words[0]).map_or("", |(name, _)| name)
}

fn is_monitor(words: &Words) -> bool {
    name(words) == "monitor" && words.len() == ADDRESS_END + 1
}

fn quorum(monitor: &Words) -> Vec<Vec<u8>> {
    [&monitor[..NAME_END], &monitor[ADDRESS_END..]].concat()
}

fn monitor_in<'a>(lines: &'a [SentinelDirective], group: &[u8]) -> Option<&'a SentinelDirective> {
    lines.iter().rfind(|line| is_monitor(&line.words) && line.words[1] == group)
}

struct Files<'a> {
    given: &'a [SentinelDirective],
    saved: &'a [SentinelDirective],
    /// `None` for the state of a version that did not record it. Nothing counts as edited then.
    basis: Option<BTreeSet<String>>,
    look_up: LookUp,
}

impl Files<'_> {
    /// Why a saved line no longer applies.
    fn outdated(&self, words: &Words) -> Option<&'static str> {
        let (name, scope) = directive(&words[0])?;
        let group = words.get(1).filter(|_| scope != Scope::Sentinel);
        let replaces = |line: &SentinelDirective| {
            subject(&line.words) == subject(words) && self.is_new(line, &line.words)
        };
        if group.is_some_and(|group| self.is_removed(group)) {
            Some("is dropped, because the configuration no longer has this group")
        } else if LEARNT.contains(&name) {
            self.has_moved(group?)
                .then_some("is dropped, because the configuration gives this group a new address")
        } else {
            (!VOTES.contains(&name) && self.given.iter().any(replaces))
                .then_some("is dropped, because the configuration has a new value")
        }
    }

    /// Whether these words of a line in the user's file have changed since the state was saved.
    fn is_new(&self, line: &SentinelDirective, words: &Words) -> bool {
        line.is_elsewhere && self.basis.as_ref().is_some_and(|basis| !basis.contains(&digest(words)))
    }

    /// A group that SENTINEL MONITOR has added was never in the user's file, and stays.
    fn is_removed(&self, group: &[u8]) -> bool {
        let was_given = |saved: &SentinelDirective| {
            self.basis.as_ref().is_some_and(|basis| basis.contains(&digest(&saved.words[..NAME_END])))
        };
        monitor_in(self.given, group).is_none() && monitor_in(self.saved, group).is_none_or(was_given)
    }

    /// The address of another server of the group names the same group, whose primary the sentinels know better.
    fn has_moved(&self, group: &[u8]) -> bool {
        let Some(given) = monitor_in(self.given, group) else { return false };
        let names_it = |saved: &SentinelDirective| {
            matches!(name(&saved.words), "monitor" | "known-replica")
                && self.is_same_server(&saved.words, &given.words)
        };
        self.is_new(given, &given.words[..ADDRESS_END]) && !self.saved.iter().any(names_it)
    }

    /// An edit may only have put a host name in the place of its address.
    fn is_same_server(&self, saved: &Words, given: &Words) -> bool {
        let [_, group, host, port, ..] = saved else { return false };
        let address = |host: &[u8]| (self.look_up)(&String::from_utf8_lossy(host));
        let is_alias = || address(&given[2]).is_some_and(|ip| address(host) == Some(ip));
        (group, port) == (&given[1], &given[3]) && (*host == given[2] || is_alias())
    }

    fn with_edited_quorum(&self, mut saved: SentinelDirective) -> SentinelDirective {
        if is_monitor(&saved.words)
            && let Some(given) = monitor_in(self.given, &saved.words[1])
            && self.is_new(given, &quorum(&given.words))
        {
            saved.words[ADDRESS_END].clone_from(&given.words[ADDRESS_END]);
        }
        saved
    }
}
