//! The bytes of a snapshot as they are received: of an announced length, or up to an end mark.

use std::io;

use memchr::memmem;
use seawall_base::buggify;
use seawall_ha::replication::Form;
use seawall_runtime::Runtime;

use crate::peer::Connection;

/// Finds the end of a snapshot in the received bytes.
pub(super) struct Body {
    form: Form,
    /// Number of bytes still to come, if the length was announced.
    left: u64,
    /// Length of the last returned piece. The next call marks it as used.
    given: usize,
    /// Whether the end mark has been found.
    is_last: bool,
}

impl Body {
    pub fn new(form: Form) -> Body {
        let left = match form {
            Form::Sized(bytes) => bytes,
            Form::Marked(_) => u64::MAX,
        };
        Body { form, left, given: 0, is_last: false }
    }

    /// The snapshot's length, if it was announced.
    pub fn total(&self) -> Option<u64> {
        match self.form {
            Form::Sized(bytes) => Some(bytes),
            Form::Marked(_) => None,
        }
    }

    /// The next piece; `None` at the end of the snapshot. What follows it stays in `connection`. `heard` is
    /// called with the number of received bytes.
    pub async fn next<'a, R: Runtime>(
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
