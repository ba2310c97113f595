//! Lets the event loop have a core on which a thread works for a snapshot.
//!
//! Otherwise a request would wait for the end of that thread's time slice, which takes milliseconds. A lower priority would
//! starve the snapshot on a busy machine, and a filter may forbid it. So the thread offers its core often, but is never
//! away for much longer than it has worked.

use std::cell::Cell;
use std::time::{Duration, Instant};

/// The most that one system call writes, since no offer is made within it.
pub(super) const PIECE_BYTES: usize = 64 << 10;
/// The work between two offers.
const INTERVAL: Duration = Duration::from_micros(20);
/// A thread that has worked for long may be away for this time without making up for it.
const CREDIT_MAX: Duration = Duration::from_millis(10);

#[derive(Clone, Copy)]
struct Account {
    next_offer: Instant,
    /// When the thread will have worked for as long as it was away.
    even_at: Instant,
}

thread_local!(static ACCOUNT: Cell<Option<Account>> = const { Cell::new(None) });

/// Makes this thread one that gives way.
pub(super) fn begin() {
    ACCOUNT.set(Some(Account { next_offer: Instant::now(), even_at: Instant::now() }));
}

pub(super) fn give_way() {
    let Some((account, now)) = ACCOUNT.get().map(|it| (it, Instant::now())) else { return };
    if now >= account.next_offer && account.even_at <= now + CREDIT_MAX {
        std::thread::yield_now();
        let away = now.elapsed();
        ACCOUNT.set(Some(Account {
            next_offer: now + away + INTERVAL,
            even_at: account.even_at.max(now) + 2 * away,
        }));
    }
}
