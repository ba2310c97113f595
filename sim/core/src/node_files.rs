//! A node's files, seen from outside: the kind of each file, where damage has to be detected, and how to
//! repair a torn AOF.

use std::path::{Path, PathBuf};

use seawall_data::persistence::aof::{FileCheck, Manifest, Names, Repair, Wish};

use crate::NodeId;
use crate::simulation::Simulation;

/// The directories that contain a node's files.
const DIRECTORIES: [&str; 2] = ["/", LOG_DIRECTORY];
/// The value of `appenddirname`, as a path.
const LOG_DIRECTORY: &str = "/appendonlydir";
/// The value of `appendfilename`.
const LOG_NAME: &str = "appendonly.aof";

/// The kind of a file, for counters of faults.
pub fn kind(path: &str) -> &'static str {
    let name = path.rsplit('/').next().unwrap_or(path);
    match (name.starts_with("temp-"), name) {
        (true, name) if name.ends_with(".manifest") => "new manifest",
        (true, name) if name.ends_with(".base") => "new base",
        (true, name) if name.ends_with(".incr") => "new first increment",
        (true, _) => "new dump",
        (false, name) if name.ends_with(".manifest") => "manifest",
        (false, name) if name.contains(".base.") => "base",
        (false, name) if name.contains(".incr.") => "increment",
        (false, name) if name.ends_with(".rdb") => "dump",
        (false, name) if name.ends_with(".jsonl") => "audit log",
        (false, "appendonlydir" | "dropped") => "log directory",
        _ => "directory",
    }
}

/// The paths of all files of a node.
pub fn files(simulation: &Simulation, node: NodeId) -> Vec<PathBuf> {
    let of = |directory: &str| -> Vec<PathBuf> {
        let names = simulation.list_files(node, directory.as_ref()).unwrap_or_default();
        let paths = names.iter().map(|name| Path::new(directory).join(name));
        paths.filter(|path| kind(&path.to_string_lossy()) != "log directory").collect()
    };
    DIRECTORIES.iter().flat_map(|directory| of(directory)).collect()
}

/// The positions in a file at which a flipped bit has to be detected, if the file is read at all.
///
/// RDB files have one checksum, and an AOF has many. No checksum covers the bytes behind the last one of an
/// AOF. There a changed value is just another value, and a damaged end looks like a torn one. So only the
/// lengths and the line ends count there, without those of the last atomic batch. A manifest has no checksum
/// either: if the type `i` becomes `h`, the file counts as one that is no longer needed.
pub fn guarded(path: &Path, content: &[u8]) -> Vec<u64> {
    match kind(&path.to_string_lossy()) {
        "manifest" => {
            let is_kind = |at: &usize| content[..*at].ends_with(b"type ");
            (0..content.len()).filter(|at| !is_kind(at)).map(|at| at as u64).collect()
        }
        "increment" => log(content),
        "base" if !content.starts_with(b"REDIS") => log(content),
        "base" | "dump" => (0..content.len() as u64).collect(),
        _ => Vec::new(),
    }
}

/// The positions in an AOF that count: everything up to its last checksum, and after that only the lengths
/// and line ends.
fn log(content: &[u8]) -> Vec<u64> {
    let last = content.windows(6).rposition(|bytes| bytes == b"\n#SUM:");
    let summed = last.map_or(0, |end| end as u64 + 1);
    (0..summed).chain(frame(content).into_iter().filter(|at| *at >= summed)).collect()
}

/// The positions of all bytes that do not belong to an argument, without those of the last atomic batch.
fn frame(content: &[u8]) -> Vec<u64> {
    let (mut frame, mut whole, mut at) = (Vec::new(), 0, 0);
    let mut in_transaction = false;
    while let Some(command) = command(content, &mut at, &mut frame) {
        in_transaction = (in_transaction || command == b"MULTI") && command != b"EXEC";
        // A place is written together with the batch before it, which is still the last one.
        if content[at..].split_inclusive(|byte| *byte == b'\n').all(|line| line.starts_with(b"#AT:")) {
            break;
        }
        if !in_transaction {
            whole = at as u64;
        }
    }
    frame.retain(|position| *position < whole);
    frame
}

/// Parses the command at `at`, and moves `at` behind it. Returns its name, and adds the positions of its
/// frame.
fn command<'a>(content: &'a [u8], at: &mut usize, frame: &mut Vec<u64>) -> Option<&'a [u8]> {
    while content.get(*at) == Some(&b'#') {
        *at += content[*at..].iter().position(|byte| *byte == b'\n')? + 1;
    }
    let mut name = None;
    for _ in 0..number(content, at, b'*', frame)? {
        let length = number(content, at, b'$', frame)?;
        let argument = &content.get(*at..*at + length + 2)?[..length];
        *at += length;
        frame.extend([*at as u64, *at as u64 + 1]);
        *at += 2;
        name.get_or_insert(argument);
    }
    name
}

/// Parses a line that consists of this sign and a number.
fn number(content: &[u8], at: &mut usize, sign: u8, frame: &mut Vec<u64>) -> Option<usize> {
    let line = content.get(*at..)?;
    let end = line.iter().position(|byte| *byte == b'\n')? + 1;
    frame.extend(*at as u64..(*at + end) as u64);
    *at += end;
    let digits = line[..end].strip_prefix(&[sign])?.strip_suffix(b"\r\n")?;
    std::str::from_utf8(digits).ok()?.parse().ok()
}

/// Removes an incomplete atomic batch from the end of the AOF, as `seawall --check-aof --fix` does. Returns
/// whether there was one.
pub fn mend_log(simulation: &Simulation, node: NodeId) -> bool {
    cut_log(simulation, node).is_some()
}

/// [`mend_log`]. Returns what it has removed.
#[doc(hidden)]
pub fn cut_log(simulation: &Simulation, node: NodeId) -> Option<Vec<u8>> {
    let names = Names { file: LOG_NAME.into() };
    let path = |name: &str| Path::new(LOG_DIRECTORY).join(name);
    let text = simulation.read_file(node, &path(&names.manifest())).ok()?;
    let manifest = Manifest::parse(names, &text).ok()?;
    // An AOF file is written only when the one before it is completely durable. So only the last file with
    // content can be torn.
    let read = |name: &str| simulation.read_file(node, &path(name)).unwrap_or_default();
    let holding = manifest.increments.iter().rev().map(|entry| (entry, read(&entry.name)));
    let (last, mut content) = holding.into_iter().find(|(_, content)| !content.is_empty())?;
    let wish = Wish { fix: true, until: None };
    let mut check = FileCheck::new(content.len() as u64, wish, None);
    check.feed(&content);
    let Repair::Cut(length) = check.finish().repair(wish, true) else { return None };
    let removed = content.split_off(length as usize);
    simulation.write_file(node, &path(&last.name), &content).ok().map(|()| removed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_logs_frame_is_found() {
        let log =
            b"#TS:1\r\n*1\r\n$4\r\nPING\r\n*1\r\n$5\r\nMULTI\r\n*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nEXEC\r\n";
        let guarded = |log: &[u8]| guarded(Path::new("/appendonlydir/appendonly.aof.1.incr.aof"), log);
        let expected: Vec<u64> = (7..15).chain(19..21).collect();
        assert_eq!(guarded(log), expected);
        assert_eq!(guarded(&[&log[..], b"#AT:1 0 01234567\r\n"].concat()), expected);
        let summed = [b"*1\r\n$4\r\nPING\r\n#SUM:14:0123456789abcdef\r\n", &log[..]].concat();
        let expected: Vec<u64> = (0..14).chain(expected.iter().map(|at| at + 40)).collect();
        assert_eq!(guarded(&summed), expected);
    }
}
