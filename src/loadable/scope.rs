//! How a function of the API reaches the engine. Code of a module runs in a *scope*, which lends it to that thread.
//!
//! The loan is taken out of the scope while it is used. So a callback from the middle of the engine, and a thread
//! without the lock, find none: their calls fail instead of making a second `&mut`.

use std::cell::Cell;
use std::ptr::NonNull;

use seawall_base::time::Now;
use seawall_engine::Engine;
use seawall_engine::host::Caller;
use seawall_engine::session::SessionHandle;
use seawall_runtime::Runtime;
use seawall_runtime::tokio::Tokio;

use crate::module::Module;

#[derive(Clone, Copy)]
pub struct Scope {
    /// It stands still, as it does in a script.
    pub now: Now,
    pub module: Option<&'static Module>,
    /// The client whose command is running.
    pub client: Option<SessionHandle>,
    /// See [`Caller::is_admitted`].
    pub is_admitted: bool,
}

thread_local! {
    static ENGINE: Cell<Option<NonNull<Engine>>> = const { Cell::new(None) };
    static SCOPE: Cell<Option<Scope>> = const { Cell::new(None) };
    /// The time of the command that has caused the callbacks which run now.
    static CAUSED_AT: Cell<Option<Now>> = const { Cell::new(None) };
    /// The command that this thread runs, or for which it has last taken the lock.
    pub static RUNNING: Cell<Option<&'static str>> = const { Cell::new(None) };
    /// Writes back what a module has changed in copies of strings.
    pub static WRITE_BACK: Cell<Option<fn()>> = const { Cell::new(None) };
    /// Takes the lock again, if the module has unlocked within a callback on the node's thread.
    pub static RELOCK: Cell<Option<fn()>> = const { Cell::new(None) };
}

pub fn now() -> Now {
    Now { mono: Tokio::now(), wall: Tokio::wall_clock() }
}

/// Lets the callbacks within `work` see this time, and not the present.
pub fn at<T>(now: Option<Now>, work: impl FnOnce() -> T) -> T {
    let outer = CAUSED_AT.replace(now);
    let result = work();
    CAUSED_AT.set(outer);
    result
}

impl Scope {
    /// For a callback. Within another scope it has the same time.
    pub fn of(module: Option<&'static Module>, is_admitted: bool) -> Scope {
        let now = SCOPE.get().map(|outer| outer.now).or(CAUSED_AT.get()).unwrap_or_else(now);
        Scope { now, module, client: None, is_admitted }
    }

    pub fn current() -> Option<Scope> {
        SCOPE.get()
    }

    /// Runs code of a module. Its contexts must be dropped within, since they close keys.
    #[inline]
    pub fn enter<T>(self, engine: &mut Engine, work: impl FnOnce() -> T) -> T {
        let outer = (ENGINE.replace(Some(engine.into())), SCOPE.replace(Some(self)));
        let result = work();
        RELOCK.get().into_iter().for_each(|lock| lock());
        write_back();
        ENGINE.set(outer.0);
        SCOPE.set(outer.1);
        result
    }

    /// Begins the scope of a thread that has taken the lock.
    ///
    /// # Safety
    /// Nothing else may use the engine until [`Scope::end`].
    pub unsafe fn begin(self, engine: NonNull<Engine>) {
        ENGINE.set(Some(engine));
        SCOPE.set(Some(self));
    }

    pub fn end() {
        ENGINE.set(None);
        SCOPE.set(None);
    }

    #[inline]
    pub fn caller(self, module: Option<&Module>, db: usize) -> Caller {
        Caller {
            client: self.client,
            db,
            is_trusted: Module::is_trusted(module.or(self.module)),
            is_admitted: self.is_admitted,
        }
    }
}

/// `None` if this thread may not use the engine now. `work` must enter a new scope before it runs code of a module.
#[inline]
pub fn with_engine<T>(work: impl FnOnce(&mut Engine, Scope) -> T) -> Option<T> {
    let (scope, mut engine) = (SCOPE.get()?, ENGINE.take()?);
    // SAFETY: the scope has it from a `&mut` that waits for its end, and no nested call finds it meanwhile.
    let result = work(unsafe { engine.as_mut() }, scope);
    ENGINE.set(Some(engine));
    Some(result)
}

/// Takes the engine out of the running scope, whose calls then fail until [`regain_engine`].
pub fn give_up_engine() -> Option<(NonNull<Engine>, Scope)> {
    let scope = SCOPE.get()?;
    Some((ENGINE.take()?, scope))
}

/// # Safety
/// It must be what [`give_up_engine`] has returned in this scope, and nothing else may use it any longer.
pub unsafe fn regain_engine(engine: NonNull<Engine>) {
    ENGINE.set(Some(engine));
}

/// Must be called before anything else can see the data.
#[inline]
pub fn write_back() {
    WRITE_BACK.get().into_iter().for_each(|write| write());
}
