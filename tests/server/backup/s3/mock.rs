//! HTTP servers on loopback that stand in for stores, proxies and services for credentials. `ci/test bucket-policy` checks the signatures.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::TcpListener;
use std::process::Command;
use std::sync::{Arc, Mutex};

use super::super::{PROMPT, address, command};
use super::relay;
use crate::process::{Server, TestDir};

pub struct Request {
    /// The first line and the headers.
    pub head: String,
    pub body: Vec<u8>,
}

impl Request {
    pub fn has(&self, text: &str) -> bool {
        self.head.contains(text)
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|it| it.strip_prefix(name)?.strip_prefix(": "))
    }
}

pub struct Mock {
    pub url: String,
    heads: Arc<Mutex<Vec<String>>>,
}

impl Mock {
    pub fn start(mut answer: impl FnMut(&Request) -> Vec<u8> + Send + 'static) -> Mock {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mock = Mock { url: format!("http://{}", listener.local_addr().unwrap()), heads: Arc::default() };
        let heads = mock.heads.clone();
        std::thread::spawn(move || {
            for mut socket in listener.incoming().flatten() {
                let (_, mut head) = relay::read(&socket).unwrap();
                let body = head.split_off(head.windows(4).position(|it| it == b"\r\n\r\n").unwrap() + 4);
                let request = Request { head: String::from_utf8(head).unwrap(), body };
                heads.lock().unwrap().push(request.head.clone());
                let _ = socket.write_all(&answer(&request));
            }
        });
        mock
    }

    /// A store that serves each request to which `special` has no reply. Its lists are always empty.
    pub fn store(mut special: impl FnMut(&Request) -> Option<Vec<u8>> + Send + 'static) -> Mock {
        let mut objects = Objects::new(AMAZON, "amz");
        Mock::start(move |request| special(request).unwrap_or_else(|| objects.answer(request)))
    }

    pub fn refusing() -> Mock {
        Mock::start(|_| reply(403, "", "<html>Forbidden</html>"))
    }

    /// The number of requests so far that had this text in their first line or their headers.
    pub fn count(&self, text: &str) -> usize {
        self.heads.lock().unwrap().iter().filter(|it| it.contains(text)).count()
    }

    pub fn address(&self) -> &str {
        self.url.trim_start_matches("http://")
    }
}

/// Each of the `headers` ends with CRLF.
pub fn reply(status: u16, headers: &str, body: impl AsRef<[u8]>) -> Vec<u8> {
    let length = body.as_ref().len();
    let head =
        format!("HTTP/1.1 {status} X\r\nconnection: close\r\n{headers}content-length: {length}\r\n\r\n");
    [head.as_bytes(), body.as_ref()].concat()
}

pub fn error(status: u16, code: &str) -> Vec<u8> {
    reply(status, "", format!("<Error><Code>{code}</Code><Message>HIDDEN</Message></Error>"))
}

pub const AMAZON: &str = "xmlns='http://s3.amazonaws.com/doc/2006-03-01/'";

pub fn xml(root: &str, namespace: &str, content: &str) -> Vec<u8> {
    reply(200, "", format!("<?xml version='1.0' encoding='UTF-8'?>\n<{root} {namespace}>{content}</{root}>"))
}

pub struct Objects {
    namespace: &'static str,
    /// As in `x-VENDOR-meta-`.
    vendor: &'static str,
    /// The ID of the run and the content, by path.
    stored: BTreeMap<String, (String, Vec<u8>)>,
}

impl Objects {
    pub fn new(namespace: &'static str, vendor: &'static str) -> Objects {
        Objects { namespace, vendor, stored: BTreeMap::new() }
    }

    pub fn answer(&mut self, request: &Request) -> Vec<u8> {
        let words = Vec::from_iter(request.head.split([' ', '?']));
        if let Some(run) = request.header("x-amz-meta-run") {
            self.stored.insert(words[1].into(), (run.into(), Vec::new()));
        }
        let xml = |root, content| xml(root, self.namespace, content);
        match (words[0], self.stored.get_mut(words[1])) {
            _ if request.has("list-type=2") => xml("ListBucketResult", "<IsTruncated>false</IsTruncated>"),
            _ if request.has("uploads=") => {
                xml("InitiateMultipartUploadResult", "<UploadId>a&amp;b</UploadId>")
            }
            _ if request.has("uploadId=") && !request.has("uploadId=a%26b ") => error(404, "NoSuchUpload"),
            (_, None) => error(404, "NoSuchKey"),
            ("PUT", Some((_, content))) => {
                content.extend(&request.body);
                reply(200, "etag: \"1\"\r\n", "")
            }
            ("HEAD", Some((run, content))) => {
                let whole = reply(200, &format!("x-{}-meta-run: {run}\r\n", self.vendor), &content);
                whole[..whole.len() - content.len()].to_vec()
            }
            ("GET", Some((_, content))) => part(content, request.header("range").unwrap()),
            _ => reply(200, "", ""),
        }
    }
}

fn part(content: &[u8], range: &str) -> Vec<u8> {
    let ends = Vec::from_iter(range.split(['=', '-']).filter_map(|it| it.parse::<usize>().ok()));
    let (from, to) = (ends[0], ends[1].min(content.len() - 1));
    reply(206, &format!("content-range: bytes {from}-{to}/{}\r\n", content.len()), &content[from..=to])
}

/// A server with nine keys, and a home directory for the tool.
pub struct User {
    pub server: Server,
    pub home: TestDir,
}

impl User {
    pub fn new() -> User {
        User::with_values(10)
    }

    pub fn with_values(bytes: usize) -> User {
        let server = Server::ours(&PROMPT);
        server.client().run(&["CONFIG SET rdbcompression no", &format!("DEBUG POPULATE 9 key {bytes}")]);
        User { server, home: TestDir::new("s3") }
    }

    pub fn write(&self, name: &str, text: &str) {
        std::fs::create_dir_all(self.home.0.join(".aws")).unwrap();
        std::fs::write(self.home.0.join(name), text).unwrap();
    }

    /// The tool sees no variable of this machine. The store is the endpoint of all services, so none is Amazon's.
    pub fn tool(&self, store: &Mock, words: &[&str]) -> Command {
        let mut command = command(&self.home.0, words);
        command.env_clear().env("HOME", &self.home.0).env("AWS_ENDPOINT_URL", &store.url);
        command.env("AWS_ACCESS_KEY_ID", "static").env("AWS_SECRET_ACCESS_KEY", "HIDDEN");
        command
    }

    pub fn backup(&self, store: &Mock) -> Command {
        self.tool(store, &["backup", &address(&self.server), "s3://backups/a b"])
    }

    pub fn backup_without_keys(&self, store: &Mock) -> Command {
        let mut command = self.backup(store);
        command.env_remove("AWS_ACCESS_KEY_ID").env_remove("AWS_SECRET_ACCESS_KEY");
        command
    }

    pub fn restore(&self, store: &Mock) -> Command {
        self.tool(store, &["restore", "s3://backups/a b"])
    }
}
