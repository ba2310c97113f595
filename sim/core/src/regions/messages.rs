//! A message of Pub/Sub must not overtake the writes that its primary has made before it. That no subscriber gets one
//! twice is checked in [`crate::replies`].

use std::collections::BTreeMap;

use seawall_checker::regions::{Dot, Vector};
use seawall_engine::Call;

use super::shown::vector_of;
use super::state::State;
use super::writers::Checked;
use crate::events::{Rule, quoted};

const AFTER_WRITES: Rule = Rule::new(
    "region-message",
    "A subscriber gets a message only when its server has the writes that were made before it.",
)
.of("P16");

/// For each text, the last batch of the publishing server at each time that it was published.
pub(super) type Messages = BTreeMap<Vec<u8>, Vec<Option<Dot>>>;

impl State {
    pub fn on_publish(&mut self, node: usize, call: &Call<'_>) {
        let (server, vector) = (&mut self.servers[node], vector_of(call.engine).unwrap_or_default());
        let last = server.writer.map(|writer| Dot { time: vector.time_of(writer), writer });
        let times = self.messages.entry(call.arg(2).to_vec()).or_default();
        if server.batch.is_some_and(|batch| !self.model.batches.keys(batch).is_empty()) {
            server.messages.push((call.arg(2).to_vec(), times.len()));
        }
        times.push(last);
    }

    /// A batch has ended. The messages that have followed one of its writes come after it.
    pub fn order_messages(&mut self, node: usize, dot: Dot) {
        for (text, index) in std::mem::take(&mut self.servers[node].messages) {
            self.messages.entry(text).and_modify(|times| times[index] = Some(dot));
        }
    }

    pub fn check_message(&self, node: usize, text: &[u8], vector: &Vector) -> Checked {
        let times = self.messages.get(text).map_or(&[][..], Vec::as_slice);
        let lacking = Vec::from_iter(times.iter().flatten().filter(|dot| !vector.covers(**dot)));
        let Some(dot) = lacking.first().filter(|_| lacking.len() == times.len()) else { return Ok(()) };
        let text = format!("node {node} has delivered the message {} before the batch {dot}", quoted(text));
        Err(AFTER_WRITES.broken(text).servers([node]).into())
    }
}
