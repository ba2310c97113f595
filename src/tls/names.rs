//! Name constraints (RFC 5280, 4.2.1.10), judged as OpenSSL judges them.

use std::mem::discriminant;

use x509_cert::der::asn1::Ia5String;
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::{rfc3280, rfc4519};
use x509_cert::der::{Any, Tag, Tagged};
use x509_cert::ext::pkix::constraints::name::GeneralSubtree;
use x509_cert::ext::pkix::name::GeneralName::{
    self, DirectoryName, DnsName, IpAddress, OtherName, Rfc822Name, UniformResourceIdentifier as Uri,
};
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};
use x509_cert::name::{Name, RelativeDistinguishedName};

use super::certificate::Certificate;

/// An e-mail address in UTF-8 (RFC 8398).
const UTF8_MAILBOX: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.6.1.5.5.7.8.9");

/// Whether an authority's constraints allow the certificates below it. The first of these is the peer's own.
pub(super) fn allows(authority: &Certificate, below: &[Certificate]) -> bool {
    authority.all(|constraints: NameConstraints| {
        let mut limited = below.iter().enumerate().filter(|(at, one)| *at == 0 || !one.is_self_issued());
        limited.all(|(at, one)| {
            names(one, at == 0).is_some_and(|all| all.iter().all(|name| is_allowed(name, &constraints)))
        })
    })
}

/// All names to which constraints apply. `None` if one cannot be read.
fn names(certificate: &Certificate, is_leaf: bool) -> Option<Vec<GeneralName>> {
    let subject = certificate.fields.subject();
    let mut all =
        certificate.fields.get_extension::<SubjectAltName>().ok()?.map_or(Vec::new(), |(_, names)| names.0);
    if is_leaf && !all.iter().any(|name| matches!(name, DnsName(_))) {
        for host in attributes(subject, rfc4519::COMMON_NAME).filter(|name| is_host_name(name)) {
            all.push(DnsName(Ia5String::new(&host).ok()?));
        }
    }
    for address in attributes(subject, rfc3280::EMAIL_ADDRESS) {
        all.push(Rfc822Name(Ia5String::new(&address).ok()?));
    }
    all.extend((!subject.is_empty()).then(|| DirectoryName(subject.clone())));
    Some(all)
}

fn attributes(name: &Name, kind: ObjectIdentifier) -> impl Iterator<Item = String> {
    let parts = name.iter();
    parts.filter(move |part| part.oid == kind).map(|part| text(&part.value))
}

fn text(value: &Any) -> String {
    if value.tag() != Tag::BmpString {
        return String::from_utf8_lossy(value.value()).into_owned();
    }
    let units: Vec<_> = value.value().as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
    String::from_utf16_lossy(&units)
}

/// A CN counts as a host name only if it has a dot. One with a NUL counts too, so that it cannot hide one.
fn is_host_name(name: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty()
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_\0".contains(&byte))
    };
    name.contains('.') && name.split('.').all(is_label)
}

/// A comparison that cannot be made forbids the name.
fn is_allowed(name: &GeneralName, constraints: &NameConstraints) -> bool {
    let compare = |subtrees: &Option<Vec<GeneralSubtree>>| -> Option<Vec<bool>> {
        let of_kind = subtrees.iter().flatten().filter(|subtree| is_same_kind(name, &subtree.base));
        let is_plain = |subtree: &GeneralSubtree| subtree.minimum == 0 && subtree.maximum.is_none();
        of_kind.map(|subtree| is_within(name, &subtree.base).filter(|_| is_plain(subtree))).collect()
    };
    compare(&constraints.permitted_subtrees).is_some_and(|found| found.is_empty() || found.contains(&true))
        && compare(&constraints.excluded_subtrees).is_some_and(|found| !found.contains(&true))
}

fn is_same_kind(name: &GeneralName, base: &GeneralName) -> bool {
    match (name, base) {
        (OtherName(name), OtherName(base)) => name.type_id == base.type_id,
        (OtherName(name), Rfc822Name(_)) => name.type_id == UTF8_MAILBOX,
        _ => discriminant(name) == discriminant(base),
    }
}

fn is_within(name: &GeneralName, base: &GeneralName) -> Option<bool> {
    match (name, base) {
        (DnsName(name), DnsName(base)) => Some(is_in_domain(name.as_str(), base.as_str())),
        (Rfc822Name(name), Rfc822Name(base)) => is_mailbox_of(name.as_str(), base.as_str()),
        (Uri(name), Uri(base)) => Some(is_host(host_of(name.as_str())?, base.as_str())),
        (IpAddress(name), IpAddress(base)) => is_in_network(name.as_bytes(), base.as_bytes()),
        (DirectoryName(name), DirectoryName(base)) => Some(canonical(name).starts_with(&canonical(base))),
        _ => None,
    }
}

fn is_in_domain(name: &str, base: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.strip_suffix(&base.to_ascii_lowercase()).is_some_and(|rest| {
        base.is_empty() || base.starts_with('.') || rest.is_empty() || rest.ends_with('.')
    })
}

/// In addresses and URIs, a base with a leading dot means the hosts below it, and any other means one host.
fn is_host(host: &str, base: &str) -> bool {
    match base.starts_with('.') {
        true => host.len() > base.len() && is_in_domain(host, base),
        false => host.eq_ignore_ascii_case(base),
    }
}

fn is_mailbox_of(address: &str, base: &str) -> Option<bool> {
    let (user, host) = address.rsplit_once('@')?;
    Some(match base.rsplit_once('@') {
        Some((wanted, base)) => (wanted.is_empty() || wanted == user) && host.eq_ignore_ascii_case(base),
        None => is_host(host, base),
    })
}

fn host_of(uri: &str) -> Option<&str> {
    let rest = uri.split_once(':')?.1.strip_prefix("//")?;
    let host = rest.split_once(':').or(rest.split_once('/')).map_or(rest, |(host, _)| host);
    (!host.is_empty()).then_some(host)
}

/// `network` is an address followed by its mask.
fn is_in_network(address: &[u8], network: &[u8]) -> Option<bool> {
    let (base, mask) = network.split_at(network.len() / 2);
    let is_equal = address.iter().zip(base).zip(mask).all(|((byte, base), mask)| (byte ^ base) & mask == 0);
    (matches!(address.len(), 4 | 16) && matches!(network.len(), 8 | 32))
        .then_some(address.len() == base.len() && is_equal)
}

/// The parts of a name, regardless of string types, case and repeated spaces.
fn canonical(name: &Name) -> Vec<Vec<(ObjectIdentifier, String)>> {
    let plain =
        |value| text(value).to_ascii_lowercase().split_ascii_whitespace().collect::<Vec<_>>().join(" ");
    let parts = name.iter_rdn().map(RelativeDistinguishedName::iter);
    parts.map(|set| set.map(|part| (part.oid, plain(&part.value))).collect()).collect()
}
