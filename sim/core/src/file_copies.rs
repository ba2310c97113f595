//! A copy of a machine's files, as an operator makes it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::environment::NodeId;
use crate::node_files;
use crate::simulation::Simulation;

/// The configuration file of a server.
pub const REDIS_CONF: &str = "/redis.conf";
/// The file in which a node of a cluster keeps its id and its view.
pub(crate) const NODES_CONF: &str = "/nodes.conf";
/// What an interrupted save or rewrite leaves behind.
const TEMPORARY: [&str; 5] = [
    "/temp-6379-dump.rdb",
    "/redis.conf.1f.tmp",
    "/appendonlydir/temp-appendonly.aof.manifest",
    "/appendonlydir/temp-appendonly.aof.base",
    "/appendonlydir/temp-appendonly.aof.incr",
];

/// Files with their contents.
#[derive(Clone, Debug, Default)]
pub struct Files(BTreeMap<PathBuf, Vec<u8>>);

impl Files {
    /// All files of a machine, at one moment.
    pub fn of(sim: &Simulation, machine: NodeId) -> Files {
        let read = |path: PathBuf| sim.read_file(machine, &path).ok().map(|content| (path, content));
        Files(node_files::files(sim, machine).into_iter().filter_map(read).collect())
    }

    pub fn contents(&self) -> impl Iterator<Item = &Vec<u8>> {
        self.0.values()
    }

    /// Changes the latest of the files with this ending that `change` accepts.
    pub fn edited(mut self, ending: &str, change: impl Fn(&mut Vec<u8>) -> Option<()>) -> Files {
        let mut all =
            Vec::from_iter(self.0.iter_mut().filter(|(path, _)| path.to_string_lossy().ends_with(ending)));
        all.sort_by_key(|(path, _)| path.as_os_str().len());
        all.into_iter().rev().find_map(|(_, bytes)| change(bytes));
        self
    }

    pub fn has(&self, path: &str) -> bool {
        self.0.contains_key(Path::new(path))
    }

    pub fn only(mut self, paths: &[&str]) -> Files {
        self.0.retain(|path, _| paths.iter().any(|named| path == Path::new(named)));
        self
    }

    pub fn without(mut self, paths: &[&str]) -> Files {
        self.0.retain(|path, _| paths.iter().all(|named| path != Path::new(named)));
        self
    }

    /// Adds a line at the end of a file, if that is there.
    pub fn with_line(mut self, path: &str, line: &str) -> Files {
        self.0.entry(path.into()).and_modify(|content| content.extend(format!("\n{line}\n").bytes()));
        self
    }

    /// Adds temporary files. Each has the first half of the largest file.
    pub fn with_temporary(mut self) -> Files {
        let largest = self.0.values().max_by_key(|content| content.len()).cloned().unwrap_or_default();
        self.0.extend(TEMPORARY.map(|path| (path.into(), largest[..largest.len() / 2].to_vec())));
        self
    }

    /// Writes them beside or over the machine's own.
    pub fn put(&self, sim: &Simulation, machine: NodeId) {
        for (path, content) in &self.0 {
            sim.write_file(machine, path, content).expect("no fault applies to an operator's files");
        }
    }

    /// Makes them the machine's only files. No process may run there.
    pub fn replace_all(&self, sim: &Simulation, machine: NodeId) {
        sim.erase_disk(machine);
        self.put(sim, machine);
    }
}
