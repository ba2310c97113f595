//! Finds credentials, and renews temporary ones. Only a service that a variable calls for is asked.

use chrono::{DateTime, Utc};
use ureq::http::Method;
use url::{Url, form_urlencoded};

use super::http::{Failure, Http, text, xml_fields};
use super::settings::{Settings, read_text};
use super::signature::Credentials;

const ECS_HOST: &str = "169.254.170.2";
/// The agents of ECS and of EKS Pod Identity, and names of loopback.
const AGENT_HOSTS: [&str; 5] = [ECS_HOST, "169.254.170.23", "[fd00:ec2::23]", "localhost", "[::1]"];

type Expiring = (Credentials, DateTime<Utc>);

#[derive(Default)]
pub struct Provider {
    cached: Option<Expiring>,
    asked_at: DateTime<Utc>,
}

impl Provider {
    /// Renews credentials after half of their remaining time, so that a service may be down for a while.
    pub fn current(&mut self, settings: &Settings) -> Result<Credentials, Failure> {
        match (self.cached.clone(), Utc::now()) {
            (Some((cached, expiry)), now) if now - self.asked_at < expiry - now => Ok(cached),
            (Some((cached, expiry)), now) if now < expiry => Ok(self.renew(settings).unwrap_or(cached)),
            _ => self.renew(settings),
        }
    }

    /// Token files are read each time, since Kubernetes replaces them.
    pub fn renew(&mut self, settings: &Settings) -> Result<Credentials, Failure> {
        self.asked_at = Utc::now();
        let fetched = match (settings.keys()?, settings.variable("AWS_WEB_IDENTITY_TOKEN_FILE")) {
            (Some(keys), _) => (keys, DateTime::<Utc>::MAX_UTC),
            (_, Some(file)) => assume_role(read_text(file)?.trim(), settings).map_err(|it| it.of("STS"))?,
            _ => ask_agent(&agent_url(settings)?, settings).map_err(|it| it.of("the container's agent"))?,
        };
        Ok(self.cached.insert(fetched).0.clone())
    }
}

/// Without TLS, the token and the credentials must not leave this machine.
pub(super) fn agent_url(settings: &Settings) -> Result<Url, String> {
    let url = match settings.variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        Some(path) => format!("http://{ECS_HOST}/{}", path.trim_start_matches('/')),
        None => settings.variable("AWS_CONTAINER_CREDENTIALS_FULL_URI").ok_or(settings.no_keys())?.into(),
    };
    let is_loopback = |host: &str| host.parse().is_ok_and(|ip: std::net::Ipv4Addr| ip.is_loopback());
    let is_local = |url: &Url| url.host_str().is_some_and(|it| AGENT_HOSTS.contains(&it) || is_loopback(it));
    let is_safe = |url: &Url| url.scheme() == "https" || (url.scheme() == "http" && is_local(url));
    let rule = "AWS_CONTAINER_CREDENTIALS_FULL_URI must have https, or name loopback or Amazon's agent.";
    url.parse().ok().filter(is_safe).ok_or(rule.into())
}

fn assume_role(token: &str, settings: &Settings) -> Result<Expiring, Failure> {
    let role = settings.variable("AWS_ROLE_ARN").ok_or("a web identity needs AWS_ROLE_ARN".to_owned())?;
    let session = settings.variable("AWS_ROLE_SESSION_NAME").unwrap_or("seawall");
    let sts = Http::new(&settings.endpoint("STS", settings.region())?, settings)?;
    let form = form_urlencoded::Serializer::new(String::new())
        .extend_pairs([("Action", "AssumeRoleWithWebIdentity"), ("Version", "2011-06-15")])
        .extend_pairs([("RoleArn", role), ("RoleSessionName", session), ("WebIdentityToken", token)])
        .finish();
    let headers = [("content-type", "application/x-www-form-urlencoded")];
    let reply = sts.check(&Method::POST, sts.send(&Method::POST, &sts.url, &headers, form.as_bytes())?)?;
    credentials_in(|name| Some(xml_fields(&reply, name).pop()?.trim().into()), "SessionToken")
}

fn ask_agent(url: &Url, settings: &Settings) -> Result<Expiring, Failure> {
    let in_file = settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE").map(read_text).transpose()?;
    let token = in_file.as_deref().or(settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"));
    let headers = token.map(|it| ("authorization", it.trim()));
    let agent = Http::with_proxy(url, None, settings)?;
    let reply = agent.check(&Method::GET, agent.send(&Method::GET, url, headers.as_slice(), &[])?)?;
    let fields: serde_json::Value = serde_json::from_str(text(&reply)).unwrap_or_default();
    credentials_in(|name| fields[name].as_str().map(String::from), "Token")
}

fn credentials_in(field: impl Fn(&str) -> Option<String>, token_name: &str) -> Result<Expiring, Failure> {
    let needed = |name| field(name).ok_or(Failure::Other(format!("its reply has no {name}")));
    let (key, secret) = (needed("AccessKeyId")?, needed("SecretAccessKey")?);
    let expiry = field("Expiration").and_then(|it| it.parse().ok()).unwrap_or(DateTime::<Utc>::MAX_UTC);
    Ok((Credentials::new(key, secret, field(token_name).unwrap_or_default()), expiry))
}
