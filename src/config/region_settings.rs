//! The typed fields of the parameters of an active-active region.

use std::fmt;

use super::parameter_value::ParameterValue;

pub(crate) const REGION_PEER: &str = "region-peer";

const PEERS_MAX: usize = 4;
const ADDRESSES_MAX: usize = 16;
const NAME_BYTES_MAX: usize = 32;
const BAD_NAME: &str = "the name of a region has 1 to 32 letters, digits, '-' and '_'";

#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RegionSettings {
    /// Empty on a server that is no region.
    pub name: String,
    pub peers: Vec<RegionPeer>,
    pub edit_max_bytes: u64,
    pub peer_timeout_seconds: u32,
    pub sends_messages: bool,
    /// Patterns of keys, with blanks between them.
    pub id_counters: String,
}

impl RegionSettings {
    #[inline]
    pub fn is_enabled(&self) -> bool {
        !self.name.is_empty()
    }
}

/// Another region, with the servers that can be its primary.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq)]
pub struct RegionPeer {
    pub name: String,
    pub addresses: Vec<(String, u16)>,
}

impl fmt::Display for RegionPeer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        self.addresses.iter().try_for_each(|(host, port)| match host.contains(':') {
            true => write!(f, " [{host}]:{port}"),
            false => write!(f, " {host}:{port}"),
        })
    }
}

impl ParameterValue for Vec<RegionPeer> {
    fn show(&self) -> Vec<u8> {
        Vec::from_iter(self.iter().map(RegionPeer::to_string)).join(", ").into_bytes()
    }

    fn read(&mut self, text: &[u8]) -> bool {
        parse_peers(text).map(|peers| *self = peers).is_ok()
    }
}

pub(crate) fn check_name(name: &[u8]) -> Result<(), String> {
    let is_plain = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte);
    if name.len() <= NAME_BYTES_MAX && name.iter().all(is_plain) { Ok(()) } else { Err(BAD_NAME.into()) }
}

pub(crate) fn rewrite_peers(text: &[u8]) -> Result<Vec<u8>, String> {
    parse_peers(text).map(|peers| peers.show())
}

/// Commas stand between the peers. The addresses of those with the same name add up.
fn parse_peers(text: &[u8]) -> Result<Vec<RegionPeer>, String> {
    let mut peers: Vec<RegionPeer> = Vec::new();
    for peer in String::from_utf8_lossy(text).split(',').filter(|it| !it.trim().is_empty()).map(parse_peer) {
        let peer = peer?;
        match peers.iter_mut().find(|other| other.name == peer.name) {
            Some(other) => {
                other.addresses.retain(|address| !peer.addresses.contains(address));
                other.addresses.extend(peer.addresses);
                parse_peer(&other.to_string())?;
            }
            None => peers.push(peer),
        }
        if peers.len() > PEERS_MAX {
            return Err(format!("a region has at most {PEERS_MAX} peers"));
        }
    }
    Ok(peers)
}

fn parse_peer(text: &str) -> Result<RegionPeer, String> {
    let mut words = text.split_ascii_whitespace();
    let name = words.next().unwrap_or_default().to_owned();
    let addresses: Option<Vec<_>> = words.take(ADDRESSES_MAX + 1).map(parse_address).collect();
    let addresses = addresses.filter(|it| (1..=ADDRESSES_MAX).contains(&it.len())).ok_or_else(|| {
        format!(
            "a peer is a name and 1 to {ADDRESSES_MAX} addresses such as host:6379, with spaces between them"
        )
    })?;
    check_name(name.as_bytes()).map(|()| RegionPeer { name, addresses })
}

fn parse_address(text: &str) -> Option<(String, u16)> {
    let (host, port) = text.rsplit_once(':')?;
    let host = host.strip_prefix('[').and_then(|it| it.strip_suffix(']')).unwrap_or(host);
    let is_host = (1..256).contains(&host.len())
        && host.chars().all(|it| it.is_ascii_alphanumeric() || "-_.:%".contains(it));
    Some((host.to_owned(), port.parse().ok().filter(|port| *port != 0 && is_host)?))
}
