//! A script or function that is to run, is running, or was suspended.

use seawall_base::protocol::reply::Version;
use seawall_base::protocol::request::OwnedRequest;
use seawall_base::time::{Monotonic, Now};

use super::{Sha, Shebang};
use crate::Failure;
use crate::clients::pending::Left;
use crate::clients::session::SessionHandle;
use crate::command::table::CommandId;
use crate::scripting::lua::{CodeId, Machine, Thrown};

/// What is running, as error messages name it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A script, by the SHA-1 of its text.
    Script(Sha),
    /// A function, by its name.
    Function(Box<[u8]>),
}

/// A compiled script or function.
#[derive(Clone, Debug)]
pub struct Runnable {
    pub(super) code: CodeId,
    pub(super) kind: Kind,
    pub(super) shebang: Option<Shebang>,
}

/// A script or function that has not ended.
#[derive(Debug)]
pub(crate) struct Running {
    pub(super) client: SessionHandle,
    pub(super) kind: Kind,
    pub(super) read_only: bool,
    /// Commands that need memory are refused (`maxmemory`).
    pub(super) is_memory_full: bool,
    /// The replica's data was stale when the script began. Only commands that allow that may run.
    pub(super) is_stale: bool,
    /// The script has called a command that writes, so it cannot be killed.
    pub(super) wrote: bool,
    /// The length of all replies that its commands have given.
    pub(super) reply_bytes: usize,
    /// One of its commands has failed for lack of memory or time.
    pub(super) has_exceeded_budget: bool,
    /// In a cluster: whether it may use keys of several hash slots.
    pub(super) may_cross_slots: bool,
    /// In a cluster: the hash slot of the keys that it has declared or used.
    pub(super) slot: Option<u16>,
    /// In a cluster: the keys that it has declared, if their slot is being moved. They were here when it began.
    pub(super) admitted: Vec<Vec<u8>>,
    /// The time at which the script began. It does not change for the script.
    pub(super) now: Now,
    /// The client's database before the script. SELECT in a script applies only to the script.
    pub(super) db: usize,
    pub(super) version: Version,
}

impl Running {
    /// A trigger is like a function that has written a key of this slot: it may finish, whatever the node's state is.
    #[inline]
    pub(super) fn of_trigger(client: SessionHandle, db: usize, slot: u16, now: Now) -> Running {
        Running {
            client,
            kind: Kind::Function(Box::default()),
            read_only: false,
            is_memory_full: false,
            is_stale: false,
            wrote: true,
            reply_bytes: 0,
            has_exceeded_budget: false,
            may_cross_slots: false,
            slot: Some(slot),
            admitted: Vec::new(),
            now,
            db,
            version: Version::Resp2,
        }
    }
}

/// A script that was suspended because it takes long.
#[derive(Debug)]
pub(super) struct Suspended {
    pub(super) running: Running,
    pub(super) machine: Machine,
    /// The command that runs the script, once it is known.
    pub(super) id: Option<CommandId>,
    pub(super) request: OwnedRequest,
    pub(super) kill: bool,
    /// The transaction that contains the script.
    pub(super) transaction: Option<Left>,
}

impl Suspended {
    /// Keeps the transaction that contains the script.
    pub(super) fn keep_transaction(&mut self, left: Left) {
        self.transaction = Some(left);
    }
}

/// A suspended script, as other clients see it.
#[derive(Clone, Copy, Debug)]
pub struct LongRun<'a> {
    /// The script or function.
    pub kind: &'a Kind,
    /// The request that runs it.
    pub request: &'a OwnedRequest,
    /// When it began.
    pub since: Monotonic,
}

pub(super) const NOT_ALLOWED: Failure = Failure::fixed("ERR This Redis command is not allowed from script");
const BUSY_SCRIPT: Failure =
    Failure::fixed("BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.");

const BUSY_FUNCTION: Failure = Failure::fixed(
    "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.",
);

impl Kind {
    /// The error message, with the place in the script.
    pub(super) fn explain(&self, thrown: &Thrown) -> Vec<u8> {
        let mut text = thrown.text.clone();
        if let Some((source, line)) = &thrown.place {
            text.extend_from_slice(b" script: ");
            match self {
                Kind::Script(sha) => text.extend_from_slice(sha.to_hex().as_bytes()),
                Kind::Function(name) => text.extend_from_slice(name),
            }
            text.extend_from_slice(b", on ");
            text.extend_from_slice(source);
            text.extend_from_slice(format!(":{line}.").as_bytes());
        }
        text
    }

    /// The error for other clients once the script has exceeded its time limit.
    pub fn busy(&self) -> Failure {
        match self {
            Kind::Script(_) => BUSY_SCRIPT,
            Kind::Function(_) => BUSY_FUNCTION,
        }
    }
}
