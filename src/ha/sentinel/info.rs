//! Reads what a server says about itself in INFO.

use std::time::Duration;

/// Whether a server is a primary or a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Role {
    /// It accepts writes.
    #[default]
    Primary,
    /// It follows another server.
    Replica,
}

/// The state of a replica's link to its primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Upstream {
    /// There has been no link since the server was started.
    #[default]
    Never,
    /// The link has been down for this long.
    Down(Duration),
    /// The link is up.
    Up,
}

/// What a server says about itself.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Info {
    /// The id of the process.
    pub run_id: String,
    /// Whether it is a sentinel, which has no data and no replicas.
    pub is_sentinel: bool,
    /// Its role.
    pub role: Role,
    /// Hosts and ports of its replicas.
    pub replicas: Vec<(String, u16)>,
    /// For each of its replicas that is online, the seconds since that has last been heard from.
    pub lags: Vec<u64>,
    /// How much longer it delays commands at a client's request (CLIENT PAUSE). Not all servers show it.
    pub pause: Duration,
    /// Host and port of the primary that it follows.
    pub follows: Option<(String, u16)>,
    /// The state of the link to that primary.
    pub upstream: Upstream,
    /// How long it has received nothing from a primary. Only Seawall's replicas say it while the link is
    /// down.
    pub silence: Option<Duration>,
    /// `replica-priority`
    pub priority: u32,
    /// Its replication offset.
    pub offset: u64,
    /// `replica-announced`
    pub is_announced: bool,
    /// The replication ID, and the one that was valid before it. Empty before Redis 4.
    pub streams: [String; 2],
    /// The offset at which the second of these streams ended.
    pub stream_end: u64,
    /// Whether it refuses the data of its primary, because that has lost its own. Only Seawall's replicas do.
    pub is_refusing: bool,
    /// Whether it says that it has got no data from the primary that it follows now. Only Seawall's replicas do.
    pub is_unsynced: bool,
    /// Whether it receives a snapshot from its primary.
    pub is_syncing: bool,
    /// Whether it is about to shut down, and waits for a failover. Only Seawall's primaries do.
    pub wants_failover: bool,
    /// Whether it writes its files for the last time, and refuses a promotion. Redis does not answer meanwhile.
    pub is_ending: bool,
    /// The number of keys in all databases.
    pub keys: u64,
    /// Whether it is loading its data.
    pub is_loading: bool,
    /// The state of its own FAILOVER; empty if it has no such command.
    pub failover: String,
    /// Whether it has a configuration file that CONFIG REWRITE can write.
    pub has_config_file: bool,
    /// Whether it writes an AOF.
    pub has_aof: bool,
}

impl Info {
    /// Reads the reply to INFO. Unknown and malformed lines are ignored.
    pub fn parse(text: &[u8]) -> Info {
        let mut info = Info { priority: 100, is_announced: true, has_config_file: true, ..Info::default() };
        let mut primary_offset = 0;
        let mut replica_offset = 0;
        for line in text.split(|byte| *byte == b'\n') {
            let line = String::from_utf8_lossy(line.trim_ascii_end());
            let Some((name, value)) = line.split_once(':') else { continue };
            match name {
                "master_repl_offset" => primary_offset = value.parse().unwrap_or(0),
                "slave_repl_offset" => replica_offset = value.parse().unwrap_or(0),
                _ => info.field(name, value),
            }
        }
        info.offset = if info.role == Role::Replica { replica_offset } else { primary_offset };
        info
    }

    fn field(&mut self, name: &str, value: &str) {
        match name {
            "run_id" => value.clone_into(&mut self.run_id),
            "redis_mode" | "server_mode" => self.is_sentinel = value == "sentinel",
            "role" => self.role = if value == "slave" { Role::Replica } else { Role::Primary },
            "master_host" => self.follows = Some((value.to_owned(), 0)),
            "master_port" => {
                if let Some((_, port)) = &mut self.follows {
                    *port = value.parse().unwrap_or(0);
                }
            }
            "master_link_status" if value == "up" => self.upstream = Upstream::Up,
            "master_last_io_seconds_ago" => self.silence = value.parse().ok().map(Duration::from_secs),
            "master_last_io_milliseconds_ago" => {
                self.silence = value.parse().ok().map(Duration::from_millis);
            }
            "master_link_down_since_seconds" => {
                // A server that has never had a link says -1.
                let seconds = value.parse().ok().map(Duration::from_secs);
                self.upstream = seconds.map_or(Upstream::Never, Upstream::Down);
            }
            "master_sync_refused" => self.is_refusing = !value.is_empty(),
            "master_sync_completed" => self.is_unsynced = value == "0",
            "master_sync_in_progress" => self.is_syncing = value == "1",
            "shutdown_failover_requested" => self.wants_failover = value == "1",
            "shutdown_last_write" => self.is_ending = value == "1",
            "slave_priority" => self.priority = value.parse().unwrap_or(100),
            "replica_announced" => self.is_announced = value != "0",
            "master_replid" => value.clone_into(&mut self.streams[0]),
            "master_replid2" => value.clone_into(&mut self.streams[1]),
            // INFO shows the first offset after it, or -1.
            "second_repl_offset" => self.stream_end = value.parse::<u64>().unwrap_or(0).saturating_sub(1),
            "aof_enabled" => self.has_aof = value == "1",
            "loading" => self.is_loading = value == "1",
            "master_failover_state" => value.clone_into(&mut self.failover),
            "config_file" => self.has_config_file = !value.is_empty(),
            _ if name.starts_with("db") => self.keys += count_of_keys(value),
            "paused_timeout_milliseconds" => {
                self.pause = Duration::from_millis(value.parse().unwrap_or(0));
            }
            _ if name.starts_with("slave") => {
                self.replicas.extend(replica(value));
                self.lags.extend(lag(value));
            }
            _ => {}
        }
    }
}

/// Whether a reply to INFO says that a replica without a link has got data from the primary that it follows now.
pub(super) fn says_synced(text: &[u8]) -> bool {
    text.split(|byte| *byte == b'\n').any(|line| line.trim_ascii_end() == b"master_sync_completed:1")
}

/// Whether a reply to INFO says that a replica refuses the snapshots with this replication ID.
pub(super) fn says_refused(text: &[u8], id: &str) -> bool {
    let text = String::from_utf8_lossy(text);
    let reason = text.lines().find_map(|line| line.strip_prefix("master_sync_refused:"));
    reason.is_some_and(|reason| reason.contains(&format!("({id})")))
}

/// INFO shows zeros where there is no replication ID.
pub(super) fn is_id(text: &str) -> bool {
    text.bytes().any(|digit| digit != b'0')
}

/// `keys=2,expires=0,avg_ttl=0`
fn count_of_keys(value: &str) -> u64 {
    let count = value.strip_prefix("keys=").and_then(|rest| rest.split(',').next());
    count.and_then(|count| count.parse().ok()).unwrap_or(0)
}

/// `ip=10.0.0.2,port=6379,state=online,offset=1,lag=0`, or `10.0.0.2,6379,online` before Redis 2.8.
fn replica(value: &str) -> Option<(String, u16)> {
    let field = |name: &str| value.split(',').find_map(|field| field.strip_prefix(name));
    let (host, port) = match (field("ip="), field("port=")) {
        (Some(host), Some(port)) => (host, port),
        _ => {
            let mut words = value.split(',');
            (words.next()?, words.next()?)
        }
    };
    let port = port.parse().ok().filter(|port| *port != 0)?;
    (!host.is_empty()).then(|| (host.to_owned(), port))
}

/// The lag of a replica that is online. Before Redis 2.8 there was no such field.
fn lag(value: &str) -> Option<u64> {
    let lag = value.split(',').find_map(|field| field.strip_prefix("lag="));
    value.contains("online").then(|| lag.and_then(|lag| lag.parse().ok()).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentinel_of_redis_or_of_valkey_is_recognized() {
        assert!(
            Info::parse(b"redis_mode:sentinel").is_sentinel
                && Info::parse(b"server_mode:sentinel").is_sentinel
        );
        assert!(!Info::parse(b"server_mode:standalone").is_sentinel);
    }

    #[test]
    fn a_primary_names_its_replicas_and_a_replica_its_link() {
        let primary = Info::parse(
            b"# Server\r\nrun_id:ab\r\nrole:master\r\nslave0:ip=::1,port=7,state=online\r\nslave1:10.0.0.2,8,online\r\nslave2:x\r\n\
              master_repl_offset:9\r\nslave_repl_offset:1\r\ndb0:keys=3,expires=1\r\ndb9:keys=4\r\n",
        );
        assert_eq!(primary.replicas, [("::1".to_owned(), 7), ("10.0.0.2".to_owned(), 8)]);
        assert_eq!((primary.offset, primary.keys, primary.priority), (9, 7, 100));
        let replica = |link: &str| {
            let text = format!(
                "role:slave\nmaster_host:h\nmaster_port:5\nslave_repl_offset:4\nmaster_repl_offset:2\n{link}"
            );
            Info::parse(text.as_bytes())
        };
        let up = replica("master_link_status:up");
        assert_eq!((up.upstream, up.offset, up.follows), (Upstream::Up, 4, Some(("h".to_owned(), 5))));
        let lost = replica("master_link_status:down\nmaster_link_down_since_seconds:3");
        assert_eq!(lost.upstream, Upstream::Down(Duration::from_secs(3)));
        let fresh = replica("master_link_status:down\nmaster_link_down_since_seconds:-1");
        assert_eq!(fresh.upstream, Upstream::Never);
    }
}
