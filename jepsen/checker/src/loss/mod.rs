//! The loss meter: which acknowledged writes are lost after failovers, crashes and partitions, why, and
//! whether the promises allow that.
//!
//! A [`Ledger`] records what clients wrote, which node answered, and the durability of each acknowledgement
//! ([`Durability`]: none, or the reply of WAIT or WAITAOF). It also records faults, promotions and restarts.
//! When the deployment has healed, all data is read and added to the ledger. [`measure`] then determines the
//! fate of each acknowledged write, and the cause of each loss:
//!
//! | fate | meaning |
//! |---|---|
//! | survived | the last reading shows it, or a later write of the same reign |
//! | recovered | it survived, but was missing in an earlier reading or on another node |
//! | lost | the last reading could not look like this if it had been kept |
//! | open | unknown, because it was overwritten |
//!
//! A *reign* is the time in which one node is the primary without a restart. The writes of a reign are one
//! sequence, and a failover keeps a first part of it. So if a lost write was answered before a kept one of
//! the same reign was sent, there is a *hole*, which breaks P4.
//!
//! **Which writes must survive** (P4, P6, P7, P10). A write for which WAIT returned `n` is on n+1 of the N
//! nodes. A promotion keeps it if the promoted node has the highest offset of the compared ones, and at least
//! one of these must have the write: `n + 1 > N - compared`. A node that lost data in a restart does not
//! count among the n+1. With WAITAOF that is so only if it lost what it had synced. Writes that a node
//! acknowledges while another one is being chosen, or later, are not covered: the node is *deposed* and does
//! not know it. A loss without such an event after it is always a violation.
//!
//! In a cluster, a loss is a violation unless an [`Allowance`] covers it.
//!
//! For elements that were added to sets, [`elements`] gives the figures of Jepsen's set test for each fault.
//!
//! The checks never report a correct server. If evidence is missing, they report nothing. They are pure, as
//! the whole crate.

mod elements;
mod evidence;
mod ledger;
mod report;
mod trial;

pub use elements::{Elements, Window, elements};
pub use ledger::{Allowance, Durability, FaultId, Kept, Ledger, Promotion, Write, WriteId};
pub use report::{Cause, Fate, Loss, Report, Row, Tally};
pub use trial::{Broken, Promise, Settings};

/// Determines the fate of every acknowledged write, and which promises are broken.
pub fn measure(ledger: &Ledger, settings: &Settings) -> Report {
    let evidence = evidence::weigh(ledger, &ledger.looks);
    let fates = trial::try_all(ledger, &evidence);
    let broken = trial::broken(ledger, settings, &evidence, &fates);
    report::compile(ledger, &fates, broken)
}
