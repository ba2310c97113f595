//! The triggers of a server or a library. An error of the kind `Other` is a reply, or a reason to refuse.
//!
//! RESTORE and UNLINK fire triggers. So a tool loads them last, and writes no key that fires one unless it is told to.

use std::collections::BTreeSet;
use std::io;

use seawall_base::protocol::client::Value;
use seawall_commands::scripting::payload;
use seawall_engine::Engine;
use seawall_engine::triggers::{EventFilter, Triggers};

use crate::connection::{Connection, is_refusal};
use crate::deployment::{Deployment, Role, SEARCH_TIMEOUT, Search};
use crate::indexes::info::member;
use crate::replies::{Fields, field, printable};
use crate::rights::Rights;

pub const LEAVE_OUT: &str = "--no-triggers leaves out the libraries that have triggers.";

#[derive(Clone, Default, serde::Serialize)]
pub struct Trigger {
    pub name: String,
    pub library: String,
    pub event: String,
    pub calls: i64,
    pub failures: i64,
    pub last_error: Option<String>,
    /// Of the library's code, if FUNCTION LIST has given that.
    #[serde(skip)]
    pub code_hash: u64,
}

/// From the reply of FUNCTION LIST.
pub fn listed(reply: &Value) -> Vec<Trigger> {
    reply.as_values().unwrap_or_default().iter().flat_map(of_library).collect()
}

fn of_library(library: &Value) -> impl Iterator<Item = Trigger> {
    use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
    let code_hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(field(library, "library_code"));
    member(library, "triggers").and_then(Value::as_values).unwrap_or_default().iter().map(move |it| Trigger {
        name: printable(field(it, "name")),
        library: printable(field(library, "library_name")),
        event: printable(field(it, "event")),
        calls: member(it, "calls").and_then(Value::as_integer).unwrap_or(0),
        failures: member(it, "failures").and_then(Value::as_integer).unwrap_or(0),
        last_error: member(it, "last_error").and_then(Value::as_bytes).map(printable),
        code_hash,
    })
}

/// The names of the libraries with triggers, from the reply of FUNCTION LIST.
pub fn libraries_in(reply: &Value) -> BTreeSet<Vec<u8>> {
    let all = reply.as_values().unwrap_or_default().iter().filter(|it| member(it, "triggers").is_some());
    all.map(|it| field(it, "library_name").to_vec()).collect()
}

/// The number of triggers in a library that this engine has loaded.
pub fn count_in(engine: &Engine, library: &[u8]) -> usize {
    Triggers::of(engine).of_library(library).count()
}

/// As in `the triggers of the library 'outbox'`.
pub fn title<'a>(libraries: impl IntoIterator<Item = &'a Vec<u8>>) -> String {
    match &Vec::from_iter(libraries.into_iter().map(|it| format!("'{}'", printable(it))))[..] {
        [] => "triggers".into(),
        [one] => format!("the triggers of the library {one}"),
        all => format!("the triggers of the libraries {}", all.join(", ")),
    }
}

/// The [`title`] of a server's triggers, if it has any. The names are missing if it refuses FUNCTION LIST.
pub fn loaded(connection: &mut Connection, info: &Fields) -> io::Result<Option<String>> {
    match connection.safety(info)?.number("triggers") {
        Some(1u64..) => Ok(Some(title(&libraries_in(&connection.ask(&["FUNCTION", "LIST"])?)))),
        _ => Ok(None),
    }
}

/// Fails if keys that are written to this server could fire triggers.
pub fn check_none(connection: &mut Connection, info: &Fields) -> io::Result<()> {
    loaded(connection, info)?.map_or(Ok(()), |title| {
        Err(io::Error::other(format!(
            "the keys would fire {title} there. Stop its writers, save the code with FUNCTION LIST WITHCODE, and \
             send FUNCTION DELETE to each primary. After this command, load the libraries that it has not brought."
        )))
    })
}

/// The triggers of a server, each with its name.
#[derive(Default)]
pub struct Filters(Vec<(String, EventFilter)>);

impl Filters {
    pub fn of(connection: &mut Connection, info: &Fields) -> io::Result<Filters> {
        let Some(1u64..) = connection.safety(info)?.number("triggers") else { return Ok(Filters::default()) };
        let reply = connection.ask_ok(&["FUNCTION", "LIST"])?;
        let libraries = reply.as_values().unwrap_or_default().iter();
        let all = libraries.filter_map(|it| member(it, "triggers")?.as_values()).flatten();
        let filter = |it| Some((printable(field(it, "name")), EventFilter::parse(field(it, "event"))?));
        let filters = all.map(filter).collect::<Option<_>>();
        filters
            .map(Filters)
            .ok_or_else(|| io::Error::other("it has a kind of trigger that this tool does not know"))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The name of a trigger that one of these events of a key would fire.
    pub fn fired_by(&self, db: u64, key: &[u8], events: &[&str]) -> Option<&str> {
        let wants = |filter: &EventFilter| events.iter().any(|event| filter.wants(db as usize, event, key));
        self.0.iter().find(|(_, filter)| wants(filter)).map(|(name, _)| name.as_str())
    }
}

/// The request that loads a library with triggers. FUNCTION LOAD would refuse one that an earlier release has stored with
/// an unknown event.
pub fn load_request(code: &[u8]) -> Vec<Vec<u8>> {
    vec![b"FUNCTION".into(), b"RESTORE".into(), payload::write([code].into_iter(), false), b"REPLACE".into()]
}

/// Fails for Redis, Valkey and an older Seawall. A Seawall that refuses CONFIG GET passes.
pub fn check_supported(connection: &mut Connection, info: &Fields) -> io::Result<()> {
    if info.get("seawall_version").is_none() {
        return Err(io::Error::other("only Seawall has triggers"));
    }
    match connection.ask(&["CONFIG", "GET", "trigger-max-instructions"])?.as_values() {
        Some([]) => Err(io::Error::other("its version of Seawall is too old")),
        _ => Ok(()),
    }
}

/// Fails if the server would refuse a library with triggers on this connection.
pub fn check_loadable(connection: &mut Connection, info: &Fields) -> io::Result<()> {
    check_supported(connection, info)?;
    Rights::require(connection, |it| (!it.may_load_triggers()).then(|| "~* +acl +function".into()))
}

/// Fails unless the primaries can load these libraries. They refuse them if a replica could not.
pub fn check_deployment<'a>(
    found: &Deployment,
    libraries: impl IntoIterator<Item = &'a Vec<u8>>,
    search: &Search,
) -> Result<(), String> {
    let title = title(libraries);
    for node in found.nodes.iter().filter(|it| it.failure.is_none() && it.role() != Role::Sentinel) {
        let check = if node.role() == Role::Primary { check_loadable } else { check_supported };
        // A server that has just failed is no reason to refuse, since a failover may follow.
        let Ok(mut session) = node.open(search, SEARCH_TIMEOUT) else { continue };
        if let Some(why) = check(&mut session.connection, &node.info).err().filter(is_refusal) {
            return Err(format!("{} cannot load {title}: {why}.\n{LEAVE_OUT}", node.address));
        }
    }
    Ok(())
}
