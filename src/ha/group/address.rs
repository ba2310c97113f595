//! The address of a member, as the parameter `group` names it.

use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

const HOST_BYTES_MAX: usize = 255;

/// A host name or IP address, and the port for clients. Members use the same port.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Address {
    /// In lower case, and without brackets.
    pub host: String,
    /// Never 0.
    pub port: u16,
}

impl Address {
    /// Reads `HOST`, `HOST:PORT` or `[IPV6]:PORT`. The error is a message for the operator.
    pub fn parse(text: &str, default_port: u16) -> Result<Address, String> {
        let (host, port) = match text.rsplit_once(':') {
            _ if text.ends_with(']') || text.parse::<Ipv6Addr>().is_ok() => (text, Some(default_port)),
            Some((host, port)) => (host, port.parse().ok()),
            None => (text, Some(default_port)),
        };
        let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
        match port.filter(|port| *port != 0 && is_host(host)) {
            Some(port) => Ok(Address { host: host.to_ascii_lowercase(), port }),
            None => Err(format!("'{}' is neither HOST nor HOST:PORT", text.escape_debug())),
        }
    }
}

fn is_host(text: &str) -> bool {
    text.parse::<Ipv6Addr>().is_ok() || is_name(text)
}

/// Whether the text can be the name of a host or of a group.
pub(super) fn is_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    (1..=HOST_BYTES_MAX).contains(&text.len()) && text.bytes().all(is_allowed)
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Address, String> {
        Address::parse(text, 0)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Address { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}
