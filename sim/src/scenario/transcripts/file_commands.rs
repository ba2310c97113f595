//! The commands of a transcript for the disk and the files of a machine.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::commands::{Reply, duration, number};
use crate::disk::{Effect, Operation, Trap, When};
use crate::environment::{NodeId, Status};
use crate::file_copies::Files;
use crate::options::DiskSettings;
use crate::simulation::Simulation;
use crate::world::World;

const OPERATIONS: [(&str, &[Operation]); 8] = [
    ("create", &[Operation::Create]),
    ("read", &[Operation::Read]),
    ("write", &[Operation::Write]),
    ("set-length", &[Operation::SetLength]),
    ("sync", &[Operation::Sync]),
    ("directory-sync", &[Operation::DirectorySync]),
    ("rename", &[Operation::Rename]),
    ("remove", &[Operation::Remove]),
];
const STATES: &str = "a disk is sound, full, failing-reads, failing-writes, failing-syncs, slow-syncs TIME or \
    slow-reads TIME, or has room BYTES";
const EFFECTS: [(&str, Effect); 5] = [
    ("fail", Effect::Fail),
    ("full", Effect::Full),
    ("kill", Effect::Crash(When::Midway)),
    ("kill-after", Effect::Crash(When::After)),
    ("power-loss", Effect::PowerLoss(When::Midway)),
];

pub(super) struct FileCommands {
    sim: Simulation,
    backups: RefCell<BTreeMap<String, Files>>,
    /// For each machine, the number of traps that were set.
    traps: RefCell<BTreeMap<NodeId, usize>>,
}

impl FileCommands {
    pub const NAMES: [&str; 12] = [
        "disk", "trap", "read", "list", "write", "append", "replace", "truncate", "flip", "remove", "backup",
        "restore",
    ];

    pub fn new(sim: &Simulation) -> FileCommands {
        FileCommands { sim: sim.clone(), backups: RefCell::default(), traps: RefCell::default() }
    }

    /// A trap that never strikes has tested nothing.
    pub fn check_traps(&self) -> Result<(), String> {
        let have_struck =
            self.traps.borrow().iter().all(|(node, traps)| self.sim.strikes(*node).len() >= *traps);
        if have_struck {
            Ok(())
        } else {
            Err("a trap has not struck. If it must not, remove it with `disk NAME sound`".into())
        }
    }

    /// `words` follow the name of the machine. `contents` are those behind the first, as bytes.
    pub fn execute(
        &self,
        name: &str,
        node: NodeId,
        words: &[&str],
        contents: &[Vec<u8>],
    ) -> Result<Reply, String> {
        match (name, words) {
            ("read", [path]) => self.read(node, path).map(Reply::Text),
            ("list", [path]) => {
                self.sim.list_files(node, path.as_ref()).map(Reply::Texts).map_err(|e| e.to_string())
            }
            ("disk", _) => self.change_disk(node, words).map(Reply::from),
            ("trap", _) => self.set_trap(node, words).map(Reply::from),
            ("backup" | "restore" | "remove", [first, rest @ ..]) => {
                self.copy(name, node, first, rest).map(Reply::from)
            }
            (_, [path, _, ..]) => self.edit(name, node, path, contents).map(Reply::from),
            _ => Err(format!("wrong number of arguments for `{name}`")),
        }
    }

    fn read(&self, node: NodeId, path: &str) -> Result<Vec<u8>, String> {
        self.sim.read_file(node, path.as_ref()).map_err(|error| format!("{path}: {error}"))
    }

    fn edit(&self, name: &str, node: NodeId, path: &str, contents: &[Vec<u8>]) -> Result<(), String> {
        let old = if name == "write" { Vec::new() } else { self.read(node, path)? };
        let new = edited(name, old, contents)?;
        self.sim.write_file(node, path.as_ref(), &new).map_err(|error| format!("{path}: {error}"))
    }

    fn copy(&self, name: &str, node: NodeId, first: &str, paths: &[&str]) -> Result<(), String> {
        let (sim, mut backups) = (&self.sim, self.backups.borrow_mut());
        let is_up = matches!(sim.status(node), Status::Running | Status::Paused);
        match (name, backups.get(first).cloned()) {
            ("backup", _) => _ = backups.insert(first.into(), Files::of(sim, node)),
            _ if is_up => return Err(format!("`{name}` needs a machine whose process has ended")),
            ("remove", _) => self.remove(node, &[&[first], paths].concat())?,
            (_, Some(backup)) if paths.is_empty() => backup.replace_all(sim, node),
            (_, Some(backup)) if paths.iter().all(|path| backup.has(path)) => {
                backup.only(paths).put(sim, node)
            }
            (_, Some(_)) => return Err(format!("the backup '{first}' lacks one of these files")),
            (_, None) => return Err(format!("there is no backup '{first}'")),
        }
        Ok(())
    }

    fn remove(&self, node: NodeId, paths: &[&str]) -> Result<(), String> {
        paths.iter().try_for_each(|path| self.read(node, path).map(drop))?;
        Files::of(&self.sim, node).without(paths).replace_all(&self.sim, node);
        Ok(())
    }

    fn change_disk(&self, node: NodeId, words: &[&str]) -> Result<(), String> {
        let (mut new, used) = (DiskSettings::default(), self.sim.used_bytes(node));
        match *words {
            ["sound"] => {
                self.sim.clear_traps(node);
                self.traps.borrow_mut().insert(node, self.sim.strikes(node).len());
            }
            ["room", bytes] => {
                let size_bytes = used.saturating_add(number(bytes)?);
                World::current().on_disk(node, |disk, _| disk.size_bytes = size_bytes);
            }
            ["no-creation-times"] => {
                World::current().on_disk(node, |disk, _| disk.has_creation_times = false)
            }
            ["full"] => new.capacity_bytes = used,
            ["failing-reads"] => new.read_error = 1.0,
            ["failing-writes"] => new.write_error = 1.0,
            ["failing-syncs"] => new.sync_error = 1.0,
            ["slow-syncs", time] => new.sync_latency = duration(time).map(|time| time..time * 101 / 100)?,
            ["slow-reads", time] => new.read_latency = duration(time).map(|time| time..time * 101 / 100)?,
            _ => return Err(STATES.into()),
        }
        self.sim.change_disk(node, |disk| *disk = DiskSettings { power_loss: disk.power_loss, ..new });
        Ok(())
    }

    fn set_trap(&self, node: NodeId, words: &[&str]) -> Result<(), String> {
        let ([effect, operation, path] | [effect, operation, path, _]) = *words else {
            return Err("write trap NODE EFFECT OPERATION PATH [SKIPPED]".into());
        };
        let skip = words.get(3).map_or(Ok(0), |word| number(word))?;
        let trap = Trap::on(look_up(&OPERATIONS, operation)?, look_up(&EFFECTS, effect)?);
        self.sim.set_trap(node, Trap { path: path.into(), skip, ..trap });
        *self.traps.borrow_mut().entry(node).or_default() += 1;
        Ok(())
    }
}

fn look_up<T: Copy>(table: &[(&str, T)], word: &str) -> Result<T, String> {
    let names = || table.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
    let row = table.iter().find(|(name, _)| *name == word);
    row.map(|(_, value)| *value).ok_or_else(|| format!("'{word}' is none of {}", names()))
}

/// The content of a file after a command.
fn edited(command: &str, mut content: Vec<u8>, arguments: &[Vec<u8>]) -> Result<Vec<u8>, String> {
    match (command, arguments) {
        ("write" | "append", _) => content.extend(arguments.concat()),
        ("replace", [old, new]) => {
            let start = memchr::memmem::find(&content, old).ok_or("the file does not have that text")?;
            content.splice(start..start + old.len(), new.iter().copied());
        }
        ("truncate", [at]) => content.truncate(position(at, content.len())?),
        ("flip", [at]) => position(at, content.len()).map(|at| content[at] ^= 1)?,
        _ => return Err(format!("wrong number of arguments for `{command}`")),
    }
    Ok(content)
}

/// A position within a file of this length. A negative one counts from the end.
fn position(word: &[u8], length: usize) -> Result<usize, String> {
    let at: isize = number(&String::from_utf8_lossy(word))?;
    let at = if at < 0 { length.checked_add_signed(at) } else { Some(at.unsigned_abs()) };
    at.filter(|at| *at < length).ok_or_else(|| format!("the file has {length} bytes"))
}
