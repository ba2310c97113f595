//! The links between regions. Each carries writes one way: the *reader* has dialled, and the *sender* answers.
//!
//! 1. After REGION SYNC, both ends send their writer and their vector.
//! 2. The sender sends each batch of its backlog that the reader lacks. Those of other regions too, so writes go around
//!    a broken link. The reader acknowledges with the changes of its vector.
//! 3. If the backlog lacks some, the sender says so, and waits. Either another link brings them, or the reader asks
//!    for a merge (`merge.rs`).

mod adoption;
mod merge;
mod message;
mod peers;
mod reader;
mod sender;

pub use message::{ACK_BYTES_MAX, FRAME_BYTES_MAX, Message};
pub use peers::{Local, Peer, PeerFigures, Peers};
pub use reader::{Ended, Reader, Received};
pub use sender::Sender;
