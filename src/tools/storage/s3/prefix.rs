//! The objects below `s3://BUCKET/PREFIX`.

use std::fs::File;
use std::io::Write;

use percent_encoding::percent_decode_str;
use ureq::http::Method;

use super::client::{Client, Request};
use super::http::{Failure, PART_BYTES, Reply, header, not_s3, xml_fields};
use super::settings::{Options, Settings};
use crate::storage::spool;
use crate::storage::terminal::{Progress, shown};

const EMPTY_PAGES_MAX: usize = 1000;

pub struct Prefix {
    pub(super) client: Client,
    /// Empty, or it ends with a slash.
    path: String,
}

impl Prefix {
    /// `location` is `BUCKET/PREFIX`.
    pub fn new(location: &str, options: &Options) -> Result<Prefix, String> {
        let (bucket, path) = location.split_once('/').unwrap_or((location, ""));
        // A URL resolves these, and would name other objects.
        if location.split('/').any(|part| part == "." || part == "..") {
            return Err("A prefix in S3 must have no part '.' or '..'.".into());
        }
        let path = path.split('/').filter(|part| !part.is_empty()).flat_map(|part| [part, "/"]).collect();
        Ok(Prefix { client: Client::new(bucket, Settings::read(options)?)?, path })
    }

    pub fn url(&self) -> String {
        format!("s3://{}/{}", self.client.bucket, self.key(""))
    }

    /// An empty name stands for the object that the prefix itself names.
    pub(super) fn key(&self, name: &str) -> String {
        format!("{}{name}", self.path).trim_end_matches('/').into()
    }

    pub fn check_empty(&self) -> Result<(), String> {
        let url = shown(self.url());
        let found = self.any_key().map_err(|why| format!("Cannot list {url}: {why}."))?;
        found.map_or(Ok(()), |key| {
            Err(format!("{url} is not empty: it has {}. Name a new prefix. Nothing was changed.", shown(key)))
        })
    }

    /// Consoles make an empty object for a folder, which does not count. Any page of a list can be empty.
    fn any_key(&self) -> Result<Option<String>, Failure> {
        let list = Request::new(Method::GET, "").query("list-type", 2).query("encoding-type", "url");
        let mut request = list.query("prefix", &self.path);
        for _ in 0..EMPTY_PAGES_MAX {
            let page = self.client.send(&request, &[])?;
            if let Some(key) = keys_in(&page)?.into_iter().find(|key| *key != self.path) {
                return Ok(Some(key));
            }
            let Some(token) = continuation(&page)? else { return Ok(None) };
            request = request.query("continuation-token", token);
        }
        Err(Failure::Other(format!("the list has not ended after {EMPTY_PAGES_MAX} empty pages")))
    }

    /// Copies an object into a temporary file. A part that fails is fetched again by itself.
    pub fn download(&self, name: &str) -> Result<File, String> {
        self.fetch(&self.key(name))
    }

    /// The same for a neighbour of the object that the prefix itself names.
    pub fn download_beside(&self, name: &str) -> Result<File, String> {
        self.fetch(&format!("{}{name}", self.key("").trim_end_matches(|it| it != '/')))
    }

    fn fetch(&self, key: &str) -> Result<File, String> {
        let (mut file, progress) = (spool::file()?, Progress::new("Downloading", None));
        let mut next = Some(0);
        while let Some(from) = next {
            let (part, total) = self.part(key, from).map_err(|why| self.unread(key, &why))?;
            file.write_all(&part).map_err(spool::failure)?;
            progress.advance(part.len() as u64);
            next = Some(from + part.len() as u64).filter(|end| *end < total);
        }
        Ok(file)
    }

    /// Also returns the size of the object.
    fn part(&self, key: &str, from: u64) -> Result<(Vec<u8>, u64), Failure> {
        let range = format!("bytes={from}-{}", from + PART_BYTES - 1);
        let reply = self.client.send(&Request::new(Method::GET, key).header("range", range), &[])?;
        let total = header(&reply, "content-range").and_then(|it| it.rsplit_once('/')?.1.parse().ok());
        let total = total.or((from == 0).then_some(reply.body().len() as u64));
        total.filter(|_| !reply.body().is_empty()).map(|total| (reply.into_body(), total)).ok_or_else(not_s3)
    }

    fn unread(&self, key: &str, why: &Failure) -> String {
        match why.has_status(404) {
            true => {
                format!("{} has no complete backup: {} is missing.", shown(self.url()), shown(key))
            }
            false => format!("Cannot read {}: {why}.", shown(self.url())),
        }
    }
}

fn keys_in(page: &Reply) -> Result<Vec<String>, Failure> {
    xml_fields(page, "ListBucketResult").pop().ok_or_else(not_s3)?;
    let decoded = |key: &String| percent_decode_str(&key.replace('+', " ")).decode_utf8_lossy().into_owned();
    let keys = xml_fields(page, "Key");
    Ok(if xml_fields(page, "EncodingType") == ["url"] { keys.iter().map(decoded).collect() } else { keys })
}

fn continuation(page: &Reply) -> Result<Option<String>, Failure> {
    let token = xml_fields(page, "NextContinuationToken").pop().filter(|it| !it.is_empty());
    match xml_fields(page, "IsTruncated").pop() {
        Some(flag) if flag.trim().eq_ignore_ascii_case("false") => Ok(None),
        Some(_) => token.map(Some).ok_or_else(not_s3),
        None => Ok(token),
    }
}
