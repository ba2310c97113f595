//! The configuration of the temporary servers, what they say about the module, and waits for them.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use crate::modules;
use crate::prompt::reply::quoted;
use crate::replies::{Fields, printable};
use crate::storage::terminal::shown;
use crate::test_server::deployment::Deployment;
use crate::test_server::plan::{Plan, Topology};
use crate::test_server::server::Server;

/// Long enough for a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(1);

/// The lines that all servers have.
pub struct Setup(Vec<String>);

impl Setup {
    /// The module comes after the user's lines, which may load others that it needs.
    pub fn new(library: &Path, arguments: &[OsString], settings: &[String]) -> Result<Setup, String> {
        let path = std::fs::metadata(library).and_then(|_| std::path::absolute(library));
        let path = path.map_err(|e| format!("Cannot read {}: {e}", shown(library)))?.into_os_string();
        let words =
            Vec::from_iter([&path].into_iter().chain(arguments).map(|it| quoted(it.as_encoded_bytes())));
        let lines = [settings, &[format!("loadmodule {}", words.join(" "))]].concat();
        match Plan::new(Topology::Single, &lines)?.password {
            Some(_) => {
                Err("--set cannot have 'requirepass', because the temporary servers have no password.".into())
            }
            None => Ok(Setup(lines)),
        }
    }

    /// `lines` come last, so that they count.
    pub fn start(&self, topology: Topology, lines: &str) -> Result<Deployment, String> {
        Deployment::start(Plan::new(topology, &[&self.0[..], &[lines.into()]].concat())?, None)
    }
}

pub struct Module {
    pub name: String,
    /// The names of all loaded modules, with blanks between them.
    pub all_names: String,
    /// Its commands that lack the flag `readonly`, in lower case.
    pub writing_commands: BTreeSet<String>,
}

impl Module {
    /// The one that this server has loaded last.
    pub fn of(server: &mut Server) -> Result<Module, String> {
        let failed = |e| format!("Cannot ask the server about the module: {e}.");
        let info = server.ask_fields(&["INFO", "everything"]).map_err(failed)?;
        let names = Vec::from_iter(modules::loaded(&info));
        let name = *names.last().ok_or("Seawall has this module built in, and does not load the file.")?;
        let writing_commands = writing_commands(server, name).map_err(failed)?;
        Ok(Module { name: name.into(), all_names: names.join(" "), writing_commands })
    }
}

fn writing_commands(server: &mut Server, module: &str) -> io::Result<BTreeSet<String>> {
    let texts = |list: &Value| {
        Vec::from_iter(list.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes).map(printable))
    };
    let mut all = BTreeSet::new();
    for name in texts(&server.ask(&["COMMAND", "LIST", "FILTERBY", "MODULE", module])?) {
        let reply = server.ask(&["COMMAND", "INFO", &name])?;
        let flags = reply.as_values().and_then(|it| it.first()?.as_values()?.get(2)).map(texts);
        if !flags.unwrap_or_default().iter().any(|it| it == "readonly") {
            all.insert(name.to_lowercase());
        }
    }
    Ok(all)
}

/// Waits until a server's INFO meets a condition, and returns that INFO. `what` completes "waiting for a server".
pub fn wait_for(server: &mut Server, what: &str, is_met: impl Fn(&Fields) -> bool) -> Result<Fields, String> {
    let began = Instant::now();
    loop {
        let why = match server.ask_fields(&["INFO", "replication", "persistence"]) {
            Ok(info) if is_met(&info) => return Ok(info),
            _ if server.has_ended() => format!("A server has ended before it was able {what}"),
            _ if began.elapsed() > WAIT_MAX => format!("Gave up waiting for a server {what}"),
            _ => {
                std::thread::sleep(RETRY);
                continue;
            }
        };
        return Err(format!("{why}. Its log ends with:\n{}", server.log_tail()));
    }
}

/// How much of the replication stream a server has produced or applied.
pub fn offset_of(info: &Fields) -> u64 {
    info.number("master_repl_offset").unwrap_or(0)
}
