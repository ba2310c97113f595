//! Source files as tokens, and the paths that they name.

use std::path::{Path, PathBuf};
use std::str::FromStr;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// A source file as a flat list of tokens. Brackets are tokens too.
pub struct Source {
    /// Its path, relative to the package.
    pub file: String,
    pub tokens: Vec<Token>,
}

pub struct Token {
    pub text: String,
    pub line: usize,
}

/// A path in the source code. Groups in braces are expanded to single paths.
pub struct Named {
    pub path: Vec<String>,
    pub line: usize,
}

pub fn sources(folder: &str) -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = files(&root.join(folder), "rs");
    assert!(!files.is_empty(), "{folder} holds sources");
    let read = |path: PathBuf| {
        let text =
            std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let file = path.strip_prefix(root).unwrap_or(&path).display().to_string();
        Source::new(file, &text)
    };
    files.into_iter().map(read).collect()
}

/// All files with this extension below a directory, sorted.
pub fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|found| found == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}

impl Source {
    pub fn new(file: String, text: &str) -> Self {
        let stream = TokenStream::from_str(text).unwrap_or_else(|error| panic!("{file}: {error}"));
        let mut tokens = Vec::new();
        flatten(stream, &mut tokens);
        Source { file, tokens }
    }

    /// Whether the file is one of these, or is in one of these directories.
    pub fn is_in(&self, places: &[&str]) -> bool {
        places.iter().any(|place| self.file == *place || place.ends_with('/') && self.file.starts_with(place))
    }

    /// The lines in which these tokens follow each other.
    pub fn lines_with(&self, row: &[&str]) -> impl Iterator<Item = usize> {
        let matches = move |window: &&[Token]| window.iter().map(|token| &token.text).eq(row);
        self.tokens.windows(row.len()).filter(matches).map(|window| window[0].line)
    }

    /// The line in which the file's own tests begin. After the last line if they are in another file.
    pub fn start_of_tests(&self) -> usize {
        let is_start = |window: &&[Token]| window[0].text == "mod" && window[2].text == "{";
        let is_tests = |window: &&[Token]| window[1].text.ends_with("tests");
        self.tokens.windows(3).filter(is_start).find(is_tests).map_or(usize::MAX, |window| window[0].line)
    }

    /// The line in which the statement ends that begins in this line.
    pub fn end_of_statement(&self, line: usize) -> usize {
        let ends = |token: &&Token| token.line >= line && token.text == ";";
        self.tokens.iter().find(ends).map_or(line, |token| token.line)
    }

    pub fn paths(&self) -> Vec<Named> {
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

    pub fn text(&self, at: usize) -> &str {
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
pub fn is_below(path: &[String], place: &str) -> bool {
    let wanted: Vec<&str> = place.split("::").collect();
    match wanted.split_first() {
        Some((&"*", end)) => path.windows(end.len()).any(|part| part == end),
        _ => path.len() >= wanted.len() && path[..wanted.len()] == wanted,
    }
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
