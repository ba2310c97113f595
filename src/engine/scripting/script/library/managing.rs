//! Loading, replacing and deleting libraries.

use super::{Existing, Library};
use crate::clients::client::SessionHandle;
use crate::scripting::lua::{CodeId, LibraryFunction, LibraryTrigger, Outcome};
use crate::scripting::script::flags::{Shebang, library_name};
use crate::scripting::script::running::{Kind, Runnable};
use crate::triggers::{Trigger, guards};
use crate::{Call, Engine, Failure};

/// The client that loads a library.
#[derive(Clone, Copy)]
struct Sender {
    client: SessionHandle,
    /// It sends source text, and no payload.
    is_new: bool,
}

impl Call<'_> {
    /// Loads the library of a command, within the budget of requests and the rights of its client. Returns its name.
    #[doc(hidden)]
    pub fn load_library(&mut self, text: &[u8], existing: Existing) -> Result<Vec<u8>, Failure> {
        self.load_checked(text, existing, true)
    }

    /// [`Call::load_library`] for a library that some server has stored. Its triggers may name unknown events.
    #[doc(hidden)]
    pub fn restore_library(&mut self, text: &[u8], existing: Existing) -> Result<Vec<u8>, Failure> {
        self.load_checked(text, existing, false)
    }

    fn load_checked(&mut self, text: &[u8], existing: Existing, is_new: bool) -> Result<Vec<u8>, Failure> {
        self.check_removal_of_triggers(Some(&library_name(text)?))?;
        let sender = (!self.is_applying()).then_some(Sender { client: self.client, is_new });
        self.engine.load_library_for(sender, text, existing)
    }
}

/// Runs a library, and returns what it has registered.
fn register(
    engine: &mut Engine,
    text: &[u8],
    budget_bytes: usize,
) -> Result<(Vec<LibraryFunction>, Vec<LibraryTrigger>), Failure> {
    let machine = engine.scripts.machine(budget_bytes, engine.stopwatch)?;
    let (outcome, triggers) = (machine.load(text), machine.take_triggers());
    engine.scripts.measure();
    match outcome {
        Outcome::Loaded(functions) if functions.is_empty() && triggers.is_empty() => {
            Err(Failure::fixed("ERR No functions registered"))
        }
        Outcome::Loaded(functions) => Ok((functions, triggers)),
        Outcome::NotCompiled(why) => Err(text_failure("ERR Error compiling function: ", &why, "")),
        Outcome::Thrown(thrown) => Err(text_failure("ERR Error registering functions: ", &thrown.text, "")),
        _ => Err(Failure::fixed("ERR Error registering functions")),
    }
}

fn check_triggers(
    engine: &Engine,
    sender: Option<Sender>,
    name: &[u8],
    triggers: &[LibraryTrigger],
) -> Result<Vec<Trigger>, Failure> {
    if let Some(Sender { client, .. }) = sender.filter(|_| !triggers.is_empty()) {
        guards::check_permission(engine, client)?;
        guards::check_deployment(engine)?;
    }
    let prepared = engine.triggers.prepare(name, triggers)?;
    prepared.iter().filter(|_| sender.is_some_and(|it| it.is_new)).try_for_each(Trigger::check_event)?;
    Ok(prepared)
}

impl Engine {
    /// Loads a library and returns its name.
    pub fn load_library(&mut self, text: &[u8], existing: Existing) -> Result<Vec<u8>, Failure> {
        self.load_library_for(None, text, existing)
    }

    /// Without a client the library comes from a file or the primary, and has to load whatever it takes.
    fn load_library_for(
        &mut self,
        sender: Option<Sender>,
        text: &[u8],
        existing: Existing,
    ) -> Result<Vec<u8>, Failure> {
        let name = library_name(text)?;
        if existing == Existing::Stays && self.scripts.libraries.get(&name).is_some() {
            return Err(text_failure("ERR Library '", &name, "' already exists"));
        }
        let (functions, triggers) =
            register(self, text, sender.map_or(usize::MAX, |_| self.script_budget_bytes()))?;
        let codes = functions.iter().chain(triggers.iter().map(|it| &it.callback)).map(|it| it.code);
        let checked = self
            .check_functions(&name, &functions)
            .and_then(|()| check_triggers(self, sender, &name, &triggers));
        let triggers = checked.inspect_err(|_| self.forget_codes(codes))?;
        self.delete_library(&name);
        self.scripts.libraries.insert(name.clone(), Library { text: text.into(), functions });
        self.triggers.add(triggers);
        guards::drop_unable_replicas(self);
        self.measure_libraries();
        Ok(name)
    }

    fn check_functions(&self, name: &[u8], functions: &[LibraryFunction]) -> Result<(), Failure> {
        for function in functions {
            let owner = self.scripts.libraries.owner(&function.name);
            if owner.is_some_and(|owner| owner != name) {
                return Err(text_failure("ERR Function ", &function.name, " already exists"));
            }
        }
        Ok(())
    }

    fn forget_codes(&mut self, codes: impl Iterator<Item = CodeId>) {
        if let Some(machine) = &mut self.scripts.machine {
            codes.for_each(|code| machine.forget(code));
        }
    }

    /// Fails if a library with the name of one of these exists.
    pub fn refuse_known_libraries(&self, texts: &[Vec<u8>]) -> Result<(), Failure> {
        let mut names = texts.iter().map(|text| library_name(text)).collect::<Result<Vec<_>, _>>()?;
        names.sort_unstable();
        match names.iter().find(|name| self.scripts.libraries.get(name).is_some()) {
            Some(name) => Err(text_failure("ERR Library ", name, " already exists")),
            None => Ok(()),
        }
    }

    /// Deletes a library. False if it does not exist.
    pub fn delete_library(&mut self, name: &[u8]) -> bool {
        let Some(library) = self.scripts.libraries.remove(name) else { return false };
        let callbacks = self.triggers.remove_library(name);
        self.forget_codes(library.functions.iter().map(|function| function.code).chain(callbacks));
        self.scripts.note_deleted_library();
        self.measure_libraries();
        true
    }

    fn measure_libraries(&mut self) {
        self.scripts.library_bytes = self.scripts.libraries.memory_bytes();
        self.scripts.measure();
    }

    /// Deletes all libraries.
    pub fn flush_libraries(&mut self) {
        let names: Vec<Vec<u8>> = self.scripts.libraries.libraries.keys().cloned().collect();
        names.iter().for_each(|name| {
            self.delete_library(name);
        });
        self.scripts.collect();
    }

    /// Returns a function to be run.
    pub fn function_to_run(&self, name: &[u8]) -> Option<Runnable> {
        let function = self.scripts.libraries.function(name)?;
        let (kind, shebang) =
            (Kind::Function(function.name.as_slice().into()), Shebang::of_function(function));
        Some(Runnable { code: function.code, kind, shebang: Some(shebang) })
    }
}

fn text_failure(before: &str, middle: &[u8], after: &str) -> Failure {
    Failure::new([before.as_bytes(), middle, after.as_bytes()].concat())
}
