//! The objects below `s3://BUCKET/PREFIX`.

use std::fs::File;
use std::io::Write;

use rusty_s3::actions::ListObjectsV2;

use super::client::{Client, Failure, PART_BYTES, header, not_s3, text};
use super::settings::Options;
use crate::storage::spool;
use crate::storage::terminal::{Progress, shown};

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
        Ok(Prefix { client: Client::new(bucket, options)?, path })
    }

    pub fn url(&self) -> String {
        format!("s3://{}/{}", self.client.bucket.name(), self.key(""))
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

    /// Consoles make an empty object for a folder, which does not count.
    fn any_key(&self) -> Result<Option<String>, Failure> {
        let mut action = self.client.bucket.list_objects_v2(Some(&self.client.credentials));
        action.with_prefix(&self.path);
        action.with_max_keys(2);
        let list = ListObjectsV2::parse_response(text(&self.client.send(action, &[], &[])?))
            .map_err(|_| not_s3())?;
        Ok(list.contents.into_iter().map(|it| it.key).find(|key| *key != self.path))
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
        let action = self.client.bucket.get_object(Some(&self.client.credentials), key);
        let reply = self.client.send(action, &[("range", range)], &[])?;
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
