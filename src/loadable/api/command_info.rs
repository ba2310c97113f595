//! SetCommandInfo: the arity, the keys and the tips of a command. Also finds the keys in a request for a module.

use std::ffi::c_int;

use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_engine::command::{Begin, Command, Find, Flag, KeySpec};
use seawall_engine::key_flags::{DELETE, INCOMPLETE, INSERT, KeyFlags, NOT_KEY, OW, RM, RO, RW, UPDATE};
use seawall_engine::table::CommandTable;

use super::command_docs::{self, Argument, Change};
use super::commands::{Declaration, mistake};
use crate::context::Context;
use crate::ffi::{Array, CText, Errno, Out, Records, Status, functions, locked};
use crate::heap::Block;
use crate::scope::with_engine;
use crate::text::Text;

functions! {
    SetCommandInfo => set,
    GetCommandKeys => keys,
    GetCommandKeysWithFlags => keys_with_flags,
}

/// The sizes of the records in the header that the module was built with.
#[repr(C)]
struct Sizes {
    version: c_int,
    change: usize,
    spec: usize,
    argument: usize,
}

#[repr(C)]
struct Info<'a> {
    sizes: Option<&'a Sizes>,
    summary: CText<'a>,
    complexity: CText<'a>,
    since: CText<'a>,
    changes: Records<Change<'a>>,
    tips: CText<'a>,
    arity: c_int,
    specs: Records<Spec<'a>>,
    arguments: Records<Argument<'a>>,
}

#[repr(C)]
#[derive(Default)]
struct Spec<'a> {
    notes: CText<'a>,
    flags: u64,
    begin_kind: c_int,
    begin: Start<'a>,
    find_kind: c_int,
    find: [c_int; 3],
}

#[repr(C)]
union Start<'a> {
    index: c_int,
    keyword: Keyword<'a>,
}

#[repr(C)]
#[derive(Clone, Copy, Default)]
struct Keyword<'a>(CText<'a>, c_int);

impl Default for Start<'_> {
    fn default() -> Self {
        Start { keyword: Keyword::default() }
    }
}

impl Spec<'_> {
    fn begin(&self) -> Option<Begin> {
        match self.begin_kind {
            1 => Some(Begin::Unknown),
            // SAFETY: the kind names the member.
            2 => Some(Begin::Index(unsafe { self.begin.index })),
            3 => {
                // SAFETY: the kind names the member.
                let Keyword(word, from) = unsafe { self.begin.keyword };
                word.get().map(|_| Begin::Keyword(word.string().leak(), from))
            }
            _ => None,
        }
    }

    fn find(&self) -> Option<Find> {
        match (self.find_kind, self.find) {
            (0, _) => Some(Find::Range { last: 0, step: 1, limit: 0 }),
            (1, _) => Some(Find::Unknown),
            (2, [last, step, limit]) => Some(Find::Range { last, step, limit }),
            (3, [index, first, step]) => Some(Find::KeyNum { index, first, step }),
            _ => None,
        }
    }

    fn parse(&self) -> Option<KeySpec> {
        let flags = KeyFlags::of_module(self.flags);
        let count = |among: &[KeyFlags]| among.iter().filter(|flag| flags.contains(**flag)).count();
        let spec =
            KeySpec { flags, begin: self.begin()?, find: self.find()?, notes: self.notes.string().leak() };
        (count(&[RO, RW, OW, RM]) == 1 && count(&[INSERT, DELETE, UPDATE]) <= 1).then_some(spec)
    }
}

/// Whether a first key, a last key and a step describe all keys.
fn is_one_range(specs: &[KeySpec]) -> bool {
    let mut next = None;
    specs.iter().all(|spec| {
        let (Begin::Index(first), Find::Range { last, step, .. }) = (spec.begin, spec.find) else {
            return false;
        };
        let expected = next.replace(if last < 0 { 0 } else { i64::from(first) + i64::from(last) + 1 });
        expected.is_none_or(|at| at == i64::from(first))
            && (step == 1 || specs.len() == 1)
            && !spec.flags.contains(INCOMPLETE)
    })
}

impl Info<'_> {
    /// `None` if a key specification is invalid.
    fn applied_to(&self, old: &Command) -> Option<Command> {
        let specs = self.specs.read(self.sizes?.spec, |spec| spec.begin_kind == 0);
        let specs = specs.iter().map(Spec::parse).collect::<Option<Vec<_>>>()?;
        let keys = if self.specs.is_null() { old.keys } else { specs.leak() };
        let movable = (!is_one_range(keys)).then_some(Flag::MovableKeys);
        let [summary, complexity, since, tips] =
            [self.summary, self.complexity, self.since, self.tips].map(|text| &*text.string().leak());
        let (flags, tips) =
            ([old.flags, movable.as_slice()].concat().leak(), Vec::from_iter(tips.split_whitespace()).leak());
        let arity = if self.arity == 0 { old.arity } else { self.arity };
        Some(Command { arity, flags, keys, summary, complexity, since, tips, ..*old })
    }

    fn docs(&self) -> Option<command_docs::Fields> {
        command_docs::parse((self.changes, self.sizes?.change), (self.arguments, self.sizes?.argument))
    }
}

/// A call that has set no more than the arity or one range of keys may be followed by another.
fn is_described(command: &Command) -> bool {
    let has_texts =
        [command.summary, command.complexity, command.since] != [""; 3] || !command.tips.is_empty();
    has_texts || command.keys.len() > 1 || !is_one_range(command.keys) || command_docs::exist(command)
}

extern "C" fn set(declaration: Option<&Declaration>, info: &Info) -> Status {
    let Some(declaration) = declaration.filter(|it| it.module.is_loading()) else {
        return Err(Errno::EINVAL).into();
    };
    let mut command = locked(&declaration.command);
    let parsed = info.applied_to(&command).zip(info.docs());
    Status::from(
        match parsed
            .or_else(|| mistake(format!("The description of the command {} is invalid", command.name)))
        {
            None => Err(Errno::EINVAL),
            Some(_) if is_described(&command) => Err(Errno::EEXIST),
            Some((described, docs)) => {
                *command = described;
                command_docs::keep(&command, docs);
                Ok(())
            }
        },
    )
}

fn command_of(table: &CommandTable, request: Request<'_>) -> Option<&'static Command> {
    let id = table.find(request.get(0)?)?;
    let subcommand = request.get(1).filter(|_| !table.row(id).subcommands.is_empty());
    Some(table.row(subcommand.map_or(Some(id), |name| table.find_subcommand(id, name))?).command)
}

/// The position and the flags of each key.
fn find_keys(request: Request<'_>) -> Result<Vec<[c_int; 2]>, Errno> {
    let command =
        with_engine(|engine, _| command_of(engine.table(), request)).flatten().ok_or(Errno::ENOENT)?;
    if command.keys.iter().all(|spec| spec.flags.contains(NOT_KEY)) {
        return Ok(Vec::new());
    }
    let (words, keys) =
        (Vec::from_iter(request.iter()), command.arity_fits(request.len()).then(|| command.keys_of(request)));
    // The words of a request lie in one buffer, in their order.
    let position =
        |key: &[u8]| words.partition_point(|word| (word.as_ptr(), word.len()) < (key.as_ptr(), key.len()));
    Ok(keys.ok_or(Errno::EINVAL)?.map(|(key, flags)| [position(key) as c_int, flags.for_module()]).collect())
}

extern "C" fn keys_with_flags(
    _: Option<&Context>,
    words: Array<&Text>,
    length: c_int,
    count: Out<c_int>,
    flags: Out<Block>,
) -> Block {
    let request = OwnedRequest::from_iter(words.slice(length).iter().map(|word| word.bytes()));
    let found =
        find_keys(request.request()).inspect(|_| Errno::clear()).map_err(Errno::set).unwrap_or_default();
    let column = |at: usize| Block::of(&Vec::from_iter(found.iter().flat_map(|key| key[at].to_ne_bytes())));
    count.set(found.len() as c_int);
    if found.is_empty() {
        return Block::default();
    }
    flags.set_some(flags.is_wanted().then(|| column(1)));
    column(0)
}

extern "C" fn keys(
    context: Option<&Context>,
    words: Array<&Text>,
    length: c_int,
    count: Out<c_int>,
) -> Block {
    keys_with_flags(context, words, length, count, Out::UNWANTED)
}
