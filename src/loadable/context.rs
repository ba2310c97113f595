//! The context that a module gets with each callback, and passes to most functions.

use std::cell::{Cell, OnceCell, RefCell};
use std::ffi::c_int;
use std::ops::Deref;
use std::sync::Arc;

use seawall_base::protocol::reply::Version;
use seawall_base::time::Now;
use seawall_engine::Engine;
use seawall_engine::host::Caller;
use seawall_engine::session::User;

use crate::blocked::Blocked;
use crate::ffi::{CText, Data, Out, Status, get_api, locked};
use crate::module::Module;
use crate::output::Output;
use crate::scope::{Scope, with_engine};
use crate::text::Held;

pub type CommandFunction = extern "C" fn(&Context, *const Held, c_int) -> Status;

/// What a context was made for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Command,
    /// The command is asked for the positions of its keys.
    Keys,
    /// The command is asked for the positions of its channels.
    Channels,
    /// The callbacks of a blocked client.
    Reply,
    Timeout,
    /// The module has made it, and frees it.
    Thread,
    Other,
}

#[repr(C)]
pub struct Context<'a> {
    /// Modules expect it in the first word.
    get_api: extern "C" fn(CText<'_>, Out<Data>) -> Status,
    pub module: Option<&'static Module>,
    pub purpose: Purpose,
    pub db: Cell<usize>,
    /// 0 without a client.
    pub client_id: u64,
    /// Whose rights a call has that asks for a check. By default those of the client.
    pub user: Cell<Option<User>>,
    pub command_name: CText<'a>,
    pub arguments: &'a [Held],
    /// Threads share contexts without a client, so those have none.
    pub output: Option<RefCell<Output>>,
    pub blocked: OnceCell<Arc<Blocked>>,
    pub ready_key: Option<Held>,
    /// With [`Purpose::Keys`] and [`Purpose::Channels`]: the answers, each with its flags.
    pub positions: RefCell<Vec<(usize, c_int)>>,
    /// Whether it frees all that the module has got through it, and has not freed.
    pub is_automatic: Cell<bool>,
    owned: RefCell<Vec<Owned>>,
}

/// The address of a handle, and the function that drops it.
type Owned = (*const (), unsafe fn(*const ()));

impl Context<'_> {
    #[inline]
    pub fn new(module: Option<&'static Module>, purpose: Purpose, db: usize) -> Self {
        let (
            client_id,
            user,
            command_name,
            arguments,
            output,
            blocked,
            ready_key,
            positions,
            is_automatic,
            owned,
        ) = Default::default();
        Context {
            get_api,
            module,
            purpose,
            db: db.into(),
            client_id,
            user,
            command_name,
            arguments,
            output,
            blocked,
            ready_key,
            positions,
            is_automatic,
            owned,
        }
    }

    /// Runs a callback that has no client.
    pub fn run<T>(engine: &mut Engine, scope: Scope, db: usize, callback: impl FnOnce(&Context) -> T) -> T {
        scope.enter(engine, || callback(&Context::new(scope.module, Purpose::Other, db)))
    }

    #[inline]
    pub fn call(&self, function: CommandFunction) -> Status {
        function(self, self.arguments.as_ptr(), self.arguments.len() as c_int)
    }

    /// Its module, while the OnLoad of that runs.
    pub fn loading_module(&self) -> Option<&'static Module> {
        self.module.filter(|module| module.is_loading())
    }

    /// See [`with_engine`].
    #[inline]
    pub fn with_engine<T>(&self, work: impl FnOnce(&mut Engine, Caller, Now) -> T) -> Option<T> {
        with_engine(|engine, scope| work(engine, scope.caller(self.module, self.db.get()), scope.now))
    }

    /// The reply of a thread collects in the handle of its blocked client.
    #[inline]
    pub fn with_output<T>(&self, work: impl FnOnce(&mut Output) -> T) -> T {
        match (&self.output, self.blocked.get()) {
            (Some(output), _) => work(&mut output.borrow_mut()),
            (None, Some(blocked)) => work(&mut locked(&blocked.state).output),
            (None, None) => work(&mut Output::discarding()),
        }
    }

    #[inline]
    pub fn take_output(&mut self) -> Output {
        self.output.take().map_or_else(Output::discarding, RefCell::into_inner)
    }

    pub fn version(&self) -> Version {
        self.with_output(|output| output.version)
    }

    /// Drops the handle when the context ends, whether it is automatic or not.
    pub fn keep<H: Handle>(&self, handle: H) {
        self.note(&handle);
        std::mem::forget(handle);
    }

    #[inline]
    fn note<H: Handle>(&self, handle: &H) {
        // SAFETY: a handle is its address, and each is dropped once: by the module after `take_back`, or here.
        let free = |address: *const ()| drop(unsafe { std::mem::transmute_copy::<_, H>(&address) });
        self.owned.borrow_mut().push((std::ptr::from_ref(&**handle).cast(), free));
    }
}

impl Drop for Context<'_> {
    #[inline]
    fn drop(&mut self) {
        for (address, free) in std::mem::take(self.owned.get_mut()) {
            // SAFETY: `note` has paired them.
            unsafe { free(address) };
        }
    }
}

/// What a module gets as a pointer, and frees by passing that back. It must be nothing but that pointer.
pub trait Handle: Deref {}

impl Handle for Held {}
impl<T> Handle for Box<T> {}

/// The automatic context of a handle, if it has one. That lives as long as the handle, which it would free.
#[derive(Clone, Copy, Default)]
pub struct Owner(*const ());

impl Owner {
    #[inline]
    pub fn of<'c>(context: impl Into<Option<&'c Context<'c>>>) -> Owner {
        context
            .into()
            .filter(|it| it.is_automatic.get())
            .map_or(Owner::default(), |it| Owner(std::ptr::from_ref(it).cast()))
    }

    #[inline]
    fn context(&self) -> Option<&Context<'_>> {
        // SAFETY: see the type.
        unsafe { self.0.cast::<Context>().as_ref() }
    }

    /// Must be called for a handle that the module gets.
    #[inline]
    pub fn give<H: Handle>(self, handle: H) -> H {
        self.context().into_iter().for_each(|context| context.note(&handle));
        handle
    }

    pub fn string(self, bytes: impl AsRef<[u8]>) -> Held {
        self.give(Held::new(bytes))
    }

    /// Must be called for a handle that the module frees or retains. True if the context had it.
    #[inline]
    pub fn take_back<T>(self, target: &T) -> bool {
        let Some(mut owned) = self.context().map(|context| context.owned.borrow_mut()) else { return false };
        // Modules mostly free the newest or the oldest.
        let mut from_both_ends = (0..owned.len().div_ceil(2)).flat_map(|at| [owned.len() - 1 - at, at]);
        let found = from_both_ends.find(|at| owned[*at].0 == std::ptr::from_ref(target).cast());
        found.map(|at| owned.swap_remove(at)).is_some()
    }
}
