//! Uploads files one after the other, so the last one exists only if all others do.
//!
//! Each object carries a random ID of this run. It tells whether a request whose reply was lost has succeeded, and
//! keeps a cleanup from removing the objects of another run.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use base64::prelude::{BASE64_STANDARD, Engine};
use md5::{Digest, Md5};
use rusty_s3::S3Action;
use rusty_s3::actions::CreateMultipartUpload;

use super::client::{Client, Failure, Headers, PART_BYTES, header, not_s3, text};
use super::prefix::Prefix;
use crate::storage::signals::{Cleanup, uninterrupted};
use crate::storage::spool::{self, Files};
use crate::storage::terminal::{Progress, shown};

/// The limit of S3 for one object.
const PARTS_MAX: u64 = 10_000;
const RUN_HEADER: &str = "x-amz-meta-run";

pub fn upload(prefix: Arc<Prefix>, files: &Files) -> Result<(), String> {
    prefix.check_empty()?;
    let total = files.iter().filter_map(|(_, file)| file.metadata().ok()).map(|it| it.len()).sum();
    let progress = Progress::new("Uploading", Some(total));
    let upload = Arc::new(Upload { prefix, run: spool::random_name(), begun: Mutex::default(), progress });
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
    run: String,
    begun: Mutex<Vec<Begun>>,
    progress: Progress,
}

impl Upload {
    fn client(&self) -> &Client {
        &self.prefix.client
    }

    fn begun(&self) -> MutexGuard<'_, Vec<Begun>> {
        self.begun.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn store(&self, key: &str, file: &File) -> Result<(), Failure> {
        let bytes = file.metadata().map_err(unreadable)?.len();
        uninterrupted(|| self.begun().push(Begun::Object(key.into())));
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
        let Client { bucket, credentials, .. } = self.client();
        let reply = self.client().send(bucket.head_object(Some(credentials), key), &[], &[])?;
        Ok(header(&reply, RUN_HEADER) == Some(&self.run)
            && header(&reply, "content-length") == Some(&bytes.to_string()))
    }

    fn put(&self, key: &str, content: &[u8]) -> Result<(), Failure> {
        let Client { bucket, credentials, .. } = self.client();
        let headers = [(RUN_HEADER, self.run.clone()), digest(content)];
        self.create(bucket.put_object(Some(credentials), key), &headers, content)?;
        self.progress.advance(content.len() as u64);
        Ok(())
    }

    fn put_parts(&self, key: &str, file: &File, bytes: u64) -> Result<(), Failure> {
        let Client { bucket, credentials, .. } = self.client();
        let (id, size, mut tags) =
            (self.begin_parts(key)?, PART_BYTES.max(bytes.div_ceil(PARTS_MAX)), Vec::new());
        for (number, from) in (1..).zip((0..bytes).step_by(size as usize)) {
            let part = read(file, from, size.min(bytes - from))?;
            let action = bucket.upload_part(Some(credentials), key, number, &id);
            let reply = self.client().send(action, &[digest(&part)], &part)?;
            tags.push(header(&reply, "etag").ok_or_else(not_s3)?.to_owned());
            self.progress.advance(part.len() as u64);
        }
        let action =
            bucket.complete_multipart_upload(Some(credentials), key, &id, tags.iter().map(String::as_str));
        self.create(action.clone(), &[], action.body().as_bytes())
    }

    fn begin_parts(&self, key: &str) -> Result<String, Failure> {
        let Client { bucket, credentials, .. } = self.client();
        let action = bucket.create_multipart_upload(Some(credentials), key);
        let reply = self.client().send(action, &[(RUN_HEADER, self.run.clone())], &[])?;
        let id =
            CreateMultipartUpload::parse_response(text(&reply)).map_err(|_| not_s3())?.upload_id().to_owned();
        self.begun().push(Begun::Parts { key: key.into(), id: id.clone() });
        Ok(id)
    }

    /// Replaces no object, if the storage has conditional writes.
    fn create<'a>(
        &self,
        action: impl S3Action<'a> + Clone,
        headers: Headers<'_>,
        body: &[u8],
    ) -> Result<(), Failure> {
        match self.client().send(action.clone(), &[headers, &[("if-none-match", "*".into())]].concat(), body)
        {
            Err(why) if why.has_status(501) => self.client().send(action, headers, body).map(drop),
            sent => sent.map(drop),
        }
    }

    /// The last object goes first, and a failure ends it. So no description outlasts a file that it names.
    fn undo(&self) -> String {
        let mut failures =
            Vec::from_iter(self.begun().drain(..)).into_iter().rev().filter_map(|it| self.remove(&it).err());
        match failures.find(|why| !why.has_status(404)) {
            None => "There is no backup. What was uploaded is removed.".into(),
            Some(_) => format!(
                "Objects may be left in {}. Remove them, or name a new prefix.",
                shown(self.prefix.url())
            ),
        }
    }

    fn remove(&self, begun: &Begun) -> Result<(), Failure> {
        let client @ Client { bucket, credentials, .. } = self.client();
        match begun {
            Begun::Parts { key, id } => {
                client.send_once(&mut bucket.abort_multipart_upload(Some(credentials), key, id), &[], &[])?;
            }
            Begun::Object(key) => {
                let reply = client.send_once(&mut bucket.head_object(Some(credentials), key), &[], &[])?;
                if header(&reply, RUN_HEADER) == Some(&self.run) {
                    client.send_once(&mut bucket.delete_object(Some(credentials), key), &[], &[])?;
                }
            }
        }
        Ok(())
    }
}

/// The storage refuses a body that does not match it.
fn digest(body: &[u8]) -> (&'static str, String) {
    ("content-md5", BASE64_STANDARD.encode(Md5::digest(body)))
}

fn read(file: &File, from: u64, bytes: u64) -> Result<Vec<u8>, Failure> {
    let mut part = vec![0; bytes as usize];
    file.read_exact_at(&mut part, from).map(|()| part).map_err(unreadable)
}

fn unreadable(error: std::io::Error) -> Failure {
    Failure::Other(format!("a temporary file cannot be read: {error}"))
}
