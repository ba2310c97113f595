//! The state machine that finds requests in a connection's input.
//!
//! ```text
//!             ┌── line without `*` ──────────────► inline request
//! start ──────┤
//!             └── `*N` ── N times: `$M`, M bytes ► request
//! ```
//!
//! Between two calls, the caller keeps the bytes of an unfinished request at the start of its input. The
//! parser keeps only how far it has read them, in a [`Split`]. That exists only while a request is
//! unfinished.

use memchr::memchr;

use super::batch::{Batch, Place};
use super::large::LargeArgument;
use crate::protocol::error::ProtocolError;
use crate::text::{number, quote};
use crate::tuned;

/// The maximum length of an inline request, and of a line that holds a length, in bytes.
pub const INLINE_BYTES_MAX: usize = 64 * 1024;
/// The maximum number of arguments in a request, as in Redis. Nothing is reserved for arguments that have not arrived.
pub const ARGUMENTS_MAX: usize = i32::MAX as usize;
/// The maximum number of arguments in a request before authentication.
const UNAUTHENTICATED_ARGUMENTS_MAX: usize = 10;
/// The maximum length of an argument before authentication, in bytes.
const UNAUTHENTICATED_BULK_BYTES_MAX: usize = 16 * 1024;

/// The minimum length of an argument that is read into a buffer of its own.
const LARGE_BYTES_MIN: usize = 64 * 1024;

/// The largest number that [`short_length`] reads.
const SHORT_NUMBER_MAX: usize = 999;

/// Limits for what a client may send.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum length of an argument, in bytes (`proto-max-bulk-len`).
    pub bulk_bytes_max: usize,
    /// Whether the client is authenticated, or needs no authentication. Before that, a request may have at
    /// most 10 arguments of at most 16 KiB. Any request may be the one that authenticates the client, so the
    /// caller must parse one at a time until then.
    pub authenticated: bool,
}

/// The result of [`Parser::parse`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Parsed {
    /// The number of input bytes that were consumed. The next call must get the bytes after them again.
    pub consumed: usize,
    /// The error that ended parsing, if any. The requests before it are in the batch, and must be run and
    /// answered first.
    pub error: Option<ProtocolError>,
}

/// Parses the requests of one connection. It is small, and allocates memory only while a request is
/// unfinished.
#[derive(Default, Debug)]
pub struct Parser {
    /// The state of an unfinished array request at the start of the input.
    split: Option<Box<Split>>,
    /// The unfinished line does not end before this position, which counts from the start of the request.
    searched: usize,
    needs: usize,
}

/// An unfinished array request. Positions count from its start.
#[derive(Debug)]
pub(super) struct Split {
    pub(super) places: Vec<Place>,
    pub(super) progress: Progress,
}

/// How far an array request has been parsed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// The position of the next byte to read.
    pub(super) at: usize,
    /// The number of missing arguments.
    pub(super) left: usize,
    /// The length of the next argument. It is known only if `at` is already after the line that holds it.
    pub(super) bulk: Option<usize>,
}

/// A kind of line that holds a number.
#[derive(Clone, Copy)]
enum Line {
    Count,
    Bulk,
}

impl Parser {
    /// Parses up to `batch_max` complete requests from the start of `input` into `batch`, which is cleared
    /// first.
    ///
    /// The next call's input must begin where this call stopped consuming. If there are fewer than
    /// `batch_max` requests, the input contains no other complete one. After an error the parser must not be
    /// used any more.
    pub fn parse(&mut self, input: &[u8], limits: &Limits, batch_max: usize, batch: &mut Batch) -> Parsed {
        batch.clear();
        self.needs = 0;
        self.parse_from(input, 0, limits, batch_max, batch)
    }

    /// Adds all complete requests from `start` on to a batch that has those of other connections before it.
    /// An unfinished one has to be parsed again from its beginning.
    pub fn parse_behind(input: &[u8], start: usize, limits: &Limits, batch: &mut Batch) -> Parsed {
        Parser::default().parse_from(input, start, limits, usize::MAX, batch)
    }

    fn parse_from(
        &mut self,
        input: &[u8],
        mut consumed: usize,
        limits: &Limits,
        batch_max: usize,
        batch: &mut Batch,
    ) -> Parsed {
        let allows_small = limits.authenticated && limits.bulk_bytes_max >= SHORT_NUMBER_MAX;
        while consumed < input.len() && batch.len() < batch_max {
            if allows_small && self.split.is_none() && self.searched == 0 {
                consumed = parse_small(input, consumed, batch_max, batch);
                if consumed == input.len() || batch.len() == batch_max {
                    break;
                }
            }
            let index = batch.len();
            match self.parse_one(input, consumed, limits, batch) {
                Ok(Some(end)) => {
                    batch.set_end(index, end);
                    consumed = end;
                    self.searched = 0;
                }
                Ok(None) => break,
                Err(error) => return Parsed { consumed, error: Some(error) },
            }
        }
        Parsed { consumed, error: None }
    }

    /// The number of bytes that must follow the last call's input to complete the unfinished argument, or 0
    /// if it is not known.
    pub fn needs(&self) -> usize {
        self.needs
    }

    /// If `input` ends within a large argument of its first request, takes this request out of the input. The
    /// argument is then read into a buffer of its own.
    pub fn take_large(&mut self, input: &mut Vec<u8>) -> Option<LargeArgument> {
        let progress = self.split.as_ref()?.progress;
        // The bytes before the argument are copied, so the argument must be at least as long as they are.
        let length =
            progress.bulk.filter(|length| *length >= tuned!(LARGE_BYTES_MIN, 64..=512).max(progress.at))?;
        let split = std::mem::take(self).split?;
        Some(LargeArgument::new(split, &std::mem::take(input), length))
    }

    /// Continues after a large argument that has arrived completely. Returns the input for the next call, to
    /// which more bytes may be appended.
    pub fn put_back(&mut self, large: LargeArgument) -> Vec<u8> {
        let (split, input) = large.into_input();
        self.split = Some(split);
        input
    }

    /// Call this if the first request of a batch did not run and must be parsed again with the next one. An
    /// argument that was read into a buffer of its own then stays where it is in `input`. Returns whether
    /// there is such an argument.
    pub fn keep_first(&mut self, batch: &Batch, input: &[u8]) -> bool {
        let Some((places, at)) = batch.first_with_large(input) else { return false };
        let progress = Progress { at, left: 0, bulk: None };
        self.split = Some(Box::new(Split { places: places.to_vec(), progress }));
        true
    }

    /// The number of bytes in the complete arguments of the unfinished request.
    pub fn finished_bytes(&self) -> usize {
        self.split.as_ref().map_or(0, |split| split.progress.at)
    }

    /// The memory that holds the positions of the unfinished request's arguments. For short arguments it is more than
    /// the input itself. It counts twice, because the positions are copied when they grow and when the request ends.
    #[doc(hidden)]
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.split.as_ref().map_or(0, |split| 2 * split.places.capacity() * size_of::<Place>())
    }

    /// Whether the last call's input ended within the arguments of a request.
    pub fn is_within_request(&self) -> bool {
        self.split.is_some()
    }

    /// Parses the request at `start`. Returns its end, or `None` if it is unfinished.
    fn parse_one(
        &mut self,
        input: &[u8],
        start: usize,
        limits: &Limits,
        batch: &mut Batch,
    ) -> Result<Option<usize>, ProtocolError> {
        if self.split.is_some() {
            return self.resume(input, limits, batch);
        }
        if input[start] != b'*' {
            return self.parse_inline(input, start, batch);
        }
        let Some((count, at)) = self.length(input, start, start, Line::Count)? else { return Ok(None) };
        let Some(left) = checked_count(count, limits)? else { return Ok(Some(at)) };
        let first = batch.places.len();
        let mut progress = Progress { at, left, bulk: None };
        if self.take_arguments(input, start, &mut progress, limits, &mut batch.places)? {
            batch.finish(first, progress.at - start, false);
            return Ok(Some(progress.at));
        }
        self.split_off(first, start, progress, batch);
        Ok(None)
    }

    /// Moves the arguments of an unfinished request from the batch into the parser.
    #[cold]
    fn split_off(&mut self, first: usize, start: usize, mut progress: Progress, batch: &mut Batch) {
        let moved = batch.places.drain(first..);
        let places = moved.map(|place| Place { start: place.start - start, ..place }).collect();
        progress.at -= start;
        self.split = Some(Box::new(Split { places, progress }));
    }

    /// Continues with the unfinished request, which is the first one in the input.
    #[cold]
    fn resume(
        &mut self,
        input: &[u8],
        limits: &Limits,
        batch: &mut Batch,
    ) -> Result<Option<usize>, ProtocolError> {
        let Some(mut split) = self.split.take() else { return Ok(None) };
        let Split { places, progress } = &mut *split;
        if !self.take_arguments(input, 0, progress, limits, places)? {
            self.split = Some(split);
            return Ok(None);
        }
        let (first, end) = (batch.places.len(), progress.at);
        if first == 0 && places.len() > batch.places.capacity() {
            // To copy the places of a million arguments into new memory would hold up all clients.
            std::mem::swap(&mut batch.places, places);
        }
        batch.places.append(places);
        batch.finish(first, end, false);
        Ok(Some(end))
    }

    /// Parses arguments. Returns `true` when all are complete, and `false` if the input ends before that.
    #[inline(always)]
    fn take_arguments(
        &mut self,
        input: &[u8],
        start: usize,
        progress: &mut Progress,
        limits: &Limits,
        places: &mut Vec<Place>,
    ) -> Result<bool, ProtocolError> {
        while progress.left > 0 {
            let length = match progress.bulk {
                Some(length) => length,
                None => {
                    let Some((length, at)) = self.length(input, start, progress.at, Line::Bulk)? else {
                        return Ok(false);
                    };
                    progress.at = at;
                    checked_bulk(length, limits)?
                }
            };
            // As in Redis, the two bytes after an argument are skipped without being checked.
            let end = progress.at.saturating_add(length).saturating_add(2);
            if end > input.len() {
                progress.bulk = Some(length);
                self.needs = end - input.len();
                return Ok(false);
            }
            places.push(Place { start: progress.at, length });
            *progress = Progress { at: end, left: progress.left - 1, bulk: None };
        }
        Ok(true)
    }

    /// Parses the line at `at`: a type byte, a number, a carriage return and one more byte. Returns the
    /// number and the end of the line, or `None` if the line is unfinished.
    #[inline(always)]
    fn length(
        &mut self,
        input: &[u8],
        start: usize,
        at: usize,
        line: Line,
    ) -> Result<Option<(i64, usize)>, ProtocolError> {
        match short_length(&input[at..], line.mark()) {
            Some((value, line_bytes)) => Ok(Some((value as i64, at + line_bytes))),
            None => self.length_of_any_size(input, start, at, line),
        }
    }

    #[cold]
    fn length_of_any_size(
        &mut self,
        input: &[u8],
        start: usize,
        at: usize,
        line: Line,
    ) -> Result<Option<(i64, usize)>, ProtocolError> {
        let Some(end) = self.find(b'\r', input, start, at).map_err(|TooFar| line.too_big())? else {
            return Ok(None);
        };
        if end + 1 >= input.len() {
            self.searched = end - start;
            return Ok(None);
        }
        let mark = input[at];
        if matches!(line, Line::Bulk) && mark != b'$' {
            return Err(ProtocolError::ExpectedDollar(mark));
        }
        let value = number::parse_i64(&input[at + 1..end]).ok_or(line.invalid())?;
        Ok(Some((value, end + 2)))
    }

    /// Parses the inline request at `start`. An empty line is not a request.
    #[cold]
    fn parse_inline(
        &mut self,
        input: &[u8],
        start: usize,
        batch: &mut Batch,
    ) -> Result<Option<usize>, ProtocolError> {
        let Some(end) =
            self.find(b'\n', input, start, start).map_err(|TooFar| ProtocolError::TooBigInline)?
        else {
            return Ok(None);
        };
        let line = &input[start..end];
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        let first = batch.places.len();
        let mut place = batch.unquoted.len();
        let Batch { places, unquoted, .. } = batch;
        let split = quote::split_args_into(line, unquoted, |end| {
            places.push(Place { start: place, length: end - place });
            place = end;
        });
        if split.is_err() {
            batch.places.truncate(first);
            return Err(ProtocolError::UnbalancedQuotes);
        }
        if batch.places.len() > first {
            batch.finish(first, end + 1 - start, true);
        }
        Ok(Some(end + 1))
    }

    /// Finds the byte that ends the line at `at`. Bytes that an earlier call has searched are skipped.
    fn find(&mut self, byte: u8, input: &[u8], start: usize, at: usize) -> Result<Option<usize>, TooFar> {
        let from = at.max(start + self.searched).min(input.len());
        let found = memchr(byte, &input[from..]).map(|offset| from + offset);
        if found.unwrap_or(input.len()) - at > INLINE_BYTES_MAX {
            return Err(TooFar);
        }
        if found.is_none() {
            self.searched = input.len() - start;
        }
        Ok(found)
    }
}

/// The error for a line that is longer than [`INLINE_BYTES_MAX`].
struct TooFar;

impl Line {
    #[inline(always)]
    fn mark(self) -> u8 {
        match self {
            Line::Count => b'*',
            Line::Bulk => b'$',
        }
    }

    fn too_big(self) -> ProtocolError {
        match self {
            Line::Count => ProtocolError::TooBigCount,
            Line::Bulk => ProtocolError::TooBigBulkLength,
        }
    }

    fn invalid(self) -> ProtocolError {
        match self {
            Line::Count => ProtocolError::InvalidMultibulkLength,
            Line::Bulk => ProtocolError::InvalidBulkLength,
        }
    }
}

/// Parses requests from `start` on while they are complete, and all their numbers are short. These need no check of
/// limits and no state. Returns where the first other request begins.
#[inline(never)]
fn parse_small(input: &[u8], mut start: usize, batch_max: usize, batch: &mut Batch) -> usize {
    while batch.len() < batch_max {
        let first = batch.places.len();
        let Some(end) = small_arguments(input, start, &mut batch.places) else {
            batch.places.truncate(first);
            break;
        };
        batch.push_request(batch.places.len() - first, start..end);
        start = end;
    }
    start
}

/// Adds the arguments of the request at `start`, and returns its end.
#[inline(always)]
fn small_arguments(input: &[u8], start: usize, places: &mut Vec<Place>) -> Option<usize> {
    let (count, line_bytes) = short_length(input.get(start..)?, b'*').filter(|(count, _)| *count > 0)?;
    let mut at = start + line_bytes;
    for _ in 0..count {
        let (length, line_bytes) = short_length(input.get(at..)?, b'$')?;
        places.push(Place { start: at + line_bytes, length });
        at += line_bytes + length + 2;
    }
    (at <= input.len()).then_some(at)
}

/// A fast path for a line with a number of one to three digits, which nearly all lines have. It needs at
/// least six bytes of input. Returns the number and the length of the line in bytes.
#[inline(always)]
fn short_length(line: &[u8], mark: u8) -> Option<(usize, usize)> {
    let line = line.first_chunk::<6>()?;
    let digit = |at: usize| Some(usize::from(line[at]).wrapping_sub(usize::from(b'0'))).filter(|it| *it <= 9);
    let first = digit(1).filter(|_| line[0] == mark)?;
    if line[2] == b'\r' {
        return Some((first, 4));
    }
    let two = first * 10 + digit(2).filter(|_| first != 0)?;
    if line[3] == b'\r' {
        return Some((two, 5));
    }
    (line[4] == b'\r').then_some((two * 10 + digit(3)?, 6))
}

/// Checks the number of arguments. `None` means that there are none, so that there is no request.
#[inline]
fn checked_count(count: i64, limits: &Limits) -> Result<Option<usize>, ProtocolError> {
    let Ok(count) = usize::try_from(count) else { return Ok(None) };
    if count > ARGUMENTS_MAX {
        return Err(ProtocolError::InvalidMultibulkLength);
    }
    if count > UNAUTHENTICATED_ARGUMENTS_MAX && !limits.authenticated {
        return Err(ProtocolError::UnauthenticatedMultibulkLength);
    }
    Ok((count > 0).then_some(count))
}

#[inline]
fn checked_bulk(length: i64, limits: &Limits) -> Result<usize, ProtocolError> {
    let length = usize::try_from(length).map_err(|_| ProtocolError::InvalidBulkLength)?;
    if length > limits.bulk_bytes_max {
        return Err(ProtocolError::InvalidBulkLength);
    }
    if length > UNAUTHENTICATED_BULK_BYTES_MAX && !limits.authenticated {
        return Err(ProtocolError::UnauthenticatedBulkLength);
    }
    Ok(length)
}
