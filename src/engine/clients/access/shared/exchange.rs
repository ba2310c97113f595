//! What a primary tells those of other shards.
//!
//! ```text
//! ACL SYNC CHECK digest   ->  no digest if all is equal, and else one for each bucket
//! ACL SYNC MERGE note...  ->  OK. The notes are those of the buckets that differ
//! ACL SYNC GET name...    ->  the notes of these users
//! ```
//!
//! In the background a primary only sends, and its notes pass the gates of the other as writes. It asks for notes
//! before a client changes a user.

use seawall_base::protocol::client::Value;

use super::catalog::{BUCKETS, bucket_of};
use super::state::SharedUsers;

/// The receiver makes the accounts of one request in one step.
const NOTES_MAX: usize = 64;

type Words = Vec<Vec<u8>>;

fn hex(digest: u64) -> Vec<u8> {
    format!("{digest:016x}").into_bytes()
}

pub(super) fn request(verb: &str, arguments: impl IntoIterator<Item = Vec<u8>>) -> Words {
    ["ACL", "SYNC", verb].map(Vec::from).into_iter().chain(arguments).collect()
}

impl SharedUsers {
    /// The request that begins an exchange.
    pub fn check_request(&self) -> Words {
        request("CHECK", [hex(self.digest())])
    }

    /// The reply to that request.
    pub fn digests_unless(&self, theirs: &[u8]) -> Vec<Vec<u8>> {
        let count = if theirs == hex(self.digest()) { 0 } else { BUCKETS };
        (0..count).map(|bucket| hex(self.live.digest_of(bucket))).collect()
    }

    /// The reply to ACL SYNC GET.
    pub fn notes_of<'n>(&self, names: impl Iterator<Item = &'n [u8]>) -> Vec<&[u8]> {
        names.filter_map(|name| Some(self.live.get(name)?.text())).collect()
    }

    /// The requests that follow the reply to the check.
    pub fn merge_requests(&self, theirs: &[Value]) -> Vec<Words> {
        let differs =
            |(bucket, digest): (usize, &Value)| digest.as_bytes() != Some(&hex(self.live.digest_of(bucket)));
        let Ok(differing) =
            <[bool; BUCKETS]>::try_from(Vec::from_iter(theirs.iter().enumerate().map(differs)))
        else {
            return Vec::new();
        };
        let notes = Vec::from_iter(self.live.notes().filter(|note| differing[bucket_of(note.name())]));
        let chunks = notes.chunks(seawall_base::tuned!(NOTES_MAX, 1..=3));
        chunks.map(|notes| request("MERGE", notes.iter().map(|note| note.text().to_vec()))).collect()
    }
}
