//! Locks and reads nodes.conf, and opens the bus port.

use std::io;
use std::path::{Path, PathBuf};

use seawall_config::Config;
use seawall_engine::Engine;
use seawall_ha::cluster::{Cluster, ClusterFaults, is_host};
use seawall_runtime::Runtime;
use tracing::info;

use crate::clock::now;
use crate::config_file::remove_leftovers;
use crate::listeners;

/// What a node holds as long as it runs.
pub(crate) struct Resources<R: Runtime> {
    pub(super) listeners: Vec<R::Listener>,
    pub(super) lock: R::File,
}

pub(super) fn file(config: &Config) -> PathBuf {
    config.in_directory(&config.cluster.config_file)
}

/// Gives the engine its cluster and its role. Call it before the data are loaded, which depends on the role.
pub(crate) fn load<R: Runtime>(engine: &mut Engine, faults: ClusterFaults) -> io::Result<Resources<R>> {
    let config = &engine.config;
    let path = file(config);
    let port = check(config).map_err(|why| io::Error::new(io::ErrorKind::InvalidInput, why))?;
    let lock = lock::<R>(&path)?;
    let listeners =
        listeners::open_tcp::<R>(&listeners::addresses_at::<R>(config, port)?, config.tcp_backlog)
            .map_err(|e| io::Error::new(e.kind(), format!("{e} (cluster bus, see cluster-port)")))?;
    let mut cluster = read::<R>(&path)?;
    cluster.faults = faults;
    cluster.use_tls(config.cluster.tls);
    engine.cluster = Some(Box::new(cluster));
    engine.adopt_cluster_role(now::<R>());
    Ok(Resources { listeners, lock })
}

/// Checks what [`load`] does, without a lock or a listener. Returns the port of the bus.
pub(crate) fn dry_run<R: Runtime>(config: &Config) -> io::Result<u16> {
    let port = check(config).map_err(|why| io::Error::new(io::ErrorKind::InvalidInput, why))?;
    match parse::<R>(&file(config)) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
        _ => Ok(port),
    }
}

/// Returns the port of the bus.
fn check(config: &Config) -> Result<u16, &'static str> {
    if !config.replicaof.is_empty() {
        Err("replicaof directive not allowed in cluster mode. Use CLUSTER REPLICATE.")
    } else if config.port_for(config.cluster.tls) == 0 {
        Err("A node of a cluster needs a TCP port. If it has only tls-port, set 'tls-cluster yes'.")
    } else if !is_host(&config.cluster.announce_ip) {
        Err(
            "cluster-announce-ip is not an address of at most 45 characters. For names, use cluster-announce-hostname.",
        )
    } else {
        Cluster::bus_port(config).ok_or(
            "The port of the cluster bus is port + 10000. Use a port of at most 55535, or set cluster-port.",
        )
    }
}

/// Each save replaces nodes.conf, and a lock would stay with the old file. So a file beside it is locked. Redis and
/// Valkey lock nodes.conf itself, which is checked once.
fn lock<R: Runtime>(path: &Path) -> io::Result<R::File> {
    lock_file::<R>(path)?;
    lock_file::<R>(&path.with_added_extension("lock"))
}

fn lock_file<R: Runtime>(path: &Path) -> io::Result<R::File> {
    let locked = R::open_locked(path);
    let path = path.display();
    locked.map_err(|e| match e.kind() {
        io::ErrorKind::WouldBlock => io::Error::other(format!(
            "The file {path} is already used by a different cluster node. Give each node its own \
             dir or cluster-config-file."
        )),
        kind => io::Error::new(kind, format!("Can't open {path} in order to acquire a lock: {e}")),
    })
}

fn read<R: Runtime>(path: &Path) -> io::Result<Cluster> {
    remove_leftovers::<R>(path);
    parse::<R>(path)
}

fn parse<R: Runtime>(path: &Path) -> io::Result<Cluster> {
    let name = path.display();
    let text = R::read_file(path).map_err(|e| io::Error::new(e.kind(), format!("Can't read {name}: {e}")))?;
    let corrupted = |why| {
        io::Error::new(io::ErrorKind::InvalidData, format!("Corrupted cluster config file {name}: {why}"))
    };
    let cluster = Cluster::load(&text, R::random(), now::<R>()).map_err(corrupted)?;
    let found = if text.is_empty() { "No cluster configuration found" } else { "Node configuration loaded" };
    info!("{found}, I'm {}", cluster.myself().id);
    Ok(cluster)
}
