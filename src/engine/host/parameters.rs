//! The parameters of loaded modules in CONFIG. A module keeps their values, and the configuration has a copy.

use seawall_config::row::Mutability;
use seawall_config::{Changes, Secret, SetError};

use super::contract::Event;
use crate::Engine;

type Pairs<'a> = [(&'a [u8], &'a [u8])];

/// Updates the configuration's copy of the modules' parameters. A module may change a value at any time, so this must
/// precede each use.
pub fn read(engine: &mut Engine) {
    if let Some(host) = engine.hosting.host() {
        engine.config.loadable.parameters = host.parameters(engine);
    }
}

/// CONFIG SET: sets parameters of the server and of modules, all or none. `is_local` says that the client is on this
/// machine. [`announce`] or [`undo`] must follow.
pub fn set(engine: &mut Engine, pairs: &Pairs<'_>, is_local: bool) -> Result<Changes, SetError> {
    let Some(host) = engine.hosting.host() else { return engine.config.set(pairs, is_local) };
    read(engine);
    let (foreign, own): (Vec<_>, Vec<_>) =
        pairs.iter().partition(|(name, _)| engine.config.loadable.parameter(name).is_some());
    let before = settable_values(engine, &foreign, is_local)?;
    let mut changes = engine.config.set(&own, is_local)?;
    // The modules come last, because the server's own parameters can always be set back.
    host.set_parameters(engine, &foreign).inspect_err(|_| engine.config.undo(changes.clone()))?;
    changes.of_modules = before;
    Ok(changes)
}

/// The names and present values of these parameters of modules, which [`undo`] restores. Fails if one may not be set now,
/// or is named twice.
fn settable_values(
    engine: &Engine,
    pairs: &Pairs<'_>,
    is_local: bool,
) -> Result<Vec<(String, Secret)>, SetError> {
    let mut found = Vec::<(String, Secret)>::new();
    for it in pairs.iter().filter_map(|(name, _)| engine.config.loadable.parameter(name)) {
        let refused = |reason| Err(SetError::refused(&it.names[0], reason));
        match it.mutability {
            Mutability::Immutable => return refused("can't set immutable config"),
            Mutability::Protected if !engine.config.enable_protected_configs.allows(is_local) => {
                return refused("can't set protected config");
            }
            _ if it.is_fixed_in_loads && engine.persistence.loading().is_some() => {
                return refused("can't be set while the data are loaded");
            }
            _ if found.iter().any(|(name, _)| *name == it.names[0]) => return refused("duplicate parameter"),
            _ => found.push((it.names[0].clone(), it.value.clone())),
        }
    }
    Ok(found)
}

/// Tells modules the names of the parameters whose changes are in force.
pub fn announce(engine: &mut Engine, changes: &Changes) {
    let foreign = changes.of_modules.iter().map(|(name, _)| name.clone());
    let names = Vec::from_iter(changes.list.iter().map(|it| it.name.to_owned()).chain(foreign));
    if !names.is_empty() {
        engine.hosting.notify(Event::Parameters(names));
    }
}

/// Restores the values from before a [`set`], after the node has failed to apply a change. If a module refuses its old
/// value, that is only logged.
pub fn undo(engine: &mut Engine, changes: &Changes) {
    engine.config.undo(changes.clone());
    let pairs =
        Vec::from_iter(changes.of_modules.iter().map(|(name, value)| (name.as_bytes(), &value.0[..])));
    if let Some(Err(e)) = engine.hosting.host().map(|host| host.set_parameters(engine, &pairs)) {
        tracing::warn!("Failed to restore the previous settings of a module: {e}");
    }
}
