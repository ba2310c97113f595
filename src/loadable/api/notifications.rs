//! Keyspace events, and the jobs that their callbacks leave for the end of the atomic batch.

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::ffi::{CStr, c_int};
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

/// The names of events that are kept for good. Only a module that builds names from data makes more.
const NAMES_MAX: usize = 16_384;
/// The keys of events that are kept at a time. A script can cause any number of events in one batch.
const KEPT_KEYS_MAX: usize = 1024;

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
/// The keys of the last events of this batch. Modules keep one for a later event, as that of `rename_from` for `rename_to`.
static KEYS_OF_BATCH: Mutex<VecDeque<Held>> = Mutex::new(VecDeque::new());
static NAMES: Mutex<BTreeMap<String, &CStr>> = Mutex::new(BTreeMap::new());

fn classes_in(bits: c_int) -> impl Iterator<Item = (c_int, Option<Class>)> {
    (0..).map(|at| FIRST_BIT << at).zip(CLASSES).filter(move |(bit, _)| bits & bit != 0)
}

fn subscriptions() -> impl Iterator<Item = &'static Subscription> {
    (0..).map_while(|at| locked(&SUBSCRIPTIONS).get(at).copied()).filter(|it| !it.module.has_failed())
}

pub fn deliver(engine: &mut Engine, (db, key): (usize, &[u8]), class: Option<Class>, name: &str) {
    let Some((bit, _)) = classes_in(!0).find(|(_, it)| *it == class) else { return };
    let (name, key) = (lasting_name(name), Held::new(key));
    for it in subscriptions().filter(|it| it.classes.load(Relaxed) & bit != 0) {
        let was_running = it.is_running.swap(true, Relaxed);
        if !was_running || it.module.has(HEARS_OWN_EVENTS) {
            let scope = Scope::of(Some(it.module), class != Some(Class::KeyMiss));
            Context::run(engine, scope, db, |context| {
                (it.function)(context, bit, name.as_ref().into(), &key)
            });
        }
        it.is_running.store(was_running, Relaxed);
    }
    // A load is no batch, and has too many keys.
    if class.is_some() {
        keep_for_batch(key);
        host::at_end_of_batch(engine);
    }
}

fn keep_for_batch(key: Held) {
    let mut keys = locked(&KEYS_OF_BATCH);
    if keys.len() == KEPT_KEYS_MAX {
        keys.pop_front();
    }
    keys.push_back(key);
}

/// In Redis the names of events are constants, and modules keep them and compare their addresses.
fn lasting_name(name: &str) -> Cow<'static, CStr> {
    let mut names = locked(&NAMES);
    if let Some(known) = names.get(name) {
        return Cow::Borrowed(known);
    }
    if names.len() >= NAMES_MAX {
        return Cow::Owned(c_string(name));
    }
    let new = &*Box::leak(c_string(name).into_boxed_c_str());
    names.insert(name.to_owned(), new);
    Cow::Borrowed(new)
}

/// Runs the jobs that callbacks have left, and then frees the keys of the batch's events.
pub fn end_batch(engine: &mut Engine) {
    for (module, db, job) in std::iter::from_fn(|| locked(&JOBS).pop_front()) {
        Context::run(engine, Scope::of(module, false), db, job);
    }
    drop(std::mem::take(&mut *locked(&KEYS_OF_BATCH)));
}

extern "C" fn subscribe(context: &Context, classes: c_int, function: Function) -> Status {
    let listens =
        with_engine(|engine, _| classes_in(classes).for_each(|(_, class)| engine.hosting.listen(class)));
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
