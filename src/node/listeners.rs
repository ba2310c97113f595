//! Opens the sockets that clients connect to: `bind`, `port`, `tls-port` and `unixsocket`.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use seawall_config::Config;
use seawall_engine::address_text;
use seawall_runtime::{Listener, Runtime};
use tracing::{debug, info};

pub(super) const NOWHERE: &str = "Configured to not listen anywhere, exiting.";

/// The listeners of a node. CONFIG SET can change the TCP addresses, but not the Unix socket.
pub(super) struct Listeners<R: Runtime> {
    pub tcp: Vec<R::Listener>,
    pub tls: Vec<R::Listener>,
    pub unix: Option<R::Listener>,
}

/// Opens the listeners for `bind`, `port`, `tls-port` and `unixsocket`.
pub(super) fn open<R: Runtime>(config: &Config) -> io::Result<Listeners<R>> {
    let Listeners { tcp, tls, .. } = open_ports::<R>(&addresses::<R>(config)?, config.tcp_backlog)?;
    let unix = open_unix::<R>(config)?;
    for listener in tcp.iter().chain(&tls).chain(&unix) {
        if let Ok(address) = listener.local_address() {
            info!("Listening on {}", address_text(&address));
        }
    }
    if tcp.is_empty() && tls.is_empty() && unix.is_none() && !config.proxy.is_sidecar() {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, NOWHERE));
    }
    Ok(Listeners { tcp, tls, unix })
}

/// Opens the listeners for `port` and `tls-port`.
pub(super) fn open_ports<R: Runtime>(
    [tcp, tls]: &[Vec<Wanted>; 2],
    backlog: u32,
) -> io::Result<Listeners<R>> {
    Ok(Listeners { tcp: open_tcp::<R>(tcp, backlog)?, tls: open_tcp::<R>(tls, backlog)?, unix: None })
}

fn open_unix<R: Runtime>(config: &Config) -> io::Result<Option<R::Listener>> {
    if config.unixsocket.is_empty() {
        return Ok(None);
    }
    let path = PathBuf::from(&config.unixsocket);
    let mode = Some(config.unixsocket_mode.0).filter(|mode| *mode != 0);
    let opened = R::listen_unix(&path, mode).map_err(|e| {
        io::Error::new(e.kind(), format!("Failed opening Unix socket: bind: {}: {e}", path.display()))
    });
    opened.map(Some)
}

/// An address to listen on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Wanted {
    pub address: SocketAddr,
    /// Whether this machine may lack the address.
    pub is_optional: bool,
}

/// The addresses of `bind`, with `port` and with `tls-port`. None for a port that is 0. May wait for a name server.
pub(super) fn addresses<R: Runtime>(config: &Config) -> io::Result<[Vec<Wanted>; 2]> {
    if config.port != 0 && config.port == config.tls.port {
        return Err(io::Error::other("port and tls-port are the same. To use only TLS, set 'port 0'."));
    }
    Ok([addresses_at::<R>(config, config.port)?, addresses_at::<R>(config, config.tls.port)?])
}

/// The addresses of `bind`, with this port.
pub(super) fn addresses_at<R: Runtime>(config: &Config, port: u16) -> io::Result<Vec<Wanted>> {
    addresses_on::<R>(&config.bind, port)
}

/// These addresses, which are written as for `bind`, with this port.
pub(super) fn addresses_on<R: Runtime>(bind: &[String], port: u16) -> io::Result<Vec<Wanted>> {
    let bind = if port == 0 { &[] } else { bind };
    let wanted = |text: &String| {
        let (name, is_optional) = text.strip_prefix('-').map_or((text.as_str(), false), |rest| (rest, true));
        match ip::<R>(name) {
            Ok(ip) => Some(Ok(Wanted { address: SocketAddr::new(ip, port), is_optional })),
            Err(e) if is_optional => {
                debug!(name, "address not available: {e}");
                None
            }
            Err(e) => {
                let text = format!("Could not create server TCP listening socket {name}:{port}: {e}");
                Some(Err(io::Error::new(e.kind(), text)))
            }
        }
    };
    bind.iter().filter_map(wanted).collect()
}

fn ip<R: Runtime>(name: &str) -> io::Result<IpAddr> {
    match name {
        "*" => Ok(Ipv4Addr::UNSPECIFIED.into()),
        "::*" => Ok(Ipv6Addr::UNSPECIFIED.into()),
        "localhost" => Ok(Ipv4Addr::LOCALHOST.into()),
        name => name.parse().or_else(|_| R::look_up(name)),
    }
}

/// Opens a listener for each address.
pub(super) fn open_tcp<R: Runtime>(wanted: &[Wanted], backlog: u32) -> io::Result<Vec<R::Listener>> {
    let mut listeners = Vec::new();
    for Wanted { address, is_optional } in wanted {
        match R::listen(*address, backlog) {
            Ok(listener) => listeners.push(listener),
            Err(e)
                if e.kind() == io::ErrorKind::Unsupported
                    || (*is_optional && e.kind() != io::ErrorKind::AddrInUse) =>
            {
                debug!(%address, "address not available: {e}");
            }
            Err(e) => {
                let text = format!("Could not create server TCP listening socket {address}: bind: {e}");
                return Err(io::Error::new(e.kind(), text));
            }
        }
    }
    Ok(listeners)
}
