//! Values of the types of loaded modules. A loader only collects their fields: the module reads these when the key is known.

use seawall_data::dump::module::ModuleAux;
use seawall_data::dump::{Loaded, Opaque};
use seawall_data::keyspace::{Key, Object, ObjectRef, Value};
use seawall_data::types::module::{ModuleRef, ModuleValue};

use super::contract::Event;
use super::events::{fire, settle};
use super::state::{host, loaded};
use crate::{Call, Engine, Failure};

/// An AUX field with the name of a type, before its auxiliary data. Those of a missing type are skipped only without it:
/// Redis Stack saves some for modules that nobody has used.
pub const NEEDED_TYPE: &str = "module-type";
const NAME_BYTES: usize = 9;

/// Turns what a loader has collected into a value. Fails with the name of the type that cannot read it.
#[inline]
pub fn read<'a>(
    engine: &mut Engine,
    key: (usize, &[u8]),
    value: Loaded<'a>,
) -> Result<Loaded<'a>, &'static str> {
    let Loaded::Object(Object::Module(module)) = &value else { return Ok(value) };
    let Some((fields, host)) = module.get::<Opaque>().zip(host(engine)) else { return Ok(value) };
    settle(engine);
    let read = host.read_value(engine, key, fields).ok_or(fields.value_type().name)?;
    Ok(Loaded::Object(Object::Module(read)))
}

/// Must be called after each key of a snapshot.
#[inline]
pub fn on_loaded(engine: &mut Engine, db: usize, key: &[u8]) {
    if engine.hosted.as_ref().is_some_and(|hosted| hosted.events.wants_loaded) && !engine.is_loading_beside()
    {
        fire(engine, Event::Key { db, class: None, name: "loaded".into(), key: key.to_vec() });
    }
}

/// The types whose auxiliary data a loader must keep.
pub fn aux_types(engine: &Engine) -> impl Iterator<Item = &'static [&'static str]> {
    loaded(engine).iter().map(|module| module.types)
}

fn is_loaded_type(engine: &Engine, name: &str) -> bool {
    aux_types(engine).any(|names| names.contains(&name))
}

/// Whether a loaded module has read this value. It may go on in other keys, so it must not be dropped during the load.
pub(crate) fn is_of_module(engine: &Engine, value: &Loaded<'_>) -> bool {
    matches!(value, Loaded::Object(Object::Module(it)) if is_loaded_type(engine, ModuleRef::Whole(it).value_type().name))
}

/// Passes an AUX field to its module. False if it is for none.
pub fn load_aux(engine: &mut Engine, name: &[u8], value: &[u8]) -> Result<bool, String> {
    if name == NEEDED_TYPE.as_bytes() {
        return check_needed(engine, &value[..value.len().min(NAME_BYTES)].escape_ascii().to_string())
            .map(|()| true);
    }
    let aux = (name == ModuleAux::NAME).then(|| ModuleAux::parse(value)).flatten();
    let Some((aux, host)) = aux.filter(|aux| is_loaded_type(engine, &aux.type_name)).zip(host(engine)) else {
        return Ok(false);
    };
    let refusal = format!("the module type {} can't read its auxiliary data", aux.type_name);
    settle(engine);
    host.load_aux(engine, aux).then_some(true).ok_or(refusal)
}

fn check_needed(engine: &Engine, name: &str) -> Result<(), String> {
    let advice = "Add its loadmodule line, or set rdb-skip-module-data to yes to drop them";
    let may_load = is_loaded_type(engine, name) || engine.config.rdb_skip_module_data;
    may_load
        .then_some(())
        .ok_or(format!("the module type {name} has saved data, and is not loaded. {advice}"))
}

fn value_of<'c>(call: &'c Call<'_>, key: &Key<'_>) -> Option<ModuleRef<'c>> {
    let Value::Object(ObjectRef::Module(value)) = call.database().get(key)?.hot_value()? else { return None };
    is_loaded_type(call.engine, value.value_type().name).then_some(value)
}

/// The copy of a value of a loaded module, whose clone would share it. `None` for any other value.
pub fn copy(call: &Call<'_>, from: &Key<'_>, to: (usize, &[u8])) -> Result<Option<Object>, Failure> {
    let Some((host, value)) = host(call.engine).and_then(|host| Some((host, value_of(call, from)?))) else {
        return Ok(None);
    };
    let copy = host.copy_value(value, to).ok_or(Failure::fixed("ERR not supported for this module key"))?;
    Ok(Some(Object::Module(copy)))
}

/// What a loaded module says that the value of a key takes. 0 for any other value.
pub fn reported_bytes(call: &Call<'_>, key: &Key<'_>, samples: usize) -> usize {
    host(call.engine).zip(value_of(call, key)).map_or(0, |(host, value)| host.value_bytes(value, samples))
}
