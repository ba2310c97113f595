//! What replicas and the AOF get for a write that cannot be sent as it came.
//!
//! Redis reads some paths differently. Valkey lacks some commands, and gives others another effect. So such a write is
//! sent as one command for each change, with a path of names and indexes. If a name cannot be written for Redis, or the
//! commands would be much longer than the document, it is one JSON.SET of a value that contains all changes.
//!
//! Text cannot hold narrow arrays. A document that has one always gets a command for each change.

use seawall_engine::Call;
use seawall_jsonpath::{Step, portable_path};

use crate::formats::printer::{print, put_code_point};
use crate::stored::Node;

/// What a command costs beside its path and value.
const COMMAND_BYTES: usize = 40;
/// Commands of this total length are always sent one by one.
const SHORT_BYTES: usize = 1024;

/// How a change at one location is sent.
#[derive(Clone, Copy)]
pub enum Change<'v> {
    /// The same command, with the location as its path.
    Repeat,
    Set(Node<'v>),
    /// The first and the last index that are kept.
    Trim(usize, usize),
    Delete,
}

enum Verb {
    Repeat,
    Set(Vec<u8>),
    Trim([String; 2]),
    Delete,
}

/// The changes of one write.
pub struct Changes {
    commands: Vec<(Vec<u8>, Verb)>,
    /// The location of the smallest value that contains all changes, and that Redis can name.
    scope: Option<Vec<Step<'static>>>,
    sends_scope: bool,
    /// How many more bytes the commands may have. `None` when they were too many.
    room_bytes: Option<usize>,
    repeated_bytes: usize,
    pub has_narrow_array: bool,
}

impl Changes {
    /// `repeated_bytes` is the length of the command.
    pub fn new(root: Node<'_>, has_narrow_array: bool, repeated_bytes: usize) -> Changes {
        let room_bytes =
            Some(if has_narrow_array { usize::MAX } else { SHORT_BYTES + 2 * root.memory_bytes() });
        Changes {
            commands: Vec::new(),
            scope: None,
            sends_scope: false,
            room_bytes,
            repeated_bytes,
            has_narrow_array,
        }
    }

    pub fn note(&mut self, steps: &[Step<'_>], change: Change<'_>) {
        let Some(room_bytes) = self.room_bytes else { return };
        let (verb, bytes, lasting) = match change {
            Change::Repeat => (Verb::Repeat, self.repeated_bytes, steps.len()),
            Change::Set(node) => (Verb::Set(print(node)), node.memory_bytes(), steps.len()),
            Change::Trim(first, last) => (Verb::Trim([first, last].map(|it| it.to_string())), 0, steps.len()),
            Change::Delete => (Verb::Delete, 0, steps.len() - 1),
        };
        let path = self.path(steps, lasting);
        self.room_bytes = room_bytes.checked_sub(COMMAND_BYTES + path.len() + bytes);
        self.commands.push((path, verb));
        if self.room_bytes.is_none() {
            self.send_root();
        }
    }

    /// The path of a change, of whose steps `lasting` still lead to a value afterwards.
    fn path(&mut self, steps: &[Step<'_>], lasting: usize) -> Vec<u8> {
        let (path, covered) = portable_path(steps);
        if self.has_narrow_array {
            return if covered == steps.len() { path } else { escaped_path(steps) };
        }
        self.sends_scope |= covered < steps.len();
        let within = &steps[..covered.min(lasting)];
        let scope = self.scope.get_or_insert_with(|| within.iter().map(Step::owned).collect());
        scope.truncate(scope.iter().zip(within).take_while(|(known, new)| known == new).count());
        path
    }

    /// Sends the whole document instead of the changes.
    pub fn send_root(&mut self) {
        (self.scope, self.sends_scope, self.room_bytes) = (Some(Vec::new()), true, None);
    }

    /// Must be called with the document as it is after all changes.
    pub fn finish(&mut self, root: Node<'_>) {
        if let Some(scope) = self.scope.take().filter(|_| self.sends_scope) {
            let value = root.follow(&scope).expect("no change has removed a value that contains them all");
            self.commands = vec![(portable_path(&scope).0, Verb::Set(print(value)))];
        }
    }

    /// `command` has the key and the path as its first arguments.
    pub fn propagate(&self, call: &mut Call<'_>, command: &[&[u8]]) {
        let (key, mut repeated) = (command[1], command.to_vec());
        for (path, verb) in &self.commands {
            repeated[2] = path;
            match verb {
                Verb::Repeat => call.propagate(&repeated),
                Verb::Set(text) => call.propagate(&[b"JSON.SET", key, path, text]),
                Verb::Trim([first, last]) => {
                    call.propagate(&[b"JSON.ARRTRIM", key, path, first.as_bytes(), last.as_bytes()]);
                }
                Verb::Delete => call.propagate(&[b"JSON.DEL", key, path]),
            }
        }
    }
}

/// A path for any location, with escapes that Redis does not know.
fn escaped_path(steps: &[Step<'_>]) -> Vec<u8> {
    let mut path = b"$".to_vec();
    for step in steps {
        let Step::Name(name) = step else {
            path.extend_from_slice(&portable_path(std::slice::from_ref(step)).0[1..]);
            continue;
        };
        path.extend_from_slice(b"[\"");
        for byte in name.iter().copied() {
            if matches!(byte, 0..=b' ' | b'"' | b'\\') {
                put_code_point(&mut path, byte)
            } else {
                path.push(byte)
            }
        }
        path.extend_from_slice(b"\"]");
    }
    path
}
