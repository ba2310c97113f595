//! The bytes of a snapshot as they are received: of an announced length, or up to an end mark, and perhaps compressed.

use std::io;

use memchr::memmem;
use seawall_base::{buggify, sometimes, tuned};
use seawall_data::compression::{Content, Decoder, MAGIC_BYTES, is_compressed};
use seawall_ha::replication::Form;
use seawall_runtime::Runtime;

use crate::peer::Connection;

/// A compressed snapshot is passed on in pieces of at most this length.
const PIECE_BYTES: usize = 64 * 1024;

/// The RDB data of a snapshot.
pub(super) struct Body {
    received: Received,
    /// For a compressed snapshot: the decoder, and room for its next piece.
    compressed: Option<(Decoder, Vec<u8>)>,
}

impl Body {
    /// If this node has offered a codec, it waits for the first bytes, which tell whether the primary has used one.
    pub async fn begin<R: Runtime>(form: Form, connection: &mut Connection<R>) -> io::Result<Body> {
        let may_be_compressed = connection.offered_codec.is_some();
        while may_be_compressed && connection.bytes().len() < MAGIC_BYTES {
            connection.fill().await?;
        }
        let compressed = (may_be_compressed && is_compressed(connection.bytes()))
            .then(|| (Decoder::new(Content::Snapshot), vec![0; tuned!(PIECE_BYTES, 16..=4096)]));
        sometimes!("replica: snapshot is compressed", compressed.is_some());
        Ok(Body { received: Received::new(form), compressed })
    }

    /// The number of bytes that the primary sends, if it has announced it.
    pub fn total(&self) -> Option<u64> {
        self.received.total()
    }

    /// The length of the RDB data, if it is known.
    pub fn rdb_bytes(&self) -> Option<u64> {
        self.total().filter(|_| self.compressed.is_none())
    }

    /// The next piece; `None` at the end of the snapshot. What follows it stays in `connection`. `heard` is
    /// called with the number of received bytes.
    pub async fn next<'a, R: Runtime>(
        &'a mut self,
        connection: &'a mut Connection<R>,
        mut heard: impl FnMut(usize),
    ) -> io::Result<Option<&'a [u8]>> {
        let Some((decoder, piece)) = &mut self.compressed else {
            return self.received.next(connection, heard).await;
        };
        let mut has_all = false;
        loop {
            match decoder.read(piece)? {
                0 if has_all => return Ok(None),
                0 => {}
                length => return Ok(Some(&piece[..length])),
            }
            match self.received.next(connection, &mut heard).await? {
                Some(bytes) => decoder.feed(bytes),
                None => {
                    decoder.finish();
                    has_all = true;
                }
            }
        }
    }
}

/// Finds the end of a snapshot in the received bytes.
struct Received {
    form: Form,
    /// Number of bytes still to come, if the length was announced.
    left: u64,
    /// Length of the last returned piece. The next call marks it as used.
    given: usize,
    /// Whether the end mark has been found.
    is_last: bool,
}

impl Received {
    fn new(form: Form) -> Received {
        let left = match form {
            Form::Sized(bytes) => bytes,
            Form::Marked(_) => u64::MAX,
        };
        Received { form, left, given: 0, is_last: false }
    }

    fn total(&self) -> Option<u64> {
        match self.form {
            Form::Sized(bytes) => Some(bytes),
            Form::Marked(_) => None,
        }
    }

    /// [`Body::next`] for the bytes as they were sent.
    async fn next<'a, R: Runtime>(
        &mut self,
        connection: &'a mut Connection<R>,
        mut heard: impl FnMut(usize),
    ) -> io::Result<Option<&'a [u8]>> {
        connection.pass(std::mem::take(&mut self.given));
        loop {
            if self.is_last || self.left == 0 {
                return Ok(None);
            }
            let length = self.ready(connection.bytes());
            if length > 0 {
                self.left -= length as u64;
                self.given = length;
                if let (true, Form::Marked(_)) = (self.is_last, &self.form) {
                    self.given += Form::MARK_BYTES;
                }
                return Ok(Some(&connection.bytes()[..length]));
            }
            if self.is_last {
                connection.pass(Form::MARK_BYTES);
                return Ok(None);
            }
            heard(connection.fill().await?);
            if buggify!("replica: gives up a snapshot") {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
        }
    }

    /// How many of these bytes certainly belong to the snapshot.
    fn ready(&mut self, bytes: &[u8]) -> usize {
        match &self.form {
            Form::Sized(_) => bytes.len().min(usize::try_from(self.left).unwrap_or(usize::MAX)),
            Form::Marked(mark) => match memmem::find(bytes, mark) {
                Some(at) => {
                    self.is_last = true;
                    at
                }
                None => bytes.len().saturating_sub(Form::MARK_BYTES - 1),
            },
        }
    }
}
