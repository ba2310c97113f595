//! Loading, replacing and deleting libraries.

use super::{Existing, Library};
use crate::scripting::lua::{LibraryFunction, Outcome};
use crate::scripting::script::flags::{Shebang, library_name};
use crate::scripting::script::running::{Kind, Runnable};
use crate::{Engine, Failure};

impl Engine {
    /// Loads a library and returns its name.
    pub fn load_library(&mut self, text: &[u8], existing: Existing) -> Result<Vec<u8>, Failure> {
        self.load_library_within(text, existing, usize::MAX)
    }

    /// Loads the library of a command, within the budget of requests. A stored one has to load whatever it takes.
    #[doc(hidden)]
    pub fn load_requested_library(&mut self, text: &[u8], existing: Existing) -> Result<Vec<u8>, Failure> {
        self.load_library_within(text, existing, self.script_budget_bytes())
    }

    fn load_library_within(
        &mut self,
        text: &[u8],
        existing: Existing,
        budget_bytes: usize,
    ) -> Result<Vec<u8>, Failure> {
        let name = library_name(text)?;
        if existing == Existing::Stays && self.scripts.libraries.get(&name).is_some() {
            return Err(text_failure("ERR Library '", &name, "' already exists"));
        }
        let outcome = self.scripts.machine(budget_bytes, self.stopwatch)?.load(text);
        self.scripts.measure();
        let functions = match outcome {
            Outcome::Loaded(functions) => functions,
            Outcome::NotCompiled(why) => {
                return Err(text_failure("ERR Error compiling function: ", &why, ""));
            }
            Outcome::Thrown(thrown) => {
                return Err(text_failure("ERR Error registering functions: ", &thrown.text, ""));
            }
            _ => return Err(Failure::fixed("ERR Error registering functions")),
        };
        if let Err(failure) = self.check_functions(&name, &functions) {
            self.forget_functions(&functions);
            return Err(failure);
        }
        self.delete_library(&name);
        self.scripts.libraries.insert(name.clone(), Library { text: text.into(), functions });
        self.measure_libraries();
        Ok(name)
    }

    fn check_functions(&self, name: &[u8], functions: &[LibraryFunction]) -> Result<(), Failure> {
        if functions.is_empty() {
            return Err(Failure::fixed("ERR No functions registered"));
        }
        for function in functions {
            let owner = self.scripts.libraries.owner(&function.name);
            if owner.is_some_and(|owner| owner != name) {
                return Err(text_failure("ERR Function ", &function.name, " already exists"));
            }
        }
        Ok(())
    }

    fn forget_functions(&mut self, functions: &[LibraryFunction]) {
        if let Some(machine) = &mut self.scripts.machine {
            functions.iter().for_each(|function| machine.forget(function.code));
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
        self.forget_functions(&library.functions);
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
        if let Some(machine) = &mut self.scripts.machine {
            machine.collect();
        }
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
