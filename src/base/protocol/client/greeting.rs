//! The first requests on a connection to another server.

use super::encode;

/// Requests that are sent together, so that they take one round trip. Each has a name for messages about its
/// reply.
#[derive(Default, Debug)]
pub struct Greeting {
    bytes: Vec<u8>,
    names: Vec<&'static str>,
}

impl Greeting {
    /// Adds AUTH, with the user's name if there is one. Without a password there is nothing to add.
    pub fn authenticate(&mut self, user: &str, password: &[u8]) {
        match (user, password) {
            (_, b"") => {}
            ("", password) => self.add("AUTH", &[b"AUTH", password]),
            (user, password) => self.add("AUTH", &[b"AUTH", user.as_bytes(), password]),
        }
    }

    /// Adds a request.
    pub fn add(&mut self, name: &'static str, words: &[&[u8]]) {
        encode(&mut self.bytes, words);
        self.names.push(name);
    }

    /// All requests as they are sent.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The names of the requests, in the order of their replies.
    pub fn names(&self) -> &[&'static str] {
        &self.names
    }
}
