//! Decides when effects are written and synced, when replies may be sent, when writes are refused, and when
//! the AOF is rewritten. The policy is pure: its inputs are events, its outputs are actions.
//!
//! ```text
//!  Off ──turn_on──► Waiting ──rewrite started──► Fresh ──it ended well──► On ◄─────────────────────┐
//!   ▲                  ▲                           │                      │ rewrite (beside) started │
//!   │                  ├────── a failure ──────────┘                      ▼                          │
//!   │                  ├────── a sync failed ────────────────────────── On, Switching ── left file ──┘
//!   │                  │                                                  │              is durable
//!   └── Closing ◄──────┼────────────────────── turn_off ──────────────────┘
//!        └─ turn_on ───┘          always: a failed write or sync in On, Switching, Closing: Exit
//! ```
//!
//! - **Off**: no effects are collected.
//! - **Closing**: the effects collected so far are being written and synced.
//! - **Waiting**: the files on disk cannot be continued, and a fresh rewrite was requested. Until its
//!   snapshot begins, no effects are collected, because the snapshot will contain them.
//! - **Fresh**: effects go to a temporary file while the base is being written. Both together become the AOF.
//! - **On**: effects are appended to the last increment. A rewrite may be running.
//! - **Switching**: a rewrite has just begun, with a new increment. Effects before its snapshot go to the old
//!   file. Later ones are pending until that file is durable. Otherwise a crash could keep the later effects
//!   without the earlier ones.
//!
//! Positions count the bytes of effects since the node started, across all files:
//! `synced` ≤ `written` ≤ `accepted`, and `acknowledged` ≤ `accepted`.
//!
//! **Acknowledging.** If `accepted` was X when a reply was made, the reply can be sent after
//! [`Action::Acknowledge`] has reached X. That happens:
//!
//! - With `always`: when a sync that began after X was written has succeeded. Effects that arrive during a
//!   sync are written, and the next sync covers them all.
//! - With `everysec`: at once, if the oldest byte that is not durable was accepted less than two seconds ago;
//!   otherwise when X is durable. So a crash loses at most the writes of two seconds, however slow the disk
//!   is. (Redis continues to acknowledge.) Shortly before that time, new writes begin to wait before they run
//!   ([`AofPolicy::delays_writes`]). Clients that only read never wait.
//! - With `no`, or during a rewrite with `no-appendfsync-on-rewrite`: at once.
//!
//! A large write is done in portions ([`Written::Portion`]), between which the file may end in the middle of
//! an atomic batch. Until it is complete, `everysec` and `no` acknowledge nothing more, so that a crash of
//! the process alone loses nothing that was acknowledged. Clients that only read need not wait
//! ([`AofPolicy::spares_readers`]). If a sync has delayed the write, its effects were acknowledged before it
//! began. Then later effects are acknowledged too.
//!
//! **After a failed sync** it is unknown what was stored since the last successful one, and a later
//! successful sync does not change that. So the unsynced bytes are truncated. With `always` they were not
//! acknowledged; with `everysec` a crash may lose them anyway. The file is never written to again:
//!
//! - With `always` the process exits, as Redis does.
//! - Otherwise writes are refused (MISCONF), and a fresh rewrite writes all data to new files. When these are
//!   in force, writes are accepted again. (Redis accepts them after the next successful sync of the same
//!   file.) Replies that were waiting wait until then.
//!
//! **After a failed write** the file may end in the middle of an atomic batch. With `always` the process
//! exits. Otherwise writes are refused, and every second the rest is tried again from where the failed
//! attempt ended. Effects that no refusal stops, such as expiries, hold up no reply meanwhile.
//!
//! | file | what it contains |
//! |---|---|
//! | `actions` | settings and actions |
//! | `gather` | how long a sync waits for more effects |
//! | `state` | the state, and transitions that several inputs share |
//! | `pump` | what can be done after each input |
//! | `rewrite` | how rewrites begin, end, and are tried again |
//! | `inputs` | all other inputs |
//! | `delegated` | writes that another thread does |
//!
//! Each file uses only those above it.

mod actions;
mod delegated;
mod gather;
mod inputs;
mod pump;
mod rewrite;
mod state;

pub use actions::{Action, Fsync, Rewrite, Settings, Written};
pub use state::AofPolicy;
