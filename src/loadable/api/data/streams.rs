//! Keys with streams.

use std::collections::VecDeque;
use std::ffi::c_int;

use seawall_data::types::Stream;
use seawall_data::types::stream::{ENTRY_BYTES_MAX, IdText, StreamId};

use super::access::{attempt, checked, digits, held, now_ms, require};
use crate::api::keys::{OpenKey, WRITE};
use crate::context::{Context, Owner};
use crate::ffi::{Array, Errno, Out, Status, functions};
use crate::text::{Held, Text};

functions! {
    StreamAdd => add,
    StreamDelete => delete,
    StreamTrimByLength => trim_by_length,
    StreamTrimByID => trim_by_id,
    StreamIteratorStart => start,
    StreamIteratorStop => stop,
    StreamIteratorNextID => next_entry,
    StreamIteratorNextField => next_field,
    StreamIteratorDelete => delete_current,
    CreateStringFromStreamID => format_id,
    StringToStreamID => parse_id,
}

const TYPES: &[&str] = &["stream"];
const AUTOMATIC_ID: c_int = 1;
const APPROXIMATE: c_int = 1;
const EXCLUSIVE: c_int = 1;
const REVERSE: c_int = 1 << 1;

/// The milliseconds and the sequence number.
type Id = [u64; 2];

fn stream_id(&[ms, seq]: &Id) -> StreamId {
    StreamId { ms, seq }
}

fn text(id: &Id) -> Vec<u8> {
    stream_id(id).text(&mut IdText::default()).to_vec()
}

extern "C" fn format_id(context: Option<&Context>, id: &Id) -> Held {
    Owner::of(context).string(text(id))
}

extern "C" fn parse_id(text: &Text, id: Out<Id>) -> Status {
    id.set_some(match text.bytes() {
        b"-" => Some([0; 2]),
        b"+" => Some([u64::MAX; 2]),
        text => StreamId::parse(text, 0).map(|id| [id.ms, id.seq]),
    })
}

fn new_id(key: &OpenKey, given: Option<StreamId>) -> Result<Id, Errno> {
    let last = key.read_as::<Stream, _>(|stream| Some(stream.log().figures().last_id));
    let least = last.unwrap_or(StreamId::MIN).next().ok_or(Errno::EFBIG)?;
    let id = given.unwrap_or(least.max(StreamId { ms: now_ms() as u64, seq: 0 }));
    require(id >= least, Errno::EDOM).map(|()| [id.ms, id.seq])
}

extern "C" fn add(
    key: Option<&OpenKey>,
    flags: c_int,
    id: Out<Id>,
    words: Array<&Text>,
    fields: i64,
) -> Status {
    id.set_some(attempt(|| {
        let given = (flags == 0).then(|| id.given()).flatten().as_ref().map(stream_id);
        let words = words.slice(fields.saturating_mul(2)).iter().map(|word| word.bytes());
        require(words.len() > 0 && (flags == AUTOMATIC_ID || given.is_some()), Errno::EINVAL)?;
        let key = checked(key, &["stream", "none"], WRITE)?;
        let id = new_id(key, given)?;
        require(words.clone().map(<[u8]>::len).sum::<usize>() <= ENTRY_BYTES_MAX, Errno::ERANGE)?;
        key.change("XADD", &[vec![&text(&id)[..]], words.collect()].concat()).map(|()| id)
    }))
}

fn remove(key: &OpenKey, id: &Id) -> Result<(), Errno> {
    require(key.count("XDEL", &[&text(id)])? > 0, Errno::ENOENT)
}

extern "C" fn delete(key: Option<&OpenKey>, id: Option<&Id>) -> Status {
    id.ok_or(Errno::EINVAL).and_then(|id| remove(without_cursor(key, WRITE)?, id)).into()
}

fn trim(key: Option<&OpenKey>, flags: c_int, by: &[u8], threshold: Option<Vec<u8>>) -> i64 {
    let removed = attempt(|| {
        let threshold = threshold.filter(|_| flags & !APPROXIMATE == 0).ok_or(Errno::EINVAL)?;
        checked(key, TYPES, WRITE)?
            .count("XTRIM", &[by, if flags == APPROXIMATE { b"~" } else { b"=" }, &threshold])
    });
    removed.unwrap_or(-1)
}

extern "C" fn trim_by_length(key: Option<&OpenKey>, flags: c_int, length: i64) -> i64 {
    trim(key, flags, b"MAXLEN", (length >= 0).then(|| digits(length)))
}

extern "C" fn trim_by_id(key: Option<&OpenKey>, flags: c_int, id: Option<&Id>) -> i64 {
    trim(key, flags, b"MINID", id.map(text))
}

struct Cursor {
    /// The first and the last ID that are still to come.
    rest: Option<(StreamId, StreamId)>,
    goes_back: bool,
    /// The current entry, with the names and values that have not been taken.
    entry: Option<(Id, VecDeque<Held>)>,
}

impl Cursor {
    fn next(&mut self, stream: &Stream) -> Option<(Id, VecDeque<Held>)> {
        let (log, (first, last)) = (stream.log(), self.rest.filter(|(first, last)| first <= last)?);
        let entry = if self.goes_back {
            log.entries_back(first, last).next()
        } else {
            log.entries(first, last).next()
        }?;
        self.rest =
            if self.goes_back { Some(first).zip(entry.id.prev()) } else { entry.id.next().zip(Some(last)) };
        Some(([entry.id.ms, entry.id.seq], entry.words().map(held).collect()))
    }
}

fn without_cursor(key: Option<&OpenKey>, mode: c_int) -> Result<&OpenKey, Errno> {
    let key = checked(key, TYPES, mode)?;
    require(key.with_attached(|_: &mut Cursor| ()).is_none(), Errno::EBADF).map(|()| key)
}

fn with_cursor(
    key: Option<&OpenKey>,
    mode: c_int,
    work: impl FnOnce(&OpenKey, &mut Cursor) -> Result<(), Errno>,
) -> Status {
    checked(key, TYPES, mode)
        .and_then(|key| key.with_attached(|cursor| work(key, cursor)).ok_or(Errno::EBADF)?)
        .into()
}

extern "C" fn start(key: Option<&OpenKey>, flags: c_int, first: Option<&Id>, last: Option<&Id>) -> Status {
    let bound = |id: Option<&Id>, outermost, inward: fn(StreamId) -> Option<StreamId>| match id.map(stream_id)
    {
        Some(id) if flags & EXCLUSIVE != 0 => inward(id).ok_or(Errno::EDOM),
        id => Ok(id.unwrap_or(outermost)),
    };
    Status::from(attempt(|| {
        require(flags & !(EXCLUSIVE | REVERSE) == 0, Errno::EINVAL)?;
        let key = without_cursor(key, 0)?;
        let rest =
            (bound(first, StreamId::MIN, StreamId::next)?, bound(last, StreamId::MAX, StreamId::prev)?);
        key.attach(Cursor { rest: Some(rest), goes_back: flags & REVERSE != 0, entry: None });
        Ok(())
    }))
}

extern "C" fn stop(key: Option<&OpenKey>) -> Status {
    checked(key, TYPES, 0).and_then(|key| require(key.detach::<Cursor>().is_some(), Errno::EBADF)).into()
}

extern "C" fn next_entry(key: Option<&OpenKey>, id: Out<Id>, fields: Out<i64>) -> Status {
    with_cursor(key, 0, |key, cursor| {
        cursor.entry = key.read_as::<Stream, _>(|stream| cursor.next(stream));
        let (found, words) = cursor.entry.as_ref().ok_or(Errno::ENOENT)?;
        id.set(*found);
        fields.set(words.len() as i64 / 2);
        Ok(())
    })
}

extern "C" fn next_field(key: Option<&OpenKey>, name: Out<Held>, value: Out<Held>) -> Status {
    with_cursor(key, 0, |key, cursor| {
        for out in [name, value] {
            let word = cursor.entry.as_mut().and_then(|(_, words)| words.pop_front()).ok_or(Errno::ENOENT)?;
            out.set_some(out.is_wanted().then(|| key.owner.give(word)));
        }
        Ok(())
    })
}

extern "C" fn delete_current(key: Option<&OpenKey>) -> Status {
    with_cursor(key, WRITE, |key, cursor| remove(key, &cursor.entry.take().ok_or(Errno::ENOENT)?.0))
}
