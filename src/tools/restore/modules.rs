//! Keeps the data of loadable modules whole.
//!
//! In a snapshot, one value can span several keys, depend on their order, and need auxiliary data. FalkorDB saves a large
//! graph so. Only the module knows what belongs together, so either all such keys go into one file, or none is taken.
//! Commands cannot be applied to such keys, and a module's own commands not at all. An earlier state is then a shorter AOF.

use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::rdb::Part;

use super::contents::{Auxiliary, Contents};
use super::data::Data;
use super::input::{Input, MORE};
use crate::backup::snapshot::limits;
use crate::replies::printable;
use crate::storage::terminal::{Progress, note};

#[derive(Clone, Copy, PartialEq)]
pub enum Destination {
    File,
    /// Redis and Valkey refuse auxiliary data of a module that they lack, so their file gets these only with values.
    FileWithDialect,
    Servers,
}

/// Fails if a value could be torn. Returns what a file needs beside the keys.
pub fn check(all: &[Data], contents: &Contents, destination: Destination) -> Result<Auxiliary, String> {
    let snapshot = whole_snapshot(all, contents, destination == Destination::Servers);
    let Some((key, name)) = &contents.opaque_key else {
        return match snapshot {
            Ok(input) if !contents.selection.is_part() && destination == Destination::File => {
                read_auxiliary(input)
            }
            _ => Ok(Auxiliary::default()),
        };
    };
    let subject = format!("The key '{}' has the type {name} of a loadable module", printable(key));
    if let Some(base) = all.iter().find(|it| it.snapshot().is_none()).and_then(|it| it.inputs.first()) {
        base.needs_module.replace(Some(format!("{subject}.")));
    }
    let input =
        snapshot.map_err(|why| format!("{subject}, and one such value may span several keys. {why}"))?;
    note(&format!("{subject}. Only a server with that module can load it."));
    read_auxiliary(input)
}

/// Why an attempt to read the keys has failed, if a server with a module would not have.
pub fn need(all: &[Data]) -> Option<String> {
    all.iter().flat_map(|it| &it.inputs).find_map(|it| it.needs_module.take())
}

fn whole_snapshot<'a>(
    all: &'a [Data],
    contents: &Contents,
    is_for_servers: bool,
) -> Result<&'a Input, &'static str> {
    match all {
        _ if is_for_servers => {
            Err("So --into cannot send it. Use --to, or select other keys with --pattern.")
        }
        [_] if contents.leaves_out_opaque => Err(
            "Other keys of modules would be left out. Take all or none, or restore all with --to and start a server there.",
        ),
        [_] if contents.selection.into_db.is_some() => Err("So --into-db cannot move it."),
        [only] => only.snapshot().ok_or("So later commands cannot be applied."),
        _ => Err("So shards cannot be joined. Restore the file of each by itself, with --allow-partial."),
    }
}

/// Redis writes auxiliary data for the modules that it bundles, even if they were never used. They would keep a Redis
/// without these modules from loading the file.
fn is_bundled(name: &str) -> bool {
    name == "GearsType" || limits().types.types().any(|it| it.name == name)
}

fn read_auxiliary(input: &Input) -> Result<Auxiliary, String> {
    let (bundled, kept) = input.skipped_modules.take().into_iter().partition(|it| is_bundled(it));
    input.skipped_modules.replace(bundled);
    kept.iter().for_each(|name| note(&format!("Kept: auxiliary data of the module type {name}.")));
    let names: &[&str] = Vec::from_iter(kept.into_iter().map(|it| &*it.leak())).leak();
    let mut found = Auxiliary::default();
    if !names.is_empty() {
        let progress = Progress::new("Reading the auxiliary data of modules", Some(input.bytes));
        input.read_rdb_keeping(names, &progress, |part| {
            add(&mut found, &part, names);
            MORE
        })?;
    }
    Ok(found)
}

fn add(found: &mut Auxiliary, part: &Part<'_>, type_names: &[&str]) {
    if let Part::Aux { name, value } = part
        && **name == *ModuleAux::NAME
        && let Some(aux) = ModuleAux::parse(value).filter(|it| type_names.contains(&&*it.type_name))
    {
        if aux.is_before_keys { &mut found.before_keys } else { &mut found.after_keys }.push(value.to_vec());
    }
}
