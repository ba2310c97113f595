//! Writes the pages of `docs/reference/`, the completions and the man page from the program's tables, and
//! compares them with the files.
//!
//! `SEAWALL_WRITE_REFERENCE=1 cargo test --test engine reference::` writes the files again.

mod command_line;
mod commands;
mod completions;
mod info;
mod man_page;
mod module_api;
mod parameters;

use std::path::Path;

const WRITE: &str = "SEAWALL_WRITE_REFERENCE";
const COMMAND: &str = "SEAWALL_WRITE_REFERENCE=1 cargo test --test engine reference::";

#[test]
fn the_page_of_commands_is_current() {
    compare("commands.md", &commands::page());
}

#[test]
fn the_page_of_parameters_is_current() {
    compare("parameters.md", &parameters::page());
}

#[test]
fn the_page_of_info_fields_is_current() {
    compare("info.md", &info::page());
}

#[test]
fn the_page_of_the_module_api_is_current() {
    compare("module-api.md", &module_api::page());
}

#[test]
fn the_completions_are_current() {
    compare_file("packaging/completions/seawall.bash", &completions::bash());
    compare_file("packaging/completions/_seawall", &completions::zsh());
    compare_file("packaging/completions/seawall.fish", &completions::fish());
}

#[test]
fn the_man_page_is_current() {
    compare_file("packaging/seawall.1", &man_page::page());
}

#[test]
fn the_manual_lists_each_wait_and_each_kind_of_background_work() {
    let page = include_str!("../../docs/waits.md");
    let reasons = seawall::engine::observation::waits::REASONS.iter().map(|reason| reason.name);
    for name in reasons.chain(seawall::engine::background::Kind::ALL.iter().map(|kind| kind.name())) {
        assert!(page.contains(&format!("\n| `{name}` |")), "docs/waits.md has no row for {name}");
    }
}

fn compare(name: &str, text: &str) {
    let page = format!("<!-- Generated from the server's tables by `{COMMAND}` -->\n\n{text}");
    compare_file(&format!("docs/reference/{name}"), &page);
}

#[allow(clippy::disallowed_methods, reason = "the pages are files of the repository")]
fn compare_file(name: &str, page: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
    if std::env::var_os(WRITE).is_some() {
        std::fs::write(&path, page).unwrap();
    }
    let file = std::fs::read_to_string(&path).unwrap_or_default();
    let line = page.lines().zip(file.lines()).take_while(|(wanted, found)| wanted == found).count();
    assert!(
        file == page,
        "{name} differs from the server's table in line {}:\n  file:  {}\n  table: {}\n\
         To write the page again, run: {COMMAND}",
        line + 1,
        file.lines().nth(line).unwrap_or("(its end)"),
        page.lines().nth(line).unwrap_or("(its end)"),
    );
}

/// A table in Markdown, after an empty line.
fn table<const N: usize>(head: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line =
        |cells: [String; N]| format!("| {} |\n", cells.map(|cell| cell.replace('|', "\\|")).join(" | "));
    let rows: String = rows.into_iter().map(line).collect();
    format!("\n{}{}|\n{rows}", line(head.map(String::from)), "|---".repeat(N))
}

/// Words as code, with commas between them.
fn code<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    words.into_iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ")
}

/// A line of links to headings of the same page.
fn contents<'a>(headings: impl IntoIterator<Item = &'a str>) -> String {
    let links: Vec<String> = headings.into_iter().map(|heading| format!("[{heading}](#{heading})")).collect();
    format!("\n{}\n", links.join(" · "))
}
