//! Direct access to a copy of a string. What the module changes in it is written back as commands.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use seawall_base::time::Monotonic;
use seawall_data::types::Value;

use super::access::digits;
use crate::api::keys::{OpenKey, READ};
use crate::context::{Context, Purpose};
use crate::ffi::locked;
use crate::module::Module;
use crate::scope::{WRITE_BACK, with_engine, write_back};
use crate::text::Held;

/// A copy is compared in pieces of this size. A command costs about as much in the log.
const COMPARED_BYTES: usize = 128;
/// The memory for copies of closed keys, apart from the newest.
const CLOSED_BYTES_MAX: usize = 64 << 20;

struct Lent {
    module: Option<&'static Module>,
    db: usize,
    name: Held,
    /// A zero follows the string.
    bytes: Vec<u8>,
    /// The `bytes` as of the last write, if the module may change them.
    written: Option<Vec<u8>>,
    /// Each open key that has got this copy has a clone.
    users: Arc<()>,
}

struct Copies {
    open: Vec<Lent>,
    /// In Redis a pointer outlives CloseKey, and modules rely on that. So these stay until a later scope.
    closed: VecDeque<(Monotonic, Vec<u8>)>,
    closed_bytes: usize,
}

static COPIES: Mutex<Copies> =
    Mutex::new(Copies { open: Vec::new(), closed: VecDeque::new(), closed_bytes: 0 });

/// What a module has changed in a string of that `length`.
struct Patch {
    key: OpenKey,
    length: usize,
    /// Offsets, each with the new bytes from there on.
    parts: Vec<(usize, Vec<u8>)>,
}

impl Lent {
    fn take_patch(&mut self) -> Option<Patch> {
        let (length, written) = (self.bytes.len() - 1, self.written.as_mut()?);
        let mut parts = Vec::new();
        for range in differences(&self.bytes[..length], &written[..length]) {
            written[range.clone()].copy_from_slice(&self.bytes[range.clone()]);
            parts.push((range.start, self.bytes[range].to_vec()));
        }
        if parts.is_empty() {
            return None;
        }
        let key = OpenKey::new(&Context::new(self.module, Purpose::Other, self.db), &self.name, READ)?;
        Some(Patch { key, length, parts })
    }
}

/// The ranges in which two strings of one length differ. Those that lie close together are joined.
fn differences(new: &[u8], old: &[u8]) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let pieces = new.chunks(COMPARED_BYTES).zip(old.chunks(COMPARED_BYTES));
    for (offset, (new, old)) in (0..).step_by(COMPARED_BYTES).zip(pieces).filter(|(_, (new, old))| new != old)
    {
        let differs = |at: &usize| new[*at] != old[*at];
        let (first, last) = ((0..new.len()).find(differs), (0..new.len()).rfind(differs));
        let range = offset + first.unwrap_or(0)..offset + last.unwrap_or(0) + 1;
        match ranges.last_mut() {
            Some(earlier) if range.start - earlier.end < COMPARED_BYTES => earlier.end = range.end,
            _ => ranges.push(range),
        }
    }
    ranges
}

impl Copies {
    /// A string keeps its address while it keeps its length, so that earlier pointers stay right.
    fn update(&mut self, key: &OpenKey, bytes: Vec<u8>) -> &mut Lent {
        let is_same =
            |it: &Lent| (it.db, it.name.bytes(), it.bytes.len()) == (key.db, key.name.bytes(), bytes.len());
        if let Some(at) = self.open.iter().position(is_same) {
            self.open[at].bytes.copy_from_slice(&bytes);
            return &mut self.open[at];
        }
        let (at, name) = (self.open.len(), key.name.clone());
        self.open.push(Lent {
            module: key.module,
            db: key.db,
            name,
            bytes,
            written: None,
            users: Arc::default(),
        });
        &mut self.open[at]
    }

    fn free_unused(&mut self, now: Monotonic) {
        let weight = |bytes: &Vec<u8>| bytes.capacity() + size_of::<(Monotonic, Vec<u8>)>();
        for lent in self.open.extract_if(.., |lent| Arc::strong_count(&lent.users) == 1) {
            self.closed_bytes += weight(&lent.bytes);
            self.closed.push_back((now, lent.bytes));
        }
        while let Some((closed_at, bytes)) = self.closed.front()
            && (*closed_at != now || self.closed.len() > 1 && self.closed_bytes > CLOSED_BYTES_MAX)
        {
            self.closed_bytes -= weight(bytes);
            self.closed.pop_front();
        }
    }

    fn take_patches(&mut self, now: Monotonic) -> Vec<Patch> {
        let patches = self.open.iter_mut().filter_map(Lent::take_patch).collect();
        self.free_unused(now);
        if self.open.is_empty() && self.closed.is_empty() {
            WRITE_BACK.set(None);
        }
        patches
    }
}

fn write_patches() {
    let Some(now) = with_engine(|_, scope| scope.now.mono) else { return };
    let patches = locked(&COPIES).take_patches(now);
    // Otherwise each of these commands would compare all copies again.
    let hook = WRITE_BACK.take();
    // The pointer to a string that has been deleted or resized is no longer valid.
    for patch in patches.iter().filter(|patch| patch.key.string_length() == Some(patch.length)) {
        for (offset, bytes) in &patch.parts {
            _ = patch.key.change("SETRANGE", &[&digits(*offset), bytes]);
        }
    }
    WRITE_BACK.set(WRITE_BACK.get().or(hook));
}

/// The string with a final zero. That of a missing key is empty.
pub fn contents(key: &OpenKey) -> Vec<u8> {
    write_back();
    let copy = key.read(|value| match value {
        Value::Int(number) => Some([&digits(number)[..], b"\0"].concat()),
        Value::Bytes(bytes) => Some([bytes, b"\0"].concat()),
        Value::Object(_) => None,
    });
    copy.unwrap_or_else(|| vec![0])
}

/// The address of a copy, and its length.
pub fn lend(key: &OpenKey, is_writable: bool) -> (*mut u8, usize) {
    let (bytes, mut copies) = (contents(key), locked(&COPIES));
    let lent = copies.update(key, bytes);
    lent.written = (lent.written.is_some() || is_writable).then(|| lent.bytes.clone());
    key.attach(Arc::clone(&lent.users));
    WRITE_BACK.set(Some(write_patches));
    (lent.bytes.as_mut_ptr(), lent.bytes.len() - 1)
}
