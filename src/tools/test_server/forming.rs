//! Introduces the servers of a new deployment to each other, and waits until a test can rely on all of them.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use super::plan::{HOST, PRIMARY_NAME, Topology};
use super::server::Server;
use crate::replies::{Fields, lines};

/// For all steps together. It is enough for a busy machine.
const FORMING_MAX: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_millis(5);
const SLOTS: usize = 16_384;

pub struct Forming<'a> {
    topology: Topology,
    ports: &'a [u16],
    began: Instant,
}

impl<'a> Forming<'a> {
    pub fn new(topology: Topology, ports: &'a [u16]) -> Forming<'a> {
        Forming { topology, ports, began: Instant::now() }
    }

    /// Afterwards each server with data has the role of its index, and the replicas are in sync.
    pub fn form(&self, servers: &mut [Server]) -> Result<(), String> {
        match self.topology {
            Topology::Single | Topology::Sentinel => self.wait_for_replicas(&mut servers[1..]),
            Topology::Cluster => self.form_cluster(servers),
            Topology::Group => {
                self.make_first_primary(servers).and_then(|()| self.wait_for_replicas(&mut servers[1..]))
            }
        }
    }

    fn wait_for_replicas(&self, replicas: &mut [Server]) -> Result<(), String> {
        replicas.iter_mut().try_for_each(|replica| {
            self.repeat(replica, "to follow its primary", |it| {
                require(it.ask_fields(&["INFO", "replication"])?.is("master_link_status", "up"))
            })
        })
    }

    /// Clients skip a sentinel that does not see the others yet.
    pub fn wait_for_sentinel(&self, sentinel: &mut Server) -> Result<(), String> {
        let is_well = |reply: &Value| {
            let mut flags = reply.as_values().unwrap_or_default().iter().map(Fields::of_pairs);
            flags.all(|it| it.is("flags", "sentinel") || it.is("master-link-status", "ok"))
        };
        self.repeat(sentinel, "to see all servers", |it| {
            let replies = it.ask_all(&[
                &["SENTINEL", "REPLICAS", PRIMARY_NAME],
                &["SENTINEL", "SENTINELS", PRIMARY_NAME],
            ])?;
            require(replies.iter().all(is_well))
        })
    }

    fn form_cluster(&self, servers: &mut [Server]) -> Result<(), String> {
        let (count, shards) = (servers.len(), self.topology.primaries());
        for (index, server) in servers.iter_mut().enumerate() {
            self.tell(server, &["CLUSTER", "SET-CONFIG-EPOCH", &(index + 1).to_string()])?;
            if index < shards {
                let [first, last] =
                    [index * SLOTS / shards, (index + 1) * SLOTS / shards - 1].map(|it| it.to_string());
                self.tell(server, &["CLUSTER", "ADDSLOTSRANGE", &first, &last])?;
            }
            // Gossip would need only one MEET, and some seconds.
            for other in 0..index {
                let [port, bus_port] = [other, count + other].map(|it| self.ports[it].to_string());
                self.tell(server, &["CLUSTER", "MEET", HOST, &port, &bus_port])?;
            }
        }
        let (primaries, replicas) = servers.split_at_mut(shards);
        for (primary, replica) in primaries.iter_mut().zip(replicas.iter_mut()) {
            let name = self.repeat(primary, "to tell its name", |it| it.ask(&["CLUSTER", "MYID"]))?;
            self.tell(replica, &["CLUSTER", "REPLICATE", &String::from_iter(lines(&name))])?;
        }
        self.wait_for_replicas(replicas)?;
        // CLUSTER SLOTS leaves a replica out until it has received something, and the first PING comes after ten seconds.
        primaries.iter_mut().try_for_each(|primary| self.tell(primary, &["FLUSHALL"]))?;
        servers.iter_mut().try_for_each(|server| {
            self.repeat(server, "to see the whole cluster", |it| self.check_cluster(it))
        })
    }

    /// In CLUSTER SLOTS, each range has its two bounds and then its nodes.
    fn check_cluster(&self, server: &mut Server) -> io::Result<()> {
        let (info, slots) = (server.ask_fields(&["CLUSTER", "INFO"])?, server.ask(&["CLUSTER", "SLOTS"])?);
        let has_replicas =
            |range: &Value| range.as_values().is_some_and(|it| it.len() == 3 + self.topology.replicas());
        require(
            info.is("cluster_state", "ok") && slots.as_values().unwrap_or_default().iter().all(has_replicas),
        )
    }

    /// The URL names the first member, and must stay the same after a restart.
    fn make_first_primary(&self, members: &mut [Server]) -> Result<(), String> {
        let ([first, others @ ..], port) = (members, self.ports[0].to_string()) else { return Ok(()) };
        self.repeat(first, "to become the primary", |first| {
            let info = first.ask_fields(&["GROUP", "INFO"])?;
            let is_primary = |it: &&mut Server| info.is("group_primary", &format!("{HOST}:{}", it.port));
            if let Some(primary) = others.iter_mut().find(is_primary) {
                primary.ask(&["FAILOVER", "TO", HOST, &port])?;
            }
            require(info.is("group_state", "primary"))
        })
    }

    /// Repeats a command until the server accepts it. It may not know another one yet.
    fn tell(&self, server: &mut Server, words: &[&str]) -> Result<(), String> {
        self.repeat(server, &format!("to accept {}", words.join(" ")), |it| it.ask(words).map(drop))
    }

    fn repeat<T>(
        &self,
        server: &mut Server,
        what: &str,
        mut attempt: impl FnMut(&mut Server) -> io::Result<T>,
    ) -> Result<T, String> {
        loop {
            match attempt(server) {
                Ok(done) => return Ok(done),
                Err(e) if server.has_ended() || is_final(&e) || self.began.elapsed() > FORMING_MAX => {
                    return Err(format!(
                        "Gave up waiting for the server on port {} {what}: {e}",
                        server.port
                    ));
                }
                Err(_) => thread::sleep(RETRY),
            }
        }
    }
}

fn require(holds: bool) -> io::Result<()> {
    if holds { Ok(()) } else { Err(io::Error::other("it has taken too long")) }
}

/// Whether the user's lines keep the tool out, which no further attempt changes.
fn is_final(error: &io::Error) -> bool {
    ["NOAUTH", "NOPERM", "WRONGPASS", "ERR unknown command"]
        .iter()
        .any(|code| error.to_string().starts_with(code))
}
