//! The reply table: what each member remembers for the proxies of its group. Only notes and messages of the log change it.
//!
//! Notes about an unknown proxy are ignored. So a member has all remembered frames of a proxy, or does not know the proxy.

use std::collections::BTreeMap;

use super::messages::{Chunk, Message, Messages};
use super::notes::{ENDED, LinkName, Note, Registration};
use super::queue::ByteQueue;
use super::scripts::{Script, Scripts};

/// What an entry counts for beside its frames.
const ENTRY_BYTES: usize = size_of::<(u64, Entry)>() * 2;

/// The logged frames of a connection that its proxy may still lack.
#[derive(Debug, Default)]
struct Entry {
    start: u64,
    frames: ByteQueue,
    /// A request has had effects, and its reply follows these frames.
    is_incomplete: bool,
}

impl Entry {
    fn end(&self) -> u64 {
        self.start + self.frames.len() as u64
    }

    fn is_needed_at(&self, position: u64) -> bool {
        position < self.end() || self.is_incomplete && position != ENDED
    }

    fn bytes_before(&self, position: u64) -> usize {
        position.clamp(self.start, self.end()).abs_diff(self.start) as usize
    }

    fn release(&mut self, position: u64) {
        let bytes = self.bytes_before(position);
        self.frames.advance(bytes);
        self.start += bytes as u64;
    }

    /// After a gap, the proxy must have all frames before the new ones.
    fn extend(&mut self, start: u64, frames: &[u8]) {
        if start != self.end() {
            self.frames.advance(self.frames.len());
            self.start = start;
        }
        self.frames.end().extend_from_slice(frames);
    }
}

#[derive(Debug)]
struct Proxy {
    registration: Registration,
    entries: BTreeMap<u64, Entry>,
    bytes: usize,
}

impl Proxy {
    /// Changes the entry of a connection, and removes it if the proxy needs nothing of it at this position.
    fn update(&mut self, connection: u64, position: u64, change: impl FnOnce(&mut Entry)) {
        let entry = self.entries.entry(connection).or_insert_with(|| {
            self.bytes += ENTRY_BYTES;
            Entry::default()
        });
        self.bytes -= entry.frames.len();
        entry.release(position);
        change(entry);
        if entry.is_needed_at(position) {
            self.bytes += entry.frames.len();
        } else {
            self.entries.remove(&connection);
            self.bytes -= ENTRY_BYTES;
        }
    }
}

/// The proxies, their remembered frames, and the messages and scripts that their clients may need.
#[derive(Debug, Default)]
pub struct Table {
    proxies: BTreeMap<u64, Proxy>,
    messages: Messages,
    scripts: Scripts,
}

/// Changes.
impl Table {
    /// Applies a note of the log or of a snapshot.
    pub fn apply(&mut self, note: Note<'_>) {
        match note {
            Note::Register { proxy, registration, messages } => self.register(proxy, registration, messages),
            _ if self.is_empty() => {}
            Note::Drop { proxy } => self.drop(proxy),
            Note::Frames { name, acknowledged, start, is_incomplete, bytes } => {
                let Some(proxy) = self.proxies.get_mut(&name.proxy) else { return };
                proxy.update(name.connection, acknowledged, |entry| {
                    entry.extend(start, bytes);
                    entry.is_incomplete = is_incomplete;
                });
            }
            Note::Release { proxy, list } => {
                let Some(proxy) = self.proxies.get_mut(&proxy) else { return };
                list.iter().for_each(|(connection, at)| proxy.update(connection, at, |_| ()));
            }
            Note::Script { sha, is_loaded, text } => {
                self.scripts.insert(sha, Script { text: text.into(), is_loaded })
            }
            Note::FlushScripts => self.scripts = Scripts::default(),
            Note::Messages { before, bytes } => {
                self.messages.add(Chunk { before, bytes: bytes.to_vec().into() })
            }
        }
    }

    /// A primary with another count of messages has not known the other proxies, as after an upgrade.
    fn register(&mut self, proxy: u64, registration: Registration, messages: u64) {
        if messages != self.messages.count {
            *self = Table::default();
            self.messages.count = messages;
        }
        self.proxies.insert(proxy, Proxy { registration, entries: BTreeMap::new(), bytes: 0 });
    }

    fn drop(&mut self, proxy: u64) {
        self.proxies.remove(&proxy);
        if self.is_empty() {
            *self = Table::default();
        }
    }

    /// Counts and keeps a message of the log, while there is a proxy.
    #[inline]
    pub fn keep_message(&mut self, message: Message<'_>) {
        if !self.is_empty() {
            self.messages.push(message);
        }
    }

    /// The notes that give an empty table the content of this one. Later changes do not reach them.
    pub fn notes(&self) -> impl Iterator<Item = Vec<u8>> + use<> {
        let messages = self.messages.count;
        let mut notes = Vec::new();
        for (&proxy, Proxy { registration, entries, .. }) in &self.proxies {
            notes.push(Note::Register { proxy, registration: registration.clone(), messages }.text());
            notes.extend(entries.iter().map(|(&connection, &Entry { start, ref frames, is_incomplete })| {
                let name = LinkName { proxy, connection };
                Note::Frames { name, acknowledged: 0, start, is_incomplete, bytes: frames }.text()
            }));
        }
        let scripts = Vec::from_iter(self.scripts.in_order().map(|(sha, it)| (sha.clone(), it.clone())));
        let scripts = scripts
            .into_iter()
            .map(|(sha, it)| Note::Script { sha: &sha, is_loaded: it.is_loaded, text: &it.text }.text());
        let chunks = self.messages.chunks.clone().into_iter();
        notes
            .into_iter()
            .chain(scripts)
            .chain(chunks.map(|it| Note::Messages { before: it.before, bytes: &it.bytes }.text()))
    }
}

/// Questions.
impl Table {
    /// Whether no proxy is registered.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.proxies.is_empty()
    }

    /// The proxies by rising number.
    pub fn proxies(&self) -> impl ExactSizeIterator<Item = (u64, &Registration)> {
        self.proxies.iter().map(|(number, proxy)| (*number, &proxy.registration))
    }

    /// What is known of a proxy.
    pub fn registration(&self, proxy: u64) -> Option<&Registration> {
        self.proxies.get(&proxy).map(|proxy| &proxy.registration)
    }

    fn entry(&self, name: LinkName) -> Option<&Entry> {
        self.proxies.get(&name.proxy)?.entries.get(&name.connection)
    }

    /// The logged frames behind a position. `None` if a request has had effects, and not all frames up to its reply are known.
    pub fn remembered(&self, name: LinkName, position: u64) -> Option<&[u8]> {
        let Some(entry) = self.entry(name).filter(|entry| entry.is_needed_at(position)) else {
            return Some(&[]);
        };
        (entry.start <= position && !entry.is_incomplete)
            .then(|| &entry.frames[entry.bytes_before(position)..])
    }

    /// The bytes that an acknowledgement would release.
    pub fn releasable_bytes(&self, name: LinkName, position: u64) -> usize {
        self.entry(name).map_or(0, |entry| {
            entry.bytes_before(position) + if entry.is_needed_at(position) { 0 } else { ENTRY_BYTES }
        })
    }

    /// Whether a reply of this connection is logged as missing.
    pub fn is_incomplete(&self, name: LinkName) -> bool {
        self.entry(name).is_some_and(|entry| entry.is_incomplete)
    }

    /// The bytes of the remembered frames of one proxy.
    pub fn reply_bytes_of(&self, proxy: u64) -> usize {
        self.proxies.get(&proxy).map_or(0, |proxy| proxy.bytes)
    }

    /// The bytes of all remembered frames.
    pub fn reply_bytes(&self) -> usize {
        self.proxies.values().map(|proxy| proxy.bytes).sum()
    }

    /// The number of messages that the group has counted.
    #[inline]
    pub fn message_count(&self) -> u64 {
        self.messages.count
    }

    /// The bytes of the kept messages.
    pub fn message_bytes(&self) -> usize {
        self.messages.bytes
    }

    /// Whether few messages have followed the first `count`.
    pub fn is_recent_message(&self, count: u64) -> bool {
        self.messages.is_recent(count)
    }

    /// The messages after the first `count`. `None` if some of them are not kept.
    pub fn messages_after(&self, count: u64) -> Option<impl Iterator<Item = Message<'_>>> {
        self.messages.after(count)
    }

    /// The text of a script, and whether SCRIPT LOAD has named it.
    pub fn script(&self, sha: &[u8]) -> Option<(std::rc::Rc<[u8]>, bool)> {
        self.scripts.get(sha).map(|script| (script.text.clone(), script.is_loaded))
    }

    /// Whether it has any script.
    pub fn has_scripts(&self) -> bool {
        !self.scripts.is_empty()
    }
}
