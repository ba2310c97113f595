//! Timers, and other callbacks that the node's thread runs later. Any thread may add one.

use std::collections::BTreeMap;
use std::sync::Mutex;

use seawall_base::time::{Monotonic, Now};
use seawall_engine::{Engine, host};
use seawall_runtime::Runtime;
use seawall_runtime::tokio::Tokio;

use crate::context::Context;
use crate::ffi::{Data, Errno, Out, Status, functions, locked};
use crate::module::Module;
use crate::scope::{Scope, with_engine};
use crate::wake::{is_child, wake};

functions! {
    CreateTimer => create,
    StopTimer => stop,
    GetTimerInfo => describe,
    EventLoopAddOneShot => add_one_shot,
}

const NANOS_PER_MS: u64 = 1_000_000;

type Callback = Box<dyn FnOnce(&Context) + Send>;

struct Timer {
    module: Option<&'static Module>,
    db: usize,
    data: Data,
    callback: Callback,
}

/// The ID of a timer is its time in nanoseconds.
static TIMERS: Mutex<BTreeMap<u64, Timer>> = Mutex::new(BTreeMap::new());

/// Fires those that are due, and returns the time of the next if timers may fire.
pub fn step(engine: &mut Engine, now: Now) -> Option<Monotonic> {
    fire_due(engine, now, |engine| host::may_work(engine, now.mono))
}

/// [`step`] with another condition.
pub fn fire_due(engine: &mut Engine, now: Now, may_fire: impl Fn(&Engine) -> bool) -> Option<Monotonic> {
    while may_fire(engine) {
        let (id, module, db, callback) = match locked(&TIMERS).iter_mut().next()? {
            (id, _) if *id > now.mono.0 => return Some(Monotonic(*id)),
            (id, timer) => {
                (*id, timer.module, timer.db, std::mem::replace(&mut timer.callback, Box::new(|_| ())))
            }
        };
        if !module.is_some_and(Module::has_failed) {
            host::in_own_batch(engine, now, |engine| {
                engine.hosting.on_timer_fire(Monotonic(id));
                host::at_end_of_batch(engine);
                Context::run(engine, Scope::of(module, true), db, callback)
            });
        }
        // Its own callback can still find and stop it.
        locked(&TIMERS).remove(&id);
    }
    None
}

fn add(delay_ms: u64, timer: Timer) -> u64 {
    let mut id = Tokio::now().0 + delay_ms.saturating_mul(NANOS_PER_MS).min(u64::MAX / 2);
    if !is_child() {
        let mut timers = locked(&TIMERS);
        id = (id..).find(|id| !timers.contains_key(id)).unwrap_or(id);
        timers.insert(id, timer);
        drop(timers);
        with_engine(|engine, _| {
            engine.hosting.on_timer_start(Monotonic(id));
            host::at_end_of_batch(engine);
        });
        wake();
    }
    id
}

pub fn soon(callback: impl FnOnce() + Send + 'static) {
    let module = Scope::current().and_then(|scope| scope.module);
    add(0, Timer { module, db: 0, data: Data::default(), callback: Box::new(|_| callback()) });
}

extern "C" fn create(
    context: &Context,
    delay_ms: i64,
    function: extern "C" fn(&Context, Data),
    data: Data,
) -> u64 {
    let callback = Box::new(move |context: &Context| function(context, data));
    add(delay_ms.max(0) as u64, Timer { module: context.module, db: context.db.get(), data, callback })
}

fn data_of(context: &Context, id: u64) -> Option<Data> {
    let timers = (!is_child()).then(|| locked(&TIMERS))?;
    timers
        .get(&id)
        .filter(|it| it.module.zip(context.module).is_none_or(|(own, asking)| own == asking))
        .map(|it| it.data)
}

extern "C" fn stop(context: &Context, id: u64, data: Out<Data>) -> Status {
    let stopped = data_of(context, id).filter(|_| locked(&TIMERS).remove(&id).is_some());
    if stopped.is_some() {
        with_engine(|engine, _| engine.hosting.on_timer_stop(Monotonic(id)));
    }
    data.set_some(stopped)
}

extern "C" fn describe(context: &Context, id: u64, remaining_ms: Out<u64>, data: Out<Data>) -> Status {
    data.set_some(
        data_of(context, id).inspect(|_| remaining_ms.set(id.saturating_sub(Tokio::now().0) / NANOS_PER_MS)),
    )
}

extern "C" fn add_one_shot(function: Option<extern "C" fn(Data)>, data: Data) -> Status {
    function.map(|function| soon(move || function(data))).ok_or(Errno::EINVAL).into()
}
