//! Sends published messages to the other members. Each has a queue and a connection, so a slow one delays no other.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use seawall_engine::routes::{MessageBatch, QUEUED_MESSAGE_BYTES_MAX};
use seawall_ha::group::Address;
use seawall_runtime::Runtime;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tracing::debug;

use super::connecting::{accepted, connect};
use crate::gate::wait_for_group;
use crate::peer::Connection;
use crate::shared::Shared;

/// Runs until the node ends.
pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    let mut queues = BTreeMap::new();
    loop {
        let batch = shared.engine.borrow_mut().take_messages();
        match batch {
            Some(batch) if is_committed(&shared, &batch).await => distribute(&shared, &batch, &mut queues),
            Some(batch) => shared.engine.borrow_mut().drop_messages(&batch),
            None => shared.published.notified().await,
        }
    }
}

async fn is_committed<R: Runtime>(shared: &Rc<Shared<R>>, batch: &MessageBatch) -> bool {
    let epoch = shared.engine.borrow().group.as_ref().and_then(|state| state.serving_epoch());
    batch.epoch.is_none() || batch.epoch == epoch && wait_for_group(shared).await
}

/// The task of a member that has left ends with its queue.
fn distribute<R: Runtime>(
    shared: &Rc<Shared<R>>,
    batch: &MessageBatch,
    queues: &mut BTreeMap<Address, Queue>,
) {
    let (receivers, mut earlier) = (shared.engine.borrow().receivers_of(batch), std::mem::take(queues));
    for address in receivers {
        let queue = earlier.remove(&address).unwrap_or_else(|| Queue::start(shared, &address));
        if !queue.push(batch) {
            shared.engine.borrow_mut().messages.dropped += batch.count;
        }
        queues.insert(address, queue);
    }
}

struct Queue {
    batches: UnboundedSender<MessageBatch>,
    bytes: Rc<Cell<usize>>,
}

impl Queue {
    fn start<R: Runtime>(shared: &Rc<Shared<R>>, address: &Address) -> Queue {
        let ((batches, queued), bytes) = (unbounded_channel(), Rc::new(Cell::new(0)));
        R::spawn(
            Link { shared: shared.clone(), address: address.clone(), connection: None }
                .run(queued, bytes.clone()),
        );
        Queue { batches, bytes }
    }

    /// False if it is full.
    fn push(&self, batch: &MessageBatch) -> bool {
        let is_taken =
            self.bytes.get() < QUEUED_MESSAGE_BYTES_MAX && self.batches.send(batch.clone()).is_ok();
        self.bytes.update(|bytes| bytes + if is_taken { batch.requests.len() } else { 0 });
        is_taken
    }
}

struct Link<R: Runtime> {
    shared: Rc<Shared<R>>,
    address: Address,
    connection: Option<Connection<R>>,
}

impl<R: Runtime> Link<R> {
    /// What has failed is not sent again, since it may have arrived.
    async fn run(mut self, mut queued: UnboundedReceiver<MessageBatch>, bytes: Rc<Cell<usize>>) {
        let mut batches = Vec::new();
        while queued.recv_many(&mut batches, usize::MAX).await > 0 {
            let count = batches.iter().map(|batch| batch.count).sum();
            if let Err(why) = self.send(&batches, count).await {
                debug!("Published messages may not have reached {}: {why}", self.address);
                self.shared.engine.borrow_mut().messages.dropped += count;
                let wait = self.shared.engine.borrow().shard_timeout() / 8;
                R::sleep(wait).await;
            }
            batches.drain(..).for_each(|batch| bytes.update(|bytes| bytes - batch.requests.len()));
        }
    }

    async fn send(&mut self, batches: &[MessageBatch], count: u64) -> io::Result<()> {
        let mut connection = match self.connection.take().filter(Connection::is_idle) {
            Some(connection) => connection,
            None => connect(&self.shared, &self.address).await?,
        };
        for batch in batches {
            connection.send(&batch.requests).await?;
        }
        for _ in 0..count {
            accepted(connection.line().await?)?;
        }
        self.connection = Some(connection);
        Ok(())
    }
}
