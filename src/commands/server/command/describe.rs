//! COMMAND and COMMAND INFO. Each command is described by an array of ten elements.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Begin, Command, Find, Flag, KeySpec};
use seawall_engine::key_flags::FOUND_BY_MODULE;
use seawall_engine::{Call, Failure, KeyRange};

use super::lookup::find;
use super::subcommand::SUBCOMMAND;

pub(super) const INFO: Command = Command {
    name: "command|info",
    arity: -2,
    summary: "Returns the arity, flags and keys of the given commands, or of all.",
    complexity: "O(N) where N is the number of commands to look up",
    syntax: "[command-name [command-name ...]]",
    tips: &["nondeterministic_output_order"],
    handler: info,
    ..SUBCOMMAND
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() == 2 {
        return all(call);
    }
    let table = call.engine.table();
    call.reply.array(call.request.len() - 2);
    for name in call.request.iter_from(2) {
        match find(table, name) {
            Some(id) => describe(&mut call.reply, table.row(id).command),
            None => call.reply.null(),
        }
    }
    Ok(())
}

/// COMMAND without a subcommand: describes all commands.
pub(super) fn all(call: &mut Call<'_>) -> Result<(), Failure> {
    let table = call.engine.table();
    call.reply.array(table.len());
    table.names().for_each(|(_, id)| describe(&mut call.reply, table.row(id).command));
    Ok(())
}

fn describe(reply: &mut Reply<'_>, command: &Command) {
    let range = KeyRange::of(command);
    reply.array(10);
    reply.bulk(command.name.as_bytes());
    reply.integer(i64::from(command.arity));
    write_set(reply, &flag_names(command));
    for number in [range.first, range.last, range.step] {
        reply.integer(i64::from(number));
    }
    let categories = command.category_names();
    reply.set(categories.len());
    categories.into_iter().for_each(|category| reply.simple(&format!("@{category}")));
    reply.set(command.tips.len());
    command.tips.iter().for_each(|tip| reply.bulk(tip.as_bytes()));
    reply.set(declared_keys(command).len());
    declared_keys(command).iter().for_each(|spec| write_key_spec(reply, spec));
    match command.subcommands {
        [] => reply.set(0),
        subcommands => reply.array(subcommands.len()),
    }
    command.subcommands.iter().for_each(|sub| describe(reply, sub));
}

fn flag_names(command: &Command) -> Vec<&'static str> {
    let flags = Flag::SHOWN.iter().filter(|(flag, _)| command.has(*flag)).map(|(_, name)| *name);
    let mut names = Vec::from_iter(flags.chain(command.module_name().map(|_| "module")));
    if command.is_loaded() {
        // The order of Redis 8.
        names.sort_by_key(|name| match *name {
            "write" | "readonly" | "denyoom" => 0,
            "module" => 1,
            "movablekeys" | "allow_busy" => 3,
            _ => 2,
        });
    }
    names
}

/// A module that finds its keys itself and declares none has a specification only for the engine's use.
fn declared_keys(command: &Command) -> &[KeySpec] {
    match command.keys {
        [only] if only.flags.contains(FOUND_BY_MODULE) && only.begin == Begin::Unknown => &[],
        specs => specs,
    }
}

pub(super) fn write_set(reply: &mut Reply<'_>, words: &[&str]) {
    reply.set(words.len());
    words.iter().for_each(|word| reply.simple(word));
}

fn write_key_spec(reply: &mut Reply<'_>, spec: &KeySpec) {
    reply.map(if spec.notes.is_empty() { 3 } else { 4 });
    if !spec.notes.is_empty() {
        reply.bulk(b"notes");
        reply.bulk(spec.notes.as_bytes());
    }
    reply.bulk(b"flags");
    write_set(reply, &spec.flags.names());
    reply.bulk(b"begin_search");
    match spec.begin {
        Begin::Index(index) => write_search(reply, "index", &[("index", Fact::Number(index))]),
        Begin::Keyword(keyword, from) => {
            write_search(
                reply,
                "keyword",
                &[("keyword", Fact::Word(keyword)), ("startfrom", Fact::Number(from))],
            );
        }
        Begin::Unknown => write_search(reply, "unknown", &[]),
    }
    reply.bulk(b"find_keys");
    let numbers =
        |names: [&'static str; 3], values: [i32; 3]| [0, 1, 2].map(|i| (names[i], Fact::Number(values[i])));
    match spec.find {
        Find::Range { last, step, limit } => {
            write_search(reply, "range", &numbers(["lastkey", "keystep", "limit"], [last, step, limit]));
        }
        Find::KeyNum { index, first, step } => {
            write_search(
                reply,
                "keynum",
                &numbers(["keynumidx", "firstkey", "keystep"], [index, first, step]),
            );
        }
        Find::Unknown => write_search(reply, "unknown", &[]),
    }
}

enum Fact {
    Number(i32),
    Word(&'static str),
}

fn write_search(reply: &mut Reply<'_>, kind: &str, facts: &[(&'static str, Fact)]) {
    reply.map(2);
    reply.bulk(b"type");
    reply.bulk(kind.as_bytes());
    reply.bulk(b"spec");
    reply.map(facts.len());
    for (name, fact) in facts {
        reply.bulk(name.as_bytes());
        match fact {
            Fact::Number(number) => reply.integer(i64::from(*number)),
            Fact::Word(word) => reply.bulk(word.as_bytes()),
        }
    }
}
