//! Keyspace events, and the jobs that their callbacks leave for the end of the atomic batch.

use std::collections::VecDeque;
use std::ffi::c_int;
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI32};

use seawall_engine::host::{self, Situation};
use seawall_engine::{Class, Engine};

use crate::context::Context;
use crate::ffi::{CText, Data, Status, c_string, functions, locked};
use crate::module::{HEARS_OWN_EVENTS, Module};
use crate::scope::{Scope, with_engine, write_back};
use crate::text::{Held, Text};
use crate::wake::wake;

functions! {
    SubscribeToKeyspaceEvents => subscribe,
    UnsubscribeFromKeyspaceEvents => unsubscribe,
    NotifyKeyspaceEvent => notify,
    GetNotifyKeyspaceEvents => configured,
    GetKeyspaceNotificationFlagsAll => all_classes,
    AddPostNotificationJob => add_job,
}

/// In the order of their bits. `None` stands for loaded keys.
const CLASSES: [Option<Class>; 15] = {
    use Class::*;
    [
        Some(Generic),
        Some(String),
        Some(List),
        Some(Set),
        Some(Hash),
        Some(SortedSet),
        Some(Expired),
        Some(Evicted),
        Some(Stream),
        Some(KeyMiss),
        None,
        Some(Module),
        Some(New),
        Some(Overwritten),
        Some(TypeChanged),
    ]
};
/// The bits before it choose the kinds of channels.
const FIRST_BIT: c_int = 1 << 2;

type Function = extern "C" fn(&Context, c_int, CText, &Text) -> c_int;

struct Subscription {
    module: &'static Module,
    classes: AtomicI32,
    function: Function,
    is_running: AtomicBool,
}

type Job = (Option<&'static Module>, usize, Box<dyn FnOnce(&Context) + Send>);

static SUBSCRIPTIONS: Mutex<Vec<&Subscription>> = Mutex::new(Vec::new());
static JOBS: Mutex<VecDeque<Job>> = Mutex::new(VecDeque::new());

fn classes_in(bits: c_int) -> impl Iterator<Item = (c_int, Option<Class>)> {
    (0..).map(|at| FIRST_BIT << at).zip(CLASSES).filter(move |(bit, _)| bits & bit != 0)
}

fn subscriptions() -> impl Iterator<Item = &'static Subscription> {
    (0..).map_while(|at| locked(&SUBSCRIPTIONS).get(at).copied()).filter(|it| !it.module.has_failed())
}

pub fn deliver(engine: &mut Engine, (db, key): (usize, &[u8]), class: Option<Class>, name: &str) {
    let Some((bit, _)) = classes_in(!0).find(|(_, it)| *it == class) else { return };
    let (name, key) = (c_string(name), Held::new(key));
    for it in subscriptions().filter(|it| it.classes.load(Relaxed) & bit != 0) {
        let was_running = it.is_running.swap(true, Relaxed);
        if !was_running || it.module.has(HEARS_OWN_EVENTS) {
            let scope = Scope::of(Some(it.module), class != Some(Class::KeyMiss));
            Context::run(engine, scope, db, |context| {
                (it.function)(context, bit, name.as_c_str().into(), &key)
            });
        }
        it.is_running.store(was_running, Relaxed);
    }
}

pub fn run_jobs(engine: &mut Engine) {
    for (module, db, job) in std::iter::from_fn(|| locked(&JOBS).pop_front()) {
        Context::run(engine, Scope::of(module, false), db, job);
    }
}

extern "C" fn subscribe(context: &Context, classes: c_int, function: Function) -> Status {
    let listens =
        with_engine(|engine, _| classes_in(classes).for_each(|(_, class)| host::listen(engine, class)));
    let new = |module| Subscription { module, classes: classes.into(), function, is_running: false.into() };
    listens
        .and(context.module)
        .map(|module| locked(&SUBSCRIPTIONS).push(Box::leak(Box::new(new(module)))))
        .into()
}

extern "C" fn unsubscribe(context: &Context, classes: c_int, function: Function) -> Status {
    let own = subscriptions()
        .filter(|it| Some(it.module) == context.module && std::ptr::fn_addr_eq(it.function, function));
    (own.filter(|it| it.classes.compare_exchange(classes, 0, Relaxed, Relaxed).is_ok()).count() > 0).into()
}

extern "C" fn notify(context: &Context, classes: c_int, name: CText, key: &Text) -> Status {
    let class = classes_in(classes).find_map(|(_, class)| class).unwrap_or(Class::Module);
    write_back();
    context
        .with_engine(|engine, caller, _| {
            host::notify_of_key(engine, (caller.db, key.bytes()), class, &name.string())
        })
        .into()
}

extern "C" fn configured() -> c_int {
    let Some(events) = with_engine(|engine, _| engine.config.notify_keyspace_events) else { return 0 };
    let classes = classes_in(!0).filter(|(_, class)| class.is_some_and(|class| events.has(class as u8)));
    classes
        .fold(c_int::from(events.by_key()) | c_int::from(events.by_event()) << 1, |all, (bit, _)| all | bit)
}

extern "C" fn all_classes() -> c_int {
    (FIRST_BIT << CLASSES.len()) - 1
}

/// Replicas and loads get the effects of a job instead.
extern "C" fn add_job(
    context: &Context,
    function: extern "C" fn(&Context, Data),
    data: Data,
    free: Option<extern "C" fn(Data)>,
) -> Status {
    let job = move |context: &Context| {
        function(context, data);
        free.into_iter().for_each(|free| free(data));
    };
    let add = |engine: &mut Engine, scope: Scope| {
        (engine.persistence.loading().is_none() && !Situation::of(engine, scope.now.mono).is_read_only).then(
            || {
                locked(&JOBS).push_back((context.module, context.db.get(), Box::new(job)));
                host::at_end_of_batch(engine);
                wake();
            },
        )
    };
    with_engine(add).flatten().into()
}
