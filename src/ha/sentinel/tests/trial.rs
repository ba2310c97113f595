//! A sentinel among servers and other sentinels that exist only as data. Time passes only in
//! [`Trial::pass`].

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use seawall_base::process::Ended;
use seawall_base::protocol::client::{Decoder, Value};
use seawall_base::time::Monotonic;
use seawall_config::Config;

use crate::sentinel::Sentinel;
use crate::sentinel::effects::Effect;
use crate::sentinel::hello::HELLO_CHANNEL;
use crate::sentinel::link::ConnectionId;
use crate::sentinel::scripts::Script;
use crate::sentinel::stage::Request;

/// All instances are on this machine, and differ by their ports.
const HOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// The id of the sentinel under test. It is the lowest, so it begins elections without waiting.
pub const ID: &str = "0000000000000000000000000000000000000000";

/// A server, as it would describe itself.
#[derive(Clone, Debug, Default)]
pub struct Server {
    pub follows: Option<u16>,
    pub offset: u64,
    pub stream: String,
    /// The number of its process.
    pub run: u64,
    /// The stream that it followed before it was promoted, and its offset then.
    pub followed: Option<(String, u64)>,
    pub keys: u64,
    /// `master_link_down_since_seconds`, which grows as time passes; `None` while the link is up.
    pub link_down: Option<i64>,
    /// `master_last_io_seconds_ago` while the link is up.
    pub silence: u64,
    /// Refuses every command within MULTI.
    pub refuses_transactions: bool,
    pub queued: Vec<Vec<String>>,
    /// Writes wait.
    pub is_paused: bool,
    /// A replica to which it has handed its role over.
    pub successor: Option<u16>,
    /// Commands that it does not accept.
    pub forbidden: Vec<&'static str>,
    /// A command of the present transaction was not accepted.
    pub is_aborted: bool,
    /// It is handing its role over at another sentinel's request.
    pub is_handing_over: bool,
    /// It does not take over the data of its primary, because that has lost its own.
    pub is_refusing: bool,
    /// The replication ID that its refusal names.
    pub refused_stream: String,
    /// It runs a script, and answers only BUSY. SCRIPT KILL ends the script, unless that is forbidden.
    pub is_busy: bool,
    /// The password that it wants; empty for none.
    pub password: String,
    /// `replica-priority`, if it is not 100.
    pub priority: Option<u32>,
    /// It accepts FAILOVER, and gives it up at once.
    pub gives_up_handover: bool,
    /// It waits for a failover before it shuts down.
    pub is_shutting_down: bool,
    /// It writes an AOF.
    pub has_aof: bool,
    /// It is a sentinel.
    pub is_sentinel: bool,
}

/// A sentinel, the instances around it, and what has happened.
pub struct Trial {
    pub sentinel: Sentinel,
    pub servers: BTreeMap<u16, Server>,
    /// Ports of the other sentinels. Each agrees with everything, and gives its vote.
    pub others: Vec<u16>,
    /// Scripts that run.
    pub scripts: Vec<Script>,
    /// The events since the start.
    pub events: Vec<String>,
    /// Instances on the other side of a partition.
    pub cut_off: BTreeSet<u16>,
    /// The primary that the other sentinels name. `None` for the one that this sentinel names.
    pub named_elsewhere: Option<(u16, u64)>,
    /// Hello messages of the other sentinels are from before they had another primary.
    pub has_late_hellos: bool,
    /// The other sentinels send hello messages only when the test makes them.
    pub is_quiet: bool,
    /// What was sent to the other side. It arrives when the partition ends.
    delayed: Vec<Effect>,
    pub now: Monotonic,
    connections: BTreeMap<ConnectionId, u16>,
    /// A client has paused writes at this server, so PUBLISH blocks its connection.
    pub paused_by_client: Option<u16>,
    blocked: BTreeSet<ConnectionId>,
}

impl Trial {
    /// A sentinel with these directives, on ports above 7000 a primary and its replicas, and two other
    /// sentinels. All have met.
    pub fn new(replicas: u16, directives: &str) -> Trial {
        let mut trial = Trial::starting(replicas, directives);
        trial.pass(3);
        trial
    }

    /// The same, at the moment of the start.
    pub fn starting(replicas: u16, directives: &str) -> Trial {
        let mut config = Config::of_sentinel();
        let text = format!(
            "sentinel monitor main 127.0.0.1 7000 2\nsentinel down-after-milliseconds main 2000\n{directives}"
        );
        config.load("a test", text.as_bytes(), &mut |_| Ok(Vec::new())).expect("valid directives");
        let now = Monotonic(1_000_000_000);
        let sentinel = Sentinel::load(&config, ID.to_owned(), 1, now).expect("a valid configuration");
        let stream = "a".repeat(40);
        let server = |port| {
            let follows = (port != 7000).then_some(7000);
            (port, Server { follows, offset: 100, stream: stream.clone(), keys: 9, ..Server::default() })
        };
        let servers = (7000..=7000 + replicas).map(server).collect();
        let scripts = Vec::new();
        let events = Vec::new();
        let connections = BTreeMap::new();
        Trial {
            sentinel,
            servers,
            others: vec![26001, 26002],
            scripts,
            events,
            cut_off: BTreeSet::new(),
            named_elsewhere: None,
            has_late_hellos: false,
            is_quiet: false,
            delayed: Vec::new(),
            now,
            connections,
            paused_by_client: None,
            blocked: BTreeSet::new(),
        }
    }

    /// Another sentinel asks for a vote. Returns the one that has it.
    pub fn vote(&mut self, epoch: u64, candidate: &str) -> Option<String> {
        let now = self.sentinel.time(self.now);
        let group = self.sentinel.groups.get_mut("main").expect("the only group");
        group.on_vote_request(&mut self.sentinel.context, epoch, candidate, now).vote.leader
    }

    /// Lets seconds pass.
    pub fn pass(&mut self, seconds: u64) {
        self.pass_tenths(10 * seconds);
    }

    /// Lets tenths of a second pass.
    pub fn pass_tenths(&mut self, tenths: u64) {
        for _ in 0..tenths {
            self.now = self.now + Duration::from_millis(100);
            self.sentinel.tick(self.now);
            self.flush_effects();
            if self.now.0 / 1_000_000_000 != (self.now.0 - 100_000_000) / 1_000_000_000 {
                let outages = self.servers.values_mut().filter_map(|server| server.link_down.as_mut());
                outages.filter(|seconds| **seconds >= 0).for_each(|seconds| *seconds += 1);
                let mut near = self.others.clone();
                near.retain(|port| !self.is_quiet && !self.cut_off.contains(port));
                near.into_iter().for_each(|port| self.hello(port));
            }
        }
    }

    /// Lets hours pass in which instances are hardly ever asked.
    pub fn pass_hours(&mut self, hours: u64) {
        let periods = &mut self.sentinel.context.periods;
        let rarely = Duration::from_secs(3600);
        periods.ping = rarely;
        periods.info = rarely;
        periods.publish = rarely;
        periods.ask = rarely;
        for _ in 0..hours * 3600 * 2 {
            self.now = self.now + Duration::from_millis(500);
            self.sentinel.tick(self.now);
            self.flush_effects();
        }
    }

    /// The port of the present primary.
    pub fn primary(&self) -> u16 {
        self.sentinel.groups["main"].primary().address.port
    }

    /// Whether an event began like this.
    pub fn has_seen(&self, start: &str) -> bool {
        self.events.iter().any(|event| event.starts_with(start))
    }

    /// Another sentinel says what this one believes.
    fn hello(&mut self, port: u16) {
        let own = (self.primary(), self.sentinel.groups["main"].config_epoch);
        let named = self.named_elsewhere.filter(|_| !self.has_late_hellos);
        let (primary, epoch) = named.unwrap_or(own);
        self.say(port, primary, epoch);
    }

    /// Another sentinel names a primary.
    pub fn say(&mut self, port: u16, primary: u16, config_epoch: u64) {
        let epoch = self.sentinel.context.epoch();
        let message = format!("127.0.0.1,{port},{port:040},{epoch},main,127.0.0.1,{primary},{config_epoch}");
        self.sentinel.on_hello(message.as_bytes(), self.now);
        self.flush_effects();
    }

    /// The server at this port.
    pub fn server(&mut self, port: u16) -> &mut Server {
        self.servers.get_mut(&port).expect("it runs")
    }

    /// The ports of the servers that accept writes.
    pub fn primaries(&self) -> Vec<u16> {
        self.servers.iter().filter(|(_, server)| server.follows.is_none()).map(|(port, _)| *port).collect()
    }

    /// A server ends, and its connections with it.
    pub fn kill(&mut self, port: u16) -> Server {
        let server = self.servers.remove(&port).expect("it runs");
        self.drop_connections(port);
        server
    }

    /// The connections to an instance end.
    pub fn drop_connections(&mut self, port: u16) {
        let lost: Vec<ConnectionId> = self
            .connections
            .iter()
            .filter(|(_, to)| **to == port)
            .map(|(connection, _)| *connection)
            .collect();
        for connection in lost {
            self.connections.remove(&connection);
            self.sentinel.closed(connection, &ErrorKind::ConnectionReset.into(), self.now);
        }
        self.flush_effects();
    }

    /// An operator requests a failover.
    pub fn request(&mut self, request: Request) -> Result<(), &'static str> {
        let result = self.sentinel.request_failover("main", request, self.now).expect("the group");
        self.flush_effects();
        result
    }

    /// A client changes something by a command.
    pub fn change<T>(&mut self, change: impl FnOnce(&mut Sentinel, Monotonic) -> T) -> T {
        let result = change(&mut self.sentinel, self.now);
        self.flush_effects();
        result
    }

    /// The partition ends.
    pub fn heal(&mut self) {
        self.cut_off.clear();
        std::mem::take(&mut self.delayed).into_iter().for_each(|effect| self.carry_out(effect));
        self.flush_effects();
    }

    fn flush_effects(&mut self) {
        loop {
            let effects = self.sentinel.take_effects();
            if effects.is_empty() {
                return;
            }
            effects.into_iter().for_each(|effect| self.carry_out(effect));
        }
    }

    fn carry_out(&mut self, effect: Effect) {
        let to = match &effect {
            Effect::Open { port, .. } => Some(*port),
            Effect::Send(connection, _) => self.connections.get(connection).copied(),
            _ => None,
        };
        if to.is_some_and(|port| self.cut_off.contains(&port)) {
            return self.delayed.push(effect);
        }
        match effect {
            Effect::Open { connection, port, .. } => {
                if self.servers.contains_key(&port) || self.others.contains(&port) {
                    self.connections.insert(connection, port);
                    self.sentinel.opened(connection, HOST, HOST, self.now);
                } else {
                    self.sentinel.closed(connection, &ErrorKind::ConnectionRefused.into(), self.now);
                }
            }
            Effect::Send(connection, bytes) => {
                for request in requests(&bytes) {
                    let Some(port) = self.connections.get(&connection).copied() else { return };
                    if request[0] == "PUBLISH" && self.paused_by_client == Some(port) {
                        self.blocked.insert(connection);
                    }
                    if self.blocked.contains(&connection) {
                        return;
                    }
                    let reply = self.answer(port, &request);
                    self.sentinel.received(connection, reply, self.now);
                }
            }
            Effect::Close(connection) => drop(self.connections.remove(&connection)),
            Effect::Save => self.sentinel.saved(Ok(()), self.now),
            Effect::Run(script) => self.scripts.push(script),
            Effect::Kill(number) => {
                self.scripts.retain(|script| script.number != number);
                self.sentinel.script_ended(number, Ended::Signal(9), self.now);
            }
            Effect::Crash => self.events.push("crash".to_owned()),
            Effect::Tell(event) => self.events.push(format!("{} {}", event.name, event.text)),
            _ => {}
        }
    }

    fn answer(&mut self, port: u16, request: &[String]) -> Value {
        let text = |text: &str| Value::Bulk(text.as_bytes().to_vec());
        let password = self.servers.get(&port).map_or("", |server| &server.password);
        match request[0].to_ascii_uppercase().as_str() {
            "AUTH" if password.is_empty() => {
                Value::Error(b"ERR AUTH <password> called without any password configured".to_vec())
            }
            "AUTH" if request[1] != password => Value::Error(b"WRONGPASS invalid password".to_vec()),
            "AUTH" => Value::Simple(b"OK".to_vec()),
            "PING" if !password.is_empty() => Value::Error(b"NOAUTH Authentication required.".to_vec()),
            "PING" if self.servers.get(&port).is_some_and(|server| server.is_busy) => busy(),
            "PING" => Value::Simple(b"PONG".to_vec()),
            "SENTINEL" if request[1] == "MYID" => text(&format!("{port:040}")),
            "SENTINEL" if request.len() == 3 => {
                let primary = self.named_elsewhere.map_or(self.primary(), |(port, _)| port);
                Value::Array(vec![text("127.0.0.1"), text(&primary.to_string())])
            }
            "SENTINEL" if request[5] == "*" => {
                Value::Array(vec![Value::Integer(1), text("*"), Value::Integer(0)])
            }
            "SENTINEL" => {
                let epoch = request[4].parse().expect("an epoch");
                Value::Array(vec![Value::Integer(1), text(&request[5]), Value::Integer(epoch)])
            }
            "SUBSCRIBE" => {
                Value::Array(vec![text("subscribe"), Value::Bulk(HELLO_CHANNEL.to_vec()), Value::Integer(1)])
            }
            _ => {
                let follows = |server: &Server| server.follows == Some(port) && server.link_down.is_none();
                let replicas = self.servers.iter().filter(|(_, server)| follows(server));
                let lag = |port| if self.cut_off.contains(port) { 99 } else { 0 };
                let replicas: Vec<(u16, u32)> = replicas.map(|(port, _)| (*port, lag(port))).collect();
                let Some(server) = self.servers.get_mut(&port) else { return Value::Integer(1) };
                let info = server.info(port, &replicas);
                let reply = server.answer(request, info);
                let successor = server.successor.take().and_then(|port| self.servers.get_mut(&port));
                if let Some(successor) = successor {
                    successor.follows = None;
                }
                reply
            }
        }
    }
}

fn busy() -> Value {
    Value::Error(
        b"BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.".to_vec(),
    )
}

/// The requests in these bytes.
fn requests(bytes: &[u8]) -> Vec<Vec<String>> {
    let mut decoder = Decoder::default();
    decoder.feed(bytes);
    let mut found = Vec::new();
    while let Some(request) = decoder.next().expect("well-formed requests") {
        let word = |value: &Value| String::from_utf8_lossy(value.as_bytes().unwrap_or_default()).into_owned();
        found.push(request.as_values().expect("an array").iter().map(word).collect());
    }
    found
}

impl Server {
    fn answer(&mut self, request: &[String], info: String) -> Value {
        let ok = || Value::Simple(b"OK".to_vec());
        if self.is_busy {
            self.is_busy = request[0] != "SCRIPT" || self.forbidden.contains(&"SCRIPT");
            return if self.is_busy { busy() } else { ok() };
        }
        match request[0].as_str() {
            "INFO" => Value::Bulk(info.into_bytes()),
            "MULTI" => {
                self.queued = vec![request.to_vec()];
                ok()
            }
            "EXEC" if std::mem::take(&mut self.is_aborted) || self.refuses_transactions => {
                self.queued.clear();
                Value::Error(b"EXECABORT Transaction discarded".to_vec())
            }
            "EXEC" => {
                let queued = std::mem::take(&mut self.queued);
                let replies = queued[1..].iter().map(|request| {
                    if request[0] == "FAILOVER" && self.is_handing_over {
                        return Value::Error(b"ERR FAILOVER already in progress.".to_vec());
                    }
                    self.apply(request);
                    ok()
                });
                Value::Array(replies.collect())
            }
            name if self.forbidden.contains(&name) => {
                self.is_aborted = !self.queued.is_empty();
                Value::Error(b"NOPERM this user has no permissions to run it".to_vec())
            }
            _ if !self.queued.is_empty() => {
                self.queued.push(request.to_vec());
                Value::Simple(b"QUEUED".to_vec())
            }
            _ => {
                self.apply(request);
                ok()
            }
        }
    }

    fn apply(&mut self, request: &[String]) {
        let words: Vec<&str> = request.iter().map(String::as_str).collect();
        match words[..] {
            ["SLAVEOF", _, port] => {
                let before = std::mem::replace(&mut self.follows, port.parse().ok());
                if before.is_some() && self.follows.is_none() {
                    self.followed = Some((std::mem::replace(&mut self.stream, "d".repeat(40)), self.offset));
                }
                self.link_down = None;
                self.is_refusing = false;
            }
            ["CLIENT", "PAUSE", _, "WRITE"] => self.is_paused = true,
            ["CLIENT", "UNPAUSE"] => self.is_paused = false,
            ["FAILOVER", "TO", _, port, ..] if !self.gives_up_handover => {
                self.successor = port.parse().ok();
                self.follows = self.successor;
            }
            _ => {}
        }
    }

    /// What it says to INFO.
    fn info(&self, port: u16, replicas: &[(u16, u32)]) -> String {
        if self.is_sentinel {
            return "redis_mode:sentinel\r\n".to_owned();
        }
        let Server { offset, stream, keys, run, .. } = self;
        let mut text =
            format!("run_id:{run:020}{port:020}\r\nmaster_replid:{stream}\r\ndb0:keys={keys},expires=0\r\n");
        text += &format!("slave_priority:{}\r\n", self.priority.unwrap_or(100));
        text += &format!("aof_enabled:{}\r\n", u8::from(self.has_aof));
        text += if self.is_shutting_down { "shutdown_failover_requested:1\r\n" } else { "" };
        if let Some((stream, offset)) = &self.followed {
            text += &format!("master_replid2:{stream}\r\nsecond_repl_offset:{}\r\n", offset + 1);
        }
        match self.follows {
            None => {
                text += &format!(
                    "role:master\r\nmaster_repl_offset:{offset}\r\nmaster_failover_state:no-failover\r\n"
                )
            }
            Some(primary) => {
                text += &format!(
                    "role:slave\r\nmaster_host:127.0.0.1\r\nmaster_port:{primary}\r\nslave_repl_offset:{offset}\r\n"
                );
                if self.is_refusing {
                    text +=
                        &format!("master_sync_refused:it has lost its data ({})\r\n", self.refused_stream);
                }
                text += &match self.link_down {
                    None => {
                        format!("master_link_status:up\r\nmaster_last_io_seconds_ago:{}\r\n", self.silence)
                    }
                    Some(seconds) => {
                        format!("master_link_status:down\r\nmaster_link_down_since_seconds:{seconds}\r\n")
                    }
                };
            }
        }
        let lines = replicas
            .iter()
            .enumerate()
            .map(|(i, (port, lag))| format!("slave{i}:ip=127.0.0.1,port={port},state=online,lag={lag}\r\n"));
        text + &lines.collect::<String>()
    }
}
