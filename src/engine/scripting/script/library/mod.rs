//! Function libraries. Function names are unique among all libraries, regardless of upper and lower case.
//! Library names may differ in case only.

mod managing;

use std::collections::BTreeMap;

use super::flags::Shebang;
use crate::scripting::lua::LibraryFunction;

/// A function library.
#[derive(Clone, Debug)]
pub struct Library {
    /// The source text, including its first line.
    pub text: Box<[u8]>,
    /// The functions that it has registered, in order.
    pub functions: Vec<LibraryFunction>,
}

/// All function libraries, by name.
#[derive(Clone, Debug, Default)]
pub struct Libraries {
    libraries: BTreeMap<Vec<u8>, Library>,
    /// The library of each function, by the function's name in lower case.
    functions: BTreeMap<Vec<u8>, Vec<u8>>,
}

impl Libraries {
    /// The number of libraries.
    pub fn len(&self) -> usize {
        self.libraries.len()
    }

    /// Whether there are no libraries.
    pub fn is_empty(&self) -> bool {
        self.libraries.is_empty()
    }

    /// The number of functions in all libraries.
    pub fn function_count(&self) -> usize {
        self.libraries.values().map(|library| library.functions.len()).sum()
    }

    /// The libraries with their names, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&[u8], &Library)> {
        self.libraries.iter().map(|(name, library)| (name.as_slice(), library))
    }

    /// The library of this name.
    pub fn get(&self, name: &[u8]) -> Option<&Library> {
        self.libraries.get(name)
    }

    /// The memory of all libraries in bytes, without what the Lua machine holds.
    pub fn memory_bytes(&self) -> usize {
        let function = size_of::<LibraryFunction>() + size_of::<(Vec<u8>, Vec<u8>)>();
        let texts: usize = self.libraries.values().map(|library| library.text.len()).sum();
        texts + self.len() * size_of::<(Vec<u8>, Library)>() + self.function_count() * function
    }

    /// The name of the library that contains this function.
    fn owner(&self, function: &[u8]) -> Option<&[u8]> {
        self.functions.get(&function.to_ascii_lowercase()).map(Vec::as_slice)
    }

    /// Finds a function by name. If a library has registered two names that differ in case only, this is the
    /// first of them.
    fn function(&self, name: &[u8]) -> Option<&LibraryFunction> {
        let library = self.libraries.get(self.owner(name)?)?;
        library.functions.iter().find(|function| function.name.eq_ignore_ascii_case(name))
    }

    /// The flags with which a function was registered.
    pub(super) fn shebang(&self, name: &[u8]) -> Option<Shebang> {
        self.function(name).map(Shebang::of_function)
    }

    fn insert(&mut self, name: Vec<u8>, library: Library) {
        for function in &library.functions {
            self.functions.insert(function.name.to_ascii_lowercase(), name.clone());
        }
        self.libraries.insert(name, library);
    }

    fn remove(&mut self, name: &[u8]) -> Option<Library> {
        let library = self.libraries.remove(name)?;
        for function in &library.functions {
            self.functions.remove(&function.name.to_ascii_lowercase());
        }
        Some(library)
    }
}

/// What happens to an existing library of the same name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Existing {
    /// It stays, and the new one is refused.
    Stays,
    /// It is replaced.
    Goes,
}
