//! FalkorDB creates a missing graph for any query, but replicates only queries that change something. Replicas and the
//! AOF would then lack a key that the primary has, and fail at a later RENAME of it.

use seawall_engine::Call;
use seawall_engine::effects::Audience;
use seawall_engine::host::{self, Caller};

const TYPE: &str = "graphdata";
/// The other commands that create a graph replicate it, and fail if it exists.
const SILENT_CREATORS: [&str; 4] = ["graph.query", "graph.profile", "graph.explain", "graph.constraint"];

/// Must be called when a module's `command` has given a key a new value.
pub fn replicate_creation(call: &mut Call<'_>, type_name: &str, command: &str, key: &[u8]) {
    if type_name == TYPE
        && SILENT_CREATORS.iter().any(|it| it.eq_ignore_ascii_case(command))
        && !call.is_applying()
    {
        let caller = Caller { db: call.db_index(), is_trusted: true, ..Caller::default() };
        host::replicate(call.engine, caller, &[b"GRAPH.QUERY", key, b"RETURN 1"], Audience::ALL, call.now);
    }
}
