//! Puts `io-threads` into force, at the start and after CONFIG SET.

use std::io;
use std::rc::Rc;

use seawall_engine::Engine;
use seawall_runtime::Runtime;
use tokio::sync::mpsc::unbounded_channel;
use tracing::info;

use super::periodic::Balancer;
use super::{posting, serving};
use crate::shared::Shared;

/// Connections begin to leave the threads beyond the limit. Fails if a thread that is needed at once cannot be
/// started.
pub(crate) fn fit_threads<R: Runtime>(shared: &Rc<Shared<R>>) -> io::Result<()> {
    let (engine, cores) = (&mut *shared.engine.borrow_mut(), R::cores());
    engine.io_threads.max = engine.config.extra_threads_max(cores);
    if engine.sentinel.is_none() || engine.config.io_threads > 1 {
        info!("Threads that may serve clients: {}. Usable cores: {cores}.", engine.io_threads.max + 1);
    }
    let mut balancer = shared.balancer.borrow_mut();
    if balancer.is_none() && engine.io_threads.max > 0 {
        *balancer = Some(start_tasks(shared, engine));
    }
    balancer.as_mut().map_or(Ok(()), |it| it.fit::<R>(cores, engine, &mut shared.loans.borrow_mut()))
}

fn start_tasks<R: Runtime>(shared: &Rc<Shared<R>>, engine: &Engine) -> Balancer {
    let (reports, received) = unbounded_channel();
    R::spawn(serving::run(shared.clone(), received));
    R::spawn(posting::run(shared.clone()));
    Balancer::new(reports, engine, R::now())
}
