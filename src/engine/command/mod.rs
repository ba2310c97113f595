//! The description of a command: one constant, declared beside its handler in `commands/`.
//!
//! Dispatch, gates, permissions, routing in a cluster, COMMAND and MONITOR all read this description.
//! Flags, categories and key specifications have Redis's names
//! (<https://redis.io/docs/latest/commands/command/>,
//! <https://redis.io/docs/latest/develop/reference/key-specs/>).

// The public ones are documented at the root of the crate.
pub(crate) mod call;
pub(crate) mod command_flags;
mod data_use;
pub(crate) mod failure;
pub(crate) mod flow;
#[doc(hidden)]
pub mod key_flags;
pub(crate) mod key_range;
pub(crate) mod key_spec;
#[doc(hidden)]
pub mod module;
pub(crate) mod request_keys;
#[doc(hidden)]
pub mod secrets;
#[doc(hidden)]
pub mod table;
pub(crate) mod times;
pub(crate) mod value_use;

use seawall_base::protocol::request::Request;
use seawall_data::dump::TypeLoader;
use seawall_data::keyspace::Key;

use crate::Call;
use failure::Failure;
use key_flags::KeyFlags;

pub use command_flags::{Category, Flag, Group};
#[doc(hidden)]
pub use data_use::DataUse;
pub use key_spec::{Begin, Find, KeySpec};
#[doc(hidden)]
pub use value_use::ValueUse;

/// Runs a command: reads the arguments, changes the keyspace and writes the reply. If it fails, the engine
/// writes the error.
pub type Handler = fn(&mut Call<'_>) -> Result<(), Failure>;

/// A command or sub-command.
#[derive(Clone, Debug)]
pub struct Command {
    /// The name in lower case. That of a sub-command is `parent|sub`.
    pub name: &'static str,
    /// The number of arguments, name included. A negative number means "at least that many".
    pub arity: i32,
    /// Its properties, such as whether it writes.
    pub flags: &'static [Flag],
    /// Where its keys are among the arguments.
    pub keys: &'static [KeySpec],
    /// The argument that names a member or field to look up, so that it can be prefetched. A negative number
    /// counts from the end, and 0 means none.
    pub element: i8,
    /// ACL categories beside those that the flags imply (see [`Command::category_names`]).
    pub categories: &'static [Category],
    /// Its group in Redis's documentation.
    pub group: Group,
    /// The version of Redis that introduced it.
    pub since: &'static str,
    /// A summary in one line.
    pub summary: &'static str,
    /// Its time complexity.
    pub complexity: &'static str,
    /// Its arguments in the notation of Redis's documentation. COMMAND DOCS derives the argument tree from
    /// it.
    pub syntax: &'static str,
    /// Hints for clients and proxies (*command tips*).
    pub tips: &'static [&'static str],
    /// Its sub-commands. The handler then only serves the name without a sub-command.
    pub subcommands: &'static [Command],
    /// The module that it belongs to.
    pub module: Option<&'static Module>,
    /// Whether it may show or change data.
    #[doc(hidden)]
    pub data_use: DataUse,
    /// Whether it needs the values of its keys.
    #[doc(hidden)]
    pub value_use: ValueUse,
    /// The function that runs it.
    pub handler: Handler,
}

impl Command {
    /// The values that most commands keep.
    pub const DEFAULT: Command = Command {
        name: "",
        arity: 0,
        flags: &[],
        keys: &[],
        element: 0,
        categories: &[],
        group: Group::Generic,
        since: "1.0.0",
        summary: "",
        complexity: "O(1)",
        syntax: "",
        tips: &[],
        subcommands: &[],
        module: None,
        data_use: DataUse::Assumed,
        value_use: ValueUse::Always,
        handler: container,
    };

    /// The member or field that a request looks up; see [`Command::element`].
    #[inline]
    pub(crate) fn element_of<'r>(&self, request: Request<'r>) -> Option<&'r [u8]> {
        match self.element {
            0 => None,
            at @ 1.. => request.get(at as usize),
            at => request.get(request.len().checked_add_signed(at.into())?),
        }
    }

    /// Whether a request with this number of arguments, name included, fits the arity.
    pub fn arity_fits(&self, arguments: usize) -> bool {
        let wanted = self.arity.unsigned_abs() as usize;
        if self.arity >= 0 { arguments == wanted } else { arguments >= wanted }
    }

    /// The keys of a request that fits the arity, and what the command does with each. They are found only
    /// when the iterator asks for them.
    ///
    /// Keys whose names depend on data, such as those of SORT's BY, are missing. Channels that are routed like
    /// keys have the flag [`NOT_KEY`](self::key_flags::NOT_KEY).
    pub fn keys_of<'a>(&self, request: Request<'a>) -> impl Iterator<Item = (&'a [u8], KeyFlags)> + use<'a> {
        request_keys::find(self.name, self.keys, request)
    }

    /// Whether the command has this flag. This is slow; the engine itself uses flags as bits.
    pub fn has(&self, flag: Flag) -> bool {
        self.flags.contains(&flag)
    }

    /// The part of a sub-command's name after the bar, or a command's whole name.
    pub fn token(&self) -> &'static str {
        self.name.split_once('|').map_or(self.name, |(_, token)| token)
    }

    /// The part of a sub-command's name before the bar, or a command's whole name.
    pub fn parent_name(&self) -> &'static str {
        self.name.split_once('|').map_or(self.name, |(parent, _)| parent)
    }

    /// The names of its ACL categories, including implied ones, in the order of [`Category::ALL`].
    /// That of its module comes last.
    pub fn category_names(&self) -> Vec<&'static str> {
        let common = Category::ALL.iter().filter(|(c, _)| self.is_in(*c)).map(|(_, name)| *name);
        common.chain(self.named_categories()).collect()
    }

    pub(super) fn named_categories(&self) -> impl Iterator<Item = &'static str> {
        self.categories
            .iter()
            .filter_map(|it| if let Category::Named(name) = it { Some(*name) } else { None })
    }

    /// The name of its module in MODULE LIST.
    pub fn module_name(&self) -> Option<&'static str> {
        self.module?.name
    }

    /// Whether the command is in this ACL category. As in Redis, flags imply some: a writing command is in
    /// @write, an administrative one in @admin and @dangerous, and one that is not @fast is @slow. For
    /// the commands of modules nothing implies @fast or @slow.
    pub fn is_in(&self, category: Category) -> bool {
        use Category as C;
        let implied = match category {
            C::Write => self.has(Flag::Write),
            C::Read => self.has(Flag::ReadOnly) && !self.categories.contains(&C::Scripting),
            C::Admin => self.has(Flag::Admin),
            C::Dangerous => self.has(Flag::Admin),
            C::PubSub => self.has(Flag::PubSub),
            C::Fast => self.has(Flag::Fast) && self.module_name().is_none(),
            C::Slow => !self.has(Flag::Fast) && self.module_name().is_none(),
            C::Blocking => self.has(Flag::Blocking),
            _ => false,
        };
        implied && !self.is_loaded() || self.categories.contains(&category)
    }

    /// Whether it belongs to a loaded module. Its flags then imply no category.
    #[doc(hidden)]
    pub fn is_loaded(&self) -> bool {
        self.group == Group::LOADED
    }
}

/// What the commands of a family have in common. It must be a `static`.
#[derive(Debug)]
pub struct Module {
    /// The name in MODULE LIST. `None` for a family that is built into Redis.
    pub name: Option<&'static str>,
    /// The version in MODULE LIST.
    pub version: i64,
    /// How its values are read.
    pub loaders: &'static [TypeLoader],
    /// Called when a command on keys has put one of its values under a key in a database, before any event.
    pub on_arrival: fn(&mut Call<'_>, usize, &Key<'_>, Arrival<'_>),
}

impl Module {
    /// The values that most modules keep.
    pub const DEFAULT: Module = Module { name: None, version: 1, loaders: &[], on_arrival: |_, _, _, _| () };
}

/// How a value has come to its key.
#[derive(Clone, Copy)]
pub enum Arrival<'a> {
    /// By RENAME, from this key.
    Renamed(&'a Key<'a>),
    /// By COPY.
    Copied,
    /// By MOVE.
    Moved,
    /// By RESTORE.
    Restored,
}

/// The handler of a command that only has sub-commands. It never runs, since such a request is resolved or
/// refused before.
pub fn container(_: &mut Call<'_>) -> Result<(), Failure> {
    Err(Failure::SYNTAX)
}
