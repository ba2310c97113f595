//! Reads a user's files, with those that they include.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "this is before any run")]

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use clap::Args;
use seawall_base::text::lines::{decode, lines};
use seawall_base::text::pattern::{Case, matches};
use seawall_base::time::Now;
use seawall_ha::cluster::Cluster;

use super::line::Line;

/// Redis's own redis.conf, with all its comments, has a tenth of this.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// The most directives of a configuration, with those of included files.
const LINES_MAX: usize = 5000;
/// As in the server.
const INCLUDE_DEPTH_MAX: usize = 16;

/// The options that name a user's files.
#[derive(Args, Clone, Debug, Default)]
pub struct Paths {
    /// Your redis.conf, for all servers.
    #[arg(long, value_name = "FILE")]
    pub redis_conf: Option<PathBuf>,
    /// Your sentinel.conf, for all sentinels.
    #[arg(long, value_name = "FILE", conflicts_with = "nodes_conf")]
    pub sentinel_conf: Option<PathBuf>,
    /// The nodes.conf of one node of your cluster, or its reply to CLUSTER NODES.
    #[arg(long, value_name = "FILE")]
    pub nodes_conf: Option<PathBuf>,
    /// Which of the primaries that sentinel.conf monitors is tried. Default: the first.
    #[arg(long, value_name = "NAME", requires = "sentinel_conf")]
    pub group: Option<String>,
}

/// The contents of a user's files. Each is read once, so it may be a pipe.
#[derive(Default)]
pub struct Files {
    pub(super) redis: Option<Conf>,
    pub(super) sentinel: Option<Conf>,
    pub(super) nodes: Option<Shards>,
    pub(super) group: Option<String>,
}

/// A redis.conf or a sentinel.conf.
#[derive(Default)]
pub(super) struct Conf {
    pub name: String,
    /// An `include` is followed by the lines of its files. One that has found no file remains.
    pub lines: Vec<Line>,
    /// The next `save` line replaces the earlier ones, as in the server.
    is_behind_include: bool,
}

/// What a nodes.conf shows.
pub(super) struct Shards {
    pub name: String,
    /// For each primary with slots, the number of its replicas. Not empty.
    pub replicas: Vec<usize>,
}

impl Files {
    /// Reads the files. An error names the file, and the line if it is about one.
    pub fn read(paths: &Paths) -> Result<Files, String> {
        Ok(Files {
            redis: paths.redis_conf.as_deref().map(Conf::read).transpose()?,
            sentinel: paths.sentinel_conf.as_deref().map(Conf::read).transpose()?,
            nodes: paths.nodes_conf.as_deref().map(Shards::read).transpose()?,
            group: paths.group.clone(),
        })
    }

    /// Whether no file was given.
    pub fn is_empty(&self) -> bool {
        self.redis.is_none() && self.sentinel.is_none() && self.nodes.is_none()
    }
}

impl Conf {
    fn read(path: &Path) -> Result<Conf, String> {
        let mut conf = Conf { name: name_of(path), ..Conf::default() };
        conf.add_file(path, 0)?;
        Ok(conf)
    }

    fn add_file(&mut self, path: &Path, depth: usize) -> Result<(), String> {
        let (text, name) = (read_text(path)?, name_of(path));
        for (number, text) in (1..).zip(lines(&text)) {
            match Line::parse(format!("{name}:{number}"), text)? {
                Some(line) if line.name() == "include" => self.include(line, path, depth)?,
                Some(line) => self.add(line)?,
                None => {}
            }
        }
        Ok(())
    }

    fn add(&mut self, line: Line) -> Result<(), String> {
        if line.name() == "save" && std::mem::take(&mut self.is_behind_include) {
            self.lines.push(Line::added(&["save", ""]));
        }
        if self.lines.len() >= LINES_MAX {
            return Err(format!("{}: more than {LINES_MAX} directives", self.name));
        }
        self.lines.push(line);
        Ok(())
    }

    fn include(&mut self, line: Line, from: &Path, depth: usize) -> Result<(), String> {
        let [_, name] = &line.words[..] else { return Err(line.remark("wrong number of arguments")) };
        let named = PathBuf::from(&*String::from_utf8_lossy(name));
        match find(&named, from) {
            _ if depth == INCLUDE_DEPTH_MAX => Err(line.remark("includes are nested too deeply")),
            found if !found.is_empty() => found.iter().try_for_each(|path| self.add_included(path, depth)),
            _ if name.iter().any(|byte| b"*?[".contains(byte)) => self.add(line),
            _ => Err(line.remark(format!(
                "there is no file {}. Put a copy beside {}, or remove the line",
                name_of(&named),
                name_of(from)
            ))),
        }
    }

    /// Each file counts as a directive, so that files that only include each other reach the limit too.
    fn add_included(&mut self, path: &Path, depth: usize) -> Result<(), String> {
        self.add(Line::added(&["include"]))?;
        self.is_behind_include = false;
        self.add_file(path, depth + 1)?;
        self.is_behind_include = true;
        Ok(())
    }
}

/// The files that an `include` names. They may have been copied from another machine, so they are also looked for
/// beside the file that includes them, with ever fewer of their directories.
fn find(named: &Path, from: &Path) -> Vec<PathBuf> {
    let parts: Vec<_> = named.components().collect();
    let beside = |skipped| from.with_file_name("").join(parts[skipped..].iter().collect::<PathBuf>());
    let is_other = |path: &PathBuf| path != from || named.file_name() == Some(named.as_os_str());
    let mut places = (0..parts.len()).map(beside).chain([named.to_owned()]).filter(is_other);
    let is_pattern = |path: &PathBuf| path.to_string_lossy().contains(['*', '?', '[']);
    // A pattern keeps its last directory, or it would match the including file and all its neighbours.
    let is_sound = |path: &PathBuf| !is_pattern(path) || parts.len() == 1 || path.parent() != from.parent();
    places
        .by_ref()
        .filter(is_sound)
        .map(|path| matching(&path))
        .find(|all| !all.is_empty())
        .unwrap_or_default()
}

/// The files that match, sorted. The last part of the path may be a pattern.
fn matching(path: &Path) -> Vec<PathBuf> {
    if path.exists() {
        return vec![path.to_owned()];
    }
    let pattern = path.file_name().unwrap_or_default().as_encoded_bytes();
    let entries = Path::new(".").join(path.with_file_name("")).read_dir().into_iter().flatten().flatten();
    let names = entries.map(|entry| entry.file_name());
    let names = names.filter(|name| matches(pattern, name.as_encoded_bytes(), Case::Matters));
    let mut found: Vec<PathBuf> = names.map(|name| path.with_file_name(name)).collect();
    found.sort();
    found
}

impl Shards {
    fn read(path: &Path) -> Result<Shards, String> {
        let (name, text) = (name_of(path), [read_text(path)?, b"\n".into()].concat());
        let cluster = Cluster::load(&text, 0, Now::default()).map_err(|why| not_nodes(&name, &why))?;
        let followers = |id| cluster.members().filter(|member| member.primary() == Some(id)).count();
        let replicas: Vec<usize> = cluster.voters().map(|primary| followers(primary.id)).collect();
        if replicas.is_empty() {
            return Err(format!("{name}: no node has hash slots. Use the file of a cluster that works"));
        }
        Ok(Shards { name, replicas })
    }
}

/// The server's message quotes the wrong field, which may be a password if this is another file.
fn not_nodes(name: &str, why: &str) -> String {
    let (place, why) = match why.strip_prefix("line ").and_then(|rest| rest.split_once(": ")) {
        Some((number, why)) => (format!("{name}:{number}"), why),
        None => (name.to_owned(), why),
    };
    let why: Vec<&str> =
        if why.contains("myself") { vec![why] } else { why.split(['\'', '"']).step_by(2).collect() };
    format!("{place}: this is not a nodes.conf as a node writes it: {}", why.join("...").escape_debug())
}

/// A file's name for messages, without control characters.
pub(super) fn name_of(path: &Path) -> String {
    path.display().to_string().replace(char::is_control, "?")
}

/// The text of a file, in UTF-8 if it was in UTF-16.
pub fn read_text(path: &Path) -> Result<Vec<u8>, String> {
    let name = name_of(path);
    let bytes = read_start(path).map_err(|e| format!("{name}: {e}"))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(format!("{name}: the file is larger than 1 MB, so it is no configuration"));
    }
    let text = decode(&bytes).map_err(|why| format!("{name}: {}", why.0))?;
    let text = &text[..text.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)];
    if text.contains(&0) { Err(format!("{name}: this is not a text file")) } else { Ok(text.to_vec()) }
}

fn read_start(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}
