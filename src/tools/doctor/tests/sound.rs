//! Sound deployments, as the texts of their replies.

use seawall_base::protocol::client::Value;

use crate::connection::Peer;
use crate::deployment::{Denied, Deployment, Failure, Monitored, Node, parse_cluster_nodes};
use crate::doctor::collect::sentinel_users_in;
use crate::doctor::survey::{Details, Indexes, IndexingFailures, Probe, Survey};
use crate::indexes::{Catalog, Kind, Name};
use crate::replies::{Fields, host_of};
use crate::rights::users_in;
use crate::triggers::Trigger;

const NOW_SECONDS: i64 = 1_800_000_000;
/// The rule for the password `secret`.
pub const PASSWORD: &str = "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b";

/// Each node is a text. A line `[NAME]` begins a reply; the first line is the address.
#[derive(Clone, Default)]
pub struct Model {
    nodes: Vec<String>,
    failures: Vec<(usize, Failure)>,
    denied: Vec<&'static str>,
    written_bytes_per_second: u64,
    probe: Probe,
}

fn server(host: usize, replication: &str) -> String {
    format!(
        "10.0.0.{host}:6379\n[info]\nredis_version:7.2.4\n{replication}\naof_enabled:0\nrdb_last_bgsave_status:ok\n\
         used_memory:500000000\nmaxmemory:1000000000\nmaxmemory_policy:noeviction\ntotal_system_memory:4000000000\n\
         repl_backlog_size:1048576\nlast_backup_time:1799990000\n\
         [config]\nsave=3600 1\nbind=* -::*\nport=6379\nprotected-mode=yes\nmasterauth=secret\nmasteruser=\n\
         client-output-buffer-limit=normal 0 0 0 slave 268435456 67108864 60\ncluster-node-timeout=15000\n\
         appendfsync=everysec\nno-appendfsync-on-rewrite=no\nmin-replicas-to-write=0\nmin-replicas-max-lag=10\n\
         group-timeout=2000\n[users]\nuser default on {PASSWORD} ~* &* +@all\n\
         [tls]\ntls_server_cert_serial:01\ntls_server_cert_expires_in_seconds:9000000\n\
         tls_client_cert_serial:none\ntls_client_cert_expires_in_seconds:0\n"
    )
}

fn primary(host: usize, replica: usize) -> String {
    server(host, &format!("role:master\nslave0:ip=10.0.0.{replica},port=6379,state=online"))
}

pub const FOLLOWS: &str = "role:slave\nmaster_host:10.0.0.1\nmaster_port:6379\nmaster_link_status:up";

fn replica(host: usize, primary: usize) -> String {
    server(
        host,
        &format!("{}\nslave_priority:100", FOLLOWS.replace("10.0.0.1", &format!("10.0.0.{primary}"))),
    )
}

fn model(nodes: impl IntoIterator<Item = String>) -> Model {
    Model {
        nodes: nodes.into_iter().collect(),
        written_bytes_per_second: 1000,
        probe: Probe::Accepted,
        ..Model::default()
    }
}

pub fn single() -> Model {
    model([server(1, "role:master")])
}

pub fn replicas() -> Model {
    model([primary(1, 2), replica(2, 1)])
}

/// The primary, the replica, and then the sentinels.
pub fn sentinels(count: usize) -> Model {
    let sentinel = |own: usize| {
        let others = (1..=count).filter(|host| *host != own);
        format!(
            "10.0.0.{own}:26379\n[info]\nredis_mode:sentinel\n\
             [primary]\nip=10.0.0.1 port=6379 flags=master quorum=2 config-epoch=5 down-after-milliseconds=5000\n\
             [replicas]\nip=10.0.0.2 port=6379 flags=slave\n[sentinels]\n{}",
            String::from_iter(others.map(|host| format!("ip=10.0.0.{host} port=26379 flags=sentinel\n")))
        )
    };
    model(replicas().nodes.into_iter().chain((1..=count).map(sentinel)))
}

pub fn sentinel() -> Model {
    sentinels(3)
}

/// Three primaries, and then their replicas.
pub fn cluster() -> Model {
    let line = |own: usize, host: usize| {
        let myself = if own == host { "myself," } else { "" };
        let rest = match ["0-5460", "5461-10922", "10923-16383"].get(host - 1) {
            Some(slots) => format!("master - 0 0 {host} connected {slots}"),
            None => format!("slave id{0} 0 0 {0} connected", host - 3),
        };
        format!("id{host} 10.0.0.{host}:6379@16379 {myself}{rest}\n")
    };
    let node = |own: usize| {
        let text = if own <= 3 { primary(own, own + 3) } else { replica(own, own - 3) };
        let lines = String::from_iter((1..=6).map(|host| line(own, host)));
        text.replace("[info]", "[info]\ncluster_enabled:1")
            + "[cluster]\ncluster_state:ok\n[nodes]\n"
            + &lines
    };
    model((1..=6).map(node))
}

pub fn group() -> Model {
    let members = (0..3).map(|n| format!("member{n}:address=10.0.0.{}:6379,voter=yes,link=up\n", n + 1));
    let group =
        format!("[group]\ngroup_name:main\ngroup_role:data\ngroup_epoch:1\n{}", String::from_iter(members));
    let follower = |host| server(host, &format!("{FOLLOWS}\ngroup_state:follower"));
    model([server(1, "role:master\ngroup_state:primary"), follower(2), follower(3)].map(|text| text + &group))
}

/// Two groups, each with its primary first.
pub fn strong_cluster() -> Model {
    const SLOTS: [&str; 2] = ["0-8191", "8192-16383"];
    let line = |own: usize, at: usize| {
        let (shard, host, myself) = (at / 3, at % 3 + 1, if own == at { "myself," } else { "" });
        let rest = if host == 1 {
            format!("master - 0 0 1 connected {}", SLOTS[shard])
        } else {
            format!("slave id{} 0 0 1 connected", shard * 3)
        };
        format!("id{at} 10.0.{shard}.{host}:6379@0 {myself}{rest}\n")
    };
    let node = |own: usize| {
        let (shard, lines) = (own / 3, String::from_iter((0..6).map(|at| line(own, at))));
        let text = group().saying(own % 3, "cluster_enabled:1").nodes[own % 3]
            .replace("10.0.0.", &format!("10.0.{shard}."));
        format!(
            "{text}group_id:g{shard}\n[shard]\nshard_state:ok\nshard_id:s{shard}\nshard_slots:{}\nshard_job:none\n[nodes]\n{lines}",
            SLOTS[shard]
        )
    };
    model((0..6).map(node))
}

impl Model {
    /// Replaces a text in the replies of one node.
    pub fn with(mut self, place: usize, old: &str, new: &str) -> Model {
        assert!(self.nodes[place].contains(old), "node {place} does not say {old:?}");
        self.nodes[place] = self.nodes[place].replace(old, new);
        self
    }

    pub fn everywhere(mut self, old: &str, new: &str) -> Model {
        assert!(self.nodes.iter().any(|text| text.contains(old)), "no node says {old:?}");
        self.nodes.iter_mut().for_each(|text| *text = text.replace(old, new));
        self
    }

    /// Adds lines to the INFO of one node.
    pub fn saying(self, place: usize, lines: &str) -> Model {
        self.with(place, "[info]", &format!("[info]\n{lines}"))
    }

    pub fn of_seawall(self) -> Model {
        self.everywhere("[info]", "[info]\nseawall_version:0.1.0")
    }

    pub fn with_second_replica(mut self) -> Model {
        self.nodes.push(replica(3, 1));
        self.saying(0, "slave1:ip=10.0.0.3,port=6379,state=online")
    }

    pub fn needing(self, replicas: usize) -> Model {
        self.everywhere("to-write=0", &format!("to-write={replicas}"))
    }

    pub fn behind(self, place: usize) -> Model {
        self.with(place, "[tls]", "[behind]\n5000\n[tls]")
    }

    pub fn with_user(self, name: &str, rules: &str) -> Model {
        self.everywhere("[users]", &format!("[users]\nuser {name} on {PASSWORD} {rules}"))
    }

    /// The sentinels log in as a user with these rules.
    pub fn watched_by(self, rules: &str) -> Model {
        let clients =
            "[clients]\nid=7 name=sentinel-0a1b2c3d-pubsub user=watcher\nid=8 name= user=app\n[tls]";
        self.with_user("watcher", rules).with_user("app", "&app:* +@all -@admin").everywhere("[tls]", clients)
    }

    pub fn probed(self, probe: Probe) -> Model {
        Model { probe, ..self }
    }

    pub fn silent(mut self, place: usize) -> Model {
        self.failures.push((place, Failure::Silent("Connection refused".into())));
        self
    }

    pub fn refusing(mut self, place: usize) -> Model {
        self.failures.push((place, Failure::Refused("WRONGPASS".into())));
        self
    }

    pub fn denying(mut self, command: &'static str) -> Model {
        self.denied.push(command);
        self
    }

    pub fn writing(self, written_bytes_per_second: u64) -> Model {
        Model { written_bytes_per_second, ..self }
    }

    pub fn survey(&self) -> Survey {
        let (nodes, details) = (0..self.nodes.len()).map(|place| self.examined(place)).unzip();
        let deployment = Deployment::of(nodes);
        Survey { deployment, details, now_seconds: NOW_SECONDS, backup_age_max_seconds: 48 * 3600 }
    }

    fn examined(&self, place: usize) -> (Node, Details) {
        let (text, address) = (&self.nodes[place], self.nodes[place].lines().next().unwrap().to_owned());
        match self.failures.iter().find(|(failed, _)| *failed == place) {
            Some((_, why)) => {
                (Node { address, failure: Some(why.clone()), ..Node::default() }, Details::default())
            }
            None => (node(address, text), self.details(text)),
        }
    }

    fn details(&self, text: &str) -> Details {
        let allows = |command| !self.denied.contains(&command);
        let users = Value::Array(part(text, "users").lines().map(bulk).collect());
        let denied =
            |command: &&str| Denied { command: command.to_string(), error: "ERR unknown command".into() };
        Details {
            compression: fields(text, "compression"),
            config: if allows("CONFIG GET") {
                pairs(part(text, "config").lines())
            } else {
                Fields::default()
            },
            users: (allows("ACL LIST") && text.contains("[users]")).then(|| users_in(&users)),
            shared_users: text
                .contains("[shared]")
                .then(|| part(text, "shared").lines().map(String::from).collect()),
            triggers: allows("FUNCTION LIST").then(|| part(text, "triggers").lines().map(trigger).collect()),
            falkordb: fields(text, "falkordb"),
            tls: fields(text, "tls"),
            cluster_info: fields(text, "cluster"),
            written_bytes_per_second: text.contains("slave0").then_some(self.written_bytes_per_second),
            safety: fields(text, "safety"),
            probe: self.probe.clone(),
            behind_bytes: part(text, "behind").parse().ok(),
            other_data: part(text, "differs").lines().next().map(String::from),
            sentinel_users: sentinel_users_in(&bulk(part(text, "clients"))),
            missing_commands: Vec::from_iter(self.denied.contains(&"SLAVEOF").then_some("slaveof")),
            indexes: Some(indexes(text)),
            denied: self.denied.iter().map(denied).collect(),
        }
    }
}

fn trigger(line: &str) -> Trigger {
    let it = pairs(line.split(' '));
    let (failures, code_hash) = (it.number("failures").unwrap(), it.number("code").unwrap());
    Trigger { name: it.get("name").unwrap().into(), failures, code_hash, ..Trigger::default() }
}

fn node(address: String, text: &str) -> Node {
    let entries = |name| Vec::from_iter(part(text, name).lines().map(|line| pairs(line.split(' '))));
    let monitored = |primary| Monitored {
        name: "main".into(),
        primary,
        replicas: entries("replicas"),
        sentinels: entries("sentinels"),
    };
    Node {
        peer: Peer { ip: host_of(&address).parse().ok(), ..Peer::default() },
        is_open: text.contains("nopass"),
        info: fields(text, "info"),
        group: fields(text, "group"),
        shard: fields(text, "shard"),
        cluster: parse_cluster_nodes(&bulk(part(text, "nodes")), &address),
        monitored: entries("primary").into_iter().map(monitored).collect(),
        address,
        ..Node::default()
    }
}

fn indexes(text: &str) -> Indexes {
    let commands = part(text, "export").lines().map(|line| line.split(' ').map(Vec::from).collect());
    let failures =
        |name: &str| IndexingFailures { index: Name(Kind::Index, name.into(), 0), count: 1, last: None };
    Indexes {
        catalog: Catalog::of_commands(commands).unwrap(),
        failures: part(text, "failing").lines().map(failures).collect(),
    }
}

fn part<'a>(text: &'a str, name: &str) -> &'a str {
    let rest = text.split_once(&format!("[{name}]\n")).map_or("", |(_, rest)| rest);
    rest.split("\n[").next().unwrap_or_default()
}

fn bulk(text: &str) -> Value {
    Value::Bulk(text.into())
}

fn fields(text: &str, name: &str) -> Fields {
    Fields::of_lines(&bulk(part(text, name)))
}

fn pairs<'a>(all: impl Iterator<Item = &'a str>) -> Fields {
    Fields::of_pairs(&Value::Array(all.flat_map(|pair| pair.splitn(2, '=')).map(bulk).collect()))
}
