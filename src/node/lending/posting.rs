//! The task that passes on the engine's news for lent connections: messages, with one order for each I/O
//! thread, and ends.

use std::rc::Rc;

use bytes::Bytes;
use seawall_engine::Engine;
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;

use super::loans::Loans;
use super::serving::awaited_position;
use crate::shared::Shared;

/// A client with more in its outbox may be near its limits, so it is recalled.
const OUTBOX_BYTES_MAX: usize = 64 << 10;

pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>) {
    loop {
        shared.news_for_io_threads.notified().await;
        let position = awaited_position(&shared);
        // No client with a share may be left out.
        shared.deliver();
        post(&mut shared.engine.borrow_mut(), &mut shared.loans.borrow_mut(), position);
    }
}

fn post(engine: &mut Engine, loans: &mut Loans, position: Option<u64>) {
    loans.links.iter_mut().for_each(|link| _ = link.read_totals());
    for client in std::mem::take(&mut engine.io_threads.woken) {
        // It may have come back since.
        if engine.sessions.get(client).is_some_and(|session| session.share.is_some()) {
            address(engine, loans, client);
        }
    }
    let bulletin = Bytes::from(std::mem::take(&mut engine.io_threads.bulletin));
    loans.links.iter_mut().for_each(|link| link.post(&bulletin, position));
}

fn address(engine: &mut Engine, loans: &mut Loans, client: SessionHandle) {
    let session = &engine.sessions[client];
    let is_plain =
        session.closing.is_none() && session.outbox.len() <= OUTBOX_BYTES_MAX && !engine.holds_messages();
    match loans
        .thread_of(client)
        .map(|thread| &mut loans.links[thread])
        .filter(|link| is_plain && !link.is_behind())
    {
        Some(link) => engine.take_share(client).into_iter().for_each(|range| link.address(client, range)),
        None => {
            engine.close_share(client);
            loans.recall(client);
        }
    }
}
