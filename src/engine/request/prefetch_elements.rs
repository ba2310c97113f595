//! Has the processor fetch the elements that a pipeline looks up in one large set, hash or sorted set.

use seawall_base::protocol::request::{Batch, Request};
use seawall_data::keyspace::{Key, Value};

use super::prepared::Prepared;
use crate::Engine;

/// Fewer requests for one key are not worth another lookup of that key.
const RUN_MIN: usize = 4;

impl Engine {
    /// Prefetches the elements that runs of requests with the same key name. `prepared` belongs to the first
    /// requests of the batch.
    pub(crate) fn prefetch_elements(&self, db: usize, batch: &Batch, input: &[u8], prepared: &[Prepared]) {
        let mut first = 0;
        // Most batches have no runs, so only every few requests are compared.
        while let Some([one, .., other]) = prepared.get(first..first + RUN_MIN) {
            let is_alike = |it: &&Prepared| it.key == one.key;
            let count =
                if is_alike(&other) { prepared[first..].iter().take_while(is_alike).count() } else { 0 };
            if count >= RUN_MIN {
                let run = (first..first + count).map(|index| (batch.request(index, input), prepared[index]));
                self.prefetch_run(db, run);
            }
            first += count.max(RUN_MIN);
        }
    }

    fn prefetch_run<'r>(&self, db: usize, run: impl Iterator<Item = (Request<'r>, Prepared)> + Clone) {
        let Some((request, Prepared { command: Some(id), key: Some((hash, slot)) })) = run.clone().next()
        else {
            return;
        };
        let key = Key { bytes: request.arg(self.table.row(id).first_key), hash, slot };
        if let Some(Value::Object(object)) =
            self.keyspace.databases[db].get(&key).and_then(|entry| entry.plain_value())
        {
            let element =
                |(request, it): (_, Prepared)| self.table.row(it.command?).command.element_of(request);
            object.prefetch_elements(run.filter_map(element));
        }
    }
}
