//! The beginning and the steps of a long read.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::sometimes;

use super::{LongRead, Reading};
use crate::clients::session::SessionHandle;
use crate::{Call, Engine, Flow, Job};

impl Call<'_> {
    /// Answers by a read that may take many steps. The handler must not have written a reply. In a transaction or a
    /// script all steps are taken at once.
    pub fn read_in_slices(&mut self, mut read: impl LongRead + 'static) {
        // A node runs its own part of a query to all shards as a nested command, but can wait for it.
        if self.is_nested() && self.session().asking.is_none() {
            while !read.step(&mut self.reply) {}
            return;
        }
        let mut reply = Vec::new();
        if read.step(&mut Reply::new(&mut reply, self.reply.version())) {
            return self.reply.raw(&reply);
        }
        sometimes!("long read: goes on in slices");
        self.session().reading = Some(Box::new(Reading { read: Box::new(read), reply }));
        self.then(Flow::Job(Job::LongRead));
    }
}

impl Engine {
    /// Takes a step of a client's long read. After the last, it adds the reply to `output` and returns true.
    pub fn step_long_read(&mut self, client: SessionHandle, output: &mut Vec<u8>) -> bool {
        self.step_reading(client, self.sessions[client].version, output)
    }

    pub(crate) fn step_reading(
        &mut self,
        client: SessionHandle,
        version: Version,
        output: &mut Vec<u8>,
    ) -> bool {
        let session = &mut self.sessions[client];
        let Some(mut reading) = session.reading.take().filter(|_| session.closing.is_none()) else {
            return true;
        };
        if !reading.read.step(&mut Reply::new(&mut reading.reply, version)) {
            let unsent = reading.reply.len();
            session.reading = Some(reading);
            return self.close_if_over_hard_limit(client, unsent);
        }
        if output.is_empty() {
            *output = reading.reply;
        } else {
            output.extend_from_slice(&reading.reply);
        }
        true
    }
}
