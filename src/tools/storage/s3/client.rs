//! Signs the requests to one bucket, and repeats those that may succeed later.

use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use rusty_s3::{Bucket, Credentials, Map, Method, signing};

use super::credentials::Provider;
use super::http::{Http, Outcome, REQUEST_TIMEOUT, Reply, error_field, header};
use super::settings::Settings;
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
    query: Map<'a>,
    headers: Map<'a>,
}

impl<'a> Request<'a> {
    pub fn new(method: Method, key: &'a str) -> Self {
        Request { method, key, query: Map::new(), headers: Map::new() }
    }

    pub fn query(mut self, name: &'a str, value: impl ToString) -> Self {
        self.query.insert(name, value.to_string());
        self
    }

    pub fn header(mut self, name: &'a str, value: impl ToString) -> Self {
        self.headers.insert(name, value.to_string());
        self
    }
}

/// The bucket's address in one region.
struct Endpoint {
    bucket: Bucket,
    http: Http,
}

impl Endpoint {
    fn new(settings: &Settings, name: &str, region: &str) -> Result<Arc<Endpoint>, String> {
        let bucket = settings.bucket(name, region)?;
        Ok(Arc::new(Endpoint { http: Http::new(bucket.base_url(), settings)?, bucket }))
    }

    fn send(&self, request: &Request<'_>, body: &[u8], signer: &Credentials) -> Outcome {
        let (now, seconds) = (SystemTime::now().try_into().unwrap_or_default(), REQUEST_TIMEOUT.as_secs());
        let (url, region) = (self.bucket.object_url(request.key), self.bucket.region());
        let (key, secret, token) = (signer.key(), signer.secret(), signer.token());
        let (method, query, headers) = (request.method, request.query.iter(), request.headers.iter());
        let url = signing::sign(&now, method, url, key, secret, token, region, seconds, query, headers);
        self.http.send(method, &url, &Vec::from_iter(request.headers.iter()), body)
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
        endpoint().http.check(request.method, reply)
    }

    /// Returns whether a refusal names another region. No host name is ever taken from a reply.
    fn follow_region(&self, refusal: &Reply) -> Result<bool, String> {
        let mut endpoint = lock(&self.endpoint);
        let named = header(refusal, "x-amz-bucket-region").or_else(|| error_field(refusal, "Region"));
        let Some(region) = named.filter(|it| !it.is_empty() && *it != endpoint.bucket.region()) else {
            return Ok(false);
        };
        *endpoint = Endpoint::new(&self.settings, &self.bucket, region)?;
        note(&format!("S3: the bucket is in the region {region}."));
        Ok(true)
    }
}
