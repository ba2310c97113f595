//! A machine: a network namespace with its own address. Its only connection is a TUN device whose other end
//! the switch holds.
//!
//! The namespace has no name in the system. It vanishes with the last process that uses it.

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::AsRawFd;
use std::path::PathBuf;
use std::process::Command;

use nix::sched::{CloneFlags, setns, unshare};
use tun_rs::{DeviceBuilder, SyncDevice};

use super::links::MachineId;

/// Name of the device inside the machine.
const DEVICE: &str = "net0";

/// A machine on the network.
#[derive(Debug)]
pub struct Machine {
    /// Its position in the network.
    pub id: MachineId,
    namespace: File,
}

/// The address of a machine.
pub fn address(id: MachineId) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, id as u8 + 1)
}

/// The machine with this address; `None` if the address is not one of the network's.
pub fn machine_of(address: Ipv4Addr) -> Option<MachineId> {
    match address.octets() {
        [10, 77, 0, host] if host > 0 => Some(MachineId::from(host) - 1),
        _ => None,
    }
}

/// The address of a port on a machine.
pub fn at(id: MachineId, port: u16) -> SocketAddr {
    (address(id), port).into()
}

impl Machine {
    /// Makes a machine. Also returns the other end of its device, for the switch.
    pub fn make(id: MachineId) -> io::Result<(Machine, SyncDevice)> {
        // `unshare` changes the namespace of the calling thread, so a short-lived thread does it.
        std::thread::scope(|scope| scope.spawn(|| make_here(id)).join().expect("it returns its errors"))
    }

    /// A path to the machine's network namespace, for `nsenter` and `setns`. It is valid while this process runs.
    pub fn path(&self) -> PathBuf {
        format!("/proc/{}/fd/{}", std::process::id(), self.namespace.as_raw_fd()).into()
    }

    /// Moves the calling thread to this machine. Its new sockets, and processes that it starts, use the
    /// machine's address.
    pub fn enter(&self) -> io::Result<()> {
        Ok(setns(&self.namespace, CloneFlags::CLONE_NEWNET)?)
    }

    /// Makes another machine's address lead to this one, for its own processes only.
    pub(crate) fn claim(&self, address: Ipv4Addr) -> io::Result<()> {
        self.inside(|| ip(&["address", "add", &format!("{address}/32"), "dev", "lo"]))?
    }

    /// Runs `work` on this machine, on a thread of its own.
    pub fn inside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> io::Result<T> {
        let enter_and_work = || self.enter().map(|()| work());
        std::thread::scope(|scope| scope.spawn(enter_and_work).join().expect("it returns its errors"))
    }
}

fn make_here(id: MachineId) -> io::Result<(Machine, SyncDevice)> {
    unshare(CloneFlags::CLONE_NEWNET)?;
    let device = DeviceBuilder::new().name(DEVICE).enable(false).build_sync()?;
    let address = format!("{}/24", address(id));
    ip(&["link", "set", "lo", "up"])?;
    ip(&["address", "add", &address, "dev", DEVICE])?;
    // The queue has to hold the bursts of a full resync until the switch reads them.
    ip(&["link", "set", DEVICE, "txqueuelen", "10000", "up"])?;
    Ok((Machine { id, namespace: File::open("/proc/thread-self/ns/net")? }, device))
}

fn ip(words: &[&str]) -> io::Result<()> {
    let output = Command::new("ip").args(words).output()?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    Err(io::Error::other(format!("ip {}: {}", words.join(" "), said.trim())))
}
