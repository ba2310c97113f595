//! Uploads files one after the other, so the last one exists only if all others do.
//!
//! Each object carries a random ID of this run. It tells whether a request whose reply was lost has succeeded, and
//! keeps a cleanup from removing the objects of another run.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, Mutex};

use base64::prelude::{BASE64_STANDARD, Engine};
use md5::{Digest, Md5};
use ureq::http::Method;

use super::client::{Client, Request};
use super::http::{Failure, PART_BYTES, Reply, header, not_s3, xml_fields};
use super::policy::{ENCRYPTION_HEADER, ObjectOptions};
use super::prefix::Prefix;
use crate::storage::lock;
use crate::storage::signals::{Cleanup, uninterrupted};
use crate::storage::spool::{self, Files};
use crate::storage::terminal::{Progress, note, shown};

/// The limit of S3 for one object.
const PARTS_MAX: u64 = 10_000;
/// The lower limit of some stores, such as Scaleway's.
const PORTABLE_PARTS_MAX: u64 = 1000;
/// A part is held in memory, so it grows only to this size for the sake of `PORTABLE_PARTS_MAX`.
const PORTABLE_PART_BYTES_MAX: u64 = 128 << 20;
const RUN_HEADER: &str = "x-amz-meta-run";

pub fn upload(prefix: Arc<Prefix>, files: &Files, options: &ObjectOptions) -> Result<(), String> {
    prefix.check_empty()?;
    let total = files.iter().filter_map(|(_, file)| file.metadata().ok()).map(|it| it.len()).sum();
    let progress = Progress::new("Uploading", Some(total));
    let upload = Arc::new(Upload {
        prefix,
        options: options.clone(),
        run: spool::random_name(),
        begun: Mutex::default(),
        progress,
    });
    let interrupted = upload.clone();
    let cleanup = Cleanup::new(move || interrupted.undo());
    let stored = files.iter().try_for_each(|(name, file)| upload.store(&upload.prefix.key(name), file));
    uninterrupted(|| drop(cleanup));
    stored.map_err(|why| format!("Cannot write to {}: {why}.\n{}", shown(upload.prefix.url()), upload.undo()))
}

/// What may have to be removed.
enum Begun {
    Object(String),
    Parts { key: String, id: String },
}

struct Upload {
    prefix: Arc<Prefix>,
    options: ObjectOptions,
    run: String,
    begun: Mutex<Vec<Begun>>,
    progress: Progress,
}

impl Upload {
    fn client(&self) -> &Client {
        &self.prefix.client
    }

    fn store(&self, key: &str, file: &File) -> Result<(), Failure> {
        let bytes = file.metadata().map_err(unreadable)?.len();
        uninterrupted(|| lock(&self.begun).push(Begun::Object(key.into())));
        let sent = if bytes <= PART_BYTES {
            self.put(key, &read(file, 0, bytes)?)
        } else {
            self.put_parts(key, file, bytes)
        };
        match sent {
            // Those two answer a repetition of a request that has succeeded.
            Err(why) if !why.has_status(412) && !why.has_status(404) => Err(why),
            _ if self.is_stored(key, bytes)? => Ok(()),
            _ => sent
                .and(Err(Failure::Other(format!("the storage has not kept {} as it was sent", shown(key))))),
        }
    }

    fn is_stored(&self, key: &str, bytes: u64) -> Result<bool, Failure> {
        let reply = self.client().send(&Request::new(Method::HEAD, key), &[])?;
        let is_stored = self.is_own(&reply) && header(&reply, "content-length") == Some(&bytes.to_string());
        if is_stored && self.options.encryption().is_some() && header(&reply, ENCRYPTION_HEADER).is_none() {
            note(&format!(
                "S3: the storage does not confirm that {} is encrypted. It may ignore --sse.",
                shown(key)
            ));
        }
        Ok(is_stored)
    }

    /// A store may return metadata with a prefix of its own, such as `x-goog-meta-`.
    fn is_own(&self, head: &Reply) -> bool {
        head.headers().iter().any(|(name, value)| name.as_str().ends_with("-meta-run") && *value == self.run)
    }

    fn put(&self, key: &str, content: &[u8]) -> Result<(), Failure> {
        self.create(&self.described(checked_put(key, content)), content)
            .map_err(|why| self.explained(why))?;
        self.progress.advance(content.len() as u64);
        Ok(())
    }

    fn put_parts(&self, key: &str, file: &File, bytes: u64) -> Result<(), Failure> {
        let (id, size, mut list) = (self.begin_parts(key)?, part_bytes(bytes), String::new());
        for (number, from) in (1..).zip((0..bytes).step_by(size as usize)) {
            let part = read(file, from, size.min(bytes - from))?;
            let request = checked_put(key, &part).query("partNumber", number).query("uploadId", &id);
            let reply = self.client().send(&request, &part)?;
            let tag = header(&reply, "etag").ok_or_else(not_s3)?.replace('&', "&amp;").replace('<', "&lt;");
            list += &format!("<Part><ETag>{tag}</ETag><PartNumber>{number}</PartNumber></Part>");
            self.progress.advance(part.len() as u64);
        }
        let list = format!("<CompleteMultipartUpload>{list}</CompleteMultipartUpload>");
        self.create(&Request::new(Method::POST, key).query("uploadId", id), list.as_bytes())
    }

    fn begin_parts(&self, key: &str) -> Result<String, Failure> {
        let request = self.described(Request::new(Method::POST, key).query("uploads", ""));
        let reply = self.client().send(&request, &[]).map_err(|why| self.explained(why))?;
        let id = xml_fields(&reply, "UploadId").pop().ok_or_else(not_s3)?;
        lock(&self.begun).push(Begun::Parts { key: key.into(), id: id.clone() });
        Ok(id)
    }

    /// Adds the headers of a new object.
    fn described<'a>(&self, request: Request<'a>) -> Request<'a> {
        let headers = self.options.headers().into_iter().chain([(RUN_HEADER, self.run.as_str())]);
        headers.fold(request, |request, (name, value)| request.header(name, value))
    }

    fn explained(&self, refusal: Failure) -> Failure {
        refusal.or_advice(|| self.options.advice_after_denial())
    }

    /// Replaces no object, if the storage has conditional writes.
    fn create(&self, request: &Request<'_>, body: &[u8]) -> Result<(), Failure> {
        match self.client().send(&request.clone().header("if-none-match", "*"), body) {
            Err(Failure::Refused { status, code, .. }) if status == 501 || code == "NotImplemented" => {
                self.client().send(request, body).map(drop)
            }
            sent => sent.map(drop),
        }
    }

    /// The last object goes first, and a failure ends it. So no description outlasts a file that it names.
    fn undo(&self) -> String {
        let mut failures = Vec::from_iter(lock(&self.begun).drain(..))
            .into_iter()
            .rev()
            .filter_map(|it| self.remove(&it).err());
        match failures.find(|why| !why.has_status(404)) {
            None => "There is no backup. What was uploaded is removed.".into(),
            Some(_) => format!(
                "Objects may be left in {}. Remove them, or name a new prefix.",
                shown(self.prefix.url())
            ),
        }
    }

    fn remove(&self, begun: &Begun) -> Result<(), Failure> {
        let send = |request| self.client().attempt(&request, &[]);
        match begun {
            Begun::Parts { key, id } => {
                send(Request::new(Method::DELETE, key).query("uploadId", id)).map(drop)
            }
            Begun::Object(key) if !self.is_own(&send(Request::new(Method::HEAD, key))?) => Ok(()),
            Begun::Object(key) => send(Request::new(Method::DELETE, key)).map(drop),
        }
    }
}

fn part_bytes(file_bytes: u64) -> u64 {
    let portable = file_bytes.div_ceil(PORTABLE_PARTS_MAX).clamp(PART_BYTES, PORTABLE_PART_BYTES_MAX);
    portable.max(file_bytes.div_ceil(PARTS_MAX))
}

/// A PUT with a checksum, so that the storage refuses a damaged body.
fn checked_put<'a>(key: &'a str, body: &[u8]) -> Request<'a> {
    Request::new(Method::PUT, key).header("content-md5", BASE64_STANDARD.encode(Md5::digest(body)))
}

fn read(file: &File, from: u64, bytes: u64) -> Result<Vec<u8>, Failure> {
    let mut part = vec![0; bytes as usize];
    file.read_exact_at(&mut part, from).map(|()| part).map_err(unreadable)
}

fn unreadable(error: std::io::Error) -> Failure {
    Failure::Other(format!("a temporary file cannot be read: {error}"))
}

#[test]
fn a_file_has_at_most_a_thousand_parts_while_those_are_small() {
    let sizes: [u64; 5] = [9 << 20, (8000 << 20) + 1, 125 << 30, 250 << 30, 5 << 40];
    assert_eq!(sizes.map(|it| it.div_ceil(part_bytes(it))), [2, 1000, 1000, 2000, 10_000]);
}
