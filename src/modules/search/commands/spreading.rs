//! Makes an edit here, and in a cluster on all shards before the client gets its reply.
//!
//! The shards get the edit itself. If one of them has another version of the item, all get the whole item.

use seawall_base::protocol::client::Value;
use seawall_base::protocol::reply::Reply;
use seawall_engine::state::{Answers, Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::schema::Definition;

use super::common::failure;
use crate::catalog::{Catalog, Edit, INDEX_EXISTS, Item, Verb, Version};
use crate::definition::Words;
use crate::state::gossip::request;
use crate::state::note::Note;
use crate::wire::Writer;

pub const MADE_HERE: &str = "The change is made here, and reaches the other shards when they answer again";
const CONFLICT: &str = "TRYAGAIN Another client has changed the same index, alias or dictionary meanwhile";

pub fn check_rights_to_delete(call: &Call<'_>, definition: &Definition) -> Result<(), Failure> {
    let may_delete = definition.rule.prefixes.iter().all(|prefix| call.may_write_prefix(prefix));
    may_delete.then_some(()).ok_or(Failure::fixed(
        "NOPERM User does not have the required permissions to delete the documents of the index",
    ))
}

/// `None` if no other shard has to be told. Call it before anything is changed.
pub fn rounds(call: &Call<'_>) -> Result<Option<Rounds>, Failure> {
    (!call.is_applying() && !call.is_shard_query()).then(|| call.rounds()).transpose()
}

/// Makes and propagates an edit. Returns the number of changes.
pub fn apply(call: &mut Call<'_>, edit: Edit<'_>) -> Result<usize, Failure> {
    let changes = call.state::<Catalog>().0.edit(edit).map_err(failure)?;
    if changes > 0 {
        call.state_changed();
        call.propagate(&edit.command());
    }
    Ok(changes)
}

pub fn set_version(call: &mut Call<'_>, item: &Item, version: Version) {
    call.state::<Catalog>().0.versions.set(item.clone(), version);
    call.propagate_note(&Note::Version(item.clone(), version).encode());
}

/// Call it when an item that had the version `before` has changed. A source of Redis sends no versions. If the old one
/// stayed, the other shards would never learn of the change. The next one still loses against every edit of a client.
pub fn advance_if_imported(call: &mut Call<'_>, item: &Item, before: Option<Version>) {
    if let Some(before) = before.filter(|_| call.is_imported()) {
        set_version(call, item, before.successor());
    }
}

/// Makes a client's edit, and answers it.
pub fn apply_everywhere(call: &mut Call<'_>, edit: Edit<'_>) -> Result<(), Failure> {
    let (rounds, item) = (rounds(call)?, call.state::<Catalog>().0.item_of(edit));
    let before = call.state::<Catalog>().0.versions.get(&item);
    let done = Done { verb: edit.verb, changes: apply(call, edit)? };
    if done.changes > 0 {
        advance_if_imported(call, &item, before);
    }
    let version =
        (done.changes > 0 && call.is_in_cluster() && !call.is_applying()).then(|| new_version(call, &item));
    match rounds.zip(version) {
        Some((rounds, version)) => {
            let request = edit_request(edit, before, version);
            call.read_state(Spreading::new(rounds, request, Stage::Edit(item, version), done));
        }
        None => done.reply(&mut call.reply),
    }
    Ok(())
}

fn new_version(call: &mut Call<'_>, item: &Item) -> Version {
    let (now_ms, random) = (call.stamp_ms(), call.random());
    let version = call.state::<Catalog>().0.versions.next(now_ms, random);
    set_version(call, item, version);
    version
}

fn edit_request(edit: Edit<'_>, before: Option<Version>, after: Version) -> Words {
    let mut versions = Writer::default();
    versions.list(before, |out, it| it.write(out));
    after.write(&mut versions);
    request("EDIT", [versions.0].into_iter().chain(edit.command().into_iter().map(Vec::from)))
}

#[derive(Debug)]
struct Done {
    verb: Verb,
    changes: usize,
}

impl Done {
    fn reply(&self, reply: &mut Reply<'_>) {
        if matches!(self.verb, Verb::DictAdd | Verb::DictDel) {
            reply.integer(self.changes as i64)
        } else {
            reply.ok()
        }
    }
}

#[derive(Debug)]
enum Stage {
    Edit(Item, Version),
    Contents,
}

#[derive(Debug)]
struct Spreading {
    rounds: Rounds,
    request: Words,
    stage: Stage,
    done: Done,
}

impl Spreading {
    fn new(mut rounds: Rounds, request: Words, stage: Stage, done: Done) -> Spreading {
        rounds.ask(request.clone());
        Spreading { rounds, request, stage, done }
    }

    fn send_contents(&mut self, catalog: &Catalog) -> Result<(), Failure> {
        match std::mem::replace(&mut self.stage, Stage::Contents) {
            Stage::Edit(item, version) if catalog.versions.get(&item) == Some(version) => {
                let contents = catalog.contents(&item);
                self.request = request("PUT", [Note::Contents(item, version, &contents).encode()]);
                self.rounds.ask(self.request.clone());
                Ok(())
            }
            _ => Err(Failure::fixed(if self.done.verb == Verb::Create { INDEX_EXISTS } else { CONFLICT })),
        }
    }
}

/// Its code is none after which clients try again by themselves, since something has been changed.
pub fn incomplete(outcome: &str, cause: &Failure) -> Failure {
    Failure::new(format!("ERR {outcome}: {}", cause.to_string().trim_start_matches("ERR ")))
}

impl StateRead for Spreading {
    type State = Catalog;

    fn step(&mut self, catalog: &mut Catalog, _: Data<'_>, reply: &mut Reply<'_>) -> Result<bool, Failure> {
        match self.rounds.answers() {
            Answers::Pending => {}
            Answers::Restart => self.rounds.ask(self.request.clone()),
            Answers::Failed(cause) => return Err(incomplete(MADE_HERE, &cause)),
            Answers::Complete(all) if all.iter().any(|it| it.reply != Value::Integer(1)) => {
                self.send_contents(catalog)?
            }
            Answers::Complete(_) => {
                self.done.reply(reply);
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        Some(&mut self.rounds)
    }
}
