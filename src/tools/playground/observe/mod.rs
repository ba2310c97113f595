//! `--observe`: the files for Prometheus, Grafana and Jaeger, and those of the three that are installed.
//!
//! Each has an address of its own, as a node does. The same files serve the programs on this machine and
//! in containers, so they name each other by relative paths or by variables.

use std::fs;
use std::io;
use std::net::SocketAddrV4;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::addresses::{Addresses, Port};
use super::child::{Child, LOG, Launcher, find_program};
use super::plan::{NodeId, Plan};
use super::screen::{Screen, Tone};

const FOLDER: &str = "observe";
/// In these, `@NAME@` stands for an address or a number of this playground.
const FILES: [(&str, &str); 8] = [
    ("compose.yml", include_str!("compose.yml")),
    ("prometheus.yml", include_str!("prometheus.yml")),
    ("alerts.yml", include_str!("../../../../packaging/monitoring/alerts.yml")),
    ("jaeger.yml", include_str!("jaeger.yml")),
    ("grafana.ini", include_str!("grafana.ini")),
    ("provisioning/datasources/seawall.yml", include_str!("datasources.yml")),
    ("provisioning/dashboards/seawall.yml", include_str!("dashboards.yml")),
    ("dashboards/seawall.json", include_str!("../../../../packaging/monitoring/dashboard.json")),
];

/// Each value is the last byte of the program's address. Those from 201 to 205 belong to the regions.
#[derive(Clone, Copy)]
enum Program {
    Prometheus = 211,
    Grafana = 212,
    Jaeger = 213,
}

impl Program {
    const ALL: [Program; 3] = [Program::Prometheus, Program::Grafana, Program::Jaeger];

    /// Also its service in the Compose file.
    fn name(self) -> &'static str {
        match self {
            Program::Prometheus => "prometheus",
            Program::Grafana => "grafana",
            Program::Jaeger => "jaeger",
        }
    }

    fn address(self, addresses: Addresses, port: Port) -> SocketAddrV4 {
        addresses.public(NodeId(self as u8), port)
    }
}

/// Where Jaeger takes traces, if it or Compose is installed. Otherwise the nodes would only count dropped spans.
pub fn collector(addresses: Addresses) -> Option<SocketAddrV4> {
    let programs = ["jaeger", "docker", "docker-compose", "podman"];
    let can_run = programs.iter().any(|name| find_program(Path::new(name)).is_some());
    can_run.then(|| Program::Jaeger.address(addresses, Port::Client))
}

pub struct Observers {
    folder: PathBuf,
    addresses: Addresses,
    /// `None` for a program that is not installed.
    children: Vec<(Program, Option<Child>)>,
}

impl Observers {
    pub fn start(launcher: &Launcher, addresses: Addresses, plan: &Plan) -> Result<Observers, String> {
        let mut observers =
            Observers { folder: launcher.directory.join(FOLDER), addresses, children: Vec::new() };
        FILES.iter().try_for_each(|(name, text)| observers.write(name, &observers.filled(text)))?;
        observers.set_targets(plan.servers().chain(plan.sentinels()))?;
        for program in Program::ALL {
            let child =
                find_program(Path::new(program.name())).map(|path| observers.spawn(program, &path, launcher));
            let child = child.transpose().map_err(|e| format!("Cannot start {}: {e}", program.name()))?;
            observers.children.push((program, child));
        }
        Ok(observers)
    }

    fn filled(&self, text: &str) -> String {
        let address = |program: Program, port| program.address(self.addresses, port).to_string();
        let grafana = Program::Grafana.address(self.addresses, Port::Http);
        text.replace("@PROCESS@", &std::process::id().to_string())
            .replace("@PROMETHEUS@", &address(Program::Prometheus, Port::Http))
            .replace("@GRAFANA_IP@", &grafana.ip().to_string())
            .replace("@GRAFANA_PORT@", &grafana.port().to_string())
            .replace("@JAEGER@", &address(Program::Jaeger, Port::Http))
            .replace("@JAEGER_GRPC@", &address(Program::Jaeger, Port::Bus))
            .replace("@JAEGER_OTLP@", &address(Program::Jaeger, Port::Client))
    }

    /// Prometheus reads the file again when it changes.
    pub fn set_targets(&self, nodes: impl Iterator<Item = NodeId>) -> Result<(), String> {
        let target = |id: NodeId| json!({"targets": [self.addresses.public(id, Port::Http).to_string()], "labels": {"instance": id.to_string()}});
        self.write("targets.json", &format!("{:#}\n", nodes.map(target).collect::<serde_json::Value>()))
    }

    /// Containers run as other users, so all may read the files, whatever the umask is. On this machine the
    /// playground's directory hides them.
    fn write(&self, name: &str, text: &str) -> Result<(), String> {
        let path = self.folder.join(name);
        let mut readable = path.ancestors().take_while(|it| it.starts_with(&self.folder));
        let mode = |path: &Path| fs::Permissions::from_mode(if path.is_dir() { 0o755 } else { 0o644 });
        fs::create_dir_all(path.parent().unwrap_or(&self.folder))
            .and_then(|()| fs::write(&path, text))
            .and_then(|()| readable.try_for_each(|it| fs::set_permissions(it, mode(it))))
            .map_err(|e| format!("Cannot write {}: {e}", path.display()))
    }

    fn spawn(&self, program: Program, path: &Path, launcher: &Launcher) -> io::Result<Child> {
        let (mut command, directory) = (launcher.command(path), self.directory(program));
        match program {
            Program::Prometheus => {
                let listen = format!("--web.listen-address={}", program.address(self.addresses, Port::Http));
                command.args(["--config.file=../prometheus.yml", "--storage.tsdb.path=data", &listen])
            }
            Program::Grafana => self.for_grafana(&mut command, path, &directory),
            Program::Jaeger => command.arg("--config=../jaeger.yml"),
        };
        fs::create_dir(&directory)?;
        launcher.spawn(command, &directory, || {})
    }

    /// Grafana reads relative paths from its home, which has its pages: the parent of `bin`, or that of the packages.
    fn for_grafana<'a>(&self, command: &'a mut Command, program: &Path, directory: &Path) -> &'a mut Command {
        let beside = program.canonicalize().ok().and_then(|it| Some(it.parent()?.parent()?.to_owned()));
        let home = beside.filter(|home| home.join("conf/defaults.ini").exists());
        command.args(["server", "--homepath"]).arg(home.unwrap_or("/usr/share/grafana".into()));
        command.arg("--config").arg(self.folder.join("grafana.ini")).env("SEAWALL_OBSERVE", &self.folder);
        command.envs(["GF_PATHS_DATA", "GF_PATHS_LOGS", "GF_PATHS_PLUGINS"].map(|name| (name, directory)));
        command.env("GF_PATHS_PROVISIONING", self.folder.join("provisioning"))
    }

    fn directory(&self, program: Program) -> PathBuf {
        self.folder.join(program.name())
    }

    pub fn print(&mut self, screen: &Screen) {
        let mut missing = Vec::new();
        for (program, child) in &mut self.children {
            let (name, url) =
                (program.name(), format!("http://{}", program.address(self.addresses, Port::Http)));
            let (tone, text) = match child.as_mut().map(Child::ended) {
                Some(None) => (Tone::Plain, url),
                Some(Some(_)) => (Tone::Bad, format!("has ended: see {FOLDER}/{name}/{LOG}")),
                None => (Tone::Faint, format!("{url} (not on the PATH)")),
            };
            screen.field("observe", tone, &format!("{name:<10}  {text}"));
            missing.extend(child.is_none().then_some(name));
        }
        if !missing.is_empty() {
            let file = shell_word(&self.folder.join("compose.yml").display().to_string());
            screen.field(
                "observe",
                Tone::Plain,
                &format!("docker compose -f {file} up {}", missing.join(" ")),
            );
        }
    }
}

fn shell_word(text: &str) -> String {
    let is_plain = text.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter));
    if is_plain { text.into() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
