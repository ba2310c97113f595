//! Knows which descriptors are the server's own sockets and locked files, as against those of loaded modules.
//!
//! A forked child must give up the former, and keep the latter. It can take no lock, so the table has none.

use std::os::fd::{AsFd, AsRawFd, RawFd};
use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

const PAGE_LEN: usize = 4096;

type Page = OnceLock<Box<[AtomicU64]>>;

/// For each descriptor, the identity of what the server has last opened with that number. Nothing is removed at a close:
/// what a module opens with the same number has another identity.
static PAGES: [Page; 1024] = [const { Page::new() }; _];
static NOTES_CLIENTS: AtomicBool = AtomicBool::new(false);

/// Lets the table have the connections of clients too. That costs a system call for each.
pub fn note_clients() {
    NOTES_CLIENTS.store(true, Relaxed);
}

pub(super) fn note_client(socket: &impl AsFd) {
    if NOTES_CLIENTS.load(Relaxed) {
        note(socket);
    }
}

pub(super) fn note(opened: &impl AsFd) {
    let number = opened.as_fd().as_raw_fd() as usize;
    if let Some((page, identity)) = PAGES.get(number / PAGE_LEN).zip(identity(opened)) {
        let page = page.get_or_init(|| (0..PAGE_LEN).map(|_| AtomicU64::new(0)).collect());
        page[number % PAGE_LEN].store(identity, Relaxed);
    }
}

/// A number for the file or socket, which is never 0.
pub fn identity(opened: &impl AsFd) -> Option<u64> {
    let status = nix::sys::stat::fstat(opened).ok()?;
    #[allow(clippy::unnecessary_cast, reason = "the types differ between systems")]
    Some((status.st_ino as u64 ^ (status.st_dev as u64).rotate_left(32)).max(1))
}

/// The descriptors that may be the server's. One is if it still has this [`identity`].
pub fn noted() -> impl Iterator<Item = (RawFd, u64)> {
    let pages = PAGES.iter().enumerate().filter_map(|(at, page)| Some((at * PAGE_LEN, page.get()?)));
    pages
        .flat_map(|(first, page)| (first..).zip(page).map(|(number, it)| (number as RawFd, it.load(Relaxed))))
        .filter(|(_, identity)| *identity != 0)
}
