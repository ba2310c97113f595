//! Gives the parameters of modules their values: those of the configuration at the start, and those of CONFIG SET.

use std::ffi::c_int;
use std::mem::take;
use std::sync::Mutex;

use seawall_config::loadable::{ModuleParameter, ParameterLine};
use seawall_config::{Place, SetError};
use seawall_engine::{Engine, host};

use super::parameter::{self, Parameter, Value, attempt};
use crate::context::Context;
use crate::ffi::{Array, ERR, Status, functions, locked};
use crate::module::Module;
use crate::scope::{Scope, with_engine};
use crate::text::Text;

functions! {
    LoadConfigs => load::<true>,
    LoadDefaultConfigs => load::<false>,
    UpdateRuntimeArgs => update_arguments,
}

/// Why a module must not start, with the line of a wrong value.
pub type Mistake = (Option<Place>, String);

/// How far the module that is being loaded has come with its parameters.
#[derive(Default)]
pub struct Progress {
    /// The number of its first parameters that have a value.
    initialized: usize,
    has_read_lines: bool,
    pub mistake: Option<Mistake>,
}

static PROGRESS: Mutex<Progress> =
    Mutex::new(Progress { initialized: 0, has_read_lines: false, mistake: None });

impl Progress {
    pub fn take() -> Progress {
        take(&mut locked(&PROGRESS))
    }

    pub fn is_complete(&self, module: &Module) -> bool {
        self.initialized == of(module).len() && (self.has_read_lines || self.initialized == 0)
    }
}

fn of(module: &Module) -> Vec<&'static Parameter> {
    parameter::all().into_iter().filter(|it| it.module == module).collect()
}

/// What a module has changed since it got the defaults stays, unless a line sets it.
extern "C" fn load<const READS_LINES: bool>(context: Option<&Context>) -> Status {
    let is_allowed = READS_LINES || locked(&PROGRESS).initialized == 0;
    let Some(module) = context.and_then(Context::loading_module).filter(|_| is_allowed) else { return ERR };
    let (before, all) = (Progress::take(), of(module));
    let line_of = |it| if READS_LINES { claim(it) } else { Ok(None) };
    let result = all
        .iter()
        .enumerate()
        .try_for_each(|(at, it)| initialize(it, line_of(it)?, at >= before.initialized));
    let status = result.is_ok().into();
    *locked(&PROGRESS) = Progress {
        initialized: all.len(),
        has_read_lines: READS_LINES,
        mistake: before.mistake.or(result.err()),
    };
    status
}

/// Removes the lines of a parameter from the unclaimed ones, and returns the last. The values of MODULE LOADEX have
/// no line number, and as in Redis they may not use both a name and its alias.
fn claim(parameter: &Parameter) -> Result<Option<ParameterLine>, Mistake> {
    let is_own = |line: &mut ParameterLine| parameter.is_named(line.name.as_bytes());
    let mut lines =
        with_engine(|engine, _| Vec::from_iter(engine.config.loadable.unclaimed.extract_if(.., is_own)))
            .unwrap_or_default();
    match lines.iter().find(|it| it.place.line == 0 && !it.name.eq_ignore_ascii_case(&lines[0].name)) {
        Some(other) => Err((None, format!("{} and {} are the same parameter", lines[0].name, other.name))),
        None => Ok(lines.pop()),
    }
}

fn initialize(parameter: &Parameter, line: Option<ParameterLine>, lacks_value: bool) -> Result<(), Mistake> {
    let result = match &line {
        Some(line) => parameter.parse(&line.value.0).and_then(|value| parameter.set(&value)),
        None if lacks_value => parameter.set(&parameter.default),
        None => Ok(()),
    };
    result.map_err(|reason| (line.map(|it| it.place), format!("Can't set {}: {reason}", parameter.names[0])))
}

fn in_scope<T>(engine: &mut Engine, parameter: &Parameter, work: impl FnOnce(&Context) -> T) -> T {
    Context::run(engine, Scope::of(Some(parameter.module), false), 0, work)
}

/// A module that is still being loaded may have no values yet.
pub fn describe_all(engine: &mut Engine) -> Vec<ModuleParameter> {
    let started = parameter::all().into_iter().filter(|it| !it.module.is_loading());
    started.map(|it| in_scope(engine, it, |_| it.describe())).collect()
}

type Values = Vec<(&'static Parameter, Value)>;

/// Sets and applies all of these, or none.
pub fn set(engine: &mut Engine, pairs: &[(&[u8], &[u8])]) -> Result<(), SetError> {
    let (values, mut before) =
        (pairs.iter().copied().map(parse).collect::<Result<Values, _>>()?, Values::new());
    store(engine, values, &mut before).inspect_err(|_| restore(engine, &before))?;
    apply(engine, &before).inspect_err(|_| {
        restore(engine, &before);
        warn_of(apply(engine, &before));
    })
}

fn parse((name, text): (&[u8], &[u8])) -> Result<(&'static Parameter, Value), SetError> {
    let parameter =
        parameter::named(name).ok_or_else(|| SetError::Unknown(name.escape_ascii().to_string()))?;
    Ok((parameter, parameter.parse(text).map_err(refusal(parameter))?))
}

fn refusal(parameter: &Parameter) -> impl Fn(String) -> SetError {
    |reason| SetError::refused(&parameter.names[0], reason)
}

/// Adds the old value of each parameter that it changes to `before`.
fn store(engine: &mut Engine, values: Values, before: &mut Values) -> Result<(), SetError> {
    for (parameter, value) in values {
        let old = in_scope(engine, parameter, |_| parameter.get());
        if old != value {
            in_scope(engine, parameter, |_| parameter.set(&value)).map_err(refusal(parameter))?;
            before.push((parameter, old));
        }
    }
    Ok(())
}

/// A callback that several parameters share, with the same data, runs once.
fn apply(engine: &mut Engine, changed: &Values) -> Result<(), SetError> {
    let mut done = Vec::new();
    for (it, apply) in changed.iter().filter_map(|(it, _)| Some((it, it.apply?))) {
        if !done.contains(&(apply as usize, it.data)) {
            done.push((apply as usize, it.data));
            in_scope(engine, it, |context| attempt(Some(context), |reason| apply(context, it.data, reason)))
                .map_err(refusal(it))?;
        }
    }
    Ok(())
}

fn restore(engine: &mut Engine, before: &Values) {
    before
        .iter()
        .rev()
        .for_each(|(it, value)| warn_of(in_scope(engine, it, |_| it.set(value)).map_err(refusal(it))));
}

fn warn_of(restored: Result<(), SetError>) {
    if let Err(e) = restored {
        tracing::warn!("Failed to restore the previous settings of a module: {e}");
    }
}

/// It gets the words of a command, so the first is no argument.
extern "C" fn update_arguments(context: &Context, words: Array<&Text>, count: c_int) -> Status {
    let arguments = words.slice(count).iter().skip(1).map(|it| it.bytes().to_vec()).collect();
    with_engine(|engine, _| host::set_arguments(engine, context.module?.name(), arguments)).flatten().into()
}
