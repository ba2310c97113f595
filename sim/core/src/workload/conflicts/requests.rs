//! Random requests for a few keys, so that regions often write the same elements.

use std::collections::VecDeque;

use seawall_base::protocol::client::Value;
use seawall_data::types::stream::StreamId;

use crate::random::Random;
use crate::session::{Words, words};

/// The beginning of the names of some keys, and the templates of their requests. [`Requests::word`] fills them in.
const FAMILIES: [(&str, &str); 15] = [
    (
        "string",
        "SET K V; SET K V PX T; SET K V KEEPTTL; SET K V NX; SET K V XX; SET K same; MSET K V K V; APPEND K V; SETRANGE K N V; \
         SETBIT K N 1; BITOP OR K K K; GETDEL K; GETEX K PX T; GETEX K PERSIST; GET K; MGET K K",
    ),
    (
        "counter",
        "INCR K; INCR K; INCR K; DECR K; INCRBY K I; INCRBY K I; DECRBY K I; INCREX K BYINT I PX T ENX; SET K I; \
         SET K I PX T; DEL K; GET K; INCR bull:jobs:id",
    ),
    (
        "float",
        "INCRBYFLOAT K F; INCRBYFLOAT K F; INCRBYFLOAT K F; INCR K; INCREX K BYFLOAT F; SET K F; DEL K; GET K",
    ),
    ("large", "INCRBY K 5000000000000000000; DECRBY K 5000000000000000000; DECR K; SET K I; SET K V; GET K"),
    ("session", "SET K V NX PX 1500; PEXPIRE K 1500; PEXPIRE K 3000; GETEX K PX 2000; PTTL K"),
    (
        "hash",
        "HSET K E V; HSET K E I E I E I; HSETNX K E I; HDEL K E; HDEL K E E E; HINCRBY K E I; HINCRBY K E I; \
         HINCRBYFLOAT K E F; HPEXPIRE K T FIELDS 2 E E; HPERSIST K FIELDS 1 E; HSETEX K PX T FIELDS 1 E I; \
         HGETEX K PX T FIELDS 1 E; HGETDEL K FIELDS 1 E; HGETALL K",
    ),
    (
        "fields",
        "HSET K E I; HSETEX K PX T FIELDS 1 E I; HSETEX K KEEPTTL FIELDS 1 E I; HINCRBY K E I; HINCRBY K E I; HDEL K E; \
         HPEXPIRE K T FIELDS 1 E; HPEXPIRE K T GT FIELDS 2 E E; HPERSIST K FIELDS 1 E; HGETEX K PERSIST FIELDS 1 E",
    ),
    (
        "bits",
        "SETBIT K B 1; SETBIT K B 1; SETBIT K B 1; SETBIT K B 0; SETBIT K B 0; BITFIELD K SET u1 B 1 SET u1 B 0; \
         BITFIELD K INCRBY u1 B 1 GET u8 B; BITFIELD K SET u4 B N; APPEND K V; SET K 7; INCR K; GET K",
    ),
    (
        "stream",
        "XADD K * f V; XADD K * f V; XADD K * f V g V; XADD K MAXLEN 9 * f V; XGROUP CREATE K G 0 MKSTREAM; \
         XGROUP CREATE K G $ MKSTREAM; XREADGROUP GROUP G C STREAMS K >; XREADGROUP GROUP G C COUNT 2 STREAMS K >; \
         XREADGROUP GROUP G C BLOCK 100 STREAMS K >; XREADGROUP GROUP G C NOACK STREAMS K K > >; \
         XREADGROUP GROUP G C STREAMS K 0; XACK K G X X; XACKDEL K G IDS 1 X; XDEL K X; XCLAIM K G C 0 X X; \
         XAUTOCLAIM K G C 0 0 COUNT 2; XGROUP DELCONSUMER K G C; XRANGE K - +",
    ),
    (
        "numbered",
        "XADD K Q f V; XADD K Q f V; XADD K Q f V; XADD K Q f V; XGROUP CREATE K G 0 MKSTREAM; XGROUP CREATE K G X; \
         XREADGROUP GROUP G C STREAMS K >; XREADGROUP GROUP G C COUNT 1 STREAMS K >; XGROUP SETID K G X; \
         XGROUP DESTROY K G; XGROUP CREATECONSUMER K G C; XSETID K Q; XTRIM K MINID X; XTRIM K MAXLEN ~ N; \
         XDELEX K DELREF IDS 1 X; XCLAIM K G C 0 X FORCE LASTID X; XLEN K",
    ),
    (
        "set",
        "SADD K E; SADD K E; SADD K E E E N; SREM K E; SREM K E E; SPOP K; SMOVE K K E; SUNIONSTORE K K K; SMEMBERS K",
    ),
    (
        "zset",
        "ZADD K N E; ZADD K N E F E N E; ZADD K GT N E; ZADD K GT F E; ZADD K LT N E; ZADD K XX LT F E N E; \
         ZADD K NX N E N E; ZADD K XX N E; ZADD K INCR F E; ZINCRBY K I E; \
         ZINCRBY K F E; ZINCRBY K inf E; GEOADD K N N E; ZREM K E; ZPOPMIN K; BZPOPMAX K K 0.1; ZREMRANGEBYSCORE K N inf; \
         ZUNIONSTORE K 2 K K; ZCARD K",
    ),
    (
        "list",
        "RPUSH K V; RPUSH K V V V; LPUSH K V; LPUSH K V V; LPOP K; RPOP K 2; BLPOP K K 0.2; BLMOVE K K RIGHT LEFT 0.1; \
         LMPOP 2 K K RIGHT; LSET K N V; LSET K -1 V; LINSERT K BEFORE P V; LINSERT K AFTER P V; LINSERT K AFTER P V; \
         LREM K 0 P; LTRIM K 1 8; LLEN K",
    ),
    ("hll", "PFADD K V; PFADD K V V; PFMERGE K K; DEL K; PFCOUNT K"),
    (
        "json",
        r#"JSON.SET K $ {"n":1,"a":[]}; JSON.NUMINCRBY K $.n I; JSON.ARRAPPEND K $.a I; JSON.DEL K $.n; JSON.ARRPOP K $.a; JSON.GET K"#,
    ),
];
/// The requests for keys of any type.
const GENERIC: &str = "DEL K; DEL K; UNLINK K K; PEXPIRE K T; PEXPIRE K T; PEXPIRE K T GT; PERSIST K; RENAME K K; \
    COPY K K REPLACE; COPY K K DB 1; MOVE K 1; SORT K ALPHA STORE list0; EXISTS K K; TYPE K; PTTL K; DBSIZE";
/// The subscribers listen to this channel.
const MESSAGES: [&str; 2] = ["PUBLISH news V", "SPUBLISH news V"];
const MESSAGE_PERCENT: u64 = 15;
const GENERIC_PERCENT: u64 = 15;
/// All families write this key, so that types conflict.
const MIXED_KEY: &str = "mixed";
const MIXED_PERCENT: u64 = 6;
const TTL_MS_MAX: [u64; 4] = [50, 1000, 5000, 10_000_000];
/// Bits at both ends of the first chunks of a bitmap, and in a later one.
const BITS: [u64; 8] = [0, 1, 7, 100, 511, 512, 513, 2000];
/// The number of IDs of entries that a client remembers.
const IDS_MAX: usize = 8;

/// The keys that all clients of a run use.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Keys {
    families: Vec<(&'static str, &'static str)>,
    per_family: u64,
    elements: u64,
}

impl Keys {
    /// With few keys, conflicts overlap. With many, a wrong value stays long enough to be seen, and merges take longer.
    pub fn draw(random: &mut Random) -> Keys {
        let mut families = FAMILIES.to_vec();
        random.shuffle(&mut families);
        families.truncate(random.pick(&[2, 4, FAMILIES.len()]));
        Keys { families, per_family: random.pick(&[1, 2, 3, 10]), elements: random.pick(&[2, 4, 40]) }
    }
}

/// The source of one client's requests.
#[doc(hidden)]
pub struct Requests {
    keys: Keys,
    pub random: Random,
    /// Sets its values apart from those of other clients.
    client: usize,
    values: u64,
    /// The last value that it has sent to a list.
    pivot: String,
    /// The last IDs of entries that it has got in replies.
    ids: VecDeque<String>,
    /// The number of explicit IDs that it has made.
    numbered: u64,
}

impl Requests {
    pub fn new(keys: Keys, client: usize, random: Random) -> Requests {
        Requests {
            keys,
            random,
            client,
            values: 0,
            pivot: String::new(),
            ids: ["1-1".into()].into(),
            numbered: 0,
        }
    }

    /// Some requests for the keys of one family. A message may follow them.
    pub fn draw(&mut self, count: u64) -> Vec<Words> {
        let (family, own) = self.random.pick(&self.keys.families);
        let request = |_| {
            let templates = if self.random.percent(GENERIC_PERCENT) { GENERIC } else { own };
            self.fill(&Vec::from_iter(templates.split("; ")), family)
        };
        let mut all = Vec::from_iter((0..count).map(request));
        if self.random.percent(MESSAGE_PERCENT) {
            all.push(self.fill(&MESSAGES, ""));
        }
        all
    }

    /// Remembers the IDs of entries in a reply.
    pub fn note_ids(&mut self, reply: &Value) {
        reply.as_values().into_iter().flatten().for_each(|part| self.note_ids(part));
        let id = reply.as_bytes().filter(|text| text.contains(&b'-') && StreamId::parse(text, 0).is_some());
        self.ids.extend(id.map(|id| String::from_utf8_lossy(id).into_owned()));
        self.ids.drain(..self.ids.len().saturating_sub(IDS_MAX));
    }

    /// A request from one of these templates.
    fn fill(&mut self, templates: &[&str], family: &str) -> Words {
        self.random.pick(templates).split(' ').map(|word| self.word(word, family).into_bytes()).collect()
    }

    /// A read of one key of each family.
    pub fn probe(&mut self) -> Words {
        let keys =
            self.keys.families.clone().into_iter().map(|(family, _)| self.word("K", family).into_bytes());
        words(&["EXISTS"]).into_iter().chain(keys).collect()
    }

    /// `K` is a key, `E` a field or member, `V` a new value, `P` an earlier one, `N` a small number, `I` an integer, `F`
    /// a float, `T` a TTL and `B` a bit. `G` is a group, `C` a consumer, `X` a known ID of an entry, and `Q` a new one
    /// that other clients may use too.
    fn word(&mut self, word: &str, family: &str) -> String {
        let random = &mut self.random;
        match word {
            "K" if random.percent(MIXED_PERCENT) => MIXED_KEY.into(),
            "K" => format!("{family}{}", random.below(self.keys.per_family)),
            "E" => format!("e{}", random.below(self.keys.elements)),
            "V" => self.new_value(family),
            "P" => self.pivot.clone(),
            "N" => random.below(4).to_string(),
            "I" => (random.below(2000) as i64 - 500).to_string(),
            "F" => ((random.below(2000) as f64 - 500.0) / 10.0).to_string(),
            "T" => (1 + random.bits() % random.pick(&TTL_MS_MAX)).to_string(),
            "B" => random.pick(&BITS).to_string(),
            "G" => format!("g{}", u8::from(random.percent(20))),
            "C" => format!("c{}", random.below(3)),
            "X" => self.ids[random.below(self.ids.len() as u64) as usize].clone(),
            "Q" => self.new_id(),
            _ => word.into(),
        }
    }

    fn new_id(&mut self) -> String {
        self.numbered += 1;
        format!("{}-{}", self.numbered, self.random.below(3))
    }

    fn new_value(&mut self, family: &str) -> String {
        self.values += 1;
        let value = format!("c{}v{}", self.client, self.values);
        if family == "list" && self.random.percent(50) {
            self.pivot.clone_from(&value);
        }
        value
    }
}
