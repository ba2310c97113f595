//! The URLs under which the console answers. Any other `Host` may be a name that another site has pointed here.

use std::net::{IpAddr, SocketAddr};

use url::{Position, Url};

use super::http::Request;

const PUBLIC_FORM: &str =
    "--public-url takes https://HOST or https://HOST/PATH. For a tunnel it takes http://localhost:PORT.";

pub struct Site {
    /// Not empty. The first is the one that is printed. Each ends with a slash.
    urls: Vec<Url>,
}

impl Site {
    pub fn new(listening: SocketAddr, public_url: Option<&str>) -> Result<Site, String> {
        let mut urls = Vec::from_iter(public_url.map(parse_public).transpose()?);
        if listening.ip().is_loopback() {
            let own = [format!("http://{listening}/"), format!("http://localhost:{}/", listening.port())];
            urls.extend(own.iter().filter_map(|it| Url::parse(it).ok()));
        }
        if urls.is_empty() { Err(PUBLIC_FORM.into()) } else { Ok(Site { urls }) }
    }

    pub fn url(&self) -> &str {
        self.urls[0].as_str()
    }

    pub fn is_host_of(&self, request: &Request) -> bool {
        let Some(host) = request.header("host").map(str::to_lowercase) else { return false };
        // Some proxies add the default port, and nginx's `$host` drops any port.
        self.urls.iter().any(|url| {
            let (name, port) = (url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or(0));
            host == format!("{name}:{port}") || host == name && (url.port().is_none() || has_tls(url))
        })
    }

    pub fn is_origin_of(&self, request: &Request) -> bool {
        self.urls.iter().any(|url| request.header("origin") == Some(&url[..Position::AfterPort]))
    }

    /// The path below the console's root, whether or not a proxy has removed the path of the public URL. `None` for
    /// that root without its final slash, from which the page's relative URLs would lead elsewhere.
    pub fn relative<'a>(&self, path: &'a str) -> Option<&'a str> {
        let root = self.urls[0].path();
        let below = path.strip_prefix(root).or(path.strip_prefix('/')).unwrap_or(path);
        (root.strip_suffix('/') != Some(path)).then_some(below)
    }

    /// Behind a proxy, the last entry of `X-Forwarded-For` is the one that the proxy has added.
    pub fn visitor(&self, request: &Request, peer: IpAddr) -> IpAddr {
        let list = request.values("x-forwarded-for").last().filter(|_| has_tls(&self.urls[0]));
        list.and_then(|it| it.rsplit(',').next()?.trim().parse().ok()).unwrap_or(peer)
    }
}

fn has_tls(url: &Url) -> bool {
    url.scheme() == "https"
}

fn parse_public(text: &str) -> Result<Url, String> {
    let url = Url::parse(&format!("{}/", text.trim().trim_end_matches('/'))).map_err(|_| PUBLIC_FORM)?;
    let is_tunnel =
        url.scheme() == "http" && matches!(url.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
    let is_plain = url[Position::BeforeUsername..Position::BeforeHost].is_empty()
        && url[Position::AfterPath..].is_empty();
    if (has_tls(&url) || is_tunnel) && is_plain { Ok(url) } else { Err(PUBLIC_FORM.into()) }
}
