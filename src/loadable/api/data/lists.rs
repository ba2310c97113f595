//! Keys with lists.

use std::collections::BTreeSet;
use std::ffi::c_int;

use seawall_data::types::list::End;
use seawall_data::types::{Item, List, View};

use super::access::{attempt, bulk, checked, digits, held};
use crate::api::keys::{OpenKey, READ, WRITE};
use crate::ffi::{Errno, Status, functions};
use crate::text::{Held, Text};

functions! {
    ListPush => push,
    ListPop => pop,
    ListGet => get,
    ListSet => set,
    ListInsert => insert,
    ListDelete => delete,
}

const HEAD: c_int = 0;
const TAIL: c_int = 1;
const MARK: &[u8] = b"\xff\0";

extern "C" fn push(key: Option<&OpenKey>, end: c_int, element: Option<&Text>) -> Status {
    Status::from(attempt(|| {
        let element = element.ok_or(Errno::EINVAL)?.bytes();
        checked(key, &["list", "none"], WRITE)?
            .change(if end == HEAD { "LPUSH" } else { "RPUSH" }, &[element])
    }))
}

extern "C" fn pop(key: Option<&OpenKey>, end: c_int) -> Option<Held> {
    let key = attempt(|| checked(key, &["list"], WRITE))?;
    let reply = attempt(|| key.run(if end == HEAD { "LPOP" } else { "RPOP" }, &[]).or(Err(Errno::EROFS)))?;
    Some(key.owner.string(bulk(&reply)?))
}

fn length(key: &OpenKey) -> usize {
    key.read_as::<List, _>(|list| Some(list.len())).unwrap_or(0)
}

/// A negative index counts from the tail.
fn locate(key: Option<&OpenKey>, index: i64, mode: c_int) -> Result<(&OpenKey, usize), Errno> {
    let key = checked(key, &["list"], mode)?;
    Ok((key, key.read_as::<List, _>(|list| list.position(index)).ok_or(Errno::EDOM)?))
}

fn element_at(key: &OpenKey, at: usize) -> Option<Held> {
    key.read_as::<List, _>(|list| {
        let mut found = None;
        list.take(End::Front, at, 1, |item| found = Some(held(item)));
        found
    })
}

extern "C" fn get(key: Option<&OpenKey>, index: i64) -> Option<Held> {
    let (key, at) = attempt(|| locate(key, index, READ))?;
    Some(key.owner.give(element_at(key, at)?))
}

extern "C" fn set(key: Option<&OpenKey>, index: i64, element: Option<&Text>) -> Status {
    Status::from(attempt(|| {
        let (element, (key, at)) = (element.ok_or(Errno::EINVAL)?, locate(key, index, WRITE)?);
        key.change("LSET", &[&digits(at), element.bytes()])
    }))
}

/// Replaces an element by one that differs from all before it, since LINSERT and LREM take no index.
fn mark(key: &OpenKey, at: usize) -> Result<Vec<u8>, Errno> {
    let mut taken = BTreeSet::new();
    key.read_as::<List, ()>(|list| {
        list.take(End::Front, 0, at, |item| match item {
            Item::Bytes(bytes) if bytes.starts_with(MARK) => _ = taken.insert(bytes.to_vec()),
            _ => {}
        });
        None
    });
    let mut marks = (0..=at).map(|number| [MARK, &digits(number)].concat());
    let mark = marks.find(|mark| !taken.contains(mark)).ok_or(Errno::EDOM)?;
    key.change("LSET", &[&digits(at), &mark]).map(|()| mark)
}

/// The index is that which the new element gets.
extern "C" fn insert(key: Option<&OpenKey>, index: i64, element: Option<&Text>) -> Status {
    let length = key.map_or(0, length) as i64;
    match if index < 0 { index + length + 1 } else { index } {
        at if at == length => push(key, TAIL, element),
        0 => push(key, HEAD, element),
        _ => insert_before(key, index + i64::from(index < 0), element).into(),
    }
}

fn insert_before(key: Option<&OpenKey>, index: i64, element: Option<&Text>) -> Result<(), Errno> {
    let (element, (key, at)) = (element.ok_or(Errno::EINVAL)?, locate(key, index, WRITE)?);
    let follower = element_at(key, at).ok_or(Errno::EDOM)?;
    key.change("LINSERT", &[b"AFTER", &mark(key, at)?, follower.bytes()])?;
    key.change("LSET", &[&digits(at), element.bytes()])
}

extern "C" fn delete(key: Option<&OpenKey>, index: i64) -> Status {
    Status::from(attempt(|| match locate(key, index, WRITE)? {
        (key, 0) => key.change("LPOP", &[]),
        (key, at) if at + 1 == length(key) => key.change("RPOP", &[]),
        (key, at) => key.change("LREM", &[b"1", &mark(key, at)?]),
    }))
}
