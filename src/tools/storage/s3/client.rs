//! Signs the requests to one bucket, and repeats those that may succeed later.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use chrono::Utc;
use ureq::http::Method;

use super::credentials::Provider;
use super::http::{Http, Outcome, Reply, error_field, header};
use super::settings::Settings;
use super::signature::{Credentials, Pairs, Signer, object_url};
use crate::storage::lock;
use crate::storage::terminal::note;

const ATTEMPTS: u32 = 8;
/// It doubles with each attempt.
const FIRST_PAUSE: Duration = Duration::from_millis(250);

/// Each attempt signs a request anew, since the region and the credentials can change.
#[derive(Clone)]
pub struct Request<'a> {
    method: Method,
    /// Empty for the bucket itself.
    key: &'a str,
    query: Pairs,
    headers: Pairs,
}

impl<'a> Request<'a> {
    pub fn new(method: Method, key: &'a str) -> Self {
        Request { method, key, query: Pairs::new(), headers: Pairs::new() }
    }

    pub fn query(mut self, name: &'static str, value: impl ToString) -> Self {
        self.query.insert(name, value.to_string());
        self
    }

    pub fn header(mut self, name: &'static str, value: impl ToString) -> Self {
        self.headers.insert(name, value.to_string());
        self
    }
}

/// The bucket's address in one region.
struct Endpoint {
    region: String,
    http: Http,
}

impl Endpoint {
    fn new(settings: &Settings, name: &str, region: &str) -> Result<Arc<Endpoint>, String> {
        let http = Http::new(&settings.bucket_url(name, region)?, settings)?;
        Ok(Arc::new(Endpoint { region: region.into(), http }))
    }

    fn send(&self, request: &Request<'_>, body: &[u8], credentials: &Credentials) -> Outcome {
        let url = object_url(&self.http.url, request.key, &request.query);
        let signer = Signer { credentials, region: &self.region, now: Utc::now() };
        let headers = signer.sign(&request.method, &url, request.headers.clone(), body);
        let headers = Vec::from_iter(headers.iter().map(|(name, value)| (*name, value.as_str())));
        self.http.send(&request.method, &url, &headers, body)
    }
}

pub struct Client {
    pub bucket: String,
    settings: Settings,
    endpoint: Mutex<Arc<Endpoint>>,
    provider: Mutex<Provider>,
}

impl Client {
    pub fn new(bucket: &str, settings: Settings) -> Result<Client, String> {
        let endpoint = Endpoint::new(&settings, bucket, settings.region())?.into();
        Ok(Client { bucket: bucket.into(), endpoint, provider: Mutex::default(), settings })
    }

    pub fn send(&self, request: &Request<'_>, body: &[u8]) -> Outcome {
        for attempt in 0..ATTEMPTS - 1 {
            match self.attempt(request, body) {
                Err(why) if why.is_transient() => note(&format!("S3: {why}. Trying again.")),
                ended => return ended,
            }
            std::thread::sleep(FIRST_PAUSE * (1 << attempt));
        }
        self.attempt(request, body)
    }

    /// Never pauses. It repeats a refused request only for another region, or with new credentials.
    pub fn attempt(&self, request: &Request<'_>, body: &[u8]) -> Outcome {
        let endpoint = || lock(&self.endpoint).clone();
        let credentials = lock(&self.provider).current(&self.settings)?;
        let mut reply = endpoint().send(request, body, &credentials)?;
        if !reply.status().is_success() && self.follow_region(&reply)? {
            reply = endpoint().send(request, body, &credentials)?;
        }
        // Stores have different codes for expired credentials, and the reply to HEAD has none.
        if matches!(reply.status().as_u16(), 400 | 401 | 403) {
            let renewed = lock(&self.provider).renew(&self.settings)?;
            if renewed != credentials {
                reply = endpoint().send(request, body, &renewed)?;
            }
        }
        endpoint().http.check(&request.method, reply)
    }

    /// Returns whether a refusal names another region. No host name is ever taken from a reply.
    fn follow_region(&self, refusal: &Reply) -> Result<bool, String> {
        let mut endpoint = lock(&self.endpoint);
        let named = header(refusal, "x-amz-bucket-region").or_else(|| error_field(refusal, "Region"));
        let Some(region) = named.filter(|it| !it.is_empty() && *it != endpoint.region) else {
            return Ok(false);
        };
        *endpoint = Endpoint::new(&self.settings, &self.bucket, region)?;
        note(&format!("S3: the bucket is in the region {region}."));
        Ok(true)
    }
}
