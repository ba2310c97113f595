//! How the storage is reached. Options count before variables, and those before the credentials file.

use std::collections::BTreeMap;
use std::path::PathBuf;

use rusty_s3::{Bucket, Credentials, UrlStyle};
use ureq::tls::{Certificate, PemItem, parse_pem};

use crate::storage::terminal::shown;
use crate::tls::system_authorities;

const DEFAULT_REGION: &str = "us-east-1";

#[derive(clap::Args)]
#[group(id = "s3-options")]
pub struct Options {
    /// The URL of S3-compatible storage other than Amazon's. The default is the variable AWS_ENDPOINT_URL
    #[arg(long, value_name = "URL")]
    s3_endpoint: Option<String>,
    /// The region of the bucket. The default is the variable AWS_REGION, or us-east-1
    #[arg(long, value_name = "REGION")]
    s3_region: Option<String>,
    /// Take this section of ~/.aws/credentials, and not AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
    #[arg(long, value_name = "NAME")]
    s3_profile: Option<String>,
}

/// A value that was taken from a file often ends with a newline.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|it| it.trim().to_owned()).filter(|it| !it.is_empty())
}

impl Options {
    pub(super) fn bucket(&self, name: &str) -> Result<Bucket, String> {
        let region = self.s3_region.clone().or_else(|| variable("AWS_REGION"));
        let endpoint = self.s3_endpoint.clone().or_else(|| variable("AWS_ENDPOINT_URL"));
        bucket_at(endpoint, region.as_deref().unwrap_or(DEFAULT_REGION), name)
    }

    pub(super) fn credentials(&self) -> Result<Credentials, String> {
        if self.s3_profile.is_none() && variable("AWS_ACCESS_KEY_ID").is_some() {
            return credentials_in(variable).ok_or("AWS_ACCESS_KEY_ID needs AWS_SECRET_ACCESS_KEY.".into());
        }
        let profile = self.s3_profile.clone().or_else(|| variable("AWS_PROFILE")).unwrap_or("default".into());
        let usual = || std::env::home_dir().unwrap_or_default().join(".aws/credentials");
        let path = variable("AWS_SHARED_CREDENTIALS_FILE").map_or_else(usual, PathBuf::from);
        let none = |why: String| {
            let path = shown(&path);
            format!(
                "There are no credentials for S3 ({path}: {why}). Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY."
            )
        };
        let values = section(&std::fs::read_to_string(&path).map_err(|e| none(e.to_string()))?, &profile);
        credentials_in(|name| values.get(name).cloned())
            .ok_or_else(|| none(format!("no keys in [{}]", shown(&profile))))
    }
}

/// No argument is repeated in an error, since a URL can hold a password.
fn bucket_at(endpoint: Option<String>, region: &str, name: &str) -> Result<Bucket, String> {
    let is_word = |text: &str, more: &str| {
        !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || more.contains(it))
    };
    if !is_word(name, "-._") || !is_word(region, "-_") {
        return Err(
            "The bucket or the region has no valid name. Write s3://BUCKET/PREFIX, without credentials."
                .into(),
        );
    }
    // Amazon's certificates do not cover a name with dots.
    let is_host = endpoint.is_none() && is_word(name, "-") && name == name.to_lowercase();
    let style = if is_host { UrlStyle::VirtualHost } else { UrlStyle::Path };
    let url = endpoint.unwrap_or_else(|| format!("https://s3.{region}.amazonaws.com")).parse().ok();
    let bucket = url.and_then(|url| Bucket::new(url, style, name.to_owned(), region.to_owned()).ok());
    bucket.ok_or("The endpoint of S3 must be a URL, as in https://HOST:PORT.".into())
}

fn credentials_in(value: impl Fn(&str) -> Option<String>) -> Option<Credentials> {
    let (key, secret) = (value("AWS_ACCESS_KEY_ID")?, value("AWS_SECRET_ACCESS_KEY")?);
    Some(match value("AWS_SESSION_TOKEN") {
        Some(token) => Credentials::new_with_token(key, secret, token),
        None => Credentials::new(key, secret),
    })
}

/// The values of a section of an INI file, by their names in upper case.
fn section(text: &str, name: &str) -> BTreeMap<String, String> {
    let title = |line: &str| Some(line.strip_prefix('[')?.split_once(']')?.0.trim().to_owned());
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    let own = lines
        .skip_while(|it| title(it).as_deref() != Some(name))
        .skip(1)
        .take_while(|it| title(it).is_none());
    let pairs = own.filter_map(|line| line.split_once('=')).filter(|(_, value)| !value.is_empty());
    pairs.map(|(name, value)| (name.trim().to_uppercase(), value.trim().into())).collect()
}

pub(super) fn authorities() -> Result<Vec<Certificate<'static>>, String> {
    let path = variable("AWS_CA_BUNDLE").map(PathBuf::from).or_else(|| system_authorities().ok());
    let path = path.ok_or("This system has no trusted authorities. Name a file of them in AWS_CA_BUNDLE.")?;
    let text = std::fs::read(&path).map_err(|e| format!("Cannot read {}: {e}", shown(&path)))?;
    let items = parse_pem(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&text)).map_while(Result::ok);
    let all = Vec::from_iter(
        items.filter_map(|it| if let PemItem::Certificate(one) = it { Some(one) } else { None }),
    );
    if all.is_empty() { Err(format!("{} has no certificate in PEM form.", shown(&path))) } else { Ok(all) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_is_a_host_only_at_amazon() {
        let url = |endpoint: Option<&str>, name| {
            bucket_at(endpoint.map(String::from), "eu-west-1", name).map(|it| it.base_url().to_string())
        };
        assert_eq!(url(None, "a-b"), Ok("https://a-b.s3.eu-west-1.amazonaws.com/".into()));
        assert_eq!(url(None, "a.b"), Ok("https://s3.eu-west-1.amazonaws.com/a.b/".into()));
        assert_eq!(url(Some("http://user:word@store:9000"), "a"), Ok("http://store:9000/a/".into()));
        assert!(url(Some("store:9000"), "a").is_err() && url(None, "key:word@a").is_err());
    }
}
