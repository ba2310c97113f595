//! The commands that list indexes, synonyms and dictionaries.

use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure};
use seawall_search_query::words::IndexRules;

use super::common::{NO_ACCESS, READ, open, write_name};
use super::databases::{choose_for_all, choose_for_dictionaries};
use crate::catalog::Catalog;
use crate::definition::{Words, to_commands};

pub const LIST: Command = Command {
    name: "ft._list",
    arity: 1,
    since: "2.0.0",
    categories: &[Category::Named("search"), Category::Admin, Category::Slow],
    summary: "Returns the names of all indexes.",
    complexity: "O(N) where N is the number of indexes",
    handler: list,
    ..READ
};

pub const EXPORT: Command = Command {
    name: "ft._export",
    arity: -1,
    summary: "Returns the commands that make all indexes, aliases, synonyms and dictionaries again.",
    complexity: "O(N) where N is the size of all definitions",
    syntax: "[ALL | WORDRULES]",
    handler: export,
    ..LIST
};

pub const SYN_DUMP: Command = Command {
    name: "ft.syndump",
    arity: 2,
    since: "1.2.0",
    summary: "Returns the words that have synonyms in an index, each with its groups.",
    complexity: "O(N) where N is the number of words",
    syntax: "index",
    handler: synonyms,
    ..READ
};

pub const DICT_DUMP: Command = Command {
    name: "ft.dictdump",
    since: "1.4.0",
    summary: "Returns the words of a dictionary.",
    syntax: "dictionary",
    handler: dictionary,
    ..SYN_DUMP
};

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    choose_for_all(call);
    let (catalog, _, reply) = call.state::<Catalog>();
    reply.set(catalog.indexes.iter().len());
    catalog.indexes.iter().for_each(|index| write_name(reply, index.handle().name()));
    Ok(())
}

fn export(call: &mut Call<'_>) -> Result<(), Failure> {
    call.may_read_prefix(b"").then_some(()).ok_or(NO_ACCESS)?;
    choose_for_all(call);
    let commands: Box<dyn Iterator<Item = Words>> = match call.len() {
        1 => Box::new(call.state::<Catalog>().0.commands(to_commands)),
        2 if call.arg_is(1, "all") => Box::new(Catalog::commands_of_all(call.states())),
        2 if call.arg_is(1, "wordrules") => {
            call.reply.integer(IndexRules::VERSION_MAX as i64);
            return Ok(());
        }
        _ => return Err(Failure::SYNTAX),
    };
    let reply = &mut call.reply;
    let (array, mut count) = (reply.deferred_array(), 0);
    for words in commands.inspect(|_| count += 1) {
        reply.array(words.len());
        words.iter().for_each(|word| reply.bulk(word));
    }
    reply.close(array, count);
    Ok(())
}

fn synonyms(call: &mut Call<'_>) -> Result<(), Failure> {
    let (index, _, reply) = open(call, call.arg(1))?;
    reply.map(index.definition().synonyms.words().len());
    for (word, groups) in index.definition().synonyms.words() {
        reply.bulk(word);
        reply.array(groups.len());
        groups.iter().for_each(|group| reply.bulk(group));
    }
    Ok(())
}

fn dictionary(call: &mut Call<'_>) -> Result<(), Failure> {
    choose_for_dictionaries(call);
    let (name, (catalog, _, reply)) = (call.arg(1), call.state::<Catalog>());
    let words = catalog.dictionaries.get(name).cloned().unwrap_or_default();
    reply.set(words.len());
    words.iter().for_each(|word| reply.bulk(word));
    Ok(())
}
