//! What a session has prepared for its next EXEC: the queued requests and the watched keys. And what is left
//! of a transaction while EXEC runs it.

use seawall_base::protocol::request::OwnedRequest;
use seawall_ha::replication::Blocks;

use crate::command::command_flags::Intent;
use crate::command::failure::Failure;
use crate::command::flow::Job;
use crate::request::prepared::{CommandId, Prepared};

/// The requests that a client has queued since MULTI.
#[derive(Debug, Default)]
pub struct Transaction {
    pub(crate) queue: Vec<Queued>,
    /// What the queued commands may do according to their own flags. The flags of scripts are not considered.
    intent: Intent,
    /// A request was refused, so EXEC will not run the others.
    pub(crate) refused: bool,
    /// The database of its last SELECT. Permissions depend on it.
    pub(crate) selected: Option<usize>,
    /// ASKING came before MULTI.
    pub(crate) is_asking: bool,
    /// The memory of the requests in bytes. `argument_bytes` is the part that their arguments take.
    bytes: usize,
    argument_bytes: usize,
}

/// A queued request.
#[derive(Debug)]
pub struct Queued {
    /// The request itself.
    pub request: OwnedRequest,
    /// The result of [`Engine::prepare`](crate::Engine::prepare) when it was queued.
    pub prepared: Prepared,
    /// A copy of its large argument, for the effects.
    pub(crate) copy: Option<Blocks>,
}

impl Transaction {
    /// The number of queued requests.
    pub fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether no request is queued.
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The memory of the transaction in bytes.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Transaction>() + self.queue.capacity() * size_of::<Queued>() + self.bytes
    }

    /// The size of the requests' arguments in bytes. They count as input that has not run yet.
    pub fn argument_bytes(&self) -> usize {
        self.argument_bytes
    }

    pub(crate) fn push(
        &mut self,
        request: OwnedRequest,
        prepared: Prepared,
        flags: u32,
        copy: Option<Blocks>,
    ) {
        self.bytes += request.heap_bytes() + copy.as_ref().map_or(0, Blocks::memory_bytes);
        self.argument_bytes += request.words().map(<[u8]>::len).sum::<usize>();
        self.intent = self.intent.and(Intent::of(flags));
        self.queue.push(Queued { request, prepared, copy });
    }

    pub(crate) fn intent(&self) -> Intent {
        self.intent
    }
}

/// The part of a running transaction that is still to be done.
#[derive(Debug)]
pub(crate) struct Performance {
    pub(crate) queue: std::vec::IntoIter<Queued>,
    /// Work for the node, each with the position in the reply at which its own reply belongs.
    pub(crate) jobs: Vec<(Job, usize)>,
    /// Whether a command has run that does more than read.
    pub(crate) has_acted: bool,
    /// The error of a command that has exceeded the budget. A later write could remove what it was to read or copy.
    pub(crate) excess: Option<Failure>,
}

impl Performance {
    /// Combines the work for the node, if there is any. Each job gets the part of the reply that follows its
    /// own.
    pub(crate) fn job(self, out: &mut Vec<u8>, start: usize) -> Option<Job> {
        let jobs: Vec<_> = self.jobs.into_iter().map(|(job, at)| (job, start + at)).collect();
        (!jobs.is_empty()).then(|| Job::several(jobs, out))
    }
}

/// A transaction that was suspended with its script.
#[derive(Debug)]
pub(crate) struct Left {
    pub(crate) performance: Performance,
    /// The replies so far.
    pub(crate) replies: Vec<u8>,
    /// The EXEC request. `id` is its command, once it is known.
    pub(crate) request: OwnedRequest,
    pub(crate) id: Option<CommandId>,
}

impl Left {
    /// Takes the replies so far.
    pub(crate) fn take_replies(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.replies)
    }
}

/// The keys that a client watches.
#[derive(Debug, Default)]
pub struct Watch {
    /// One of the keys has changed. After that the client watches no keys any more.
    pub changed: bool,
    /// The keys with their databases, without duplicates.
    pub(crate) keys: Vec<(usize, Box<[u8]>)>,
    /// The total length of the keys.
    pub(crate) key_bytes: usize,
}

impl Watch {
    /// The number of watched keys.
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    /// Whether no key is watched.
    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    /// The memory of the watched keys in bytes.
    pub fn memory_bytes(&self) -> usize {
        self.keys.capacity() * size_of::<(usize, Box<[u8]>)>() + self.key_bytes
    }
}
