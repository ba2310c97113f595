//! What a module declares in its OnLoad: its name, its commands and their categories.

use std::ffi::{CString, c_int};
use std::mem::take;
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;

use seawall_engine::command::{Begin, Category, Command, Find, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, KeyFlags, RW, UPDATE};

use super::administration::channels;
use crate::context::{CommandFunction, Context};
use crate::ffi::{CText, ERR, Errno, Status, c_string, functions, get_api, locked};
use crate::module::Module;
use crate::scope::with_engine;

functions! {
    GetApi => get_api,
    SetModuleAttribs => set_identity,
    IsModuleNameBusy => is_name_taken,
    SetModuleOptions => set_options,
    CreateCommand => create,
    CreateSubcommand => create_subcommand,
    GetCommand => get,
    AddACLCategory => add_category,
    SetCommandACLCategories => set_categories,
}

const FLAGS: [(&str, Option<Flag>); 23] = [
    ("write", Some(Flag::Write)),
    ("readonly", Some(Flag::ReadOnly)),
    ("admin", Some(Flag::Admin)),
    ("deny-oom", Some(Flag::DenyOom)),
    ("deny-script", Some(Flag::NoScript)),
    ("allow-loading", Some(Flag::Loading)),
    ("pubsub", Some(Flag::PubSub)),
    ("blocking", Some(Flag::Blocking)),
    ("allow-stale", Some(Flag::Stale)),
    ("no-monitor", Some(Flag::SkipMonitor)),
    ("no-slowlog", Some(Flag::SkipCommandLog)),
    ("no-commandlog", Some(Flag::SkipCommandLog)),
    ("fast", Some(Flag::Fast)),
    ("no-auth", Some(Flag::NoAuth)),
    ("may-replicate", Some(Flag::MayReplicate)),
    ("getkeys-api", Some(Flag::MovableKeys)),
    ("no-mandatory-keys", Some(Flag::NoMandatoryKeys)),
    // Its code would run in the middle of a suspended script.
    ("allow-busy", None),
    ("random", None),
    ("getchannels-api", None),
    ("no-cluster", None),
    ("touches-arbitrary-keys", None),
    ("all-dbs", None),
];

/// The flags of a key for which the module has named none.
pub const FULL_ACCESS: c_int = KeyFlags::of(&[RW, ACCESS, UPDATE]).for_module();

/// A command of a module. What it says counts as of the end of OnLoad.
pub struct Declaration {
    pub module: &'static Module,
    /// That of a subcommand begins with its parent's.
    pub name: CString,
    pub function: Option<CommandFunction>,
    pub finds_keys: bool,
    pub command: Mutex<Command>,
    pub subcommands: Mutex<Vec<&'static Declaration>>,
}

/// The commands and the categories of the module that is being loaded.
static DECLARED: Mutex<(Vec<&Declaration>, Vec<&str>)> = Mutex::new((Vec::new(), Vec::new()));
static MISTAKE: Mutex<Option<String>> = Mutex::new(None);

pub fn take_declared() -> (Vec<&'static Declaration>, Vec<&'static str>) {
    take(&mut locked(&DECLARED))
}

/// Why a function has failed last, since modules seldom say so.
pub fn take_mistake() -> Option<String> {
    locked(&MISTAKE).take()
}

pub fn mistake<T>(text: String) -> Option<T> {
    *locked(&MISTAKE) = Some(text);
    None
}

extern "C" fn set_identity(context: &Context, name: CText, version: c_int, _api_version: c_int) {
    let Some(module) = context.loading_module() else { return };
    module.identity.get_or_init(|| (name.string(), version));
    if with_engine(|engine, _| engine.config.trusts_module(module.name())) == Some(true) {
        module.trust();
    }
}

extern "C" fn is_name_taken(name: CText) -> c_int {
    let name = name.string();
    let is_taken =
        with_engine(|engine, _| engine.table().modules().any(|(other, _)| other.eq_ignore_ascii_case(&name)));
    (is_taken == Some(true))
        .then(|| mistake::<()>(format!("A module named {name} is loaded already, or built in")))
        .is_some()
        .into()
}

extern "C" fn set_options(context: &Context, options: c_int) {
    context.module.iter().for_each(|module| module.options.store(options, Relaxed));
}

extern "C" fn create(
    context: &Context,
    name: CText,
    function: Option<CommandFunction>,
    flags: CText,
    first: c_int,
    last: c_int,
    step: c_int,
) -> Status {
    let Some(module) = context.loading_module().filter(|_| is_name(name)) else { return ERR };
    let is_known =
        with_engine(|engine, _| engine.table().find_original(name.bytes()).is_some()) != Some(false);
    let declared = match is_known || find(name.bytes()).is_some() {
        true => mistake(format!("The command {} exists already", name.string())),
        false => declare(module, name.string(), function, flags, [first, last, step]),
    };
    declared.map(|it| locked(&DECLARED).0.push(it)).into()
}

extern "C" fn create_subcommand(
    parent: Option<&Declaration>,
    name: CText,
    function: Option<CommandFunction>,
    flags: CText,
    first: c_int,
    last: c_int,
    step: c_int,
) -> Status {
    let Some(parent) = parent else { return ERR };
    let whole = format!("{}|{}", parent.name.to_string_lossy(), name.string());
    let is_container =
        parent.module.is_loading() && parent.function.is_none() && !parent.name.as_bytes().contains(&b'|');
    if !is_container || !is_name(name) || find(whole.as_bytes()).is_some() {
        return ERR;
    }
    declare(parent.module, whole, function, flags, [first, last, step])
        .map(|it| locked(&parent.subcommands).push(it))
        .into()
}

/// Other characters have a meaning in the rules of users, or in INFO.
fn is_name(name: CText) -> bool {
    (1..=1024).contains(&name.bytes().len()) && !name.bytes().iter().any(|byte| b" \r\n|@=,".contains(byte))
}

fn declare(
    module: &'static Module,
    name: String,
    function: Option<CommandFunction>,
    flags: CText,
    keys: [c_int; 3],
) -> Option<&'static Declaration> {
    let has_channels = flags.string().to_ascii_lowercase().contains("getchannels-api");
    let flags = parse_flags(&name, &flags.string().to_ascii_lowercase())?.leak();
    let (finds_keys, arity) =
        (flags.contains(&Flag::MovableKeys), if function.is_some() && !name.contains('|') { -1 } else { -2 });
    let (name, keys) = (&*name.leak(), Vec::from_iter(key_range(keys)).leak());
    channels::declare(module, name, function.filter(|_| has_channels));
    let command = Command {
        name,
        arity,
        flags,
        keys,
        group: Group::LOADED,
        since: "",
        complexity: "",
        ..Command::DEFAULT
    };
    let declaration = Declaration {
        module,
        name: c_string(name),
        function,
        finds_keys,
        command: command.into(),
        subcommands: Mutex::default(),
    };
    Some(Box::leak(Box::new(declaration)))
}

fn parse_flags(command: &str, words: &str) -> Option<Vec<Flag>> {
    let parse = |word: &str| match FLAGS.iter().find(|(name, _)| *name == word) {
        Some(("no-cluster", _)) if with_engine(|engine, _| engine.config.cluster.enabled)? => {
            mistake(format!("The command {command} is not for clusters"))
        }
        Some((_, flag)) => Some(*flag),
        None => mistake(format!("The command {command} has the flag {word}, which is not supported")),
    };
    Some(
        words
            .split_ascii_whitespace()
            .map(parse)
            .collect::<Option<Vec<_>>>()?
            .into_iter()
            .flatten()
            .collect(),
    )
}

fn key_range([first, last, step]: [c_int; 3]) -> Option<KeySpec> {
    let find = Find::Range { last: if last < 0 { last } else { last - first }, step, limit: 0 };
    (first > 0).then_some(KeySpec {
        flags: KeyFlags::of_module(FULL_ACCESS as u64),
        begin: Begin::Index(first),
        find,
        notes: "",
    })
}

fn find(name: &[u8]) -> Option<&'static Declaration> {
    let parents = locked(&DECLARED).0.clone();
    let mut all = parents
        .into_iter()
        .flat_map(|parent| locked(&parent.subcommands).clone().into_iter().chain([parent]));
    all.find(|it| it.name.as_bytes().eq_ignore_ascii_case(name))
}

extern "C" fn get(context: &Context, name: CText) -> Option<&'static Declaration> {
    find(name.bytes()).filter(|it| Some(it.module) == context.module)
}

fn category(name: &str) -> Option<Category> {
    let own =
        locked(&DECLARED).1.iter().find(|own| own.eq_ignore_ascii_case(name)).map(|own| Category::Named(own));
    own.or_else(|| with_engine(|engine, _| engine.table().category(name.as_bytes()))?)
}

extern "C" fn add_category(context: &Context, name: CText) -> Status {
    let name = name.string();
    let is_valid =
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    match category(&name) {
        _ if context.loading_module().is_none() || !is_valid => Err(Errno::EINVAL),
        Some(_) => Err(Errno::EBUSY),
        None => Ok(name),
    }
    .map(|name| locked(&DECLARED).1.push(name.leak()))
    .into()
}

extern "C" fn set_categories(declaration: Option<&Declaration>, names: CText) -> Status {
    let categories: Option<Vec<_>> = names.string().split_ascii_whitespace().map(category).collect();
    let both = declaration.filter(|it| it.module.is_loading()).zip(categories);
    both.map(|(it, categories)| locked(&it.command).categories = categories.leak()).into()
}
