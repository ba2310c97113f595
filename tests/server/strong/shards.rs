//! Starts groups, and makes a cluster of them.

use std::process::Command;

use seawall::protocol::client::Value;

use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, copy_folder};

/// It is long, so that a busy machine causes no election.
const TIMEOUT_MS: u32 = 10_000;

/// A group.
pub struct Shard {
    /// The primary comes first.
    pub members: Vec<Server>,
    places: Vec<(TestDir, u16)>,
}

impl Shard {
    pub fn start(name: &str, size: usize, cluster_enabled: &str) -> Shard {
        let places =
            (0..size).map(|number| (TestDir::new(&format!("{name}-{number}")), free_port())).collect();
        let mut shard = Shard { members: Vec::new(), places };
        shard.restart(cluster_enabled);
        shard
    }

    /// Stops it, and starts copies of its directories at other addresses.
    pub fn relocate(&mut self, name: &str) -> Shard {
        self.members.drain(..).for_each(Server::kill);
        let copy = |(old, _): &(TestDir, u16)| {
            let new = TestDir::new(name);
            copy_folder(&old.0, &new.0);
            (new, free_port())
        };
        let mut shard = Shard { members: Vec::new(), places: self.places.iter().map(copy).collect() };
        shard.restart("yes");
        shard
    }

    pub fn restart(&mut self, cluster_enabled: &str) {
        self.members.drain(..).for_each(Server::kill);
        self.members = self.places.iter().map(|place| self.launch(place, cluster_enabled)).collect();
        for member in &self.members {
            member.wait_until("it has a role", |client| {
                let state = text(client, "GROUP INFO");
                state.contains("group_state:follower")
                    || client.info("role") == "master" && state.contains("group_state:primary")
            });
        }
        self.members.sort_by_cached_key(|member| member.client().info("role"));
    }

    /// The user of the links has the rights that the manual names.
    fn launch(&self, (test_dir, port): &(TestDir, u16), cluster_enabled: &str) -> Server {
        let options = format!(
            "--bind 127.0.0.1 --port {port} --group-sentinel-port {} --http-port {} --appendonly yes \
             --cluster-enabled {cluster_enabled} --group-timeout {TIMEOUT_MS} --masteruser member --masterauth secret \
             --user member on >secret +group +shard ~* +select +cluster|local +@search +@timeseries --group main",
            free_port(),
            free_port(),
        );
        let list = self.places.iter().map(|(_, port)| format!("127.0.0.1:{port}"));
        Server::of(Command::new(OURS).current_dir(&test_dir.0).args(options.split(' ')).args(list), *port)
            .unwrap()
    }

    pub fn client(&self) -> Client {
        self.members[0].client()
    }

    pub fn join(&self, other: &Shard) {
        self.client().run(&[&format!("SHARD JOIN {}", text(&mut other.client(), "SHARD STATE"))]);
        let count = self.members.len() + other.members.len();
        for member in self.members.iter().chain(&other.members) {
            member.wait_until("it hears all", |it| {
                text(it, "CLUSTER NODES").matches(" connected").count() == count
            });
        }
    }

    pub fn begin_move(&self, range: &str, target: &Shard) {
        let id = text(&mut target.client(), "CLUSTER MYID");
        self.client().run(&[&format!("CLUSTER MIGRATESLOTS SLOTSRANGE {range} NODE {id}")]);
    }

    pub fn wait_for_move(&self) {
        self.members[0]
            .wait_until("the move ends", |it| text(it, "INFO safety").contains("slot_migrations:0"));
        let jobs = text(&mut self.client(), "CLUSTER GETSLOTMIGRATIONS");
        assert!(!jobs.contains("failed"), "{jobs}");
    }
}

/// A shard of this size with all slots, and a shard of one member with none.
pub fn cluster(name: &str, size: usize) -> [Shard; 2] {
    let shards = [("a", size), ("b", 1)].map(|(it, size)| Shard::start(&format!("{name}-{it}"), size, "yes"));
    shards[0].client().run(&["SHARD CREATE"]);
    shards[1].join(&shards[0]);
    shards
}

/// The reply to a request whose words have no spaces.
pub fn text(client: &mut Client, line: &str) -> String {
    shown(&client.ask(&Vec::from_iter(line.split(' '))))
}

pub fn shown(reply: &Value) -> String {
    reply
        .as_bytes()
        .or(reply.as_error())
        .map_or_else(|| format!("{reply:?}"), |it| String::from_utf8_lossy(it).into())
}

#[track_caller]
pub fn expect(client: &mut Client, line: &str, part: &str) {
    let reply = text(client, line);
    assert!(reply.contains(part), "{line}: {reply} lacks {part}");
}
