//! Values of the types of loaded modules, and their *auxiliary data*: what a module saves in an RDB file beside its keys.
//!
//! A loader only collects the fields of such a value. The module reads them afterwards, when the key is known.

use seawall_config::Config;
use seawall_data::dump::module::ModuleAux;
use seawall_data::dump::{Loaded, Opaque};
use seawall_data::keyspace::{Entry, Key, Object, ObjectRef, Value};
use seawall_data::types::module::{ModuleRef, ModuleValue};

use super::contract::Event;
use super::events::{fire, settle};
use super::hosted::Hosting;
use crate::{Call, Engine, Failure};

/// An AUX field with the name of a type, which Seawall writes before the auxiliary data of that type. With it, a server
/// that lacks the module refuses the file. Without it those data are skipped, since Redis Stack saves some for modules
/// that nobody has used.
pub const NEEDED_TYPE: &str = "module-type";
/// The name of a type has this length. An error shows no more of a damaged one.
const NAME_BYTES: usize = 9;

/// Lets a module turn the fields that a loader has collected for a key into its value. Any other value is returned as it
/// is. Fails with the name of the type that cannot read the fields.
#[inline]
pub fn read<'a>(
    engine: &mut Engine,
    key: (usize, &[u8]),
    value: Loaded<'a>,
) -> Result<Loaded<'a>, &'static str> {
    let Loaded::Object(Object::Module(module)) = &value else { return Ok(value) };
    let Some((fields, host)) = module.get::<Opaque>().zip(engine.hosting.host()) else { return Ok(value) };
    // A module that keeps state by the names of keys must first hear that the old value is gone.
    settle(engine);
    let read = host.read_value(engine, key, fields).ok_or(fields.value_type().name)?;
    Ok(Loaded::Object(Object::Module(read)))
}

/// Must be called after each key of a snapshot. It tells the modules that have asked for that, unless the key was loaded
/// beside the data, where they could not open it.
#[inline]
pub fn on_loaded(engine: &mut Engine, db: usize, key: &[u8]) {
    let is_wanted = engine.hosting.0.as_ref().is_some_and(|hosted| hosted.events.wants_loaded);
    if is_wanted && !engine.is_loading_beside() {
        fire(engine, Event::Key { db, class: None, name: "loaded".into(), key: key.to_vec() });
    }
}

impl Hosting {
    /// The names of each loaded module's types. A loader must keep their auxiliary data.
    pub fn aux_types(&self) -> impl Iterator<Item = &'static [&'static str]> {
        self.loaded().iter().map(|module| module.types)
    }

    fn has_type(&self, name: &str) -> bool {
        self.aux_types().any(|names| names.contains(&name))
    }

    /// Whether a loaded module has read this value. Such a value is loaded even if its key has expired: it may go on in
    /// other keys, as a graph of FalkorDB does, and the module would use it after it was freed.
    pub(crate) fn has_read(&self, value: &Loaded<'_>) -> bool {
        let Loaded::Object(Object::Module(value)) = value else { return false };
        self.has_type(ModuleRef::Whole(value).value_type().name)
    }

    /// Fails if a file has auxiliary data of this type, and its module is not loaded. The next save would drop them.
    fn check_needed(&self, config: &Config, name: &[u8]) -> Result<(), String> {
        let name = name[..name.len().min(NAME_BYTES)].escape_ascii().to_string();
        if self.has_type(&name) || config.rdb_skip_module_data {
            return Ok(());
        }
        let advice = "Add its loadmodule line, or set rdb-skip-module-data to yes to drop them";
        Err(format!("the module type {name} has saved data, and is not loaded. {advice}"))
    }
}

/// Passes an AUX field of an RDB file to its module. False if it is for no loaded module. An error ends the load.
pub fn load_aux(engine: &mut Engine, name: &[u8], value: &[u8]) -> Result<bool, String> {
    if name == NEEDED_TYPE.as_bytes() {
        return engine.hosting.check_needed(&engine.config, value).map(|()| true);
    }
    if name == ModuleAux::NAME
        && let Some(aux) = ModuleAux::parse(value)
        && engine.hosting.has_type(&aux.type_name)
        && let Some(host) = engine.hosting.host()
    {
        let refusal = format!("the module type {} can't read its auxiliary data", aux.type_name);
        settle(engine);
        return if host.load_aux(engine, aux) { Ok(true) } else { Err(refusal) };
    }
    Ok(false)
}

/// The value of a key, if it is of a loaded module's type. That of a built-in module is not.
fn value_of<'c>(call: &'c Call<'_>, key: &Key<'_>) -> Option<ModuleRef<'c>> {
    let Value::Object(ObjectRef::Module(value)) = call.database().get(key)?.plain_value()? else {
        return None;
    };
    if call.engine.hosting.has_type(value.value_type().name) { Some(value) } else { None }
}

/// For COPY: lets a loaded module copy its value for the database and key `to`. A clone would only share that value with
/// the original. `None` for any other value. Fails if the module cannot copy.
pub fn copy(call: &Call<'_>, from: &Key<'_>, to: (usize, &[u8])) -> Result<Option<Object>, Failure> {
    let Some(host) = call.engine.hosting.host() else { return Ok(None) };
    let Some(value) = value_of(call, from) else { return Ok(None) };
    let copy = host.copy_value(value, to).ok_or(Failure::fixed("ERR not supported for this module key"))?;
    Ok(Some(Object::Module(copy)))
}

/// For COPY: gives the new key a string of its own, if a module may write to the original's through its address.
pub fn separate_copy(call: &mut Call<'_>, db: usize, to: &Key<'_>) {
    if call.engine.hosting.has_lent_string()
        && let Entry::Occupied(mut entry) = call.engine.keyspace.databases[db].entry(to)
        && entry.entry().share().is_some()
    {
        entry.with_bytes(|_| ());
    }
}

/// For MEMORY USAGE: what a loaded module says that the value of a key takes. 0 for any other value.
pub fn reported_bytes(call: &Call<'_>, key: &Key<'_>, samples: usize) -> usize {
    call.engine
        .hosting
        .host()
        .zip(value_of(call, key))
        .map_or(0, |(host, value)| host.value_bytes(value, samples))
}
