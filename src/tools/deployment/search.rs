//! Follows the addresses that nodes name, until no new one turns up.

use std::collections::BTreeSet;
use std::io::Write;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use super::balancer::{self, Tries, is_idle};
use super::connecting::TIMEOUTS_MAX;
use super::identity::{Identity, identities, proven};
use super::node::{Failure, Node, Role};
use super::shards::Deployment;
use super::visit::{Search, Session};
use crate::connection::{has_broken_off, is_unix_socket};
use crate::replies::printable;

/// The longest wait for a node that is asked what it is.
pub const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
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
    search_from(address, search, timeout, true)
}

/// [`find`] from an address that a server has named, which must not be a socket of the operator's machine.
pub fn find_reported(address: &str, search: &Search, timeout: Duration) -> Result<Deployment, String> {
    open_reported(address, false, search, timeout)
        .map_err(|why| format!("Cannot examine {address}: {}", with_hint(&why, search)))?;
    find(address, search, timeout)
}

/// The first search always looks for a balancer at the address, and a later one only if it lacks nodes.
pub(super) fn search_from(
    address: &str,
    search: &Search,
    timeout: Duration,
    is_first: bool,
) -> Result<Deployment, String> {
    let address = crate::address::parse(address)?.address;
    // A balancer may have chosen a node that hangs. A later search has other addresses to begin at.
    let begin = || Finder::begin(&address, search, timeout);
    let hangs = |it: &Result<_, String>| is_first && it.as_ref().is_err_and(|why| why.contains("in time"));
    let mut finder = (1..TIMEOUTS_MAX).map(|_| begin()).find(|it| !hangs(it)).unwrap_or_else(begin)?;
    while finder.step()? {}
    if !is_unix_socket(&address) && !finder.nodes[1..].iter().any(|it| it.neighbours().contains(&address)) {
        finder.add_balanced(&address, is_first)?;
    }
    let identities = identities(&finder.nodes);
    Ok(Deployment::of(finder.nodes.into_iter().zip(identities).map(marked).collect()))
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
    /// Of a cluster's node: its address by host name, and its ID.
    by_name: Option<(String, String)>,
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
        let session = Session::resume_or_open(address, false, search, timeout).map_err(unreached)?;
        let is_sentinel = session.node.role() == Role::Sentinel;
        let wanted = search.primary_name.iter().filter(|_| is_sentinel);
        let names: Vec<String> = wanted.map(|name| printable(name.as_bytes())).collect();
        let first = session.visit(&names, search);
        if let ([name], true) = (&names[..], first.monitored.is_empty()) {
            return Err(format!("The sentinel {address} monitors no primary with the name '{name}'."));
        }
        let mut finder = Finder { search, timeout, nodes: Vec::new(), seen: [address.into()].into(), names };
        finder.add(first);
        Ok(finder)
    }

    /// Visits the addresses that are new. Returns whether there were any.
    fn step(&mut self) -> Result<bool, String> {
        let next = self.new_addresses(&identities(&self.nodes))?;
        if self.search.has_password() {
            announce(next.iter().map(|it| &**it.by_name.as_ref().map_or(&it.address, |(name, _)| name)));
        }
        in_parallel(&next, |it| self.visit(it)).into_iter().for_each(|node| self.add(node));
        Ok(!next.is_empty())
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
                let line = node.cluster.iter().find(|it| it.address.as_ref() == Some(&address));
                let line = line.filter(|_| self.search.login.address_map.get(&address).is_none());
                found.push(Named {
                    by_name: line.and_then(|it| Some((it.by_name.clone()?, it.id.clone()))),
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

    /// The host name comes first, since a certificate is for that, and the IP address may be private.
    fn visit(&self, named: &Named) -> Node {
        let visit = |address: &str| match open_reported(address, named.is_sentinel, self.search, self.timeout)
        {
            Ok(session) => session.visit(&self.names, self.search),
            Err(why) => Node { failure: Some(why), ..Node::default() },
        };
        let node = match named.by_name.as_ref().map(|(name, id)| (name, id, visit(name))) {
            Some((_, id, node)) if node.myself().is_some_and(|own| own.id == *id) => node,
            Some((name, _, Node { failure: Some(why), .. })) => with_cause(visit(&named.address), name, &why),
            _ => visit(&named.address),
        };
        Node { address: named.address.clone(), named_by: Some(named.by.clone()), ..node }
    }

    fn add(&mut self, node: Node) {
        let Some(known) = self.nodes.iter_mut().find(|it| it.is_same(&node)) else {
            return self.nodes.push(node);
        };
        known.aliases.push(node.address);
        known.routes.extend(node.routes);
    }

    /// Connects to the first node's address again and again, and adds the other nodes that answer there.
    fn add_balanced(&mut self, address: &str, is_first: bool) -> Result<(), String> {
        let (mut met, mut met_at) = (self.nodes[..1].to_vec(), Instant::now());
        let (mut tries, is_sentinel) = (Tries::after(&met[0]), met[0].role() == Role::Sentinel);
        let is_needed = |all: &[Node]| is_first || is_idle(&all[0]) || proven(all).contains(&false);
        let kept = self
            .search
            .kept
            .as_ref()
            .filter(|it| is_needed(&self.nodes) && !it.begin_balancer_tries() && !is_first);
        while tries.are_left() && met_at.elapsed() / TIMEOUTS_MAX < self.timeout && is_needed(&self.nodes) {
            let session = match kept.map(|it| it.take(address, &met)) {
                None => Session::open(address, is_sentinel, self.search, self.timeout).ok(),
                Some(Some(session)) => session.resume().ok(),
                Some(None) => break,
            };
            if tries.on_answer(session.as_ref().map(|it| &it.node)) {
                met.extend(session.map(|it| it.visit(&self.names, self.search)));
                self.place(&met, address)?;
                met_at = Instant::now();
            }
        }
        balancer::check_one_deployment(&self.nodes, &met, address)
    }

    /// A search that has begun at an idle node begins again.
    fn place(&mut self, met: &[Node], address: &str) -> Result<(), String> {
        if let Some(first) = met.iter().find(|it| is_idle(&self.nodes[0]) && !is_idle(it)) {
            (self.nodes, self.seen) = (vec![first.clone()], [address.into()].into());
        }
        met.iter().for_each(|node| balancer::place(&mut self.nodes, node, address));
        if self.step()? { self.place(met, address) } else { Ok(()) }
    }
}

/// If a node does not answer at its IP address, adds why it has not answered at its host name.
fn with_cause(mut node: Node, name: &str, cause: &Failure) -> Node {
    if let Some(Failure::Silent(why) | Failure::Refused(why)) = &mut node.failure {
        *why += &format!(", and as {name}: {cause}");
    }
    node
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
    Session::resume_or_open(address, is_sentinel, search, timeout)
}

/// The failure as a sentence, with the option that may mend it.
pub fn with_hint(failure: &Failure, search: &Search) -> String {
    let why = failure.to_string();
    let lacks_password = why.starts_with("NOAUTH") || why.starts_with("WRONGPASS") && !search.has_password();
    let hint = match search.login.tls.is_on {
        _ if lacks_password => " Give the password with -a, or in REDISCLI_AUTH.",
        _ if why.starts_with("NOPERM") => " Give a user that has +info.",
        false if has_broken_off(&why) => " If this is a port for TLS, add --tls.",
        true if has_broken_off(&why) || why.contains("in time") => {
            " If this port has no TLS, leave --tls out."
        }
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
