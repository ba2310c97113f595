//! Every file with `unsafe` has a row in the table from which `ci/sanitize` takes its tests.
#![allow(clippy::disallowed_methods, reason = "a test reads the sources")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use proc_macro2::{TokenStream, TokenTree};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const TABLE: &str = "ci/lib/unsafe.tsv";

fn read(file: impl AsRef<Path>) -> String {
    std::fs::read_to_string(Path::new(ROOT).join(file)).unwrap()
}

/// The file, the step, the package, and the filter or the reason.
fn rows(table: &str) -> impl Iterator<Item = [&str; 4]> {
    let lines = table.lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| Vec::from_iter(line.split('\t')).try_into().expect("a row has four columns"))
}

fn rust_files(path: PathBuf) -> Vec<PathBuf> {
    match std::fs::read_dir(&path) {
        Ok(_) if path.ends_with("target") && path.with_file_name("Cargo.toml").exists() => Vec::new(),
        Ok(entries) => entries.flat_map(|entry| rust_files(entry.unwrap().path())).collect(),
        Err(_) => Vec::from_iter(Some(path).filter(|it| it.extension().is_some_and(|end| end == "rs"))),
    }
}

/// Comments and strings do not count.
fn has_unsafe(tokens: TokenStream) -> bool {
    tokens.into_iter().any(|token| match token {
        TokenTree::Group(group) => has_unsafe(group.stream()),
        token => matches!(token, TokenTree::Ident(word) if word == "unsafe"),
    })
}

fn files_with_unsafe() -> BTreeSet<String> {
    let folders = ["ci", "jepsen", "sim", "src", "tests"].map(|folder| Path::new(ROOT).join(folder));
    let is_unsafe = |text: String| text.contains("unsafe") && has_unsafe(text.parse().unwrap());
    let files = folders.into_iter().flat_map(rust_files).filter(|file| is_unsafe(read(file)));
    files.map(|file| file.strip_prefix(ROOT).unwrap().display().to_string()).collect()
}

#[test]
fn the_table_lists_exactly_the_files_with_unsafe() {
    let listed = BTreeSet::from_iter(rows(&read(TABLE)).map(|[file, ..]| file.to_owned()));
    let found = files_with_unsafe();
    let (missing, stale) = (&found - &listed, &listed - &found);
    assert!(missing.is_empty(), "{TABLE} must name the tests that execute the `unsafe` of {missing:?}");
    assert!(stale.is_empty(), "{TABLE} has rows for files without `unsafe`: {stale:?}");
}

#[test]
fn each_row_names_tests_of_the_files_own_package_or_a_reason() {
    for [file, step, package, last] in rows(&read(TABLE)) {
        let manifests =
            Path::new(file).ancestors().map(|folder| Path::new(ROOT).join(folder).join("Cargo.toml"));
        let manifest = read(manifests.into_iter().find(|it| it.exists()).unwrap());
        let is_own = manifest.contains(&format!("[package]\nname = \"{package}\"\n"));
        match step {
            "units" | "lua" => assert!(is_own && last.ends_with("::"), "{file}: no module of its package"),
            "modules" => assert!(is_own && package == "seawall-loadable", "{file}: modules do not reach it"),
            _ => assert!(step == "none" && last.ends_with('.'), "{file}: neither a step nor a reason"),
        }
    }
}
