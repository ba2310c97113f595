//! The modules that a server loads from files.

use crate::error::Place;

/// A line `loadmodule` for a module that is not built in.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)]
pub struct ModuleLine {
    pub path: Vec<u8>,
    pub arguments: Vec<Vec<u8>>,
    pub place: Place,
}

/// What the configuration says of such modules.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Loadable {
    /// In the order of their loading.
    pub lines: Vec<ModuleLine>,
    /// The first loaded module that has a data type.
    pub typed: Option<&'static str>,
}
