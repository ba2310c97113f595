//! Checks what [`Node::start`](super::Node::start) would, but opens no listener, takes no lock and writes no
//! file. So it can run beside the node that uses the configuration.

use std::io;
use std::net::SocketAddr;

use seawall_config::Config;
use seawall_runtime::Runtime;

use super::listeners::{self, NOWHERE, Wanted};
use super::wire::Secured;
use super::{cluster, group, persistence};

/// Returns the addresses without which the node would not start. The data are not read.
pub fn check_config<R: Runtime>(config: &Config) -> io::Result<Vec<SocketAddr>> {
    Secured::new::<R>(config)?;
    let mut wanted = listeners::addresses::<R>(config)?.concat();
    wanted.extend(super::proxy::opening::addresses::<R>(config)?.concat());
    if wanted.is_empty() && config.unixsocket.is_empty() {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, NOWHERE));
    }
    for port in other_ports::<R>(config)? {
        wanted.extend(listeners::addresses_at::<R>(config, port)?);
    }
    wanted.extend(listeners::addresses_on::<R>(&config.http.bind, config.http.port)?);
    refuse_duplicates(&wanted)?;
    super::flex::opening::check::<R>(config)?;
    super::users::check::<R>(config)?;
    super::regions::state_file::read::<R>(config)?;
    if config.appendonly && config.sentinel.is_none() {
        persistence::read_manifest::<R>(config, &config.in_directory(&config.appenddirname))?;
    }
    Ok(wanted.iter().filter(|it| !it.is_optional).map(|it| it.address).collect())
}

/// The ports of a group and of a cluster.
fn other_ports<R: Runtime>(config: &Config) -> io::Result<Vec<u16>> {
    let of_group = group::dry_run::<R>(config)?;
    let bus = config.has_bus().then(|| cluster::dry_run::<R>(config)).transpose()?;
    Ok(of_group.into_iter().chain(bus).collect())
}

/// On Linux a listener on all addresses excludes one on a single address. An optional address may not exist.
fn overlaps(one: &Wanted, other: &Wanted) -> bool {
    let covers = |all: &Wanted, single: &Wanted| {
        let is_same_port =
            (all.address.port(), all.address.is_ipv4()) == (single.address.port(), single.address.is_ipv4());
        cfg!(target_os = "linux") && is_same_port && all.address.ip().is_unspecified() && !single.is_optional
    };
    one.address == other.address || covers(one, other) || covers(other, one)
}

fn refuse_duplicates(wanted: &[Wanted]) -> io::Result<()> {
    let is_repeated = |(place, one): &(usize, &Wanted)| wanted[..*place].iter().any(|it| overlaps(it, one));
    match wanted.iter().enumerate().find(is_repeated) {
        Some((_, Wanted { address, .. })) => Err(io::Error::other(format!(
            "The server would listen on {address} twice. Look at 'bind', and give each port a number of its own."
        ))),
        None => Ok(()),
    }
}
