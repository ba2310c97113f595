//! A module, from the moment when its library is opened. It is never unloaded.

use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI32};

pub const HANDLES_IO_ERRORS: i32 = 1;
pub const SIGNALS_CHANGES_ITSELF: i32 = 1 << 1;
pub const HEARS_OWN_EVENTS: i32 = 1 << 3;
const SHOWN_OPTIONS: [(i32, &str); 3] = [
    (HANDLES_IO_ERRORS, "handle-io-errors"),
    (1 << 2, "handle-repl-async-load"),
    (SIGNALS_CHANGES_ITSELF, "no-implicit-signal-modified"),
];

static ANY_IS_TRUSTED: AtomicBool = AtomicBool::new(false);

#[derive(Default)]
pub struct Module {
    /// Its name and its version.
    pub identity: OnceLock<(String, i32)>,
    pub options: AtomicI32,
    /// Set when its OnLoad has returned. Nothing of a module that has failed may be called.
    pub has_started: OnceLock<bool>,
    /// Its OnLoad has only Valkey's name.
    pub is_for_valkey: bool,
    is_trusted: AtomicBool,
}

impl Module {
    pub fn new(is_for_valkey: bool) -> &'static Module {
        Box::leak(Box::new(Module { is_for_valkey, ..Module::default() }))
    }

    /// Its options, as far as INFO names them.
    pub fn option_names(&self) -> Vec<&'static str> {
        SHOWN_OPTIONS.iter().filter(|(option, _)| self.has(*option)).map(|(_, name)| *name).collect()
    }

    pub fn name(&self) -> &str {
        self.identity.get().map_or("module", |(name, _)| name)
    }

    pub fn has(&self, option: i32) -> bool {
        self.options.load(Relaxed) & option != 0
    }

    pub fn is_loading(&self) -> bool {
        self.has_started.get().is_none()
    }

    pub fn has_failed(&self) -> bool {
        self.has_started.get() == Some(&false)
    }

    pub fn trust(&self) {
        self.is_trusted.store(true, Relaxed);
        ANY_IS_TRUSTED.store(true, Relaxed);
    }

    /// A thread's context may not name its module. It then counts as that of a trusted one, if there is any.
    pub fn is_trusted(module: Option<&Module>) -> bool {
        module.map_or(&ANY_IS_TRUSTED, |module| &module.is_trusted).load(Relaxed)
    }
}

impl PartialEq for Module {
    fn eq(&self, other: &Module) -> bool {
        std::ptr::eq(self, other)
    }
}
