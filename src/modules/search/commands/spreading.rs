//! Makes an edit here, and in a cluster on all shards before the client gets its reply.
//!
//! The shards get the edit itself. If one of them has another version of the item, all get the whole item.
//!
//! A shard that is down gets the item when it is back. One that refuses this node, or is no Seawall, would never get it.
//! So all are asked first, and the edit is refused before it changes anything.

use seawall_base::protocol::client::Value;
use seawall_base::protocol::reply::Reply;
use seawall_engine::state::{Answers, Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::schema::Definition;
use seawall_search_query::words::IndexRules;

use super::common::failure;
use super::errors::index_exists;
use crate::catalog::note::Note;
use crate::catalog::{Catalog, Edit, Item, Verb, Version};
use crate::definition::Words;
use crate::state::gossip::request;
use crate::wire::Writer;

pub const MADE_HERE: &str = "The change is made here, and reaches the other shards when they answer again";
const UNCHANGED: &str = "Nothing is changed";
const CONFLICT: Failure =
    Failure::fixed("TRYAGAIN Another client has changed the same index, alias or dictionary meanwhile");

pub fn check_rights_to_delete(call: &Call<'_>, definition: &Definition) -> Result<(), Failure> {
    let may_delete = definition.rule.prefixes.iter().all(|prefix| call.may_write_prefix(prefix));
    may_delete.then_some(()).ok_or(Failure::fixed(
        "NOPERM User does not have the required permissions to delete the documents of the index",
    ))
}

/// The other shards, before an edit.
pub struct Shards {
    /// `None` if no other shard has to be told.
    pub rounds: Option<Rounds>,
    /// The highest version of the rules for words that all of them know.
    pub rules_version: usize,
}

impl Shards {
    /// Call it before anything is changed. `None` if the request runs again, when the shards have answered.
    pub fn probe(call: &mut Call<'_>) -> Result<Option<Shards>, Failure> {
        if call.is_applying() || call.is_shard_query() {
            return Ok(Some(Shards { rounds: None, rules_version: IndexRules::VERSION_MAX }));
        }
        let rounds = Some(call.rounds()?);
        let Some(answers) = call.probe_shards(request("KNOWS", ["FOLDING".into()])) else {
            return Ok(None);
        };
        let answers =
            answers.into_iter().collect::<Result<Vec<_>, _>>().map_err(|it| incomplete(UNCHANGED, &it))?;
        let rules_version = answers.iter().map(rules_version_in).min().unwrap_or(IndexRules::VERSION_MAX);
        Ok(Some(Shards { rounds, rules_version }))
    }

    /// Makes a client's edit, and answers it.
    pub fn apply(self, call: &mut Call<'_>, edit: Edit<'_>) -> Result<(), Failure> {
        let item = call.state::<Catalog>().0.item_of(edit);
        let before = call.state::<Catalog>().0.versions.get(&item);
        let done = Done { verb: edit.verb, changes: apply(call, edit)? };
        if done.changes > 0 {
            advance_if_imported(call, &item, before);
        }
        let version = (done.changes > 0 && call.is_in_cluster() && !call.is_applying())
            .then(|| new_version(call, &item));
        match self.rounds.zip(version) {
            Some((rounds, version)) => {
                let conflict =
                    if edit.verb == Verb::Create { index_exists(call, edit.name) } else { CONFLICT };
                let request = edit_request(edit, before, version);
                call.read_state(Spreading::new(rounds, request, Stage::Edit(item, version), done, conflict));
            }
            None => done.reply(&mut call.reply),
        }
        Ok(())
    }
}

/// A shard without WORDRULES does not know the request KNOWS either.
fn rules_version_in(answer: &Value) -> usize {
    match answer {
        _ if answer.as_error() == Some(Failure::SYNTAX.text()) => 1,
        Value::Integer(0) => 2,
        _ => IndexRules::VERSION_MAX,
    }
}

/// Makes and propagates an edit. Returns the number of changes.
pub fn apply(call: &mut Call<'_>, edit: Edit<'_>) -> Result<usize, Failure> {
    let catalog = call.state::<Catalog>().0;
    let (item, changes) = (catalog.item_of(edit), catalog.edit(edit).map_err(failure)?);
    if changes == 0 {
        return Ok(0);
    }
    if let Some(note) = catalog.has_only_notes.then(|| catalog.contents_note(&item)) {
        call.propagate_nothing();
        call.propagate_note(&note);
    } else {
        call.propagate(&edit.command());
    }
    call.state_changed();
    if matches!(edit.verb, Verb::Create | Verb::Alter) {
        propagate_notes(call, edit)?;
    }
    Ok(changes)
}

/// What has to follow FT.CREATE or FT.ALTER in the same batch.
fn propagate_notes(call: &mut Call<'_>, edit: Edit<'_>) -> Result<(), Failure> {
    let (is_of_client, is_creation) = (!call.is_applying(), edit.verb == Verb::Create);
    let index = call.state::<Catalog>().0.find(edit.name).map_err(failure)?;
    let has_begun = is_of_client && index.begin_for_client();
    let rules = Note::of_rules(index.definition()).filter(|_| is_creation);
    let backfill = has_begun.then(|| Note::Backfill { index: index.handle().name(), is_end: false });
    let notes = Vec::from_iter(rules.into_iter().chain(backfill).map(|note| note.encode()));
    notes.iter().for_each(|note| call.propagate_note(note));
    Ok(())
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

fn new_version(call: &mut Call<'_>, item: &Item) -> Version {
    let (now_ms, random) = (call.stamp_ms(), call.random());
    let version = call.state::<Catalog>().0.versions.next(now_ms, random);
    set_version(call, item, version);
    version
}

/// Versions that know no rules pass over what follows the versions.
fn edit_request(edit: Edit<'_>, before: Option<Version>, after: Version) -> Words {
    let mut versions = Writer::default();
    versions.list(before, |out, it| it.write(out));
    after.write(&mut versions);
    versions.count(edit.rules.number());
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
    /// What is asked if the round starts again.
    request: Words,
    stage: Stage,
    done: Done,
    /// The error if another client's edit has won.
    conflict: Failure,
}

impl Spreading {
    fn new(mut rounds: Rounds, request: Words, stage: Stage, done: Done, conflict: Failure) -> Spreading {
        rounds.ask(request.clone());
        Spreading { rounds, request, stage, done, conflict }
    }

    fn send_contents(&mut self, catalog: &Catalog) -> Result<(), Failure> {
        match std::mem::replace(&mut self.stage, Stage::Contents) {
            Stage::Edit(item, version) if catalog.versions.get(&item) == Some(version) => {
                let contents = catalog.contents(&item);
                self.request = request("PUT", [Note::Contents(item, version, &contents).encode()]);
                self.rounds.ask(self.request.clone());
                Ok(())
            }
            _ => Err(self.conflict.clone()),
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
