//! The task that takes the I/O threads' reports and runs their bursts.

use std::rc::Rc;
use std::time::Duration;

use seawall_engine::Engine;
use seawall_engine::burst::Burst;
use seawall_runtime::Runtime;
use tokio::sync::mpsc::UnboundedReceiver;

use super::loans::Loans;
use crate::clock::laps;
use crate::gate::{self, Gate};
use crate::io_thread::{Order, Report};
use crate::shared::Shared;

/// After this time, replies leave. Bursts within it share one write to the AOF.
const TURN: Duration = Duration::from_micros(100);
/// How long a shutdown waits for I/O threads to send what they hold.
const DRAIN_MAX: Duration = Duration::from_secs(1);
const DRAIN_POLL: Duration = Duration::from_millis(1);

/// Bursts that have run, each with its I/O thread.
type Answered = Vec<(usize, Box<Burst>)>;

pub(super) async fn run<R: Runtime>(shared: Rc<Shared<R>>, mut reports: UnboundedReceiver<(usize, Report)>) {
    let mut answered = Answered::new();
    while let Some(first) = reports.recv().await {
        R::be_preempted().await;
        while shared.frozen_until.get() > R::now() {
            R::sleep_until(shared.frozen_until.get()).await;
        }
        // All that waits now, since each connection of this thread has had a turn too.
        let waiting = (0..reports.len()).flat_map(|_| reports.try_recv());
        let mut round = [first].into_iter().chain(waiting).peekable();
        while round.peek().is_some() {
            handle_reports(&shared, &mut round, &mut answered);
            send_back(&shared, &mut answered);
        }
        if !reports.is_empty() {
            R::yield_now().await;
        }
    }
}

fn handle_reports<R: Runtime>(
    shared: &Shared<R>,
    mut reports: impl Iterator<Item = (usize, Report)>,
    answered: &mut Answered,
) {
    let engine = &mut *shared.engine.borrow_mut();
    let loans = &mut *shared.loans.borrow_mut();
    let end = R::stopwatch() + TURN;
    while R::stopwatch() < end
        && let Some((thread, report)) = reports.next()
    {
        match report {
            Report::Requests(burst) => answered.push((thread, run_burst::<R>(engine, loans, burst))),
            Report::Stuck(client) => _ = loans.recall(client),
            Report::Returned(client, leftovers) => {
                _ = loans.recall(client).map(|recall| recall.leftovers = Some(leftovers));
                shared.wake(client);
            }
        }
    }
}

fn run_burst<R: Runtime>(engine: &mut Engine, loans: &mut Loans, mut burst: Box<Burst>) -> Box<Burst> {
    engine.prefetch_burst(&burst);
    let mut laps = laps::<R>();
    for part in burst.parts() {
        let client = burst.client(part);
        let is_killed = engine.sessions.get(client).is_some_and(|session| session.closing.is_some());
        let may_run = if is_killed {
            engine.io_threads.faults.serves_killed
        } else {
            loans.thread_of(client).is_some() && !engine.holds_messages()
        };
        if !may_run {
            loans.recall(client);
        } else if let Some(interruption) = engine.run_part(&mut burst, part, &mut laps) {
            loans.interrupt(client, interruption);
        }
    }
    burst
}

fn send_back<R: Runtime>(shared: &Rc<Shared<R>>, answered: &mut Answered) {
    let Some((_, last)) = answered.last() else { return };
    shared.scratch.borrow_mut().takes_turns(last.client(0));
    shared.deliver();
    let position = awaited_position(shared);
    let spares_readers = gate::spares_readers(&shared.engine.borrow());
    let mut loans = shared.loans.borrow_mut();
    answered.drain(..).for_each(|(thread, burst)| loans.links[thread].send(Order::Answer(burst), position));
    for thread in 0..loans.links.len() {
        if std::mem::take(&mut loans.links[thread].is_urgent) || spares_readers {
            loans.divert(thread);
        }
    }
}

/// Flushes the effects. Returns the position for which output must wait, if it must.
pub(super) fn awaited_position<R: Runtime>(shared: &Rc<Shared<R>>) -> Option<u64> {
    let position =
        Gate::for_all_clients(shared).awaited().inspect(|position| gate::ask_for(shared, *position));
    position.filter(|_| !shared.engine.borrow().io_threads.faults.skips_gate)
}

/// Recalls all connections for a shutdown, and waits until their I/O threads have sent what they held.
pub(crate) async fn drain<R: Runtime>(shared: &Shared<R>) {
    shared.loans.borrow_mut().recall_if(|_| true);
    let deadline = R::now() + DRAIN_MAX;
    while shared.loans.borrow().clients().next().is_some() && R::now() < deadline {
        R::sleep(DRAIN_POLL).await;
    }
}
