//! Which modules each one may import. The compiler keeps the order of the crates; this is finer.

use std::path::Path;

use super::source::{Named, Source, sources};
use super::{breach, require_none};

/// The crates below `src/` that have code.
pub const CRATES: [&str; 11] =
    ["loadable", "node", "runtime", "tls", "commands", "engine", "regions", "ha", "data", "config", "base"];

/// The layers, from the top to the bottom, each with those that it may import. The table at the top of `src/lib.rs`
/// describes them in the same order. All may import the small modules of `base`.
const LAYERS: &[(&str, &str)] = &[
    ("loadable", "runtime engine cluster replication keyspace flex dump types config acl protocol text"),
    (
        "node",
        "runtime tls engine proxy shard group cluster sentinel replication overview persistence compression keyspace flex dump config protocol text",
    ),
    ("tls", "config text"),
    ("runtime", ""),
    (
        "commands",
        "engine stats proxy shard group cluster sentinel replication keyspace flex dump types config acl protocol text",
    ),
    (
        "engine",
        "script stats regions proxy shard group cluster sentinel replication overview persistence keyspace flex dump types config acl protocol text",
    ),
    ("script", "protocol text"),
    ("stats", ""),
    ("regions", "persistence keyspace dump types text"),
    ("proxy", "group protocol text"),
    ("shard", "group cluster"),
    ("group", "replication overview config protocol"),
    ("cluster", "overview config text"),
    ("sentinel", "overview config protocol text"),
    ("replication", "config protocol text"),
    ("overview", ""),
    ("persistence", "compression dump types protocol text"),
    ("compression", ""),
    ("keyspace", "flex types text"),
    ("flex", "dump types"),
    ("dump", "types text"),
    ("types", "text"),
    ("config", "acl text"),
    ("acl", "text"),
    ("protocol", "text"),
    ("text", ""),
];

/// The layer of a module or file, by the first three names of its path below `src/`.
fn layer_at(path: [&str; 3]) -> Option<&str> {
    match path {
        ["engine", "lua", _] | ["engine", "scripting", "lua"] => Some("script"),
        ["engine", "stats", _] | ["engine", "observability", "stats"] => Some("stats"),
        ["config", layer @ "acl", _] | ["base", layer @ ("protocol" | "text"), _] => Some(layer),
        ["ha" | "data", "lib.rs", _]
        | ["base" | "startup" | "check" | "features" | "tools" | "modules", ..] => None,
        ["ha" | "data", layer, _] => Some(layer.trim_end_matches(".rs")),
        [layer, ..] => Some(layer),
    }
}

fn layer_of(source: &Source) -> Option<&str> {
    let mut names = source.file.split('/').skip(1);
    layer_at([names.next()?, names.next()?, names.next().unwrap_or_default()])
}

/// The folder of the file's crate, unless that is `src/` itself.
fn crate_of(source: &Source) -> Option<&str> {
    source.file.split('/').nth(1).filter(|name| CRATES.contains(name))
}

fn imported<'a>(source: &'a Source, path: &'a [String]) -> Option<&'a str> {
    let name = |at: usize| path.get(at).map_or("", String::as_str);
    match (name(0), crate_of(source)) {
        _ if path.len() < 2 => None,
        ("crate", Some(own)) => layer_at([own, name(1), name(2)]),
        ("crate", None) => layer_at([name(1), name(2), name(3)]),
        // The table of all commands names those of the modules.
        (
            "seawall_json" | "seawall_sketches" | "seawall_timeseries" | "seawall_vectors" | "seawall_arrays"
            | "seawall_bitmaps" | "seawall_pathhashes" | "seawall_search",
            Some("commands"),
        ) => None,
        (other, _) => layer_at([other.strip_prefix("seawall_")?, name(1), name(2)]),
    }
}

fn read(file: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).expect("the file exists")
}

#[test]
fn layers_are_ordered_and_documented() {
    let order: Vec<&str> = LAYERS.iter().map(|(layer, _)| *layer).collect();
    let root = read("src/lib.rs");
    let rows = root.lines().filter(|line| line.starts_with("//! | [`"));
    let documented: Vec<&str> = rows.filter_map(|row| row.split('`').nth(1)).collect();
    assert_eq!(documented, order, "src/lib.rs describes the layers in their order");
    for (i, (layer, imports)) in LAYERS.iter().enumerate() {
        let above: Vec<_> =
            imports.split_whitespace().filter(|name| !order[i + 1..].contains(name)).collect();
        assert!(above.is_empty(), "{layer} is not above {above:?}");
    }
}

#[test]
fn modules_import_what_their_layer_allows() {
    let mut breaches = Vec::new();
    for source in sources("src") {
        let Some(layer) = layer_of(&source) else { continue };
        let Some((_, allowed)) = LAYERS.iter().find(|(name, _)| *name == layer) else {
            breaches.push(breach(&source, 1, &format!("{layer} has no place among the layers")));
            continue;
        };
        for Named { path, line } in source.paths() {
            let is_forbidden = |name: &&str| *name != layer && !allowed.split(' ').any(|it| it == *name);
            if let Some(name) = imported(&source, &path).filter(is_forbidden) {
                breaches.push(breach(&source, line, &format!("{layer} may not import {name}")));
            }
        }
    }
    require_none(breaches);
}

/// Cargo would skip the tests of a crate that is missing there.
#[test]
fn a_plain_cargo_test_tests_every_crate_of_the_server() {
    let manifest = read("Cargo.toml");
    let list = manifest.split("default-members").nth(1).and_then(|rest| rest.split(']').next());
    let files = sources("src");
    let crates = files.iter().filter_map(|source| source.file.strip_suffix("/lib.rs"));
    let is_listed =
        |folder: &&str| *folder == "src" || list.is_some_and(|it| it.contains(&format!("\"{folder}\"")));
    require_none(
        crates
            .filter(|folder| !is_listed(folder))
            .map(|folder| format!("{folder} is no default member"))
            .collect(),
    );
}

/// So a type can be added without a change of the engine, and the engine changed without a look at the types.
#[test]
fn modules_reach_the_engine_only_through_their_call() {
    let mut breaches = Vec::new();
    for source in sources("src/modules") {
        let uses = source.lines_with(&["call", ".", "engine"]).filter(|line| *line < source.start_of_tests());
        breaches.extend(uses.map(|line| breach(&source, line, "give `Call` a method for this")));
    }
    require_none(breaches);
}

/// Triggers and subscribers see a change only if it takes the path of `engine/changes/`.
#[test]
fn changes_take_one_path() {
    let administrative = ["src/commands/cluster/", "src/commands/server/"];
    let mut breaches = Vec::new();
    for source in sources("src") {
        let uses = |tokens: &[&str]| {
            Vec::from_iter(source.lines_with(tokens).filter(|it| *it < source.start_of_tests()))
        };
        if source.is_in(&["src/commands/"]) && !source.is_in(&administrative) {
            let lines = ["keyspace", "effects"].map(|part| uses(&["engine", ".", part])).concat();
            breaches
                .extend(lines.into_iter().map(|line| breach(&source, line, "give `Call` a method for this")));
        }
        if !source.is_in(&["src/engine/changes/"]) {
            let lines = ["begin", "begin_from", "end"].map(|call| uses(&["effects", ".", call])).concat();
            breaches.extend(lines.into_iter().map(|line| breach(&source, line, "use `in_batch`")));
        }
    }
    require_none(breaches);
}

/// The tools use threads, clocks and files, which the simulator does not control.
#[test]
fn only_the_start_of_the_program_imports_the_tools() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|it| !it.is_in(&["src/main.rs", "src/startup/"])) {
        let uses = source.lines_with(&["seawall_tools"]);
        breaches.extend(uses.map(|line| breach(source, line, "the server must not import the tools")));
    }
    require_none(breaches);
}
