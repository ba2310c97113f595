//! A lock on one primary: SET NX PX takes it, together with a fencing token. A script releases it, unless it has
//! gone to another client. Redlock does the same on several independent servers, without a token.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::locks::Hold;

use super::{Connection, Reply, Settings};

const ACQUIRE: &str =
    "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return redis.call('INCR', KEYS[2]) end";
const RELEASE: &str = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end";

/// One try to get a lock.
struct Attempt<'a> {
    settings: &'a Settings,
    lock: u64,
    key: String,
    /// The lock's value, which no other attempt has.
    owner: String,
    asked: Duration,
}

/// Executes the operation with this number: tries once to get a lock, works with it, and releases it.
pub async fn operate(settings: &Settings, connection: &mut impl Connection, number: u64) -> Option<Hold> {
    let attempt = Attempt::new(settings, number, connection.now());
    let hold = match attempt.acquire(connection).await {
        Reply::Done(Value::Integer(token)) if settings.is_confirmed(connection).await => {
            attempt.work(connection, Some(token)).await
        }
        Reply::Done(Value::Null) | Reply::Refused => return None,
        Reply::Done(_) | Reply::Unknown => None,
    };
    connection.call(&attempt.key, &attempt.release()).await;
    hold
}

impl Attempt<'_> {
    fn new(settings: &Settings, number: u64, asked: Duration) -> Attempt<'_> {
        let lock = number % settings.keys;
        Attempt { settings, lock, key: format!("{{lock:{lock}}}"), owner: number.to_string(), asked }
    }

    async fn acquire(&self, connection: &mut impl Connection) -> Reply {
        let (tokens, lease) = (format!("{}:token", self.key), self.settings.lease.as_millis().to_string());
        connection.call(&self.key, &["EVAL", ACQUIRE, "2", &self.key, &tokens, &self.owner, &lease]).await
    }

    fn release(&self) -> [&str; 5] {
        ["EVAL", RELEASE, "1", &self.key, &self.owner]
    }

    /// The lease counts from the request. A server's clock may run faster, and has only milliseconds.
    fn valid_until(&self) -> Duration {
        self.asked + self.settings.lease * 99 / 100 - Duration::from_millis(2)
    }

    /// `None` if the lease has ended before the client knew that it had the lock.
    async fn work(&self, connection: &mut impl Connection, token: Option<i64>) -> Option<Hold> {
        let from = connection.now();
        let until = self.valid_until().min(from + self.settings.hold);
        connection.sleep(until.checked_sub(from)?).await;
        Some(Hold { lock: self.lock, asked: self.asked, from, until, token })
    }
}

/// A client's access to servers that know nothing of each other.
#[allow(async_fn_in_trait, reason = "a client stays on its thread")]
pub trait Servers: Connection {
    /// Sends a command to each server in turn, and returns their replies.
    async fn call_all(&mut self, command: &[&str]) -> Vec<Reply>;
}

/// Executes the operation with this number by Redlock: a client has the lock if a majority of the servers has set it.
/// There are no fencing tokens.
pub async fn operate_redlock(settings: &Settings, servers: &mut impl Servers, number: u64) -> Option<Hold> {
    let (attempt, lease) =
        (Attempt::new(settings, number, servers.now()), settings.lease.as_millis().to_string());
    let replies = servers.call_all(&["SET", &attempt.key, &attempt.owner, "NX", "PX", &lease]).await;
    let set = replies.iter().filter(|reply| matches!(reply, Reply::Done(value) if value.is_ok())).count();
    let hold = if set > replies.len() / 2 { attempt.work(servers, None).await } else { None };
    servers.call_all(&attempt.release()).await;
    hold
}
