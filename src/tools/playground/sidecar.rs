//! The sidecar of a group: one address at which a client sees a failover as a pause.

use std::fs;
use std::io;
use std::process::{Command, ExitStatus};

use super::addresses::{Addresses, Port};
use super::child::{Child, Launcher};
use super::plan::NodeId;

const CONFIG_FILE: &str = "sidecar.conf";

/// Its process. It is no node of the view, so no fault of the prompt can name it.
pub struct Sidecar(Child);

impl Sidecar {
    pub fn start(launcher: &Launcher, mut command: Command, config: &str) -> io::Result<Sidecar> {
        let directory = launcher.directory.join(NodeId::SIDECAR.to_string());
        fs::create_dir(&directory)?;
        fs::write(directory.join(CONFIG_FILE), config)?;
        command.arg(CONFIG_FILE);
        launcher.spawn(command, &directory, || {}).map(Sidecar)
    }

    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.0.ended()
    }
}

/// What to give to a client.
pub fn url(addresses: Addresses) -> String {
    format!("redis://{}", addresses.public(NodeId::SIDECAR, Port::Client))
}
