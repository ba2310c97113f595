//! What tools know of loadable modules. They load none, and see their values only as lists of fields.

use seawall_data::dump::Opaque;
use seawall_data::types::{ObjectRef, Value};

use crate::replies::Fields;

/// The name under which FalkorDB registers.
pub const FALKORDB: &str = "graph";

/// By the INFO of any product. `None` if the server lacks the module.
pub fn version<'a>(info: &'a Fields, name: &str) -> Option<&'a str> {
    info.get(&format!("module:name={name}"))?.split(',').find_map(|it| it.strip_prefix("ver="))
}

/// The names of the modules that Seawall has loaded. Other products do not tell them from built-in ones.
pub fn loaded(info: &Fields) -> impl Iterator<Item = &str> {
    info.get("loaded_modules").unwrap_or_default().split_terminator(',')
}

/// Whether Seawall has loaded a module with a data type.
pub fn has_types(info: &Fields) -> bool {
    info.is("snapshots_fork", "1")
}

/// The type of a value that only its module can read.
pub fn opaque_type(value: Value<'_>) -> Option<&'static str> {
    let Value::Object(ObjectRef::Module(value)) = value else { return None };
    value.whole::<Opaque>().map(|_| value.value_type().name)
}
