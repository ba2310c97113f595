//! `tls-groups`: OpenSSL's names for the groups of the key exchange that rustls has.

use rustls::crypto::SupportedKxGroup;
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use tracing::warn;

type Group = &'static dyn SupportedKxGroup;

/// The allowed groups. OpenSSL's marks `*`, `?` and `/` allow no others, so they are skipped.
pub(super) fn groups(list: &str) -> Result<Vec<Group>, String> {
    let mut chosen = if list.is_empty() { named("default") } else { Vec::new() };
    for item in list.split([':', '/']).map(str::trim).filter(|item| !item.is_empty()) {
        apply(item, &mut chosen);
    }
    if chosen.is_empty() {
        return Err("tls-groups has none of those that are supported: X25519:P-256:P-384".to_owned());
    }
    Ok(chosen)
}

/// Adds the groups of this name, or removes them after a `-`.
fn apply(item: &str, chosen: &mut Vec<Group>) {
    let mut meant = named(item.trim_start_matches(['*', '?', '-']));
    if meant.is_empty() {
        warn!("tls-groups: {item:?} is not supported, and is left out");
    }
    if item.trim_start_matches(['*', '?']).starts_with('-') {
        return remove(chosen, &meant);
    }
    remove(&mut meant, chosen);
    chosen.extend(meant);
}

fn remove(from: &mut Vec<Group>, unwanted: &[Group]) {
    from.retain(|group| unwanted.iter().all(|other| other.name() != group.name()));
}

fn named(name: &str) -> Vec<Group> {
    match name.to_ascii_lowercase().as_str() {
        "default" => vec![X25519, SECP256R1, SECP384R1],
        "x25519" => vec![X25519],
        "p-256" | "prime256v1" | "secp256r1" => vec![SECP256R1],
        "p-384" | "secp384r1" => vec![SECP384R1],
        _ => Vec::new(),
    }
}
