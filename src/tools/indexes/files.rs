//! A catalog in RDB files. The server's own engine reads and writes it.

use seawall_base::address::Address;
use seawall_base::protocol::client::encode;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now, UnixTime};
use seawall_config::Config;
use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::aof::{BaseForm, Next, Reader};
use seawall_engine::session::User;
use seawall_engine::state::Databases;
use seawall_engine::state::{NOTE_AUX, Record};
use seawall_engine::{Engine, Identity};
use seawall_search::definition::rdb::{DICTIONARIES_TYPE, INDEXES_TYPE, load_indexes};

use super::catalog::Catalog;
use crate::users::files::user_note_in;

/// The module types whose auxiliary data is a part of a catalog.
pub const AUX_TYPES: &[&str] = &[INDEXES_TYPE, DICTIONARIES_TYPE];
/// The number of databases. The files do not say how many their server had.
pub const DATABASES: u16 = 4096;
/// A catalog does not depend on the time.
const NOW: Now = Now { mono: Monotonic(1), wall: UnixTime(1) };

/// An engine for a catalog without keys.
pub fn new_engine() -> Engine {
    let mut config = Config::default();
    config.databases = DATABASES.into();
    let mut engine = Engine::new(config, seawall_commands::table(), Identity::default(), 0);
    engine.begin_load(0, NOW);
    engine.begin_replay(NOW);
    engine
}

/// Whether an AUX field is a part of an HNSW graph.
pub fn is_of_graph(name: &[u8], value: &[u8]) -> bool {
    name == NOTE_AUX.as_bytes() && seawall_search::is_graph_note(value)
}

/// Whether a command of an AOF is a PING that changes no user and no definition. A definition that a shard has
/// missed arrives in a PING.
pub fn is_idle_ping(command: Request<'_>) -> bool {
    command.name().eq_ignore_ascii_case(b"ping")
        && !command.get(1).is_some_and(seawall_search::is_definition_note)
        && user_note_in(command).is_none()
}

/// Loads an AUX field of search. Graphs are large, and no part of a catalog.
pub fn load(engine: &mut Engine, name: &[u8], value: &[u8]) {
    if !is_of_graph(name, value) {
        engine.load_state_aux(name, value, NOW);
    }
}

/// The indexes of an AUX field that [`load`] skips, each with the reason.
pub fn unsupported(name: &[u8], value: &[u8]) -> Vec<String> {
    let aux = (name == ModuleAux::NAME).then(|| ModuleAux::parse(value)).flatten();
    let Some(mut aux) = aux.filter(|it| it.type_name == INDEXES_TYPE) else { return Vec::new() };
    let Some(indexes) = load_indexes(aux.version, &mut aux.fields) else {
        return vec![format!(
            "search indexes, if there are any (version {} of {INDEXES_TYPE} cannot be read)",
            aux.version
        )];
    };
    let mut catalog = Catalog::default();
    indexes
        .into_iter()
        .filter_map(Result::err)
        .for_each(|it| catalog.add_index(0, &it.name, Err(it.reason.0)));
    catalog.unsupported().collect()
}

/// What an engine has loaded.
pub fn catalog_of(engine: &Engine) -> Result<Catalog, String> {
    Catalog::of_commands(seawall_search::Catalog::commands_of_all(Databases::of(engine)))
        .ok_or_else(|| "The definitions of search indexes cannot be read.".into())
}

/// What an RDB file with this catalog has before its keys.
pub fn records(catalog: &Catalog) -> Vec<Record> {
    let (mut engine, mut bytes, nowhere) = (new_engine(), Vec::new(), Address::Unix("AOF".into()));
    let client = engine.sessions.open(nowhere.clone(), nowhere, Some(User::Internal), NOW);
    catalog.commands().iter().for_each(|words| encode(&mut bytes, words));
    let mut reader = Reader::new(0, bytes.len() as u64);
    reader.feed(&bytes);
    while let Ok(Next::Batch(batch)) = reader.next() {
        batch.commands().for_each(|command| _ = engine.replay(client, command, &mut Vec::new(), NOW));
    }
    let is_graph = |it: &Record| matches!(it, Record::Note(note) if seawall_search::is_graph_note(note));
    let mut records = engine.state().save();
    std::iter::from_fn(move || records.as_mut()?.next_record(BaseForm::Dump))
        .filter(|it| !is_graph(it))
        .collect()
}
