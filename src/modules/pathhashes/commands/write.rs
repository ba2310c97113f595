//! Setting and removing fields and paths. Each command is propagated as it came.

use seawall_data::keyspace::Key;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{DELETE, RW, UPDATE};
use seawall_engine::{Call, Class, Failure, NewerClass};

use super::common::{PathFields, READING, field_list, paths_with_fields};
use crate::paths::PathHash;

const SETTING: Command = Command {
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    complexity: "O(log N) for each path and field",
    ..READING
};

const REMOVING: Command =
    Command { flags: &[Flag::Write], keys: &[KeySpec::one(1, &[RW, DELETE])], ..READING };

pub const PHSET: Command = Command {
    name: "phset",
    arity: -7,
    summary: "Sets fields at a path of a path hash, or only if none or all of them exist.",
    syntax: "key path [FNX | FXX] FIELDS numfields field value [field value ...]",
    handler: phset,
    ..SETTING
};

fn phset(call: &mut Call<'_>) -> Result<(), Failure> {
    let must_exist = [false, true].into_iter().zip(["fnx", "fxx"]).find(|(_, word)| call.arg_is(3, word));
    let pairs = field_list(call, 3 + usize::from(must_exist.is_some()), 2)?;
    if pairs.end != call.len() {
        return Err(Failure::SYNTAX);
    }
    let (key, path, request) = (call.key(1), call.arg(2), call.request);
    if let Some((must_exist, _)) = must_exist {
        let fields = call.peek_as::<PathHash>(&key)?.and_then(|hash| hash.fields(path));
        let exists = |i| fields.is_some_and(|fields| fields.get(request.arg(i)).is_some());
        if pairs.clone().step_by(2).any(|i| exists(i) != must_exist) {
            call.note_access(&key);
            call.reply.null();
            return Ok(());
        }
    }
    set(call, "phset", &[(path, pairs)])
}

pub const PHMSET: Command = Command {
    name: "phmset",
    arity: -7,
    summary: "Sets fields at several paths of a path hash.",
    syntax: "key path FIELDS numfields field value [field value ...] \
             [path FIELDS numfields field value [field value ...] ...]",
    handler: |call| set(call, "phmset", &paths_with_fields(call, 2)?),
    ..SETTING
};

fn set(call: &mut Call<'_>, event: &'static str, paths: &[PathFields<'_>]) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    call.edit_or_create(&key, |hash: &mut PathHash, _| {
        for (path, pairs) in paths {
            hash.edit(path, &mut |fields| {
                pairs.clone().step_by(2).for_each(|i| _ = fields.set(request.arg(i), request.arg(i + 1)));
            });
        }
    })?;
    call.changed_newer(NewerClass::PathHash, event, &key);
    call.count_elements(paths.iter().map(|(_, pairs)| pairs.len() / 2).sum());
    call.reply.ok();
    Ok(())
}

pub const PHDEL: Command = Command {
    name: "phdel",
    arity: -3,
    summary: "Removes fields at a path of a path hash, or the path if no field is named.",
    complexity: "O(log N) for the path and for each field",
    syntax: "key path [field [field ...]]",
    handler: phdel,
    ..REMOVING
};

fn phdel(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() == 3 {
        return remove_paths(call, "phdel", false);
    }
    let (key, path, request, mut count) = (call.key(1), call.arg(2), call.request, 0);
    let edited = call.edit(&key, |hash: &mut PathHash, _| {
        hash.edit(path, &mut |fields| {
            count = request.iter_from(3).filter(|name| fields.remove(name)).count()
        });
    })?;
    report_removal(call, "phdel", &key, count, edited.is_some_and(|it| it.removed));
    Ok(())
}

pub const PHPATHDEL: Command = Command {
    name: "phpathdel",
    arity: -3,
    summary: "Removes a path of a path hash, or all paths that begin with it.",
    syntax: "key path [WITHSUBPATHS]",
    handler: |call| match call.len() {
        3 => remove_paths(call, "phpathdel", false),
        4 if call.arg_is(3, "withsubpaths") => remove_paths(call, "phpathdel", true),
        _ => Err(Failure::SYNTAX),
    },
    ..REMOVING
};

fn remove_paths(call: &mut Call<'_>, event: &'static str, is_prefix: bool) -> Result<(), Failure> {
    let (key, path) = (call.key(1), call.arg(2));
    let edited = call.edit(&key, |hash: &mut PathHash, _| {
        let ranks = if is_prefix { hash.ranks_with(path) } else { hash.ranks_of(path) };
        hash.records.remove(ranks)
    })?;
    let (records, is_gone) = edited.map(|it| (it.result, it.removed)).unwrap_or_default();
    let count = records.len();
    if count > 0 {
        call.discard(PathHash { records });
    }
    report_removal(call, event, &key, count, is_gone);
    Ok(())
}

fn report_removal(call: &mut Call<'_>, event: &'static str, key: &Key<'_>, count: usize, is_gone: bool) {
    if count > 0 {
        call.changed_newer(NewerClass::PathHash, event, key);
        call.count_elements(count);
    }
    if is_gone {
        call.event(Class::Generic, "del", key);
    }
    call.reply.integer(count as i64);
}
