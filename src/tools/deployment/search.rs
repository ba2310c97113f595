//! Follows the addresses that nodes name, until no new one turns up.

use std::collections::BTreeSet;
use std::io::Write;
use std::sync::Mutex;
use std::time::Duration;

use super::identity::{Identity, identities};
use super::node::{Failure, Node, Role};
use super::shards::Deployment;
use super::visit::{Search, Session};
use crate::connection::{CLOSED, is_unix_socket};
use crate::replies::printable;

/// The most addresses that are visited.
const ADDRESSES_MAX: usize = 2000;
/// The most nodes that are asked at a time.
const THREADS_MAX: usize = 32;

/// Finds the deployment of the node at this address. `timeout` limits each wait for a node. The login of a URL must
/// have been applied to `search`.
///
/// If there is a password, the addresses of other nodes go to standard error before they are used. Only the
/// first node has to answer. Another that is not proven to belong to it gets a [`Node::doubt`]. The error is a text for the operator.
pub fn find(address: &str, search: &Search, timeout: Duration) -> Result<Deployment, String> {
    let mut finder = Finder::begin(&crate::address::parse(address)?.address, search, timeout)?;
    loop {
        let identities = identities(&finder.nodes);
        let next = finder.new_addresses(&identities)?;
        if next.is_empty() {
            return Ok(Deployment::of(finder.nodes.into_iter().zip(identities).map(marked).collect()));
        } else if search.has_password() {
            announce(next.iter().map(|it| &*it.address));
        }
        in_parallel(&next, |it| finder.visit(it)).into_iter().for_each(|node| finder.add(node));
    }
}

/// Of a stranger only the address is kept: the node that was meant has not answered.
fn marked((node, identity): (Node, Identity)) -> Node {
    match identity {
        Identity::Proven => node,
        Identity::Unproven(why) => Node { doubt: Some(format!("it may be another server: {why}")), ..node },
        Identity::Stranger(why) => {
            let why = format!("another server answers there: {why}");
            let Node { address, aliases, named_by, .. } = node;
            let failure = Some(Failure::Silent(why.clone()));
            Node { address, aliases, named_by, failure, doubt: Some(why), ..Node::default() }
        }
    }
}

/// An address that is not visited yet.
struct Named {
    address: String,
    by: String,
    is_sentinel: bool,
}

struct Finder<'a> {
    search: &'a Search,
    timeout: Duration,
    nodes: Vec<Node>,
    seen: BTreeSet<String>,
    /// The sentinels' names for the primaries of this deployment. Sentinels can monitor others, too.
    names: Vec<String>,
}

impl<'a> Finder<'a> {
    fn begin(address: &str, search: &'a Search, timeout: Duration) -> Result<Finder<'a>, String> {
        let unreached = |why| format!("Cannot examine {address}: {}", with_hint(&why, search));
        let session = Session::open(address, false, search, timeout).map_err(unreached)?;
        let is_sentinel = session.node.role() == Role::Sentinel;
        let wanted = search.primary_name.iter().filter(|_| is_sentinel);
        let names: Vec<String> = wanted.map(|name| printable(name.as_bytes())).collect();
        let first = session.visit(&names);
        if let ([name], true) = (&names[..], first.monitored.is_empty()) {
            return Err(format!("The sentinel {address} monitors no primary with the name '{name}'."));
        }
        let mut finder = Finder { search, timeout, nodes: Vec::new(), seen: [address.into()].into(), names };
        finder.add(first);
        Ok(finder)
    }

    /// The addresses that are named for the first time. Those that strangers name lead to other deployments.
    fn new_addresses(&mut self, identities: &[Identity]) -> Result<Vec<Named>, String> {
        let mut found = Vec::new();
        for (node, _) in self.nodes.iter().zip(identities).filter(|it| !matches!(it.1, Identity::Stranger(_)))
        {
            if self.names.is_empty() {
                self.names.extend(node.monitored.iter().map(|it| it.name.clone()));
                self.names.extend(node.hellos.iter().map(|(_, name)| name.clone()));
            }
            for address in node.neighbours().into_iter().filter(|address| self.seen.insert(address.clone())) {
                found.push(Named {
                    is_sentinel: node.sentinel_addresses().any(|it| it == address),
                    address,
                    by: node.address.clone(),
                });
            }
        }
        match self.seen.len() <= ADDRESSES_MAX {
            true => Ok(found),
            false => Err(format!("The nodes name more than {ADDRESSES_MAX} addresses, which is the limit.")),
        }
    }

    fn visit(&self, named: &Named) -> Node {
        let node = match open_reported(&named.address, named.is_sentinel, self.search, self.timeout) {
            Ok(session) => session.visit(&self.names),
            Err(why) => Node { address: named.address.clone(), failure: Some(why), ..Node::default() },
        };
        Node { named_by: Some(named.by.clone()), ..node }
    }

    fn add(&mut self, node: Node) {
        match self.nodes.iter_mut().find(|known| known.is_same(&node)) {
            Some(known) => known.aliases.push(node.address),
            None => self.nodes.push(node),
        }
    }
}

/// Connects to an address that a server has named, which must not be a socket of the operator's machine.
pub fn open_reported(
    address: &str,
    is_sentinel: bool,
    search: &Search,
    timeout: Duration,
) -> Result<Session, Failure> {
    if is_unix_socket(address) {
        return Err(Failure::Silent("its address is not HOST:PORT".into()));
    }
    announce(search.has_password().then_some(address));
    Session::open(address, is_sentinel, search, timeout)
}

/// The failure as a sentence, with the option that may mend it.
pub fn with_hint(failure: &Failure, search: &Search) -> String {
    let why = failure.to_string();
    let has_broken_off = [CLOSED, "reset by peer"].iter().any(|words| why.contains(words));
    let lacks_password = why.starts_with("NOAUTH") || why.starts_with("WRONGPASS") && !search.has_password();
    let hint = match search.login.tls.is_on {
        _ if lacks_password => " Give the password with -a, or in REDISCLI_AUTH.",
        _ if why.starts_with("NOPERM") => " Give a user that has +info.",
        false if has_broken_off => " If this is a port for TLS, add --tls.",
        true if has_broken_off || why.contains("in time") => " If this port has no TLS, leave --tls out.",
        _ => "",
    };
    format!("{}.{hint}", why.trim_end_matches('.'))
}

/// A tool that waits searches again and again, and names each address once.
fn announce<'a>(next: impl IntoIterator<Item = &'a str>) {
    static NAMED: std::sync::Mutex<Vec<String>> = std::sync::Mutex::new(Vec::new());
    let Ok(mut named) = NAMED.lock() else { return };
    let addresses = Vec::from_iter(next.into_iter().map(String::from).filter(|it| !named.contains(it)));
    named.extend_from_slice(&addresses);
    if !addresses.is_empty() {
        // A reader that has gone away needs no text.
        let _ = writeln!(std::io::stderr(), "Also logging in at {}", addresses.join(", "));
    }
}

/// The results of `work` in the order of the items. A node that does not answer holds up only one thread.
pub fn in_parallel<I: Sync, R: Send>(items: &[I], work: impl Fn(&I) -> R + Sync) -> Vec<R> {
    let mut results: Vec<Option<R>> = items.iter().map(|_| None).collect();
    let queue = Mutex::new(items.iter().zip(&mut results));
    let next = || queue.lock().ok()?.next();
    let drain = || std::iter::from_fn(next).for_each(|(item, result)| *result = Some(work(item)));
    std::thread::scope(|scope| {
        // If a thread cannot be started, the others do its share.
        (1..items.len().min(THREADS_MAX))
            .for_each(|_| drop(std::thread::Builder::new().spawn_scoped(scope, drain)));
        drain();
    });
    results.into_iter().flatten().collect()
}
