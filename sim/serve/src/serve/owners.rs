//! Finds the process at the other end of a local connection: the kernel names its socket, and /proc the process that has it.

#![allow(clippy::disallowed_methods, reason = "this side is not simulated")]

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, SocketAddr, SocketAddrV4};
use std::path::Path;

use super::kernel;

/// The process or host that has opened a connection.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Owner {
    Process(u32),
    /// All processes at this address that cannot be told apart, as those of another container or user.
    Host(IpAddr),
}

/// The processes that have connected, and still run.
#[derive(Default)]
pub(super) struct Owners(BTreeSet<u32>);

impl Owners {
    /// The owner, and its name.
    pub fn find(&mut self, peer: SocketAddr, local: SocketAddr) -> (Owner, String) {
        let Some(pid) = self.process_at(peer, local) else {
            return (Owner::Host(peer.ip()), peer.ip().to_string());
        };
        self.0.insert(pid);
        (Owner::Process(pid), name_of(pid))
    }

    pub fn take_ended(&mut self) -> Vec<Owner> {
        self.0.extract_if(.., |pid| parent_of(*pid).is_none()).map(Owner::Process).collect()
    }

    fn process_at(&self, peer: SocketAddr, local: SocketAddr) -> Option<u32> {
        let (SocketAddr::V4(peer), SocketAddr::V4(local)) = (peer, local) else { return None };
        let link = format!("socket:[{}]", inode_of(peer, local).filter(|inode| *inode != 0)?);
        let has_it = |pid: &u32| {
            let files =
                Vec::from_iter(fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten());
            files.iter().rev().any(|file| fs::read_link(file.path()).is_ok_and(|it| it.as_os_str() == &*link))
        };
        // A new process most likely has one of the highest numbers.
        self.0.iter().copied().find(has_it).or_else(|| processes().into_iter().rev().find(has_it))
    }
}

/// The name of a process's script, or else of its program. Its other arguments may have passwords.
fn name_of(pid: u32) -> String {
    const SCRIPTS: [&str; 9] = ["py", "js", "cjs", "mjs", "ts", "rb", "php", "jar", "sh"];
    let read = |file: &str| fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    let (arguments, is_script) =
        (read("cmdline"), |path: &&Path| SCRIPTS.iter().any(|it| path.extension() == Some(it.as_ref())));
    let script = arguments.split('\0').map(Path::new).find(is_script).and_then(Path::file_name);
    script.map_or_else(|| read("comm").trim().to_owned(), |name| name.to_string_lossy().into())
}

/// The IDs of all processes, in rising order.
pub(super) fn processes() -> Vec<u32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}

/// `None` if the process has ended.
pub(super) fn parent_of(pid: u32) -> Option<u32> {
    let status = fs::read(format!("/proc/{pid}/stat")).ok()?;
    // The name before these fields is in parentheses, and may have any bytes.
    let fields =
        Vec::from_iter(str::from_utf8(status.rsplit(|byte| *byte == b')').next()?).ok()?.split_whitespace());
    // A process whose first thread has ended looks like a zombie too, but has further threads.
    let is_zombie = fields.first() == Some(&"Z") && fields.get(17) == Some(&"1");
    fields.get(1).filter(|_| !is_zombie)?.parse().ok()
}

/// Reading the tables in /proc takes milliseconds for each connection.
fn inode_of(peer: SocketAddrV4, local: SocketAddrV4) -> Option<u32> {
    let asked = kernel::socket_at(peer, local).map(|socket| socket.inode);
    asked.or_else(|| peer.ip().is_loopback().then(|| inode_in_tables(peer.port(), local.port()))?)
}

/// For kernels without sock_diag. Java reaches IPv4 addresses from IPv6 sockets.
fn inode_in_tables(from: u16, to: u16) -> Option<u32> {
    let [from, to] = [from, to].map(|port| format!(":{port:04X}"));
    let inode = |line: &str| {
        let fields = Vec::from_iter(line.split_whitespace());
        fields.get(9).filter(|_| fields[1].ends_with(&from) && fields[2].ends_with(&to))?.parse().ok()
    };
    ["/proc/net/tcp", "/proc/net/tcp6"]
        .into_iter()
        .find_map(|path| fs::read_to_string(path).ok()?.lines().find_map(inode))
}
