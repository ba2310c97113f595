//! Backups, their restore, and files that are left over.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::processes::wipe;
use crate::client::{Connection, refuse};
use crate::deployment::{BACKUP_KEY, Deployment, Nodes, PORT, Pods, Process, data};
use crate::network::{MachineId, at};

/// Timeout for a request that waits for the disk, or carries a whole key.
const PATIENCE: Duration = Duration::from_secs(30);

/// Makes a backup of a server's data. After `after`, restarts the server with it.
///
/// A server on a spare node writes the file, so that it has nothing of this deployment's replication.
pub fn restore(deployment: &Deployment, pods: &Pods, node: MachineId, after: Duration) -> Result<(), String> {
    let (nodes, other) = (&deployment.nodes, pods.take_spare()?);
    nodes.start(other, &nodes.all[other].server)?;
    with(nodes, node, |from| copy_keys(from, &mut Connection::open(at(other, PORT), PATIENCE)?))?;
    nodes.order(other, &["SET", BACKUP_KEY, "1"])?;
    save(nodes, other)?;
    nodes.end(other, Process::kill)?;
    std::thread::sleep(after);
    nodes.end(node, Process::end)?;
    wipe(deployment, node, &[])?;
    copy_files(nodes, other, node).map_err(|e| format!("copying the backup: {e}"))?;
    pods.expect_backup();
    nodes.start(node, &nodes.all[node].server)
}

/// Puts the files of a replica aside, and restarts it with them after `after`. Later files with other names stay.
pub fn leave_files(deployment: &Deployment, node: MachineId, after: Duration) -> Result<(), String> {
    let (nodes, home) = (&deployment.nodes, &deployment.nodes.all[node].home);
    save(nodes, node)?;
    let old = read_files(&data(home)).map_err(|e| format!("reading its files: {e}"))?;
    std::thread::sleep(after);
    // The loss meter would take the older data of a primary for a broken promise.
    if deployment.primaries().contains(&node) {
        return Err(format!("n{} is a primary: only the simulator gives that earlier files", node + 1));
    }
    nodes.end(node, Process::end)?;
    let temporary = (data(home).join("temp-1.rdb"), b"REDIS00".to_vec());
    let written =
        old.into_iter().chain([temporary]).try_for_each(|(path, content)| std::fs::write(path, content));
    written.map_err(|e| format!("putting its files back: {e}"))?;
    nodes.start(node, &nodes.all[node].server)
}

/// All files below a directory, with their contents.
fn read_files(directory: &Path) -> io::Result<Vec<(PathBuf, Vec<u8>)>> {
    super::disks::files(directory)
        .into_iter()
        .map(|path| std::fs::read(&path).map(|content| (path, content)))
        .collect()
}

/// Makes a server write its RDB file.
pub fn save(nodes: &Nodes, node: MachineId) -> Result<(), String> {
    with(nodes, node, |server| refuse(server.ask(&["SAVE"])?).map(drop))
}

fn with(
    nodes: &Nodes,
    node: MachineId,
    ask: impl FnOnce(&mut Connection) -> io::Result<()> + Send,
) -> Result<(), String> {
    let asked = nodes.network.machines[node].inside(|| ask(&mut Connection::open(at(node, PORT), PATIENCE)?));
    asked.and_then(|result| result).map_err(|e| format!("node {}, backup: {e}", node + 1))
}

fn copy_keys(from: &mut Connection, to: &mut Connection) -> io::Result<()> {
    let keys = refuse(from.ask(&["KEYS", "*"])?)?;
    for key in keys.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes) {
        let dump = refuse(from.ask(&[b"DUMP", key])?)?;
        refuse(to.ask(&[b"RESTORE", key, b"0", dump.as_bytes().unwrap_or_default()])?)?;
    }
    Ok(())
}

/// Copies the files of a data directory, since the user's configuration may name the RDB file.
fn copy_files(nodes: &Nodes, from: MachineId, to: MachineId) -> io::Result<()> {
    for entry in std::fs::read_dir(data(&nodes.all[from].home))? {
        let entry = entry?;
        std::fs::copy(entry.path(), data(&nodes.all[to].home).join(entry.file_name()))?;
    }
    Ok(())
}
