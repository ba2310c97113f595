//! The addresses of a proxy: those on which it listens, and those of its first members.

use std::io;

use seawall_config::Config;
use seawall_engine::address_text;
use seawall_ha::group::Address;
use seawall_runtime::{Listener, Runtime};
use tracing::info;

use crate::listeners::{self, Listeners, Wanted, open_ports};

/// The port of a member that `proxy-to` names without one.
const DEFAULT_PORT: u16 = 6379;

/// The addresses of `proxy-port`, and those of `proxy-tls-port`. Fails if the proxy could not start.
pub(crate) fn addresses<R: Runtime>(config: &Config) -> io::Result<[Vec<Wanted>; 2]> {
    config.proxy_conflict().map_or(Ok(()), |(_, reason)| Err(io::Error::other(reason)))?;
    seeds(config)?;
    let at = |port| listeners::addresses_at::<R>(config, port);
    Ok([at(config.proxy.port)?, at(config.proxy.tls_port)?])
}

pub(super) fn seeds(config: &Config) -> io::Result<Vec<Address>> {
    let parse = |text: &String| {
        Address::parse(text, DEFAULT_PORT).map_err(|why| io::Error::other(format!("proxy-to: {why}")))
    };
    config.proxy.to.iter().map(parse).collect()
}

pub(super) fn open<R: Runtime>(config: &Config) -> io::Result<Listeners<R>> {
    let listeners = open_ports::<R>(&addresses::<R>(config)?, config.tcp_backlog)?;
    for address in listeners.tcp.iter().chain(&listeners.tls).filter_map(|it| it.local_address().ok()) {
        info!("The proxy listens on {}", address_text(&address));
    }
    Ok(listeners)
}
