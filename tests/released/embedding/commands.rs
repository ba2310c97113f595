//! Adds a command that tells the types of values apart.

use seawall::commands::GROUPS;
use seawall::engine::command::{Command, Flag, Group, KeySpec};
use seawall::engine::table::CommandTable;
use seawall::engine::{Call, Failure};
use seawall::keyspace::{ObjectRef, Value as Stored};
use seawall::protocol::client::Value;

use crate::client::with_node;

static KIND: Command = Command {
    name: "kind",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[])],
    group: Group::Generic,
    handler: kind,
    ..Command::DEFAULT
};

fn kind_of(value: Stored<'_, ObjectRef<'_>>) -> &'static str {
    match value {
        Stored::Int(_) | Stored::Bytes(_) => "string",
        Stored::Object(ObjectRef::List(_) | ObjectRef::Stream(_)) => "sequence",
        Stored::Object(ObjectRef::Set(_) | ObjectRef::SortedSet(_) | ObjectRef::Hash(_)) => "collection",
        Stored::Object(ObjectRef::Module(_)) => "extension",
    }
}

fn kind(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    reply.bulk(entry.map_or("none", |entry| kind_of(entry.value())).as_bytes());
    Ok(())
}

#[test]
fn added_command_reads_values_of_each_kind() {
    let table = CommandTable::of(GROUPS.iter().copied().flatten().chain([&KIND]));
    with_node(table, "", async |server| {
        for request in ["SET string 1", "RPUSH sequence a", "SADD collection a", "JSON.SET extension $ {}"] {
            assert_eq!(server.ask(request).await.as_error(), None);
        }
        for kind in ["string", "sequence", "collection", "extension", "none"] {
            assert_eq!(server.ask(&format!("KIND {kind}")).await, Value::Bulk(kind.into()));
        }
    });
}
