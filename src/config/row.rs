//! A row declares one parameter: names, kind of value, default, when it may change, and the field that holds
//! it.
//!
//! A parameter either works, or the log says that it has no effect ([`Row::warning`]).
//! `tests/server/config/effects.rs` checks that the code reads every parameter that is said to work.
use super::kinds::Kind;
use super::parameter_value::ParameterValue;
use super::settings::Settings;

/// Access to a typed field.
#[derive(Clone, Copy)]
pub struct Field {
    /// Its path in the settings, such as `cluster.port`.
    pub path: &'static str,
    /// Borrows the field.
    pub get: fn(&Settings) -> &dyn ParameterValue,
    /// Borrows the field to change it.
    pub get_mut: fn(&mut Settings) -> &mut dyn ParameterValue,
}

/// Makes the [`Field`] for a field of the settings.
macro_rules! field {
    ($($name:ident).+) => {
        $crate::row::Field {
            path: stringify!($($name).+),
            get: |settings| &settings.$($name).+,
            get_mut: |settings| &mut settings.$($name).+,
        }
    };
}
pub(super) use field;

/// When a parameter may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutability {
    /// By CONFIG SET at any time.
    Mutable,
    /// Only at startup.
    Immutable,
    /// By CONFIG SET, for clients that `enable-protected-configs` allows.
    Protected,
}

/// Whether the server acts on a parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Support {
    /// The server acts on it.
    Supported,
    /// The server only keeps it. A value other than the default causes a warning.
    NotYet,
    /// The server only keeps it, because what it controls in Redis does not exist here.
    Moot,
}

/// What the node must do after a parameter has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Apply {
    /// Nothing more: the field is read where it is used.
    Nothing,
    /// Open and close listeners.
    Listeners,
    /// Read certificates and keys again, even if their names are the same.
    Tls,
    /// Check that the system allows enough open files.
    MaxClients,
    /// Reserve open files for I/O threads, and start or end them, even if the value is the same.
    IoThreads,
    /// Check whether keys must be evicted, or whether access times are now read in another way.
    Memory,
    /// Change the filter or the format of the log.
    Logging,
    /// Change the working directory.
    Directory,
    /// Update the process title.
    ProcessTitle,
    /// Restart the periodic work with another interval.
    Timer,
    /// Shorten the slow log.
    SlowLog,
    /// Turn the AOF on or off, or change how it is written.
    AofPolicy,
    /// Set Linux's `oom_score_adj`.
    OomScore,
}

impl Apply {
    /// Whether the change affects more than the server's memory. Such a change can fail.
    pub fn reaches_outside(self) -> bool {
        !matches!(self, Apply::Nothing | Apply::Memory | Apply::Timer | Apply::SlowLog)
    }
}

/// The declaration of one parameter.
#[derive(Clone, Copy)]
pub struct Row {
    /// The parameter's name, in lower case.
    pub name: &'static str,
    /// Other names, which CONFIG GET lists too.
    pub aliases: &'static [&'static str],
    /// Names from newer servers. They are accepted, but not listed.
    pub later_names: &'static [&'static str],
    /// Which values the parameter accepts.
    pub kind: Kind,
    /// Canonical text of the default.
    pub default: &'static str,
    /// When the parameter may change.
    pub mutability: Mutability,
    /// The typed field that holds the value; `None` keeps it as text.
    pub field: Option<Field>,
    /// Whether patterns of CONFIG GET find the parameter. Others are found only by their exact name.
    pub listed: bool,
    /// Whether the value must stay out of logs and messages.
    pub secret: bool,
    /// Whether what the parameter controls in Redis does not exist here.
    pub moot: bool,
    /// Whether the server acts on the parameter although it has no field: its text is read when it is needed.
    pub looked_up: bool,
    /// What the node must do after a change.
    pub apply: Apply,
    /// Values of newer servers that are kept and shown, each with the value that is in force instead.
    pub substitutes: &'static [Substitute],
    /// For a parameter that only Seawall has: what it does, as `docs/reference/parameters.md` says it.
    pub own: Option<&'static str>,
    /// Changes what its kind has made of a value, for a module that treats its parameters in a way of its own.
    pub revise: fn(&Row, Parsed) -> Parsed,
}

/// The canonical text of a value, or why the value is refused.
pub type Parsed = Result<Vec<u8>, String>;

/// A value that is accepted, but acts as another.
#[derive(Clone, Copy)]
pub struct Substitute {
    /// The value as it is given and shown.
    pub given: &'static str,
    /// The value that is in force.
    pub used: &'static str,
    /// What the log says about it, if the two differ in meaning.
    pub warning: Option<&'static str>,
}

const NOT_YET: &str = "is not supported yet and has no effect";
const MOOT: &str = "does not apply to Seawall and has no effect";

impl Row {
    pub(super) const fn revised(self, revise: fn(&Row, Parsed) -> Parsed) -> Self {
        Row { revise, ..self }
    }

    /// A listed, mutable parameter without a field.
    pub const fn new(name: &'static str, kind: Kind, default: &'static str) -> Self {
        Row {
            name,
            aliases: &[],
            later_names: &[],
            kind,
            default,
            mutability: Mutability::Mutable,
            field: None,
            listed: true,
            secret: false,
            moot: false,
            looked_up: false,
            apply: Apply::Nothing,
            substitutes: &[],
            own: None,
            revise: |_, parsed| parsed,
        }
    }

    pub(super) const fn own(mut self, description: &'static str) -> Self {
        self.own = Some(description);
        self
    }

    pub(super) const fn substitutes(mut self, values: &'static [Substitute]) -> Self {
        self.substitutes = values;
        self
    }

    pub(super) fn substitute(&self, value: &[u8]) -> Option<&'static Substitute> {
        self.substitutes.iter().find(|known| known.given.as_bytes().eq_ignore_ascii_case(value))
    }

    /// What the log says if the parameter has this canonical value, and that has no effect or only a part of
    /// it.
    pub fn warning(&self, value: &[u8]) -> Option<&'static str> {
        match self.support() {
            _ if value == self.default.as_bytes() => None,
            Support::NotYet => Some(NOT_YET),
            Support::Moot => Some(MOOT),
            Support::Supported => self.substitute(value)?.warning,
        }
    }

    pub(super) const fn aliases(mut self, names: &'static [&'static str]) -> Self {
        self.aliases = names;
        self
    }

    pub(super) const fn later_names(mut self, names: &'static [&'static str]) -> Self {
        self.later_names = names;
        self
    }

    pub(super) const fn immutable(mut self) -> Self {
        self.mutability = Mutability::Immutable;
        self
    }

    pub(super) const fn protected(mut self) -> Self {
        self.mutability = Mutability::Protected;
        self
    }

    pub(super) const fn unlisted(mut self) -> Self {
        self.listed = false;
        self
    }

    pub(super) const fn secret(mut self) -> Self {
        self.secret = true;
        self
    }

    pub(super) const fn moot(mut self) -> Self {
        self.moot = true;
        self
    }

    pub(super) const fn looked_up(mut self) -> Self {
        self.looked_up = true;
        self
    }

    pub(super) const fn field(mut self, field: Field) -> Self {
        self.field = Some(field);
        self
    }

    pub(super) const fn apply(mut self, apply: Apply) -> Self {
        self.apply = apply;
        self
    }

    /// Whether the server acts on this parameter.
    pub fn support(&self) -> Support {
        match self.field {
            _ if self.moot => Support::Moot,
            Some(_) => Support::Supported,
            None if self.looked_up => Support::Supported,
            None => Support::NotYet,
        }
    }

    /// All names that are accepted for this parameter.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        [self.name].into_iter().chain(self.aliases.iter().copied()).chain(self.later_names.iter().copied())
    }
}
