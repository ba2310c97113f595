//! Keys with strings. Values move and are shared with snapshots, so direct access gets a copy, which is written back.

use std::collections::VecDeque;
use std::ffi::c_int;
use std::ptr::null_mut;
use std::sync::{Arc, Mutex};

use seawall_base::time::Monotonic;
use seawall_data::types::Value;

use super::access::{attempt, checked, digits, require};
use crate::api::keys::{OpenKey, READ, WRITE};
use crate::context::{Context, Purpose};
use crate::ffi::{Errno, Out, Status, functions, locked};
use crate::module::Module;
use crate::scope::{WRITE_BACK, with_engine, write_back};
use crate::text::{Held, Text};

functions! {
    StringSet => set,
    StringDMA => lend,
    StringTruncate => resize,
}

const TYPES: &[&str] = &["string", "none"];
const LENGTH_MAX: usize = 512 << 20;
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
    offset: usize,
    bytes: Vec<u8>,
}

impl Lent {
    fn take_patch(&mut self) -> Option<Patch> {
        let (length, written) =
            (self.bytes.len() - 1, self.written.as_mut().filter(|it| **it != self.bytes)?);
        let pairs = || self.bytes[..length].iter().zip(&written[..length]);
        let range =
            pairs().position(|(new, old)| new != old)?..pairs().rposition(|(new, old)| new != old)? + 1;
        written[range.clone()].copy_from_slice(&self.bytes[range.clone()]);
        let key = OpenKey::new(&Context::new(self.module, Purpose::Other, self.db), &self.name, READ)?;
        Some(Patch { key, length, offset: range.start, bytes: self.bytes[range].to_vec() })
    }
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
    // The pointer to a string that has been deleted or resized is no longer valid.
    for patch in patches.iter().filter(|patch| length(&patch.key) == Some(patch.length)) {
        _ = patch.key.change("SETRANGE", &[&digits(patch.offset), &patch.bytes]);
    }
}

fn length(key: &OpenKey) -> Option<usize> {
    key.read(|value| (!matches!(value, Value::Object(_))).then(|| value.len()))
}

/// The string with a final zero. That of a missing key is empty.
fn contents(key: &OpenKey) -> Vec<u8> {
    write_back();
    let copy = key.read(|value| match value {
        Value::Int(number) => Some([&digits(number)[..], b"\0"].concat()),
        Value::Bytes(bytes) => Some([bytes, b"\0"].concat()),
        Value::Object(_) => None,
    });
    copy.unwrap_or_else(|| vec![0])
}

extern "C" fn lend(key: Option<&OpenKey>, length: Out<usize>, mode: c_int) -> *mut u8 {
    let Ok(key) = checked(key, TYPES, 0) else { return null_mut() };
    let (bytes, mut copies) = (contents(key), locked(&COPIES));
    let lent = copies.update(key, bytes);
    lent.written = (lent.written.is_some() || (mode | key.mode) & WRITE != 0).then(|| lent.bytes.clone());
    key.attach(Arc::clone(&lent.users));
    WRITE_BACK.set(Some(write_patches));
    length.set(lent.bytes.len() - 1);
    lent.bytes.as_mut_ptr()
}

extern "C" fn set(key: Option<&OpenKey>, value: &Text) -> Status {
    key.is_some_and(|key| key.is_writable() && key.change("SET", &[value.bytes()]).is_ok()).into()
}

extern "C" fn resize(key: Option<&OpenKey>, wanted: usize) -> Status {
    Status::from(attempt(|| {
        let key = checked(key, TYPES, WRITE)?;
        require(wanted <= LENGTH_MAX, Errno::ERANGE)?;
        match length(key).unwrap_or(0) {
            old if old < wanted => key.change("SETRANGE", &[&digits(wanted - 1), b"\0"]),
            old if old > wanted => {
                key.change("SET", &[contents(key).get(..wanted).ok_or(Errno::EIO)?, b"KEEPTTL"])
            }
            _ => Ok(()),
        }
    }))
}
