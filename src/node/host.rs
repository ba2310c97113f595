//! The task that does the background work of loaded modules.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;

use seawall_base::time::Monotonic;
use seawall_engine::activity::Activity;
use seawall_engine::host::{self, Host};
use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Job};
use seawall_runtime::Runtime;

use crate::clock::now;
use crate::effects::flush_effects;
use crate::jobs;
use crate::shared::Shared;

impl<R: Runtime> AsRef<RefCell<Engine>> for Shared<R> {
    fn as_ref(&self) -> &RefCell<Engine> {
        &self.engine
    }
}

pub(super) fn start<R: Runtime>(shared: &Rc<Shared<R>>) {
    let Some(host) = shared.engine.borrow().hosting.host() else { return };
    host.attach(shared.clone());
    R::spawn(run(shared.clone(), host));
}

async fn run<R: Runtime>(shared: Rc<Shared<R>>, host: Rc<dyn Host>) {
    let (mut due, mut generation) = (R::now(), 0);
    let mut timer = std::pin::pin!(R::sleep_until(due));
    loop {
        shared.wait_while_frozen().await;
        let next = step(&shared, &mut generation);
        if std::mem::replace(&mut due, next) != next || next <= R::now() {
            timer.set(R::sleep_until(due));
        }
        tokio::select! {
            biased;
            () = poll_fn(|cx| host.poll_work(cx)) => {}
            () = &mut timer => due = Monotonic::default(),
            () = shared.wait_for(Activity::ModuleWork), if !shared.may_run(Activity::ModuleWork) => {}
        }
    }
}

fn step<R: Runtime>(shared: &Rc<Shared<R>>, generation: &mut u64) -> Monotonic {
    let next = host::step(&mut shared.engine.borrow_mut(), now::<R>());
    for (client, job) in shared.engine.borrow_mut().hosting.take_jobs() {
        R::spawn(carry_out(shared.clone(), client, job));
    }
    if std::mem::replace(generation, shared.engine.borrow().following.generation) != *generation {
        shared.wake_following();
    }
    flush_effects(shared);
    shared.deliver();
    next
}

async fn carry_out<R: Runtime>(shared: Rc<Shared<R>>, client: SessionHandle, job: Job) {
    shared.open_mailbox(client);
    jobs::run(&shared, job, client, &mut Vec::new()).await;
    shared.engine.borrow_mut().disconnect(client);
}
