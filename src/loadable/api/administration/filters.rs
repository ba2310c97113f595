//! Command filters: a module sees each request before its command is looked up, and may change it.

use std::ffi::c_int;
use std::sync::Mutex;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_engine::Engine;

use crate::context::Context;
use crate::ffi::{ERR, OK, Status, functions, locked};
use crate::module::Module;
use crate::scope::{Scope, with_engine};
use crate::text::{Held, Text};

functions! {
    RegisterCommandFilter => register,
    UnregisterCommandFilter => unregister,
    CommandFilterArgsCount => word_count,
    CommandFilterArgGet => word,
    CommandFilterArgInsert => insert,
    CommandFilterArgReplace => replace,
    CommandFilterArgDelete => delete,
    CommandFilterGetClientId => client_id,
}

/// The ID for calls of modules and triggers. No client has it, and modules take 0 for an ID that is not set.
const INTERNAL_ID: u64 = u64::MAX - 1;

type Callback = extern "C" fn(&mut Filtered);

#[derive(Clone, Copy)]
struct Filter {
    /// The module has it in place of a pointer. Later filters have higher numbers, and none has 0.
    number: usize,
    module: &'static Module,
    callback: Callback,
    skips_own_calls: bool,
}

struct Filtered {
    words: Vec<Held>,
    client_id: u64,
}

static FILTERS: Mutex<Vec<Filter>> = Mutex::new(Vec::new());
static NEXT_NUMBER: AtomicUsize = AtomicUsize::new(1);

/// Without the lock it fails, since requests could pass the filter.
extern "C" fn register(context: &Context, callback: Callback, flags: c_int) -> usize {
    let number = NEXT_NUMBER.fetch_add(1, Relaxed);
    let registered = with_engine(|engine, _| {
        locked(&FILTERS).push(Filter {
            number,
            module: context.module?,
            callback,
            skips_own_calls: flags & 1 != 0,
        });
        refresh(engine);
        Some(number)
    });
    registered.flatten().unwrap_or(0)
}

extern "C" fn unregister(context: &Context, number: usize) -> Status {
    let removed = locked(&FILTERS)
        .extract_if(.., |it| it.number == number && Some(it.module) == context.module)
        .count();
    with_engine(|engine, _| refresh(engine));
    (removed > 0).into()
}

/// Must be called when a module has failed to start.
pub fn refresh(engine: &mut Engine) {
    let mut filters = locked(&FILTERS);
    filters.retain(|it| !it.module.has_failed());
    engine.hosting.set_filtering(!filters.is_empty());
}

pub fn count(module: &Module) -> usize {
    locked(&FILTERS).iter().filter(|it| it.module == module).count()
}

/// A request that has lost all its words becomes an unknown command.
pub fn run(engine: &mut Engine, client_id: u64, request: Request<'_>) -> Option<OwnedRequest> {
    let (mut filtered, mut last) =
        (Filtered { words: request.iter().map(Held::new).collect(), client_id }, 0);
    while let Some(filter) = next_after(last) {
        Scope::of(Some(filter.module), false).enter(engine, || (filter.callback)(&mut filtered));
        last = filter.number;
    }
    let words =
        || filtered.words.iter().map(|it| it.bytes()).chain(filtered.words.is_empty().then_some(&b""[..]));
    words().ne(request).then(|| words().collect())
}

/// A filter may add and remove filters while it runs.
fn next_after(number: usize) -> Option<Filter> {
    let caller = Scope::current().and_then(|it| it.module);
    locked(&FILTERS)
        .iter()
        .copied()
        .find(|it| it.number > number && !(it.skips_own_calls && caller == Some(it.module)))
}

extern "C" fn word_count(filtered: &Filtered) -> c_int {
    filtered.words.len() as c_int
}

extern "C" fn word(filtered: &Filtered, at: c_int) -> Option<&Text> {
    filtered.words.get(at as usize).map(|it| &**it)
}

extern "C" fn insert(filtered: &mut Filtered, at: c_int, word: Held) -> Status {
    if at as usize > filtered.words.len() {
        return give_back(word);
    }
    filtered.words.insert(at as usize, word);
    OK
}

extern "C" fn replace(filtered: &mut Filtered, at: c_int, word: Held) -> Status {
    let Some(place) = filtered.words.get_mut(at as usize) else { return give_back(word) };
    *place = word;
    OK
}

/// After an error, the string still belongs to the module.
fn give_back(word: Held) -> Status {
    std::mem::forget(word);
    ERR
}

extern "C" fn delete(filtered: &mut Filtered, at: c_int) -> Status {
    ((at as usize) < filtered.words.len()).then(|| drop(filtered.words.remove(at as usize))).into()
}

extern "C" fn client_id(filtered: &Filtered) -> u64 {
    if filtered.client_id == 0 { INTERNAL_ID } else { filtered.client_id }
}
