//! The ways to name a server: `HOST:PORT`, a host alone, the path of a Unix socket, or a URL.
//!
//! No error repeats the text, since it can hold a password.

use std::net::Ipv6Addr;

use percent_encoding::percent_decode_str;

use crate::connection::Login;
use crate::replies::join_address;

pub const DEFAULT_HOST: &str = "127.0.0.1";
pub const DEFAULT_PORT: &str = "6379";
pub const MAP_HELP: &str = "Connect to TO in place of FROM, as for a tunnel. Both are HOST:PORT, or both a host. It can be given several times";

const FORMS: &str = "The address must be HOST:PORT as in 127.0.0.1:6379 or [::1]:6379, a host alone, the path of a \
                     Unix socket, or a URL as in redis://USER:PASSWORD@HOST:PORT.";
const SCHEMES: &str =
    "The URL of a server begins with redis://, rediss://, valkey://, valkeys:// or unix://.";

/// A server, and what its URL says about the login. It has no `Debug`, because of the password.
#[derive(Clone, Default)]
pub struct Named {
    /// `HOST:PORT`, or a path with a slash. It may be printed.
    pub address: String,
    pub user: Option<String>,
    pub password: Option<String>,
    pub tls: bool,
    pub database: Option<u32>,
}

impl Named {
    /// What the URL says replaces what the options say.
    pub fn apply(&self, login: &mut Login) {
        login.user = self.user.clone().or(login.user.take());
        login.password = self.password.clone().or(login.password.take());
        login.tls.is_on |= self.tls;
    }

    /// As for redis-cli, a single word is a password.
    fn read_credentials(&mut self, text: &str) -> Result<(), String> {
        let (user, password) = text.split_once(':').unwrap_or(("", text));
        (self.user, self.password) = (unless_empty(decoded(user)?), unless_empty(decoded(password)?));
        Ok(())
    }

    /// Client libraries keep their own settings there too, such as timeouts. Those are ignored.
    fn read_query(&mut self, query: &str) -> Result<(), String> {
        for (name, value) in query.split('&').filter_map(|pair| pair.split_once('=')) {
            match name {
                "db" | "database" => self.database = database(value)?,
                "user" | "username" => self.user = unless_empty(decoded(value)?),
                "pass" | "password" => self.password = unless_empty(decoded(value)?),
                "ssl" | "tls" => self.tls |= !["false", "no", "0"].contains(&&*value.to_lowercase()),
                _ => {}
            }
        }
        Ok(())
    }
}

/// Where this machine reaches the addresses that nodes announce.
#[derive(clap::Args, Clone, Default)]
pub struct AddressMap {
    #[arg(long = "address-map", value_name = "FROM=TO", value_delimiter = ',', value_parser = mapping, help = MAP_HELP)]
    pub pairs: Vec<(String, String)>,
}

impl AddressMap {
    /// An entry with a port wins over one for the whole host.
    pub fn get(&self, address: &str) -> Option<String> {
        let find = |key: &str| Some(&self.pairs.iter().rfind(|it| it.0.eq_ignore_ascii_case(key))?.1);
        let (host, port) = address.rsplit_once(':')?;
        find(address).cloned().or_else(|| Some(format!("{}:{port}", find(host)?)))
    }
}

/// One entry of an [`AddressMap`]: two addresses, or two hosts.
pub fn mapping(text: &str) -> Result<(String, String), &'static str> {
    let address = |it: &str| it.rsplit_once(':').and_then(|(host, port)| joined(host, port));
    let host =
        |it: &str| Some(of_host(it).ok().filter(|_| address(it).is_none())?.rsplit_once(':')?.0.to_owned());
    let (from, to) = text.split_once('=').map_or(("", ""), |(from, to)| (from.trim(), to.trim()));
    let pair = address(from).zip(address(to)).or(host(from).zip(host(to)));
    pair.ok_or("write HOST:PORT=HOST:PORT, or HOST=HOST for all ports")
}

pub fn parse(text: &str) -> Result<Named, String> {
    let text = text.trim();
    let address = match (text.split_once("://"), text.strip_prefix("unix:")) {
        (Some((scheme, rest)), _) => return of_url(&scheme.to_ascii_lowercase(), rest),
        (None, Some(path)) if path.contains('/') => return of_socket_url(path),
        _ if looks_like_path(text) => of_path(text)?,
        _ => of_host(text)?,
    };
    Ok(Named { address, ..Named::default() })
}

/// The server that redis-cli's options name. `-s` replaces the address, and `-h` and `-p` replace its parts.
pub fn of_options(
    url: Option<&str>,
    host: Option<&str>,
    port: Option<&str>,
    socket: Option<&str>,
) -> Result<Named, String> {
    let named = parse(url.unwrap_or(DEFAULT_HOST))?;
    let address = match (socket, named.address.rsplit_once(':')) {
        (Some(path), _) => of_path(path)?,
        _ if host.is_none() && port.is_none() => return Ok(named),
        (None, Some((own_host, own_port))) => joined(host.unwrap_or(own_host), port.unwrap_or(own_port))
            .ok_or("-h takes a host without a port, and -p a number up to 65535. For a URL there is -u.")?,
        (None, None) => return Err("A Unix socket has neither host nor port. Leave -h and -p out.".into()),
    };
    Ok(Named { address, ..named })
}

fn looks_like_path(text: &str) -> bool {
    let is_relative = text.contains('/') || text.ends_with(".sock") || text.ends_with(".socket");
    text.starts_with(['/', '.']) || is_relative && !text.contains(['@', ':', '='])
}

fn of_path(path: &str) -> Result<String, String> {
    match path {
        _ if path.is_empty() || path.contains(char::is_control) || path.contains("://") => Err(FORMS.into()),
        _ if path.starts_with("//") && path.contains('@') => Err(SCHEMES.into()),
        _ if path.contains('/') => Ok(path.into()),
        _ => Ok(format!("./{path}")),
    }
}

/// `::1:6379` is a host with a port, since servers print their addresses in that form.
fn of_host(text: &str) -> Result<String, String> {
    if text.parse::<u16>().is_ok() {
        return Err(format!("A port alone is no address. Write {DEFAULT_HOST}:{text}."));
    }
    let with_port = text.rsplit_once(':').and_then(|(host, port)| joined(host, port));
    with_port.or_else(|| joined(text, DEFAULT_PORT)).ok_or(FORMS.into())
}

fn joined(host: &str, port: &str) -> Option<String> {
    let host = host.strip_prefix('[').and_then(|it| it.strip_suffix(']')).unwrap_or(host);
    let is_name = |it: &str| !it.is_empty() && it.chars().all(|c| c.is_alphanumeric() || "-._".contains(c));
    let (ip, zone) = host.split_once('%').unwrap_or((host, "0"));
    let is_host = is_name(host) || ip.parse::<Ipv6Addr>().is_ok() && is_name(zone);
    (is_host && port.parse::<u16>().is_ok()).then(|| join_address(host, port))
}

fn of_url(scheme: &str, rest: &str) -> Result<Named, String> {
    match scheme {
        "redis" | "valkey" => of_host_url(rest, false),
        "rediss" | "valkeys" => of_host_url(rest, true),
        "unix" | "redis+unix" | "valkey+unix" | "redis+socket" => of_socket_url(rest),
        _ => Err(SCHEMES.into()),
    }
}

/// Generated passwords often have `/`, `#` or `@` without an escape, so the host begins after the last `@`. A parser
/// that follows the standard would take a part of such a password for the host, and that would be printed.
fn of_host_url(rest: &str, tls: bool) -> Result<Named, String> {
    let (credentials, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
    if credentials.split_once('?').is_some_and(|(_, query)| query.contains('=')) {
        return Err("The URL is ambiguous. In a password, write %3F for ? and %40 for @.".into());
    }
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let default = if host.is_empty() || host.starts_with(':') { DEFAULT_HOST } else { "" };
    let address = of_host(&format!("{default}{host}"))?;
    let mut named = Named { address, tls, database: database(path)?, ..Named::default() };
    named.read_credentials(credentials)?;
    named.read_query(query).map(|()| named)
}

fn of_socket_url(rest: &str) -> Result<Named, String> {
    let (credentials, rest) = rest.rsplit_once('@').filter(|_| !rest.starts_with('/')).unwrap_or(("", rest));
    let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
    let mut named = Named { address: of_path(&decoded(path)?)?, ..Named::default() };
    named.read_credentials(credentials)?;
    named.read_query(query).map(|()| named)
}

fn database(text: &str) -> Result<Option<u32>, String> {
    let number = Some(text.trim_end_matches('/')).filter(|it| !it.is_empty()).map(str::parse).transpose();
    number.map_err(|_| "The database in a URL must be a number, as in redis://HOST:PORT/0.".into())
}

fn decoded(text: &str) -> Result<String, String> {
    let text = percent_decode_str(text).decode_utf8();
    text.map(String::from).map_err(|_| "The escapes in the URL are not UTF-8. Write %25 for a %.".into())
}

fn unless_empty(text: String) -> Option<String> {
    Some(text).filter(|it| !it.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn described(named: Named) -> String {
        let parts = [
            Some(named.address),
            named.user.map(|it| format!("user={it}")),
            named.password.map(|it| format!("password={it}")),
            named.database.map(|it| format!("db={it}")),
            named.tls.then(|| "tls".into()),
        ];
        Vec::from_iter(parts.into_iter().flatten()).join(" ")
    }

    #[test]
    fn each_form_gives_an_address_that_reads_as_itself() {
        for (text, expected) in [
            ("localhost", "localhost:6379"),
            ("redis_1.example:7000\r\n", "redis_1.example:7000"),
            ("unix:7000", "unix:7000"),
            ("::1", "[::1]:6379"),
            ("[::1]", "[::1]:6379"),
            ("::1:7000", "[::1]:7000"),
            ("[fe80::1%2]:1", "[fe80::1%2]:1"),
            ("/run/redis@a/b:1", "/run/redis@a/b:1"),
            ("redis.socket", "./redis.socket"),
            ("unix:/run/r", "/run/r"),
            ("unix://ann:pw@/run/a%20b?db=2", "/run/a b user=ann password=pw db=2"),
            ("redis://", "127.0.0.1:6379"),
            ("redis://pw@:7000/", "127.0.0.1:7000 password=pw"),
            ("REDISS://ann:p%40w@[::1]/3", "[::1]:6379 user=ann password=p@w db=3 tls"),
            ("valkey://:a/b#c@d:e+=@host", "host:6379 password=a/b#c@d:e+="),
            ("redis://host?timeout=5&password=pw&ssl=True", "host:6379 password=pw tls"),
        ] {
            let named = parse(text).unwrap();
            assert_eq!(parse(&named.address).unwrap().address, named.address);
            assert_eq!(described(named), expected);
        }
    }

    #[test]
    fn a_wrong_address_is_refused_and_not_repeated() {
        let secret = "ann:hunter2@host :hunter2/x@host http://:hunter2@host redis://ann:hunter2 redis:/:hunter2@h \
                      redis://host/hunter2 redis://host?password=a@hunter2 host:1,password=hunter2 //:hunter2@h";
        for text in
            secret.split(' ').chain(["", "6379", "host:", "host:65536", "a:1,b:2", "a\x1b:1", "unix://"])
        {
            assert!(parse(text).is_err_and(|why| !why.contains("hunter2")), "{text}");
        }
    }

    #[test]
    fn options_replace_parts_of_the_default_or_of_a_url() {
        let of = |url, host, port, socket| described(of_options(url, host, port, socket).unwrap());
        assert_eq!(of(None, None, None, None), "127.0.0.1:6379");
        assert_eq!(of(None, Some("::1:2"), None, None), "[::1:2]:6379");
        assert_eq!(of(Some("redis://pw@a:1"), None, Some("2"), None), "a:2 password=pw");
        assert_eq!(of(None, Some("a"), Some("0"), Some("s")), "./s");
    }
}
