//! The reply of a read. RESP puts lengths first, so a part of unknown length is kept aside until it is complete.

use std::collections::VecDeque;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::Failure;
use seawall_jsonpath::{Budget, SelectError};

use crate::commands::errors::{REPLY_TOO_LONG, search_failure};
use crate::commands::native::put_bulk_head;
use crate::formats::printer::Style;

const PRINTED_BYTES_PER_STEP: usize = 4;
const COPIED_BYTES_PER_STEP: usize = 24;
const FREED_CHUNKS_PER_STEP: usize = 16;

/// Why a reply is not complete.
pub enum Stop {
    /// The slice is used up.
    Paused,
    Failed(Failure),
}

pub type Progress<T = ()> = Result<T, Stop>;

impl From<SelectError> for Stop {
    fn from(error: SelectError) -> Stop {
        if error == SelectError::TooMuchWork { Stop::Paused } else { Stop::Failed(search_failure(error)) }
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        Stop::Failed(failure)
    }
}

pub struct Output<'o> {
    pub bytes: &'o mut Vec<u8>,
    pub version: Version,
    pub budget: &'o mut Budget,
    /// All work is lost at a pause, so a large value is not even begun.
    pub is_attempt: bool,
}

impl Output<'_> {
    pub fn reply(&mut self) -> Reply<'_> {
        Reply::new(self.bytes, self.version)
    }

    /// Pays for the bytes that `print` adds.
    #[inline]
    pub fn print<T>(&mut self, print: impl FnOnce(&mut Vec<u8>) -> T) -> T {
        let (start, result) = (self.bytes.len(), print(self.bytes));
        self.budget.spend_at_once((self.bytes.len() - start) / PRINTED_BYTES_PER_STEP);
        result
    }

    fn copy(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
        self.budget.spend_at_once(bytes.len() / COPIED_BYTES_PER_STEP);
    }
}

/// What stands before a part of a reply.
#[derive(Clone, Copy)]
pub enum Head {
    Bulk,
    Array(usize),
}

impl Head {
    fn put(self, out: &mut Output<'_>, body_bytes: usize) {
        match self {
            Head::Bulk => put_bulk_head(out.bytes, body_bytes),
            Head::Array(count) => out.reply().array(count),
        }
    }

    fn put_end(self, out: &mut Output<'_>) {
        if let Head::Bulk = self {
            out.bytes.extend_from_slice(b"\r\n");
        }
    }

    fn insert(self, out: &mut Output<'_>, start: usize) {
        let end = out.bytes.len();
        self.put(out, end - start);
        let head_bytes = out.bytes.len() - end;
        out.bytes[start..].rotate_right(head_bytes);
        self.put_end(out);
    }
}

/// A part of a reply whose head is known last. It can be used again when it is complete.
#[derive(Default)]
pub struct Part {
    chunks: VecDeque<Vec<u8>>,
    /// Of the first chunk.
    copied_bytes: usize,
    pub held_bytes: usize,
    /// Of the body, once the texts of its style are in it.
    len: usize,
    /// Present once it is written.
    head: Option<Head>,
}

impl Part {
    /// With a style, the body is text with the marks of a printer.
    #[inline]
    pub fn write(
        &mut self,
        out: &mut Output<'_>,
        style: Option<&Style>,
        body: impl FnOnce(&mut Output<'_>) -> Progress<Head>,
    ) -> Progress {
        if self.head.is_some() {
            return self.copy(out, style);
        }
        let (start, head) = (out.bytes.len(), body(out));
        if head.is_ok() && self.chunks.is_empty() && style.is_none() {
            return head.map(|head| head.insert(out, start));
        }
        self.keep(out.bytes.drain(start..).as_slice(), style)?;
        self.head.insert(head?).put(out, self.len);
        self.copy(out, style)
    }

    fn keep(&mut self, chunk: &[u8], style: Option<&Style>) -> Result<(), Failure> {
        self.len += style.map_or(chunk.len(), |style| style.expanded_len(chunk));
        self.held_bytes += chunk.len();
        self.chunks.extend((!chunk.is_empty()).then(|| chunk.to_vec()));
        let added_bytes = self.len.saturating_sub(self.held_bytes) as u64;
        style.is_none_or(|style| added_bytes <= style.added_bytes_max).then_some(()).ok_or(REPLY_TOO_LONG)
    }

    fn copy(&mut self, out: &mut Output<'_>, style: Option<&Style>) -> Progress {
        while let Some(chunk) = self.chunks.front() {
            let rest = &chunk[self.copied_bytes..];
            let (piece, taken_bytes) = style.map_or((rest, rest.len()), |style| style.first_piece(rest));
            out.copy(piece);
            self.copied_bytes += taken_bytes;
            if self.copied_bytes == chunk.len() {
                self.free_first();
            }
            out.budget.step()?;
        }
        std::mem::take(self).head.into_iter().for_each(|head| head.put_end(out));
        Ok(())
    }

    fn free_first(&mut self) {
        self.held_bytes -= self.chunks.pop_front().map_or(0, |chunk| chunk.len());
        self.copied_bytes = 0;
    }

    /// True if nothing is left.
    pub fn free_step(&mut self) -> bool {
        (0..self.chunks.len().min(FREED_CHUNKS_PER_STEP)).for_each(|_| self.free_first());
        self.chunks.is_empty()
    }
}
