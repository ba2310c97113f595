//! The modules that a server loads from files.

use seawall_base::text::{Case, Glob};

use crate::error::Place;
use crate::row::Mutability;
use crate::values::Secret;

/// A line `loadmodule` for a module that is not built in.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)]
pub struct ModuleLine {
    pub path: Vec<u8>,
    pub arguments: Vec<Vec<u8>>,
    pub place: Place,
}

/// A line that the server does not know, and that a module may claim when it is loaded.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)]
pub struct ParameterLine {
    pub name: String,
    pub value: Secret,
    pub place: Place,
}

impl ParameterLine {
    /// Only the module knows whether the value is secret, so no message shows it.
    pub fn new(name: &[u8], value: Vec<u8>, place: &Place) -> ParameterLine {
        let name = name.escape_ascii().to_string();
        let text = format!("{} (hidden)", name.split(['=', ':']).next().unwrap_or_default());
        ParameterLine { name, value: Secret(value), place: Place { text, ..place.clone() } }
    }
}

/// A parameter of a loaded module.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)]
pub struct ModuleParameter {
    /// Its name, and perhaps an alias.
    pub names: &'static [String],
    pub value: Secret,
    pub is_default: bool,
    pub mutability: Mutability,
    pub is_fixed_in_loads: bool,
    pub is_listed: bool,
    pub is_secret: bool,
}

/// What the configuration says of such modules.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Loadable {
    /// In the order of their loading.
    pub lines: Vec<ModuleLine>,
    /// The first loaded module that has a data type.
    pub typed: Option<&'static str>,
    /// The paths of the modules that included files load.
    pub included: Vec<Vec<u8>>,
    /// What no module has claimed yet.
    pub unclaimed: Vec<ParameterLine>,
    /// As they were when the modules were last asked.
    pub parameters: Vec<ModuleParameter>,
}

impl Loadable {
    /// The parameter with this name or alias.
    pub fn parameter(&self, name: &[u8]) -> Option<&ModuleParameter> {
        self.parameters
            .iter()
            .find(|it| it.names.iter().any(|known| known.as_bytes().eq_ignore_ascii_case(name)))
    }

    /// The names and values that an argument of CONFIG GET finds.
    pub(crate) fn get(&self, pattern: &[u8]) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let named =
            self.parameters.iter().flat_map(|it| it.names.iter().map(move |name| (name.as_bytes(), it)));
        let fits = |(name, it): &(&[u8], &ModuleParameter)| {
            name.eq_ignore_ascii_case(pattern)
                || it.is_listed && Glob::new(pattern, Case::Ignored).matches(name)
        };
        let spelt =
            |name: &[u8]| if name.eq_ignore_ascii_case(pattern) { pattern.to_vec() } else { name.to_vec() };
        named.filter(fits).map(move |(name, it)| (spelt(name), it.value.0.clone()))
    }

    /// CONFIG REWRITE copies a line from the command line into the file. The next start must not load the module twice.
    pub(crate) fn add(&mut self, line: ModuleLine, is_included: bool) {
        self.included.extend(is_included.then(|| line.path.clone()));
        match self.lines.iter_mut().find(|it| it.path == line.path && it.place.source != line.place.source) {
            Some(earlier) => *earlier = line,
            None => self.lines.push(line),
        }
    }
}
