//! The commands that make or change an index, an alias, synonyms or a dictionary.

use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Failure};
use seawall_search_query::schema::{Definition, Kind};

use super::common::{NO_ACCESS, READ, failure, open, words};
use super::databases::{choose_for_creation, choose_for_dictionaries, choose_for_name};
use super::errors::index_exists;
use super::spreading::{Shards, check_rights_to_delete};
use crate::catalog::{Catalog, Edit, Item, Verb, added_fields};
use crate::definition::{add_fields, parse_create, split_word_rules, unserved};

const OLD_SHARD: Failure =
    Failure::fixed("ERR A shard runs a version that does not know this definition. Upgrade all nodes first");

pub const GROWS: Command = Command { flags: &[Flag::Write, Flag::DenyOom], complexity: "O(1)", ..READ };
pub const SHRINKS: Command = Command { flags: &[Flag::Write], ..GROWS };

pub const CREATE: Command = Command {
    name: "ft.create",
    arity: -5,
    summary: "Creates an index of hashes or JSON documents.",
    complexity: "O(K) where K is the number of fields. The keys are indexed in the background",
    syntax: "index [ON type] [PREFIX count prefix [prefix ...]] [FILTER expression] [LANGUAGE language] \
        [LANGUAGE_FIELD field] [SCORE score] [SCORE_FIELD field] [TEMPORARY seconds] [NOOFFSETS] [NOHL] [NOFIELDS] \
        [NOFREQS] [STOPWORDS count word [word ...]] [SKIPINITIALSCAN] [WORDRULES version] [IGNOREACCENTS] \
        SCHEMA field type [option [option ...]]",
    handler: |call| edit(call, Verb::Create, false),
    ..GROWS
};

pub const CREATE_IF_MISSING: Command = Command {
    name: "ft._createifnx",
    summary: "An internal command that creates an index unless it exists.",
    handler: |call| edit(call, Verb::Create, true),
    ..CREATE
};

pub const ALTER: Command = Command {
    name: "ft.alter",
    arity: -5,
    summary: "Adds fields to an index.",
    syntax: "index [SKIPINITIALSCAN] SCHEMA ADD field type [option [option ...]]",
    handler: |call| edit(call, Verb::Alter, false),
    ..CREATE
};

pub const ALTER_IF_MISSING: Command = Command {
    name: "ft._alterifnx",
    summary: "An internal command that adds fields to an index unless it has them.",
    handler: |call| edit(call, Verb::Alter, true),
    ..ALTER
};

pub const ALIAS_ADD: Command = Command {
    name: "ft.aliasadd",
    arity: 3,
    summary: "Adds an alias to an index.",
    syntax: "alias index",
    handler: |call| edit(call, Verb::AliasAdd, false),
    ..GROWS
};

pub const ALIAS_ADD_IF_MISSING: Command = Command {
    name: "ft._aliasaddifnx",
    summary: "An internal command that adds an alias to an index unless it has it.",
    handler: |call| edit(call, Verb::AliasAdd, true),
    ..ALIAS_ADD
};

pub const ALIAS_UPDATE: Command = Command {
    name: "ft.aliasupdate",
    summary: "Adds an alias to an index, and takes it from any other.",
    handler: |call| edit(call, Verb::AliasUpdate, false),
    ..ALIAS_ADD
};

pub const ALIAS_DEL: Command = Command {
    name: "ft.aliasdel",
    arity: 2,
    summary: "Deletes an alias.",
    syntax: "alias",
    handler: |call| edit(call, Verb::AliasDel, false),
    ..SHRINKS
};

pub const ALIAS_DEL_IF_PRESENT: Command = Command {
    name: "ft._aliasdelifx",
    summary: "An internal command that deletes an alias if it exists.",
    handler: |call| edit(call, Verb::AliasDel, true),
    ..ALIAS_DEL
};

pub const SYN_UPDATE: Command = Command {
    name: "ft.synupdate",
    arity: -4,
    since: "1.2.0",
    summary: "Adds words to a synonym group of an index.",
    complexity: "O(N) where N is the number of words given",
    syntax: "index group [SKIPINITIALSCAN] word [word ...]",
    handler: |call| edit(call, Verb::SynUpdate, false),
    ..GROWS
};

pub const DICT_ADD: Command = Command {
    name: "ft.dictadd",
    arity: -3,
    since: "1.4.0",
    summary: "Adds words to a dictionary.",
    syntax: "dictionary word [word ...]",
    handler: |call| edit(call, Verb::DictAdd, false),
    ..SYN_UPDATE
};

pub const DICT_DEL: Command = Command {
    name: "ft.dictdel",
    flags: SHRINKS.flags,
    summary: "Deletes words from a dictionary.",
    handler: |call| edit(call, Verb::DictDel, false),
    ..DICT_ADD
};

fn edit(call: &mut Call<'_>, verb: Verb, is_idempotent: bool) -> Result<(), Failure> {
    let words = &words(call, 1)?;
    let (has_limits, keeps_unserved) = (!call.is_applying(), is_idempotent || call.is_applying());
    let edit = Edit { is_idempotent, has_limits, keeps_unserved, ..Edit::new(verb, words[0], &words[1..]) };
    if verb == Verb::Create {
        return create(call, edit, words);
    }
    match verb {
        Verb::DictAdd | Verb::DictDel => choose_for_dictionaries(call),
        Verb::AliasAdd | Verb::AliasUpdate => choose_for_name(call, words[1]),
        _ => choose_for_name(call, edit.name),
    }
    check_access(call, edit)?;
    let Some(shards) = Shards::probe(call)? else { return Ok(()) };
    if verb == Verb::Alter && shards.rules_version == 1 {
        let mut altered = Definition::clone(open(call, edit.name)?.0.definition());
        let added = added_fields(edit.rest).and_then(|fields| add_fields(&mut altered, fields));
        added.map_or(Ok(()), |()| check_for_older_shards(&altered))?;
    }
    shards.apply(call, edit)
}

fn create(call: &mut Call<'_>, edit: Edit<'_>, words: &[&[u8]]) -> Result<(), Failure> {
    choose_for_creation(call)?;
    if call.state::<Catalog>().0.indexes.get(edit.name).is_some() {
        if !edit.is_idempotent {
            return Err(index_exists(call, edit.name));
        }
        call.reply.ok();
        return Ok(());
    }
    let definition = parse_create(words).map_err(failure)?;
    check_creation(call, &definition)?;
    let (named, words) = split_word_rules(words).map_err(failure)?;
    let Some(shards) = Shards::probe(call)? else { return Ok(()) };
    if shards.rules_version == 1 {
        check_for_older_shards(&definition)?;
    }
    // A definition that is passed on may be one of Redis or of an older version, and keeps the rules that it had there.
    let rules = named.or_version(if edit.keeps_unserved { 1 } else { shards.rules_version });
    if rules.version() > shards.rules_version {
        return Err(OLD_SHARD);
    }
    shards.apply(call, Edit { rest: &words[1..], rules, ..edit })
}

fn check_creation(call: &mut Call<'_>, definition: &Definition) -> Result<(), Failure> {
    if !definition.rule.prefixes.iter().all(|prefix| call.may_read_prefix(prefix)) {
        return Err(NO_ACCESS);
    }
    definition.options.temporary_ms.map_or(Ok(()), |_| check_rights_to_delete(call, definition))
}

/// A shard without WORDRULES would refuse these parts when the others have them already.
fn check_for_older_shards(definition: &Definition) -> Result<(), Failure> {
    let has_shapes = definition.fields.iter().any(|field| matches!(field.kind, Kind::Shape(_)));
    let is_known = !has_shapes
        && definition.rule.language.has_stemmer()
        && unserved(definition).reasons().next().is_none();
    is_known.then_some(()).ok_or(OLD_SHARD)
}

/// The user needs access to the index, and to the one that loses an alias.
fn check_access(call: &mut Call<'_>, edit: Edit<'_>) -> Result<(), Failure> {
    let catalog = call.state::<Catalog>().0;
    let names = match catalog.item_of(edit) {
        Item::Index(_) => return open(call, edit.name).map(drop),
        Item::Alias(_) => [edit.rest.first().copied(), catalog.aliased(edit.name)],
        Item::Dictionary(_) => [None, None],
    };
    let indexes = Vec::from_iter(
        names.into_iter().flatten().filter(|it| catalog.indexes.get(it).is_some()).map(Vec::from),
    );
    indexes.iter().try_for_each(|name| open(call, name).map(drop))
}
