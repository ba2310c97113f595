//! The links between regions. Each carries writes one way: the *reader* has dialled, and the *sender* answers.
//!
//! 1. After REGION SYNC, both ends send their writer and their vector, and check that they may link (`admission.rs`).
//! 2. The sender sends each batch of its backlog that the reader lacks. Those of other regions too, unless the reader gets
//!    them directly (`relay.rs`), so writes go around a broken link. The reader acknowledges with the changes of its vector.
//! 3. If the backlog lacks some, the sender says so, and waits. Either another link brings them, or the reader asks
//!    for a merge (`merge.rs`).
//!
//! A link is *extended* if both ends know notices (`notice.rs`). Servers that have only the first format do not.

mod admission;
mod invariants;
mod membership;
mod merge;
mod message;
mod notice;
mod peer;
mod peers;
mod reader;
mod relay;
mod sender;
mod settling;

pub use message::{ACK_BYTES_MAX, FRAME_BYTES_MAX, Message};
pub use peer::{Peer, PeerFigures};
pub use peers::{Local, Peers};
pub use reader::{Ended, Reader, Received};
pub use sender::Sender;
#[doc(hidden)]
pub use {
    admission::removal,
    membership::Situation,
    notice::{Passing, used_keys, write_used_key},
};
