//! The address of a server or a sentinel: the host as it was named, its IP address if that is known, and a
//! port.

use std::net::IpAddr;

/// Where a server or a sentinel can be reached.
///
/// There is no `==`, because equality is not transitive here: see [`Address::is_same`].
#[derive(Clone, Debug)]
pub struct Address {
    /// The host name or IP address, as the file, INFO or a hello message names it.
    pub host: String,
    /// The IP address. `None` until a host name has been looked up.
    pub ip: Option<IpAddr>,
    /// The IP address that the host name had before.
    pub former_ip: Option<IpAddr>,
    /// The TCP port.
    pub port: u16,
}

impl Address {
    /// An address whose host is a name or a numeric IP address.
    pub fn new(host: &str, port: u16) -> Address {
        Address { host: host.to_owned(), ip: host.parse().ok().map(canonical), former_ip: None, port }
    }

    /// Whether the host is an IP address and not a name.
    pub fn is_numeric(&self) -> bool {
        self.host.parse::<IpAddr>().is_ok()
    }

    /// Notes the IP address to which a connection was opened.
    pub fn resolved(&mut self, ip: IpAddr) {
        let before = self.ip.replace(canonical(ip));
        self.former_ip = before.filter(|_| before != self.ip).or(self.former_ip);
    }

    /// Whether the other address is where this host name was before.
    pub fn has_moved_from(&self, other: &Address) -> bool {
        self.port == other.port && self.former_ip.is_some() && self.former_ip == other.ip
    }

    /// Whether both name the same place: the ports are equal, and the hosts or the IP addresses are.
    pub fn is_same(&self, other: &Address) -> bool {
        let is_same_ip = self.ip.is_some() && self.ip == other.ip;
        self.port == other.port && (is_same_ip || self.host.eq_ignore_ascii_case(&other.host))
    }

    /// Whether two different host names have led to one place.
    pub(super) fn is_other_name_of(&self, other: &Address) -> bool {
        let are_names = !self.is_numeric() && !other.is_numeric();
        are_names && self.is_same(other) && !self.host.eq_ignore_ascii_case(&other.host)
    }

    /// The host as clients and other sentinels get it. `by_name` is `announce-hostnames`.
    pub fn shown(&self, by_name: bool) -> String {
        match self.ip {
            Some(ip) if !by_name => ip.to_string(),
            _ => self.host.clone(),
        }
    }

    /// Host and port as one word. An IPv6 address is in brackets.
    pub fn with_port(&self, by_name: bool) -> String {
        crate::overview::host_and_port(&self.shown(by_name), self.port)
    }
}

/// An IPv4 address that was mapped into IPv6 is the same address.
fn canonical(ip: IpAddr) -> IpAddr {
    ip.to_canonical()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_and_its_ip_address_are_the_same_place() {
        let mut named = Address::new("Primary.example", 6379);
        assert!(named.is_same(&Address::new("primary.example", 6379)));
        assert!(!named.is_same(&Address::new("10.0.0.1", 6379)));
        named.resolved("::ffff:10.0.0.1".parse().unwrap());
        assert!(named.is_same(&Address::new("10.0.0.1", 6379)));
        assert!(!named.is_same(&Address::new("10.0.0.1", 6380)));
        assert_eq!([named.shown(true), named.shown(false)], ["Primary.example", "10.0.0.1"]);
        assert_eq!(Address::new("::1", 7).with_port(false), "[::1]:7");
    }
}
