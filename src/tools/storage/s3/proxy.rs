//! Chooses the proxy for a URL.

use std::net::IpAddr;

use ipnet::IpNet;
use ureq::{Proxy, ProxyProtocol};
use url::Url;

use super::settings::Settings;

pub fn choose(url: &Url, settings: &Settings) -> Result<Option<Proxy>, String> {
    let variable = |name: &str| settings.variable(&name.to_lowercase()).or_else(|| settings.variable(name));
    let exceptions = variable("NO_PROXY").unwrap_or_default().to_lowercase();
    if exceptions.split([',', ' ']).any(|entry| covers(entry.trim(), url)) {
        return Ok(None);
    }
    let is_http = |it: &Proxy| matches!(it.protocol(), ProxyProtocol::Http | ProxyProtocol::Https);
    let parse = |text| Proxy::new(text).ok().filter(is_http);
    let name = format!("{}_PROXY", url.scheme().to_uppercase());
    match variable(&name) {
        Some(text) => parse(text).map(Some).ok_or(format!("{name} must be a URL, as in http://HOST:PORT.")),
        // This variable often names a SOCKS proxy for other programs.
        None => Ok(variable("ALL_PROXY").and_then(parse)),
    }
}

/// Whether an entry of NO_PROXY applies to a URL.
fn covers(entry: &str, url: &Url) -> bool {
    let port = format!(":{}", url.port_or_known_default().unwrap_or_default());
    let names = [entry.strip_suffix(&port).unwrap_or(entry), url.host_str().unwrap_or_default()];
    let [entry, host] = names.map(|it| it.trim_matches(['[', ']', '.']));
    match (entry.split_once('*'), host.parse::<IpAddr>()) {
        (Some((start, end)), _) => host.starts_with(start) && host.ends_with(end),
        (_, Ok(ip)) => entry.parse() == Ok(ip) || entry.parse().is_ok_and(|range: IpNet| range.contains(&ip)),
        _ => host == entry || host.ends_with(&format!(".{entry}")),
    }
}
