//! Replaces the addresses of simulated servers by their local ports, in replies that are known to hold no user's data.

use std::net::SocketAddr;

use super::frames::Frame;

/// What may stand between a host and its port in a text: in MOVED and CLUSTER NODES, in events of Sentinel, in its
/// hello messages, and twice in INFO.
const SEPARATORS: [&str; 5] = [":", " ", ",", ",port=", "\r\nmaster_port:"];
/// Fields of a map that hold a host, each with the field of its port.
const FIELDS: [(&str, &str); 4] =
    [("ip", "port"), ("endpoint", "port"), ("hostname", "port"), ("master-host", "master-port")];

/// One simulated server or sentinel.
struct Mapping {
    host: String,
    port: String,
    local_port: String,
}

/// The local port of each simulated server and sentinel.
pub(super) struct Addresses {
    /// The host at which the program reaches them.
    host: String,
    all: Vec<Mapping>,
}

impl Addresses {
    pub fn new(host: String, all: impl IntoIterator<Item = (SocketAddr, u16)>) -> Addresses {
        let mapping = |(address, local_port): (SocketAddr, u16)| Mapping {
            host: address.ip().to_string(),
            port: address.port().to_string(),
            local_port: local_port.to_string(),
        };
        Addresses { host, all: all.into_iter().map(mapping).collect() }
    }

    /// A member of a group has two ports.
    fn of_host<'a>(&'a self, host: &[u8]) -> impl Iterator<Item = &'a Mapping> {
        self.all.iter().filter(move |mapping| mapping.host.as_bytes() == host)
    }

    /// Rewrites a reply of the server with the number `own`.
    pub fn rewrite(&self, frame: &mut Frame, own: usize) {
        match frame {
            Frame::Line(_, text) | Frame::Blob(_, text) => *text = self.all[own].in_info(self.in_text(text)),
            Frame::Aggregate(_, elements) => {
                (0..elements.len()).for_each(|place| self.rewrite_port(elements, place));
                elements.iter_mut().for_each(|element| self.rewrite(element, own));
            }
        }
    }

    /// If the element at this place is a host, rewrites its port: a field of the same map, or the next element.
    fn rewrite_port(&self, elements: &mut [Frame], place: usize) {
        let mappings: Vec<&Mapping> = self.of_host(elements[place].text()).collect();
        let name = place.checked_sub(1).map_or(&[][..], |before| elements[before].text());
        let before_port = match FIELDS.iter().find(|(host, _)| host.as_bytes() == name) {
            Some((_, port)) => elements.iter().position(|element| element.text() == port.as_bytes()),
            None => Some(place),
        };
        if let Some(Frame::Line(_, port) | Frame::Blob(_, port)) =
            before_port.and_then(|at| elements.get_mut(at + 1))
            && let Some(mapping) = mappings.iter().find(|mapping| *port == mapping.port.as_bytes())
        {
            *port = mapping.local_port.clone().into_bytes();
        }
    }

    fn in_text(&self, mut text: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(text.len());
        while !text.is_empty() {
            let (word, rest) = text.split_at(word_length(text).max(1));
            out.extend(self.of_host(word).next().map_or(word, |_| self.host.as_bytes()));
            text = self.of_host(word).find_map(|mapping| mapping.take_port(rest, &mut out)).unwrap_or(rest);
        }
        out
    }
}

impl Mapping {
    /// If the text behind a host begins with its port, writes the local one. Returns what follows.
    fn take_port<'a>(&self, text: &'a [u8], out: &mut Vec<u8>) -> Option<&'a [u8]> {
        for separator in SEPARATORS {
            let rest = text
                .strip_prefix(separator.as_bytes())
                .and_then(|rest| rest.strip_prefix(self.port.as_bytes()));
            if let Some(rest) = rest.filter(|rest| !rest.first().is_some_and(u8::is_ascii_digit)) {
                out.extend([separator, &self.local_port].concat().bytes());
                return Some(rest);
            }
        }
        None
    }

    /// INFO names the server's own port without a host.
    fn in_info(&self, mut text: Vec<u8>) -> Vec<u8> {
        let [old, new] = [&self.port, &self.local_port].map(|port| format!("\ntcp_port:{port}\r"));
        if let Some(at) = text.windows(old.len()).position(|part| part == old.as_bytes()) {
            text.splice(at..at + old.len(), new.bytes());
        }
        text
    }
}

/// The length of the name or IP address that a text begins with.
fn word_length(text: &[u8]) -> usize {
    text.iter().take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'.').count()
}
