//! Checks the rules of the architecture in the source code: which modules each one may import, where the
//! operating system may be used, where code may await, and which files may contain `unsafe`.
//!
//! Source files are read as tokens, so comments and strings do not count. Clippy forbids some of the same
//! things, but does not know the modules.
#![allow(clippy::disallowed_methods, reason = "a test reads the sources")]

#[path = "purity/circles.rs"]
mod circles;

use std::path::{Path, PathBuf};
use std::str::FromStr;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The modules of `src/`, from the top layer to the bottom. Each has a list of the modules that it may
/// import. The table at the top of `src/lib.rs` describes them in the same order.
const LAYERS: &[(&str, &[&str])] = &[
    (
        "node",
        &[
            "engine",
            "persistence",
            "dump",
            "keyspace",
            "replication",
            "tls",
            "config",
            "protocol",
            "text",
            "runtime",
            "sentinel",
            "cluster",
        ],
    ),
    (
        "commands",
        &[
            "engine",
            "dump",
            "keyspace",
            "replication",
            "config",
            "acl",
            "stats",
            "types",
            "protocol",
            "text",
            "runtime",
            "sentinel",
            "cluster",
        ],
    ),
    (
        "engine",
        &[
            "persistence",
            "script",
            "dump",
            "keyspace",
            "replication",
            "config",
            "acl",
            "stats",
            "types",
            "protocol",
            "text",
            "runtime",
            "sentinel",
            "cluster",
        ],
    ),
    ("cluster", &["persistence", "keyspace", "config", "text", "runtime"]),
    ("sentinel", &["persistence", "config", "protocol", "text", "runtime"]),
    ("persistence", &["dump", "types", "protocol", "text", "runtime"]),
    ("script", &["protocol", "text"]),
    ("dump", &["config", "types", "text"]),
    ("keyspace", &["types", "text"]),
    ("replication", &["config", "protocol", "text", "runtime"]),
    ("tls", &["config", "text", "runtime"]),
    ("config", &["acl", "text"]),
    ("acl", &["text"]),
    ("stats", &["runtime"]),
    ("types", &["text"]),
    ("protocol", &["text"]),
    ("text", &[]),
    ("runtime", &[]),
];

/// Every file or directory with `unsafe` code, and why it is needed.
const UNSAFE: &[(&str, &str)] = &[
    ("src/runtime/tokio/allocator.rs", "implements `GlobalAlloc`"),
    ("src/script/bridge.rs", "passes an engine's borrow through Lua"),
    ("src/script/vm.rs", "switches the collector of a Lua state"),
    ("src/types/shared.rs", "lets snapshots read a value that its owner changes between two looks"),
    ("src/types/stream/mod.rs", "reads text that the stream itself has written"),
    ("src/types/table/", "stores entries in allocations of their exact size"),
    ("benches/growth.rs", "asks the allocator how much is used"),
    ("jepsen/clock/src/lib.rs", "replaces functions of the C library"),
];

/// Files that may use tokio and the operating system.
const DOORS: &[&str] = &["src/runtime/", "src/main.rs"];
/// Files that may use `await`.
const WAITING: &[&str] = &["src/node/", "src/runtime/", "src/main.rs"];

/// Paths that only files in [`DOORS`] may use, including everything below them. `*` stands for any prefix.
const OUTSIDE: &[&str] = &[
    "tokio::net",
    "tokio::time",
    "tokio::fs",
    "tokio::process",
    "tokio::signal",
    "tokio::runtime",
    "tokio::task",
    "tokio::spawn",
    "std::thread",
    "std::fs",
    "std::process",
    "std::env",
    "std::os",
    "std::time::Instant",
    "std::time::SystemTime",
    "std::net::TcpStream",
    "std::net::TcpListener",
    "std::net::UdpSocket",
    "*::Instant::now",
    "*::SystemTime::now",
    "*::RandomState",
    "*::thread_rng",
    "getrandom",
];

/// A source file as a flat list of tokens. Brackets are tokens too.
struct Source {
    /// Its path, relative to the package.
    file: String,
    tokens: Vec<Token>,
}

struct Token {
    text: String,
    line: usize,
}

/// A path in the source code. Groups in braces are expanded to single paths.
struct Named {
    path: Vec<String>,
    line: usize,
}

fn sources(folder: &str) -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = rust_files(&root.join(folder));
    assert!(!files.is_empty(), "{folder} holds sources");
    let read = |path: PathBuf| {
        let text =
            std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let file = path.strip_prefix(root).unwrap_or(&path).display().to_string();
        Source::new(file, &text)
    };
    files.into_iter().map(read).collect()
}

/// All `.rs` files below a directory, sorted.
fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            found.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(path);
        }
    }
    found.sort();
    found
}

impl Source {
    fn new(file: String, text: &str) -> Self {
        let stream = TokenStream::from_str(text).unwrap_or_else(|error| panic!("{file}: {error}"));
        let mut tokens = Vec::new();
        flatten(stream, &mut tokens);
        Source { file, tokens }
    }

    /// Whether the file is one of these, or is in one of these directories.
    fn is_in(&self, places: &[&str]) -> bool {
        places.iter().any(|place| self.file == *place || place.ends_with('/') && self.file.starts_with(place))
    }

    /// The module of the file; `None` for files such as `main.rs`.
    fn module(&self) -> Option<&str> {
        let inside = self.file.strip_prefix("src/")?;
        inside.split_once('/').map(|(module, _)| module)
    }

    /// The lines in which these tokens follow each other.
    fn lines_with(&self, row: &[&str]) -> impl Iterator<Item = usize> {
        let matches = move |window: &&[Token]| window.iter().map(|token| &token.text).eq(row);
        self.tokens.windows(row.len()).filter(matches).map(|window| window[0].line)
    }

    /// The line in which the file's own tests begin. After the last line if they are in another file.
    fn start_of_tests(&self) -> usize {
        let is_start = |window: &&[Token]| window[0].text == "mod" && window[2].text == "{";
        let is_tests = |window: &&[Token]| window[1].text.ends_with("tests");
        self.tokens.windows(3).filter(is_start).find(is_tests).map_or(usize::MAX, |window| window[0].line)
    }

    /// The line in which the statement ends that begins in this line.
    fn end_of_statement(&self, line: usize) -> usize {
        let ends = |token: &&Token| token.line >= line && token.text == ";";
        self.tokens.iter().find(ends).map_or(line, |token| token.line)
    }

    fn paths(&self) -> Vec<Named> {
        let mut paths = Vec::new();
        let mut at = 0;
        while at < self.tokens.len() {
            at = if is_word(&self.tokens[at].text) { self.path(at, &[], &mut paths) } else { at + 1 };
        }
        paths
    }

    /// Reads the path that begins at a token, and adds it to the prefix. Returns the position after it.
    fn path(&self, mut at: usize, prefix: &[String], paths: &mut Vec<Named>) -> usize {
        let (mut path, line) = (prefix.to_vec(), self.tokens[at].line);
        while let Some(token) = self.tokens.get(at) {
            match token.text.as_str() {
                "{" => return self.group(at + 1, &path, paths),
                word if is_word(word) => path.push(word.to_owned()),
                _ => break,
            }
            at += 1;
            if self.text(at) != "::" {
                break;
            }
            at += 1;
        }
        paths.push(Named { path, line });
        at
    }

    /// Reads a group such as `a, b::c, d as e}`.
    fn group(&self, mut at: usize, prefix: &[String], paths: &mut Vec<Named>) -> usize {
        loop {
            at = match self.text(at) {
                "}" | "" => return at + 1,
                "as" => at + 2,
                word if is_word(word) => self.path(at, prefix, paths),
                _ => at + 1,
            };
        }
    }

    fn text(&self, at: usize) -> &str {
        self.tokens.get(at).map_or("", |token| token.text.as_str())
    }
}

fn flatten(stream: TokenStream, tokens: &mut Vec<Token>) {
    for tree in stream {
        let line = tree.span().start().line;
        match tree {
            TokenTree::Ident(word) => push(tokens, word.to_string(), line),
            TokenTree::Literal(_) => push(tokens, "\"\"", line),
            TokenTree::Punct(mark) => push_mark(tokens, mark.as_char(), line),
            TokenTree::Group(group) => {
                let (open, close) = brackets(group.delimiter());
                push(tokens, open, line);
                flatten(group.stream(), tokens);
                push(tokens, close, group.span_close().end().line);
            }
        }
    }
}

fn push(tokens: &mut Vec<Token>, text: impl Into<String>, line: usize) {
    tokens.push(Token { text: text.into(), line });
}

/// Adds a punctuation mark. `::` arrives as two marks and becomes one token.
fn push_mark(tokens: &mut Vec<Token>, mark: char, line: usize) {
    match tokens.last_mut() {
        Some(last) if mark == ':' && last.text == ":" => last.text.push(':'),
        _ => push(tokens, mark, line),
    }
}

fn brackets(delimiter: Delimiter) -> (&'static str, &'static str) {
    match delimiter {
        Delimiter::Brace => ("{", "}"),
        Delimiter::Parenthesis => ("(", ")"),
        Delimiter::Bracket => ("[", "]"),
        Delimiter::None => ("", ""),
    }
}

fn is_word(text: &str) -> bool {
    text.starts_with(|first: char| first.is_alphabetic() || first == '_')
}

/// Whether a path is equal to `place` or below it.
fn is_below(path: &[String], place: &str) -> bool {
    let wanted: Vec<&str> = place.split("::").collect();
    match wanted.split_first() {
        Some((&"*", end)) => path.windows(end.len()).any(|part| part == end),
        _ => path.len() >= wanted.len() && path[..wanted.len()] == wanted,
    }
}

/// The modules in the table at the top of `src/lib.rs`, in order.
fn documented_modules() -> Vec<String> {
    let text = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("src/lib.rs"));
    let text = text.expect("the library has a root");
    let rows = text.lines().filter(|line| line.starts_with("//! | [`"));
    rows.filter_map(|row| row.split('`').nth(1)).map(String::from).collect()
}

/// Words that the project does not use, and what to write instead.
const REPLACED: &[(&str, &str)] = &[
    ("append log", "AOF"),
    ("dump file", "RDB file"),
    ("begin anew", "full resync"),
    ("begins anew", "full resync"),
    ("began anew", "full resync"),
    ("past its deadline", "expired"),
    ("set_deadline", "set_expiry"),
    ("key's deadline", "expiry"),
    ("primary's history", "replication stream"),
    ("planted", "injected"),
    ("whoever", "the name of the thing"),
    ("see the module", "a sentence that says it"),
];

/// Fails if there are violations, and lists all of them with file and line.
fn require_none(breaches: Vec<String>) {
    assert!(breaches.is_empty(), "\n{}\n", breaches.join("\n"));
}

fn breach(source: &Source, line: usize, what: &str) -> String {
    format!("{}:{line}: {what}", source.file)
}

#[test]
fn only_the_doors_name_time_threads_files_and_sockets() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|source| !source.is_in(DOORS)) {
        for Named { path, line } in source.paths() {
            if OUTSIDE.iter().any(|place| is_below(&path, place)) {
                breaches.push(breach(source, line, &format!("{} belongs into src/runtime", path.join("::"))));
            }
        }
    }
    require_none(breaches);
}

#[test]
fn only_the_node_waits() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().filter(|source| !source.is_in(WAITING)) {
        let waits = source.lines_with(&[".", "await"]).chain(source.lines_with(&["async"]));
        breaches.extend(waits.map(|line| breach(source, line, "only src/node waits")));
    }
    require_none(breaches);
}

/// Threads that share only queues can differ only in the order of hand-overs, which the simulator draws.
#[test]
fn io_threads_share_no_state_with_the_engine() {
    let is_shared = |name: &str| ["Engine", "Shared", "Mutex", "RwLock", "atomic"].contains(&name);
    let mut breaches = Vec::new();
    for source in sources("src/node/io_thread") {
        let found = source.tokens.iter().filter(|token| is_shared(&token.text));
        breaches.extend(found.map(|token| breach(&source, token.line, "an I/O thread has only its queues")));
    }
    require_none(breaches);
}

#[test]
fn every_select_says_its_order() {
    let mut breaches = Vec::new();
    for source in sources("src").iter().chain(&sources("sim/src")) {
        for at in 0..source.tokens.len() {
            let is_select = source.text(at) == "select" && source.text(at + 1) == "!";
            if is_select && source.text(at + 3) != "biased" {
                let line = source.tokens[at].line;
                breaches.push(breach(source, line, "`select!` without `biased;` lets chance decide"));
            }
        }
    }
    require_none(breaches);
}

#[test]
fn layers_are_complete_ordered_and_documented() {
    let root = sources("src").into_iter().find(|source| source.file == "src/lib.rs").expect("the root");
    let is_declared = |pair: &&[Token]| pair[0].text == "mod";
    let mut declared: Vec<_> =
        root.tokens.windows(2).filter(is_declared).map(|pair| pair[1].text.as_str()).collect();
    let order: Vec<&str> = LAYERS.iter().map(|(module, _)| *module).collect();
    assert_eq!(documented_modules(), order, "src/lib.rs describes the layers in their order");
    declared.sort_unstable();
    let mut listed = order.clone();
    listed.sort_unstable();
    assert_eq!(declared, listed, "every module has one place among the layers");
    for (i, (module, imports)) in LAYERS.iter().enumerate() {
        let above: Vec<_> = imports.iter().filter(|import| !order[i + 1..].contains(import)).collect();
        assert!(above.is_empty(), "{module} is not above {above:?}");
    }
}

#[test]
fn modules_import_what_their_layer_allows() {
    let mut breaches = Vec::new();
    for source in sources("src") {
        let Some(module) = source.module() else { continue };
        let allowed =
            LAYERS.iter().find(|(name, _)| *name == module).map_or(&[][..], |(_, imports)| *imports);
        for Named { path, line } in source.paths() {
            let imported = path.get(1).filter(|name| path[0] == "crate" && *name != module);
            if let Some(name) = imported.filter(|name| !allowed.contains(&name.as_str())) {
                breaches.push(breach(&source, line, &format!("{module} may not import {name}")));
            }
        }
    }
    require_none(breaches);
}

#[test]
fn unsafe_code_stands_only_where_it_is_listed() {
    let places: Vec<&str> = UNSAFE.iter().map(|(place, _)| *place).collect();
    let (mut breaches, mut found) = (Vec::new(), Vec::new());
    for source in
        ["src", "benches", "sim", "jepsen", "differential", "tests"].iter().flat_map(|folder| sources(folder))
    {
        let Some(line) = source.lines_with(&["unsafe"]).next() else { continue };
        match places.iter().find(|place| source.is_in(&[**place])) {
            Some(place) => found.push(*place),
            None => breaches.push(breach(&source, line, "`unsafe` in a file that is not listed")),
        }
    }
    let idle = places.iter().filter(|place| !found.contains(*place));
    breaches.extend(idle.map(|place| format!("{place} is listed, but has no `unsafe`")));
    require_none(breaches);
}

#[test]
fn the_words_are_those_of_the_field() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = ["src", "sim", "jepsen", "differential", "tests", "benches"];
    let mut files: Vec<PathBuf> = folders.iter().flat_map(|folder| rust_files(&root.join(folder))).collect();
    let pages =
        std::fs::read_dir(root.join("docs")).expect("there are docs").flatten().map(|page| page.path());
    files.extend(pages.chain([root.join("README.md")]));
    let mut breaches = Vec::new();
    for path in files.iter().filter(|path| !path.ends_with("tests/purity.rs")) {
        let text = std::fs::read_to_string(path).expect("it is text").to_lowercase();
        for (number, line) in text.lines().enumerate() {
            let found = REPLACED.iter().find(|(word, _)| line.contains(word));
            breaches.extend(found.map(|(word, better)| {
                format!("{}:{}: not \"{word}\" but {better}", path.display(), number + 1)
            }));
        }
    }
    require_none(breaches);
}

/// Tests of the parser in this file. If it missed something, the rules would pass without checking anything.
mod reading {
    use super::{Source, is_below};

    fn read(text: &str) -> Source {
        Source::new("src/engine/x.rs".into(), text)
    }

    fn paths(text: &str) -> Vec<String> {
        let named = read(text).paths().into_iter();
        named.filter(|named| named.path.len() > 1).map(|named| named.path.join("::")).collect()
    }

    #[test]
    fn groups_are_spelt_out() {
        let found =
            paths("use std::{fs, net::{TcpStream as T, IpAddr}, thread::{self}}; use a::b::*; use crate::c;");
        let wanted =
            ["std::fs", "std::net::TcpStream", "std::net::IpAddr", "std::thread::self", "a::b", "crate::c"];
        assert_eq!(found, wanted);
    }

    #[test]
    fn bodies_and_leading_colons_are_read() {
        let found = paths("fn f() { if x == Y { ::tokio::spawn(g::<A::B>()) } else { Instant::now() } }");
        assert_eq!(found, ["tokio::spawn", "A::B", "Instant::now"]);
    }

    #[test]
    fn comments_and_texts_do_not_count() {
        let source =
            read("//! std::fs\n/* x.await */ /// `async`\nconst A: &str = \"std::thread\"; // async fn");
        assert!(source.paths().iter().all(|named| named.path.len() == 1));
        assert_eq!(source.lines_with(&["async"]).count() + source.lines_with(&[".", "await"]).count(), 0);
    }

    #[test]
    fn lines_are_those_of_the_file() {
        let source = read("fn f() {\n    g()\n        .await;\n}\nasync fn g() {}");
        assert_eq!(source.lines_with(&[".", "await"]).collect::<Vec<_>>(), [3]);
        assert_eq!(source.lines_with(&["async"]).collect::<Vec<_>>(), [5]);
    }

    #[test]
    fn places_cover_what_is_below_them() {
        let path = |text: &str| text.split("::").map(String::from).collect::<Vec<_>>();
        assert!(is_below(&path("std::fs::read"), "std::fs"));
        assert!(!is_below(&path("std::fs"), "std::fs::read"));
        assert!(is_below(&path("a::time::Instant::now"), "*::Instant::now"));
        assert!(!is_below(&path("Instant::elapsed"), "*::Instant::now"));
    }
}
