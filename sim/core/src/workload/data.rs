//! Clients that change a few lists, sets, hashes and sorted sets, and move money between accounts. They use
//! plain and blocking commands, transactions, WATCH, and scripts.
//!
//! The checker treats a group of keys that are changed together as one key. Every element is added only once
//! in a run, so a reply tells which write it saw.

use std::io;
use std::net::SocketAddr;

use seawall_base::protocol::client::Value;
use seawall_checker::{Call, Reply, Request};

use super::Recorder;
use super::worker::{self, declare_worker};
use crate::client::Client;
use crate::random::Random;

/// The timeout of blocking commands, in seconds.
const BLOCK_SECONDS: &str = "0.2";
/// The groups of keys, by the names that the checker uses.
const GROUPS: [&str; 5] = ["list", "set", "hash", "zset", "bank"];
const ACCOUNTS: [&str; 3] = ["bank:a", "bank:b", "bank:c"];
/// Names of members and fields.
const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "a name that is too long for the small encodings"];

/// A script that runs several requests as one. Its arguments are, for each request, its number of words and
/// its words. It returns all replies.
#[doc(hidden)]
pub const SCRIPT: &str = "local replies, at = {}, 1 \
    while at <= #ARGV do \
      local count, words = tonumber(ARGV[at]), {} \
      for i = 1, count do words[i] = ARGV[at + i] end \
      replies[#replies + 1] = redis.call(unpack(words)) \
      at = at + count + 1 \
    end \
    return replies";

/// How requests are sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Way {
    /// As a plain command. This works for a single request only.
    Plain,
    /// By the blocking form of a command that takes an element.
    Blocking,
    /// In MULTI and EXEC.
    Transaction,
    /// Under WATCH: a read, and a write that depends on it.
    Watched,
    /// In one script.
    Script,
}

declare_worker!(think_max_us: 80_000);

impl Worker {
    /// Chooses one call, and makes it.
    async fn round(&mut self, number: u32, client: &mut Client) -> io::Result<()> {
        let group = GROUPS[self.random.below(GROUPS.len() as u64) as usize];
        let (requests, way) = self.choose(group, number);
        self.call(number, group, requests, way, client).await
    }

    /// Sends one call. Records it and its result.
    async fn call(
        &mut self,
        number: u32,
        group: &str,
        requests: Vec<Request>,
        way: Way,
        client: &mut Client,
    ) -> io::Result<()> {
        if way == Way::Watched {
            return self.watched(number, group, client).await;
        }
        let operation = self.recorder.invoke(number, group, Call::Run(requests.clone()));
        match exchange(&requests, way, client).await {
            Ok(Some(reply)) => self.recorder.ok(operation, reply),
            Ok(None) => self.recorder.fail(operation),
            Err(e) => {
                self.recorder.unknown(operation);
                return Err(e);
            }
        }
        Ok(())
    }

    /// Reads an account and writes a larger value that depends on it, under WATCH. Both take effect as one,
    /// or not at all.
    async fn watched(&mut self, number: u32, group: &str, client: &mut Client) -> io::Result<()> {
        let account = ACCOUNTS[self.random.below(ACCOUNTS.len() as u64) as usize];
        client.call(&["WATCH", account]).await?;
        let held = client.call(&["GET", account]).await?;
        let sum = |text: &[u8]| std::str::from_utf8(text).ok()?.parse::<i64>().ok();
        let before = held.as_bytes().map_or(Some(0), sum).unwrap_or(0);
        let after = (before + 7).to_string();
        let requests = vec![words(&["GET", account]), words(&["SET", account, &after])];
        let operation = self.recorder.invoke(number, group, Call::Run(requests));
        let write = [words(&["MULTI"]), words(&["SET", account, &after]), words(&["EXEC"])];
        let outcome = async {
            client.send(&write).await?;
            client.receive().await?;
            client.receive().await?;
            client.receive().await
        };
        match outcome.await {
            Ok(Value::Array(_)) => {
                let held = held.as_bytes().map_or(Reply::Nil, |text| Reply::Bytes(text.to_vec()));
                self.recorder.ok(operation, Reply::Array(vec![held, Reply::Ok]));
                Ok(())
            }
            Ok(_) => {
                self.recorder.fail(operation);
                Ok(())
            }
            Err(e) => {
                self.recorder.unknown(operation);
                Err(e)
            }
        }
    }

    fn choose(&mut self, group: &str, number: u32) -> (Vec<Request>, Way) {
        let fresh = format!("{number}.{:x}", self.random.below(1 << 32));
        let name = NAMES[self.random.below(NAMES.len() as u64) as usize];
        let die = self.random.below(12);
        let request = match group {
            "list" => return self.list(&fresh, die),
            "set" => match die {
                0..4 => words(&["SADD", "set:a", name]),
                4..6 => words(&["SREM", "set:a", name]),
                6..8 => words(&["SMOVE", "set:a", "set:b", name]),
                8..10 => words(&["SMEMBERS", "set:b"]),
                10 => words(&["SCARD", "set:a"]),
                _ => words(&["SREM", "set:b", name]),
            },
            "hash" => match die {
                0..3 => words(&["HSET", "hash:a", name, &fresh]),
                3..6 => words(&["HINCRBY", "hash:n", name, "1"]),
                6 => words(&["HDEL", "hash:a", name]),
                7..9 => words(&["HGETALL", "hash:n"]),
                _ => words(&["HGET", "hash:a", name]),
            },
            "zset" => match die {
                0..4 => words(&["ZINCRBY", "zset:a", "2", name]),
                4..6 => words(&["ZADD", "zset:a", "5", name]),
                6 => words(&["ZREM", "zset:a", name]),
                7 => words(&["ZPOPMIN", "zset:a"]),
                8..10 => words(&["ZSCORE", "zset:a", name]),
                _ => words(&["ZRANGE", "zset:a", "0", "-1", "WITHSCORES"]),
            },
            _ => return self.bank(die),
        };
        (vec![request], Way::Plain)
    }

    fn list(&mut self, fresh: &str, die: u64) -> (Vec<Request>, Way) {
        let one = |words: Request, way| (vec![words], way);
        match die {
            0..2 => one(words(&["RPUSH", "list:a", fresh]), Way::Plain),
            2 => one(words(&["LPUSH", "list:b", fresh]), Way::Plain),
            3 => one(words(&["LPOP", "list:a"]), Way::Plain),
            4..6 => one(words(&["LPOP", "list:a"]), Way::Blocking),
            6 => one(words(&["LMOVE", "list:a", "list:b", "LEFT", "RIGHT"]), Way::Blocking),
            7 => one(words(&["LMOVE", "list:b", "list:a", "RIGHT", "LEFT"]), Way::Plain),
            8 => one(words(&["LRANGE", "list:a", "0", "-1"]), Way::Plain),
            9 => one(words(&["RPOP", "list:b"]), Way::Plain),
            _ => {
                let both = vec![words(&["RPOP", "list:b"]), words(&["LPUSH", "list:a", fresh])];
                (both, if die == 10 { Way::Transaction } else { Way::Script })
            }
        }
    }

    fn bank(&mut self, die: u64) -> (Vec<Request>, Way) {
        let account = |random: &mut Random| ACCOUNTS[random.below(ACCOUNTS.len() as u64) as usize];
        let (from, to) = (account(&mut self.random), account(&mut self.random));
        let transfer = vec![words(&["INCRBY", from, "-5"]), words(&["INCRBY", to, "5"])];
        match die {
            0..4 => (transfer, Way::Transaction),
            4..6 => (transfer, Way::Script),
            6..8 => (Vec::new(), Way::Watched),
            8..11 => (ACCOUNTS.iter().map(|account| words(&["GET", account])).collect(), Way::Transaction),
            _ => (vec![words(&["GET", from])], Way::Plain),
        }
    }
}

fn words(words: &[&str]) -> Request {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

/// Sends requests in this way, and receives the reply. `None` means that they were refused.
async fn exchange(requests: &[Request], way: Way, client: &mut Client) -> io::Result<Option<Reply>> {
    let is_pair = |name: &[u8]| requests[0][0].starts_with(name);
    match way {
        Way::Transaction => {
            let all = [words(&["MULTI"])].into_iter().chain(requests.iter().cloned());
            client.send(&all.chain([words(&["EXEC"])]).collect::<Vec<_>>()).await?;
            for _ in 0..=requests.len() {
                client.receive().await?;
            }
            Ok(reply(client.receive().await?))
        }
        Way::Script => {
            let mut eval = words(&["EVAL", SCRIPT, "0"]);
            for request in requests {
                eval.push(request.len().to_string().into_bytes());
                eval.extend(request.iter().cloned());
            }
            client.send(&[eval]).await?;
            Ok(reply(client.receive().await?))
        }
        Way::Blocking => {
            let mut request = requests[0].clone();
            request[0].insert(0, b'B');
            request.push(BLOCK_SECONDS.into());
            client.send(&[request]).await?;
            Ok(match reply(client.receive().await?) {
                // BLPOP also returns the key of the element.
                Some(Reply::Array(both)) if both.len() == 2 => both.into_iter().nth(1),
                other => other,
            })
        }
        Way::Plain | Way::Watched => {
            client.send(requests).await?;
            let answer = reply(client.receive().await?);
            Ok(match answer {
                Some(Reply::Array(members)) if is_pair(b"SMEMBERS") => Some(sorted(members, 1)),
                Some(Reply::Array(pairs)) if is_pair(b"HGETALL") => Some(sorted(pairs, 2)),
                other => other,
            })
        }
    }
}

/// Sorts a reply whose order is not defined. `width` is the number of values that belong together.
fn sorted(replies: Vec<Reply>, width: usize) -> Reply {
    let mut groups: Vec<&[Reply]> = replies.chunks(width).collect();
    groups.sort();
    Reply::Array(groups.concat())
}

/// Converts a reply for the checker. `None` means that the call was refused.
fn reply(value: Value) -> Option<Reply> {
    match value {
        Value::Simple(_) => Some(Reply::Ok),
        Value::Null => Some(Reply::Nil),
        Value::Integer(number) => Some(Reply::Int(number)),
        Value::Bulk(bytes) => Some(Reply::Bytes(bytes)),
        Value::Array(values) => values.into_iter().map(reply).collect::<Option<Vec<_>>>().map(Reply::Array),
        _ => None,
    }
}

/// Reads every key once, so that the checker knows the final data.
pub async fn read_all(address: SocketAddr, recorder: &Recorder) -> io::Result<()> {
    let mut client = worker::connect(address).await?;
    let number = recorder.new_client();
    let reads: [(&str, &[&str]); 8] = [
        ("list", &["LRANGE", "list:a", "0", "-1"]),
        ("list", &["LRANGE", "list:b", "0", "-1"]),
        ("set", &["SMEMBERS", "set:a"]),
        ("set", &["SMEMBERS", "set:b"]),
        ("hash", &["HGETALL", "hash:a"]),
        ("hash", &["HGETALL", "hash:n"]),
        ("zset", &["ZRANGE", "zset:a", "0", "-1", "WITHSCORES"]),
        ("bank", &["GET", "bank:a"]),
    ];
    for (group, request) in reads {
        let requests = vec![words(request)];
        let operation = recorder.invoke(number, group, Call::Run(requests.clone()));
        match exchange(&requests, Way::Plain, &mut client).await? {
            Some(reply) => recorder.ok(operation, reply),
            None => recorder.fail(operation),
        }
    }
    Ok(())
}
