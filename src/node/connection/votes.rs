//! At a sentinel: lets one save of its configuration cover many requests for votes.
//!
//! A vote must be on disk before its reply leaves. If many primaries fail at once, another sentinel asks for all votes in
//! one pipeline, and with a save for each, the elections would time out.

use seawall_engine::{Engine, Flow, Job, Laps, Requests};
use seawall_runtime::Runtime;

use super::running::output_burst_bytes;
use super::{Connection, Event, Progress};
use crate::scratch::Scratch;

impl<R: Runtime> Connection<R> {
    /// Goes on after the request with this index, whose job waits for a save, while the requests are those of another
    /// sentinel. Returns how many bytes of the input were used, and one job for all saves.
    #[cold]
    pub(super) fn run_votes(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        scratch: &mut Scratch,
        (mut index, job): (usize, Job),
        laps: &mut Laps,
    ) -> (usize, Progress) {
        // Each job has the length of the output at which its reply belongs.
        let mut saves = vec![(job, scratch.output.len())];
        let used_bytes = loop {
            if !may_follow(scratch, input, index) {
                break scratch.batch.end(index);
            }
            let Scratch { batch, prepared, output, .. } = &mut *scratch;
            // Without room for output, each request returns here.
            let requests =
                Requests { batch, input, prepared, range: index + 1..batch.len(), out_bytes_max: 0 };
            let Some((ran, rest)) = engine.run_pipeline(self.client, requests, output, laps) else {
                break batch.end(batch.len() - 1);
            };
            index = ran;
            let has_room = output.len() < output_burst_bytes();
            match rest.flow {
                Flow::Job(job) => saves.push((job, output.len())),
                Flow::Paused(_) => break batch.start(index),
                _ if rest.is_nothing() && has_room && may_follow(scratch, input, index) => {}
                _ => match self.take_rest(engine, scratch, index, rest) {
                    Some(Event::End) => return (scratch.batch.end(index), Progress::Stopped(Event::End)),
                    _ => break scratch.batch.end(index),
                },
            }
        };
        (used_bytes, Progress::Stopped(Event::Job(Job::several(saves, &mut scratch.output))))
    }
}

/// Whether the request after the one with this index may run before the save: it has the same command, or one that a
/// sentinel sends between its requests for votes.
fn may_follow(Scratch { batch, prepared, .. }: &Scratch, input: &[u8], index: usize) -> bool {
    let Some(next) = prepared.get(index + 1) else { return false };
    let name = batch.request(index + 1, input).name();
    next.command == prepared[index].command
        || [&b"sentinel"[..], b"ping", b"publish"].iter().any(|known| name.eq_ignore_ascii_case(known))
}
