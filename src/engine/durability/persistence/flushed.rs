//! FLUSHALL and the RDB file. Flushed data must not come back after a restart, so the file is replaced before
//! the client gets its reply.

use super::Persistence;
use super::Purpose;
use crate::{Engine, Flow, Job};

impl Engine {
    /// Notes that all data has been flushed. The save under way would still contain it, so it is aborted. The
    /// RDB file is to be replaced.
    pub fn note_flushed(&mut self) {
        if self.config.save.0.is_empty() {
            return;
        }
        // A rewrite of the AOF starts again, without the data.
        self.aof.scheduled |= self.persistence.saving_for() == Some(Purpose::Base);
        self.abort_save();
        if self.persistence.replaying.is_some() {
            // This FLUSHALL comes from the primary, which does not wait for this node's files.
            self.persistence.schedule();
        } else {
            self.persistence.has_flushed = true;
        }
    }

    /// Whether [`Engine::hold_reply_of_flush`] may have work.
    #[inline]
    pub(crate) fn has_flushed(&self) -> bool {
        self.persistence.has_flushed
    }

    /// Called when a client's request has ended. Its reply begins at `start`. If the request, its transaction
    /// or its script has flushed all data, the reply is held back until the RDB file has been replaced.
    #[inline]
    pub(crate) fn hold_reply_of_flush(&mut self, flow: Flow, out: &mut Vec<u8>, start: usize) -> Flow {
        if self.persistence.has_flushed && !self.is_script_suspended() {
            return self.persistence.after_flush(flow, out, start);
        }
        flow
    }
}

impl Persistence {
    #[cold]
    fn after_flush(&mut self, flow: Flow, out: &mut Vec<u8>, start: usize) -> Flow {
        self.has_flushed = false;
        let reply = out.split_off(start);
        match flow {
            Flow::Job(job) => Flow::Job(Job::Several(vec![(Job::SaveFlushed, reply), (job, Vec::new())])),
            Flow::SilentJob(job) => {
                Flow::SilentJob(Job::Several(vec![(Job::SaveFlushed, reply), (job, Vec::new())]))
            }
            _ => Flow::Job(Job::Several(vec![(Job::SaveFlushed, reply)])),
        }
    }
}
