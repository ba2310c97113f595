//! How the storage is reached. Options count before variables, and those before the profile.
//!
//! No error repeats a URL, since it can hold a password.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use url::{Position, Url};

use super::signature::Credentials;
use crate::storage::terminal::shown;

/// Amazon's public domains other than amazonaws.com, by the beginning of a region's name.
const DOMAINS: [(&str, &str); 2] = [("cn-", "amazonaws.com.cn"), ("eusc-", "amazonaws.eu")];

#[derive(clap::Args, Clone, Default)]
#[group(id = "s3-options")]
pub struct Options {
    /// The URL of S3-compatible storage other than Amazon's. The default is the variable AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL
    #[arg(long, value_name = "URL")]
    s3_endpoint: Option<String>,
    /// The region of the bucket. The default is the variable AWS_REGION or AWS_DEFAULT_REGION, the profile's, or us-east-1
    #[arg(long, value_name = "REGION")]
    s3_region: Option<String>,
    /// Take this profile of ~/.aws, and not AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
    #[arg(long, value_name = "NAME")]
    s3_profile: Option<String>,
    /// Whether the bucket is a part of the path, or of the host name. The default, auto, is path at an endpoint that you name
    #[arg(long, value_name = "STYLE", value_parser = ["auto", "path", "virtual"])]
    s3_addressing_style: Option<String>,
}

type Values = BTreeMap<String, String>;

#[derive(Default)]
pub struct Settings {
    options: Options,
    variables: Values,
    profile: Values,
}

impl Settings {
    pub fn read(options: &Options) -> Result<Settings, String> {
        let texts = std::env::vars_os().map(|it| (it.0.display().to_string(), it.1.display().to_string()));
        let mut own = Settings { options: options.clone(), variables: texts.collect(), ..Self::default() };
        let config = own.text_of(&own.file("AWS_CONFIG_FILE", "config"))?;
        own.profile = profile(&config, &own.text_of(&own.credentials_file())?, own.profile_name());
        Ok(own)
    }

    fn file(&self, variable: &str, name: &str) -> PathBuf {
        let path = self.variable(variable).map_or(format!("~/.aws/{name}"), String::from);
        let home = std::env::home_dir().unwrap_or_default();
        path.strip_prefix("~/").map_or(PathBuf::from(&path), |rest| home.join(rest))
    }

    fn credentials_file(&self) -> PathBuf {
        self.file("AWS_SHARED_CREDENTIALS_FILE", "credentials")
    }

    /// A file of profiles may be missing. With keys in variables, it may also be another user's.
    fn text_of(&self, path: &Path) -> Result<String, String> {
        let is_needed = path.exists() && !self.has_keys_in_variables();
        read_text(path).or_else(|why| if is_needed { Err(why) } else { Ok(String::new()) })
    }

    /// A value that was taken from a file often ends with a newline.
    pub fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|it| it.trim()).filter(|it| !it.is_empty())
    }

    /// The first of these variables that is set, or else the first of these keys that the profile has.
    fn first(&self, variables: &[&str], keys: &[&str]) -> Option<&str> {
        let of_profile = keys.iter().find_map(|it| self.profile.get(&it.to_lowercase()));
        variables.iter().find_map(|it| self.variable(it)).or(of_profile.map(String::as_str))
    }

    fn profile_name(&self) -> &str {
        self.options.s3_profile.as_deref().or(self.variable("AWS_PROFILE")).unwrap_or("default")
    }

    fn has_keys_in_variables(&self) -> bool {
        self.options.s3_profile.is_none() && self.variable("AWS_ACCESS_KEY_ID").is_some()
    }

    /// `None` allows other sources. They must not stand in for keys or a profile that the user has named.
    pub fn keys(&self) -> Result<Option<Credentials>, String> {
        let in_variables = self.has_keys_in_variables();
        let value = |name| if in_variables { self.variable(name) } else { self.first(&[], &[name]) };
        let token = value("AWS_SESSION_TOKEN").unwrap_or_default();
        match value("AWS_ACCESS_KEY_ID").zip(value("AWS_SECRET_ACCESS_KEY")) {
            Some((key, secret)) => Ok(Some(Credentials::new(key, secret, token))),
            None if in_variables => Err("AWS_ACCESS_KEY_ID needs AWS_SECRET_ACCESS_KEY.".into()),
            None if self.profile_name() == "default" => Ok(None),
            None => Err(self.no_keys()),
        }
    }

    pub fn no_keys(&self) -> String {
        let why = format!("{}: no keys in [{}]", shown(self.credentials_file()), shown(self.profile_name()));
        format!("There are no credentials for S3 ({why}). Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.")
    }

    pub fn region(&self) -> &str {
        let usual = self.first(&["AWS_REGION", "AWS_DEFAULT_REGION"], &["region"]);
        self.options.s3_region.as_deref().or(usual).unwrap_or("us-east-1")
    }

    fn own_endpoint(&self, service: &str) -> Option<&str> {
        let (variable, key) = (format!("AWS_ENDPOINT_URL_{service}"), format!("{service}.endpoint_url"));
        let option = self.options.s3_endpoint.as_deref().filter(|_| service == "S3");
        option.or(self.first(&[&variable, "AWS_ENDPOINT_URL"], &[&key, "endpoint_url"]))
    }

    /// `service` is `S3` or `STS`.
    pub fn endpoint(&self, service: &str, region: &str) -> Result<Url, String> {
        let domain = DOMAINS.iter().find(|it| region.starts_with(it.0)).map_or("amazonaws.com", |it| it.1);
        let url =
            Url::parse(self.own_endpoint(service).unwrap_or(&format!("https://{service}.{region}.{domain}")));
        let url = url.ok().filter(|it| matches!(it.scheme(), "http" | "https"));
        url.ok_or(format!("The endpoint of {service} must be a URL, as in https://HOST:PORT."))
    }

    /// Its path ends with a slash, so that a key can be appended.
    pub fn bucket_url(&self, name: &str, region: &str) -> Result<Url, String> {
        if !is_word(name, "-._") || !is_word(region, "-_") {
            let remedy = "Write s3://BUCKET/PREFIX, without credentials";
            return Err(format!("The bucket or the region has no valid name. {remedy}."));
        }
        let endpoint = self.endpoint("S3", region)?;
        let (scheme, path) = (endpoint.scheme(), endpoint.path().trim_end_matches('/'));
        // The endpoint's user, password and query are left out.
        let host = &endpoint[Position::BeforeHost..Position::AfterPort];
        let (host, path) = match self.is_in_host(name)? {
            true => (format!("{name}.{host}"), format!("{path}/")),
            false => (host.into(), format!("{path}/{name}/")),
        };
        // A parser changes some names, such as those with capitals, and would address another bucket.
        let url = Url::parse(&format!("{scheme}://{host}{path}")).ok();
        url.filter(|it| it[Position::BeforeHost..Position::AfterPort] == host)
            .ok_or("The bucket and the endpoint make no host name. Use --s3-addressing-style path.".into())
    }

    /// Whether the bucket is a part of the host name, and not of the path.
    fn is_in_host(&self, bucket: &str) -> Result<bool, String> {
        // Amazon's certificates do not cover a name with dots.
        let is_label = is_word(bucket, "-") && bucket == bucket.to_lowercase();
        let usual = self.first(&["AWS_S3_ADDRESSING_STYLE"], &["s3.addressing_style"]);
        match self.options.s3_addressing_style.as_deref().or(usual).unwrap_or("auto") {
            "auto" if is_label && self.own_endpoint("S3").is_none() => Ok(true),
            "virtual" => Ok(true),
            "auto" | "path" => Ok(false),
            other => Err(format!("The addressing style '{}' is not auto, path or virtual.", shown(other))),
        }
    }
}

/// Whether a text has only letters, digits and the characters of `more`.
pub fn is_word(text: &str, more: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || more.contains(it))
}

pub fn read_text(path: impl AsRef<Path>) -> Result<String, String> {
    let bytes = std::fs::read(&path).map_err(|e| format!("Cannot read {}: {e}", shown(path.as_ref())))?;
    Ok(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').into())
}

/// The keys of the credentials file replace all of those in the configuration, also a session token.
fn profile(config: &str, credentials: &str, name: &str) -> Values {
    let (mut values, keys) = (section(config, name), section(credentials, name));
    values.extend(section(config, &format!("profile {name}")));
    values.extend(section(config, &format!("services {}", values.get("services").map_or("", |it| it))));
    values.retain(|key, _| key != "aws_session_token" || !keys.contains_key("aws_access_key_id"));
    values.into_iter().chain(keys).collect()
}

/// A section of an INI file, with keys in lower case. A key that is indented below `s3 =` becomes `s3.KEY`.
fn section(text: &str, name: &str) -> Values {
    let title = |line: &str| Some(line.trim().strip_prefix('[')?.split_once(']')?.0.trim().replace('"', ""));
    let rest = text.lines().skip_while(|it| title(it).as_deref() != Some(name)).skip(1);
    let lines = rest.take_while(|it| title(it).is_none()).filter(|it| !it.trim().starts_with(['#', ';']));
    let (mut values, mut parent) = (Values::new(), None);
    for (key, value) in lines.filter_map(|line| line.split_once('=')) {
        let (indent, key) = (key.len() - key.trim_start().len(), key.trim().to_lowercase());
        parent = parent.filter(|(outer, _)| *outer < indent);
        let key = parent.as_ref().map_or(key.clone(), |(_, parent)| format!("{parent}.{key}"));
        // A secret may have any characters. Other values may be followed by a comment.
        match value.split_once(" #").filter(|_| !key.contains("secret")).map_or(value, |it| it.0).trim() {
            "" => parent = parent.or(Some((indent, key))),
            value => _ = values.insert(key, value.into()),
        }
    }
    values
}

#[cfg(test)]
mod tests {
    use super::super::credentials::agent_url;
    use super::*;

    fn with(name: &str, value: &str) -> Settings {
        Settings { variables: [(name.into(), value.into())].into(), ..Settings::default() }
    }

    #[test]
    fn hosts_follow_from_endpoint_region_and_bucket() {
        let url = |endpoint, name, region| {
            with("AWS_ENDPOINT_URL_S3", endpoint).bucket_url(name, region).map(String::from)
        };
        assert_eq!(url("", "a-b", "eu-west-1").unwrap(), "https://a-b.s3.eu-west-1.amazonaws.com/");
        assert_eq!(url("", "a.b", "cn-north-1").unwrap(), "https://s3.cn-north-1.amazonaws.com.cn/a.b/");
        assert_eq!(url("http://user:word@store:9000", "a", "auto").unwrap(), "http://store:9000/a/");
        assert!(
            url("store:9000", "a", "auto").or(url("", "key:word@a", "auto")).or(url("", "a", "b/")).is_err()
        );
        let sts = with("AWS_ENDPOINT_URL_S3", "http://store").endpoint("STS", "eusc-de-east-1");
        assert_eq!(sts.unwrap().as_str(), "https://sts.eusc-de-east-1.amazonaws.eu/");
    }

    #[test]
    fn a_profile_gives_each_service_its_endpoint() {
        let text = "[default]\nendpoint_url=a\nservices=own\n[services own]\ns3 =\n  endpoint_url = b";
        let settings = Settings { profile: profile(text, "", "default"), ..Settings::default() };
        assert_eq!(["STS", "S3"].map(|it| settings.own_endpoint(it)), [Some("a"), Some("b")]);
    }

    #[test]
    fn an_agent_must_be_named_and_be_local_or_have_tls() {
        let url = |kind, value| agent_url(&with(&format!("AWS_CONTAINER_CREDENTIALS_{kind}_URI"), value));
        assert_eq!(url("RELATIVE", "/v2/a").unwrap().as_str(), "http://169.254.170.2/v2/a");
        let is_asked = |value| url("FULL", value).is_ok();
        assert_eq!(["http://169.254.170.23", "http://[fd00:ec2::23]", "https://a"].map(is_asked), [true; 3]);
        assert_eq!(["", "http://localhost@a", "http://10.0.0.1", "ftp://[::1]"].map(is_asked), [false; 4]);
    }
}
