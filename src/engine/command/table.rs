//! The command table: finds commands by name, in upper or lower case, without allocating.
//!
//! The table is built from the constants in `commands/` and passed to the engine. So the engine does not
//! import `commands/`, and a test can pass other commands. `rename-command` only changes the names that
//! clients use. The AOF and the replication stream contain the original names. They may also contain *internal*
//! names, which are unknown to clients, as Redis 8's internal commands are.

use std::ops::Range;

use seawall_data::dump::TypeLoaders;
use seawall_data::types::module::ValueType;

use super::command_flags::USES_DATA;
use super::data_use::DataUse;
use super::value_use::ValueUse;
use crate::command::{Category, Command, Find, Flag, Handler, KeySpec, Module};
use crate::roles::regions::event::Event;
use crate::state::contract::ModuleState;
use crate::state::databases::Databases;
use crate::state::holder::NewState;

pub use crate::request::prepared::CommandId;

type Observer = fn(&crate::Engine, Event<'_>);

/// A command with values derived from its description.
#[derive(Clone, Debug)]
pub struct Row {
    /// The command's description.
    pub command: &'static Command,
    /// The command's flags as bits ([`Flag::bit`]). The highest bits are the engine's own.
    pub flags: u32,
    /// The index of the first key among the arguments, or 0 if it is not fixed. Its bucket can be prefetched.
    pub first_key: usize,
    /// Whether the key at `first_key` is the only one of every request.
    pub has_one_key: bool,
    /// The sub-commands.
    pub subcommands: Vec<CommandId>,
    /// The numbers of arguments that the arity allows.
    pub(crate) arguments: Range<usize>,
    /// `inner_handler`, or one of the audit log that calls it.
    pub(crate) handler: Handler,
    /// That of the command, or one of a region that calls it.
    pub(crate) inner_handler: Handler,
    pub(crate) plain: Plain,
    pub(crate) value_use: ValueUse,
    /// Whether a request with a large reply has changed nothing, so that it can run again.
    pub(crate) is_repeatable: bool,
}

/// The kind of a plain command. Such a command only reads or writes its keys, and all of a kind are alike for the gates
/// that look at the state of the node or of the client. The numbers are bits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Plain {
    No = 0,
    Reads = 1,
    Writes = 2,
}

impl Plain {
    fn of(command: &Command, flags: u32) -> Plain {
        const IGNORED: u32 = Flag::Fast.bit() | Flag::DenyOom.bit() | Flag::MovableKeys.bit();
        match flags & !IGNORED {
            _ if command.is_loaded() || command.keys.is_empty() || !command.subcommands.is_empty() => {
                Plain::No
            }
            flags if flags == Flag::ReadOnly.bit() => Plain::Reads,
            flags if flags == Flag::Write.bit() => Plain::Writes,
            _ => Plain::No,
        }
    }
}

const NOT_REPEATABLE: u32 = Flag::Write.bit()
    | Flag::MayReplicate.bit()
    | Flag::RunsScript.bit()
    | Flag::RunsQueue.bit()
    | Flag::PubSub.bit();

impl Row {
    /// Whether the command has this flag.
    #[inline]
    pub fn has(&self, flag: Flag) -> bool {
        self.flags & flag.bit() != 0
    }
}

/// All commands of an engine.
#[derive(Clone, Debug, Default)]
pub struct CommandTable {
    rows: Vec<Row>,
    /// The names that clients use.
    names: Names,
    /// The original names. `None` while no command has been renamed.
    original: Option<Names>,
    /// The names that only an AOF, a primary or the source of an import may use.
    internal: Names,
    /// The modules and the named categories of the commands, each once.
    modules: Vec<&'static Module>,
    categories: Vec<&'static str>,
    new_states: Vec<NewState>,
    loaders: TypeLoaders,
    pub(crate) region_observer: Option<Observer>,
    /// A `host::NewHost`, which is above the table.
    pub(crate) new_host: Option<std::sync::Arc<dyn std::any::Any + Send + Sync>>,
}

/// The names of commands, with a hash index.
#[derive(Clone, Debug, Default)]
struct Names {
    /// The names in the order of the groups.
    names: Vec<(Box<[u8]>, CommandId)>,
    /// A hash index over `names` with open addressing. Its length is a power of two, or zero.
    index: Vec<Place>,
}

/// An entry of the index. It holds the first bytes of a name, so most lookups need not read the name itself.
#[derive(Clone, Copy, Debug)]
struct Place {
    start: u64,
    length: u16,
    /// Index into the names. [`u16::MAX`] means that the place is empty.
    name: u16,
    command: CommandId,
}

impl Place {
    const EMPTY: Place = Place { start: 0, length: 0, name: u16::MAX, command: 0 };

    #[inline]
    fn is_empty(&self) -> bool {
        self.name == u16::MAX
    }
}

/// The number of first bytes that are compared at once.
const START_BYTES: usize = 8;
/// The longest name that `rename-command` accepts, in bytes.
const NAME_MAX: usize = 4096;

impl CommandTable {
    /// Builds a table of these groups of commands.
    pub fn new(groups: &[&'static [Command]]) -> CommandTable {
        CommandTable::of(groups.iter().flat_map(|group| group.iter()))
    }

    /// Builds a table of these commands.
    pub fn of(commands: impl IntoIterator<Item = &'static Command>) -> CommandTable {
        let mut table = CommandTable::default();
        for command in commands {
            let id = table.add(command, DataUse::Assumed);
            table.names.names.push((command.name.as_bytes().into(), id));
        }
        table.names.rebuild();
        table
    }

    /// Names a state that some of its commands share, so that it is loaded with the keys.
    #[doc(hidden)]
    pub fn with_state<S: ModuleState + Default>(mut self) -> CommandTable {
        self.new_states.push(|| Box::new(S::default()));
        self
    }

    /// Adds commands that clients can neither call nor list. Each writing command of their modules also gets the internal
    /// name under which Redis 8 propagates it: its own, after an underscore.
    #[doc(hidden)]
    pub fn with_internal(mut self, commands: &'static [Command]) -> CommandTable {
        for command in commands {
            let id = self.add(command, DataUse::Assumed);
            self.internal.names.push((command.name.as_bytes().into(), id));
        }
        let is_of_their_modules = |row: &Row| {
            commands
                .iter()
                .filter_map(Command::module_name)
                .any(|name| Some(name) == row.command.module_name())
        };
        for (id, row) in
            (0..).zip(&self.rows).filter(|(_, row)| row.has(Flag::Write) && is_of_their_modules(row))
        {
            self.internal.names.push(([b"_", row.command.name.as_bytes()].concat().into(), id));
        }
        self.internal.rebuild();
        self
    }

    /// Lets the simulator's model hear of the writes of a region.
    #[doc(hidden)]
    pub fn with_region_observer(self, observer: Observer) -> CommandTable {
        CommandTable { region_observer: Some(observer), ..self }
    }

    /// Adds a loaded module. Its commands take the next numbers, each followed by its subcommands.
    pub(crate) fn add_loaded(
        &mut self,
        module: &'static Module,
        commands: &'static [Command],
        categories: Vec<&'static str>,
    ) {
        self.modules.push(module);
        module.loaders.iter().for_each(|loader| self.loaders.add(loader));
        self.categories.extend(categories);
        let added =
            Vec::from_iter(commands.iter().map(|it| {
                (Box::from(it.name.to_ascii_lowercase().as_bytes()), self.add(it, DataUse::Assumed))
            }));
        for names in self.original.iter_mut().chain([&mut self.names]) {
            names.names.extend(added.iter().cloned());
            names.rebuild();
        }
    }

    pub(crate) fn new_state(&self) -> Databases {
        Databases::new(self.new_states.iter().map(|new| new()))
    }

    fn add(&mut self, command: &'static Command, of_parent: DataUse) -> CommandId {
        let data_use = if of_parent == DataUse::Assumed { command.data_use } else { of_parent };
        let id = self.rows.len() as CommandId;
        let flags = command.flags.iter().fold(0, |bits, flag| bits | flag.bit());
        let first_key = match command.keys.first().map(|spec| spec.begin) {
            Some(crate::command::Begin::Index(index)) => index as usize,
            _ => 0,
        };
        let has_one_key = !command.is_loaded()
            && matches!(command.keys, [KeySpec { find: Find::Range { last: 0, .. }, .. }]);
        let fewest = command.arity.unsigned_abs() as usize;
        let arguments = fewest..if command.arity < 0 { usize::MAX } else { fewest + 1 };
        let plain = Plain::of(command, flags);
        self.rows.push(Row {
            command,
            flags: flags | if data_use.holds_for(command.name, command.group, flags) { USES_DATA } else { 0 },
            first_key,
            has_one_key,
            is_repeatable: flags & NOT_REPEATABLE == 0 && !command.is_loaded(),
            subcommands: Vec::new(),
            arguments,
            plain,
            handler: command.handler,
            inner_handler: command.handler,
            value_use: command.value_use,
        });
        self.add_module_of(command);
        for sub in command.subcommands {
            let sub = self.add(sub, data_use);
            self.rows[id as usize].subcommands.push(sub);
        }
        id
    }

    fn add_module_of(&mut self, command: &'static Command) {
        let is_new = |module: &&Module| !self.modules.iter().any(|known| std::ptr::eq(*known, *module));
        if let Some(module) = command.module.filter(is_new) {
            self.modules.push(module);
            module.loaders.iter().for_each(|loader| self.loaders.add(loader));
        }
        for name in command.named_categories() {
            if !self.categories.contains(&name) {
                self.categories.push(name);
            }
        }
    }

    /// The modules that MODULE LIST shows, with their versions.
    pub fn modules(&self) -> impl Iterator<Item = (&'static str, i64)> {
        self.modules.iter().filter_map(|module| Some((module.name?, module.version)))
    }

    /// The module that has this type.
    pub fn module_of(&self, value_type: &ValueType) -> Option<&'static Module> {
        self.modules
            .iter()
            .copied()
            .find(|module| module.loaders.iter().any(|it| it.value_type == value_type))
    }

    /// How the values of all modules are read.
    pub fn loaders(&self) -> TypeLoaders {
        self.loaders
    }

    /// All ACL categories with their names.
    pub fn categories(&self) -> impl Iterator<Item = (Category, &'static str)> {
        Category::ALL.iter().copied().chain(self.categories.iter().map(|name| (Category::Named(name), *name)))
    }

    /// Finds an ACL category by its name, in upper or lower case.
    pub fn category(&self, name: &[u8]) -> Option<Category> {
        self.categories().find(|(_, known)| known.as_bytes().eq_ignore_ascii_case(name)).map(|(it, _)| it)
    }

    /// Applies `rename-command`: `from` is now called `to`. An empty `to` disables the command. False if
    /// `from` does not exist or `to` is in use.
    pub fn rename(&mut self, from: &[u8], to: &[u8]) -> bool {
        let to: Box<[u8]> = to.to_ascii_lowercase().into();
        let names = &mut self.names.names;
        let Some(at) = names.iter().position(|(name, _)| name.eq_ignore_ascii_case(from)) else {
            return false;
        };
        if names.iter().any(|(name, _)| *name == to) || to.len() > NAME_MAX {
            return false;
        }
        self.original.get_or_insert_with(|| self.names.clone());
        let names = &mut self.names.names;
        if to.is_empty() {
            names.remove(at);
        } else {
            names[at].0 = to;
        }
        self.names.rebuild();
        true
    }

    /// Finds a command by the name that clients use, in upper or lower case.
    #[inline(always)]
    pub fn find(&self, name: &[u8]) -> Option<CommandId> {
        self.names.find(name)
    }

    /// Finds a command by its original name, in upper or lower case. Redis writes the names that its clients
    /// use into the AOF and the replication stream, so those are found, too, and so are the internal names.
    #[inline]
    pub fn find_original(&self, name: &[u8]) -> Option<CommandId> {
        self.original
            .as_ref()
            .unwrap_or(&self.names)
            .find(name)
            .or_else(|| self.find_renamed_or_internal(name))
    }

    #[cold]
    fn find_renamed_or_internal(&self, name: &[u8]) -> Option<CommandId> {
        self.names.find(name).or_else(|| self.internal.find(name))
    }

    /// Whether only the AOF and a primary may send a command of this name.
    pub(crate) fn is_internal(&self, name: &[u8]) -> bool {
        self.internal.find(name).is_some()
    }

    /// Whether any command was renamed.
    #[inline]
    pub fn has_renamed(&self) -> bool {
        self.original.is_some()
    }

    /// Finds a sub-command by its name, in upper or lower case.
    pub fn find_subcommand(&self, parent: CommandId, token: &[u8]) -> Option<CommandId> {
        let row = self.row(parent);
        let fits = |id: &&CommandId| self.row(**id).command.token().as_bytes().eq_ignore_ascii_case(token);
        row.subcommands.iter().find(fits).copied()
    }

    /// The row of a command.
    #[inline]
    pub fn row(&self, id: CommandId) -> &Row {
        &self.rows[id as usize]
    }

    /// The rows of all commands, sub-commands included.
    pub fn rows(&self) -> &[Row] {
        &self.rows
    }

    pub(crate) fn rows_mut(&mut self) -> &mut [Row] {
        &mut self.rows
    }

    /// The names that clients use, with their commands.
    pub fn names(&self) -> impl Iterator<Item = (&[u8], CommandId)> {
        self.names.names.iter().map(|(name, id)| (&**name, *id))
    }

    /// The number of commands, without sub-commands.
    pub fn len(&self) -> usize {
        self.names.names.len()
    }

    /// Whether there are no commands.
    pub fn is_empty(&self) -> bool {
        self.names.names.is_empty()
    }
}

impl Names {
    fn rebuild(&mut self) {
        let places = (self.names.len() * 4).next_power_of_two().max(16);
        self.index = vec![Place::EMPTY; places];
        for (i, (name, command)) in self.names.iter().enumerate() {
            let start = start_of(name);
            let mut at = place_of(start, name.len()) & (places - 1);
            while !self.index[at].is_empty() {
                at = (at + 1) & (places - 1);
            }
            self.index[at] = Place { start, length: name.len() as u16, name: i as u16, command: *command };
        }
    }

    #[inline(always)]
    fn find(&self, name: &[u8]) -> Option<CommandId> {
        let mask = self.index.len().checked_sub(1)?;
        let start = start_of(name);
        let mut at = place_of(start, name.len()) & mask;
        loop {
            let place = &self.index[at];
            let is_alike = place.start == start && usize::from(place.length) == name.len();
            if place.is_empty() {
                return None;
            }
            if is_alike && (name.len() <= START_BYTES || self.is_whole_name(place, name)) {
                return Some(place.command);
            }
            at = (at + 1) & mask;
        }
    }

    #[inline(never)]
    fn is_whole_name(&self, place: &Place, name: &[u8]) -> bool {
        let own = &self.names[usize::from(place.name)].0;
        (START_BYTES..name.len()).step_by(START_BYTES).all(|at| start_of(&own[at..]) == start_of(&name[at..]))
    }
}

/// The first bytes of a name in lower case, padded with zeros.
#[inline(always)]
fn start_of(name: &[u8]) -> u64 {
    let half = |bytes: &[u8; 4]| u64::from(u32::from_le_bytes(*bytes));
    let start = match (name, name.first_chunk(), name.last_chunk()) {
        (&[a, b, c, d, e, f, g, h, ..], ..) => u64::from_le_bytes([a, b, c, d, e, f, g, h]),
        // The halves overlap.
        (_, Some(first), Some(last)) => half(first) | half(last) << (8 * (name.len() - 4)),
        (&[a, b, c], ..) => half(&[a, b, c, 0]),
        _ => name.iter().rev().fold(0, |start, byte| start << 8 | u64::from(*byte)),
    };
    lower_case(start)
}

/// Converts eight ASCII letters at once. Other bytes stay as they are.
#[inline]
fn lower_case(bytes: u64) -> u64 {
    const ONES: u64 = 0x0101_0101_0101_0101;
    let seven_bits = bytes & (0x7f * ONES);
    // The high bit of each byte: whether it is at least `A`, and whether it is greater than `Z`.
    let (from_a, after_z) = (seven_bits + (0x80 - 0x41) * ONES, seven_bits + (0x7f - 0x5a) * ONES);
    let is_upper = (from_a ^ after_z) & !bytes & (0x80 * ONES);
    bytes | is_upper >> 2
}

/// Hashes what the index compares. The multiplier is 2^64 divided by the golden ratio.
#[inline]
fn place_of(start: u64, length: usize) -> usize {
    let mixed = (start ^ length as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed >> 32) as usize
}
