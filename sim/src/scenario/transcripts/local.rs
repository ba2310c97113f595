//! Plays a transcript that was recorded from real servers. Its servers and clients are tasks of one simulated process,
//! and talk on the loopback address.

use std::future::pending;
use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use seawall_config::Config;
use seawall_engine::{Engine, regions};
use seawall_ha::replication::Link;
use seawall_runtime::Runtime;
use seawall_transcript::{Launcher, Ports, Servers, Socket, Variables, is_ready};

use super::socket::{ARRIVAL_MAX, Stream};
use super::{Main, Transcript, as_region, check_replies, through_proxy};
use crate::NodeId;
use crate::bugs::Bug;
use crate::deployment::{config_of, fingerprint_of};
use crate::events::keys::Mismatch;
use crate::invariant::SAME_DATA;
use crate::runtime::SimRuntime;
use crate::server::Process;
use crate::simulation::Simulation;
use crate::workload::wild::Contents;

const FIRST_PORT: u16 = 7000;
const SENTINEL_FILE: &str = "/sentinel.conf";
/// A server starts, stops or copies its primary within this time.
const STEP_MAX: Duration = Duration::from_secs(10);
/// The folders whose transcripts are about data. They give the same replies with a replica and with files.
const OF_DATA: &[&str] =
    &["bitmap", "generic", "geo", "hash", "hyperloglog", "list", "set", "sorted_set", "stream", "string"];
/// It lowers `hll-sparse-max-bytes` at the primary alone, so the replica has other bytes, as in Redis.
const NOT_COPIED: &[&str] = &["hyperloglog/pfadd.txt"];
/// These count on the server getting a request, or sending its last words, in one piece.
const NEED_WHOLE_READS: &[&str] =
    &["connection/maxclients.txt", "protocol/errors.txt", "tracking/broadcast.txt"];
/// A region refuses the last of these.
const FILES: &[&str] = &["save 3600 1", "appendonly yes", "appendonly yes\naof-use-rdb-preamble no"];

pub(super) async fn play(sim: Simulation, bug: Option<Bug>, transcript: Transcript) -> Result<(), String> {
    let (mut random, node) = (sim.random("transcript", 0), sim.add_node("machine", [10, 0, 0, 1], pending));
    let is_among = |names: &[&str]| names.iter().any(|name| transcript.path.ends_with(name));
    sim.spare_hiccups(node);
    sim.set_short_io(if is_among(NEED_WHOLE_READS) { 0.0 } else { random.pick(&[0.0, 0.3]) });
    let is_of_data =
        transcript.folder().is_some_and(|folder| OF_DATA.contains(&folder)) && !is_among(NOT_COPIED);
    let (is_region, is_proxied) = (transcript.main == Main::Region, transcript.main == Main::Proxied);
    let (region, choices) = if is_region { (as_region::LINES, &FILES[..2]) } else { ("", FILES) };
    let is_of_data = is_of_data && !is_proxied || is_region && transcript.folder() == Some("json");
    let files = (is_of_data && transcript.script.others.is_empty()).then(|| random.pick(choices));
    crate::flex::choose_port(&[FIRST_PORT]);
    let machine = Machine {
        sim: sim.clone(),
        node,
        bug,
        servers: Vec::new(),
        ports: Ports::default(),
        files,
        region,
        is_proxied,
    };
    sim.run_on(node, machine.play(transcript)).await.unwrap_or_else(|| Err("the server has ended".into()))
}

struct Machine {
    sim: Simulation,
    node: NodeId,
    bug: Option<Bug>,
    /// Each server, with its configuration. The first has [`FIRST_PORT`].
    servers: Vec<(Process, Config)>,
    ports: Ports,
    /// If the first server has a replica and files, the lines that give it the files.
    files: Option<&'static str>,
    /// The lines that make the main server and its replica a region, if they are one.
    region: &'static str,
    /// Whether the main server is a group whose clients use its proxy port.
    is_proxied: bool,
}

impl Machine {
    async fn play(mut self, transcript: Transcript) -> Result<(), String> {
        self.ports = Ports::launch(&transcript.script, &mut self).await?;
        check_replies(&transcript, &self).await?;
        if self.files.is_some() { self.check_copies().await } else { Ok(()) }
    }

    /// Checks that the replica has the server's data, and that the server has them again after a restart.
    async fn check_copies(&mut self) -> Result<(), String> {
        let is_copied =
            async || self.read(0, fingerprint_of).is_some_and(|it| self.read(1, fingerprint_of) == Some(it));
        let differs = |_| {
            let text = "the replica holds other data than its primary".into();
            let fingerprints = [1, 0].map(|server| self.read(server, fingerprint_of).unwrap_or_default());
            let places = ["on the replica", "on the primary"].map(String::from);
            String::from(SAME_DATA.broken(Mismatch { text, fingerprints, places }.note()))
        };
        wait("copy", is_copied).await.map_err(differs)?;
        let before = self.contents(0)?;
        self.restart_first().await?;
        let (after, now) = (self.contents(self.servers.len() - 1)?, self.sim.wall_clock_of(self.node));
        before
            .change(&after, "its restart", now.millis(), 0)
            .map_or(Ok(()), |change| Err(String::from(change)))?;
        if self.region.is_empty() { Ok(()) } else { self.check_peer().await }
    }

    /// Checks that an empty region which joins the restarted server comes to have its keys and cells.
    async fn check_peer(&mut self) -> Result<(), String> {
        let (own, port) = (self.servers.len() - 1, self.next_port() - 1);
        let peer = self.add_server(&format!("region us\nregion-peer eu 127.0.0.1:{port}")).await?;
        let mut client = connect(port).await.map_err(|e| e.to_string())?;
        client.send(format!("REGION PEER us 127.0.0.1:{peer}\r\n").as_bytes()).await;
        let data = |server| {
            self.read(server, |it| (it.keyspace.fingerprint(), regions::Figures::of(it).fingerprint()))
        };
        wait("give its data to a peer", async || data(own).is_some() && data(own) == data(own + 1)).await
    }

    fn read<T>(&self, server: usize, look: impl FnOnce(&Engine) -> T) -> Option<T> {
        self.servers[server].0.inspect(look)
    }

    fn contents(&self, server: usize) -> Result<Contents, String> {
        self.read(server, Contents::all).ok_or_else(|| "the server has ended".into())
    }

    /// The process goes on and keeps the old port, so the server starts again at another one.
    async fn restart_first(&mut self) -> Result<(), String> {
        self.servers[0].0.terminate().await;
        wait("stop", async || self.read(0, |_| ()).is_none()).await?;
        let port = format!("port {}", self.next_port());
        self.add(config_of(self.servers[0].1.clone(), port.as_bytes()), "").await.map(drop)
    }

    fn next_port(&self) -> u16 {
        FIRST_PORT + self.servers.len() as u16
    }

    /// All servers share a directory, so all but the first need other names for their files.
    async fn add_server(&mut self, lines: &str) -> Result<u16, String> {
        let port = self.next_port();
        let names = format!("dbfilename {port}.rdb\ncluster-config-file nodes-{port}.conf\n");
        let names = if port == FIRST_PORT { "" } else { &names };
        let text = format!("port {port}\nbind 127.0.0.1\nsave ''\n{names}{lines}");
        self.add(config_of(Config::default(), text.as_bytes()), "").await
    }

    async fn add_with_copies(&mut self, lines: &str) -> Result<u16, String> {
        let port = self.add_server(&format!("repl-diskless-sync-delay 0\n{lines}")).await?;
        self.add_server(&format!("{}replicaof 127.0.0.1 {port}", self.region)).await?;
        let link = |engine: &Engine| engine.replication.upstream.as_ref().map(|upstream| upstream.link);
        wait("get a replica", async || self.read(1, link) == Some(Some(Link::Connected))).await?;
        Ok(port)
    }

    async fn add_proxied(&mut self, lines: &[String]) -> Result<u16, String> {
        let port = self.add_server(&through_proxy::lines(self.next_port(), lines)).await?;
        let has_proxy = |engine: &Engine| engine.is_serving_group() && !engine.proxies.table().is_empty();
        wait("register its proxy", async || self.read(self.servers.len() - 1, has_proxy) == Some(true))
            .await?;
        Ok(port)
    }

    async fn add(&mut self, config: Config, file: &'static str) -> Result<u16, String> {
        let (port, process, bug) = (self.next_port(), Process::default(), self.bug);
        self.servers.push((process.clone(), config.clone()));
        SimRuntime::spawn(async move { drop(process.serve(bug, config, file).await) });
        wait("start", async || is_ready(connect(port).await).await).await.map(|()| port)
    }
}

async fn connect(port: u16) -> io::Result<Stream> {
    Stream::open((Ipv4Addr::LOCALHOST, port).into()).await
}

async fn wait(step: &str, is_done: impl AsyncFn() -> bool) -> Result<(), String> {
    let deadline = SimRuntime::now() + STEP_MAX;
    while !is_done().await {
        if SimRuntime::now() > deadline {
            return Err(format!("the server does not {step} within {STEP_MAX:?}"));
        }
        SimRuntime::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

impl Launcher for Machine {
    async fn start_server(&mut self, lines: &[String]) -> Result<u16, String> {
        match self.files {
            Some(files) => self.add_with_copies(&format!("{files}\n{}", lines.join("\n"))).await,
            None => self.add_server(&lines.join("\n")).await,
        }
    }

    async fn start_main(&mut self, lines: &[String]) -> Result<u16, String> {
        if self.is_proxied {
            return self.add_proxied(lines).await;
        }
        self.start_server(&[&[self.region.to_owned()], lines].concat()).await
    }

    async fn start_sentinel(&mut self, lines: &[String]) -> Result<u16, String> {
        let text = format!("port {}\nbind 127.0.0.1\n{}\n", self.next_port(), lines.join("\n"));
        self.sim.write_file(self.node, SENTINEL_FILE.as_ref(), text.as_bytes()).map_err(|e| e.to_string())?;
        self.add(config_of(Config::of_sentinel(), text.as_bytes()), SENTINEL_FILE).await
    }
}

impl Servers for Machine {
    type Socket = Stream;

    fn variables(&self) -> Variables {
        self.ports.variables()
    }

    async fn connect(&self, client: &str) -> io::Result<Stream> {
        let port = self.ports.of(client);
        let uses_proxy = self.is_proxied && port == self.ports.of("") && client != through_proxy::OPERATOR;
        connect(if uses_proxy { through_proxy::PORT } else { port }).await
    }

    async fn sleep(&self, lasting: Duration) {
        SimRuntime::sleep(lasting).await;
    }

    async fn let_request_arrive(&self) {
        SimRuntime::sleep(ARRIVAL_MAX).await;
    }

    fn now(&self) -> Duration {
        self.sim.true_time()
    }
}
