//! The values in the wild client's requests. They are few and fit each other, so most requests change something.

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::hash_slot;
use seawall_differential::grammar::Argument;
use seawall_differential::random::Random;
use seawall_differential::request::{Context, Vocabulary};

use super::modules;
use crate::workload::reading::UNNOTED;
use crate::workload::values;

/// The number of keys of each type, in each database or hash slot.
pub(super) const KEYS: usize = 3;
/// The number of stream IDs that are remembered from replies.
const IDS_MAX: usize = 5;
const TEXTS: &[&str] = &["a", "a", "b", "b", "c", "0", "1", "2", "10", "-5", "3.5", "héllo", ""];
const DOUBLES: &[&str] = &["0", "1", "1", "2", "3", "1.5", "-1", "0.1", "-2.25", "1e3", "1e-7", "1e17"];
/// Digests of "a", "1" and "".
const DIGESTS: &[&str] = &["e6c632b61e964e1f", "65cd25028f98f158", "2d06800538d394c2"];
/// A TTL that does not end within a run.
const FAR_MS: i64 = 10_000_000;

/// What the requests of one round are about, and what the client has learnt from replies.
#[derive(Default)]
pub(super) struct Values {
    /// The hash tag of all keys.
    pub tag: &'static str,
    /// The type of the keys, as the name of its command group or family.
    pub kind: &'static str,
    /// The types that a key of a wrong type may have.
    pub kinds: Vec<&'static str>,
    /// The number of the key that most requests use.
    pub focus: usize,
    /// The databases that keys may be sent to, and those that may be swapped.
    pub databases: &'static [usize],
    pub swappable: &'static [usize],
    /// The IP address of the server.
    pub host: String,
    pub now_ms: i64,
    pub has_expiry: bool,
    pub value_bytes_max: usize,
    /// The last replies of DUMP and of FUNCTION DUMP.
    pub payload: Vec<u8>,
    pub libraries: Vec<u8>,
    pub ids: Vec<Vec<u8>>,
    /// The number of keys in the last list of keys.
    pub listed: usize,
    /// A random number that stays the same in all rounds.
    pub variant: usize,
    pub module: modules::Round,
}

pub(super) fn long_tailed(max: usize, random: &mut Random) -> usize {
    values::long_tailed(max, random.word())
}

fn pick(from: &[&str], random: &mut Random) -> String {
    (*random.pick(from)).to_owned()
}

/// The source of a library. Its function `wildN` runs the commands in its arguments.
pub(super) fn library(number: usize, random: &mut Random) -> String {
    let (body, version) = (super::batches::SCRIPT, random.below(100));
    format!(
        "#!lua name=wild{number}\nredis.register_function('wild{number}', function(KEYS, ARGV) {body} end) --{version}"
    )
}

impl Values {
    /// The key that is `distance` after the focus.
    pub fn key(&self, distance: usize) -> String {
        self.key_of(self.kind, distance)
    }

    /// [`Values::key`] for any type.
    pub fn key_of(&self, kind: &str, distance: usize) -> String {
        format!("{}{}", self.prefix(kind), (self.focus + distance) % KEYS)
    }

    pub fn prefix(&self, kind: &str) -> String {
        format!("{UNNOTED}{{{}}}{kind}", self.tag)
    }

    /// Remembers the stream IDs in a reply.
    pub fn learn(&mut self, reply: &Value) {
        let is_id = |text: &&[u8]| text.len() > 14 && text[13] == b'-' && text[0].is_ascii_digit();
        reply.as_values().unwrap_or_default().iter().for_each(|part| self.learn(part));
        self.ids.extend(reply.as_bytes().filter(is_id).map(<[u8]>::to_vec));
        self.ids.drain(..self.ids.len().saturating_sub(IDS_MAX));
    }

    /// An element, member, field or value. Some are longer than the limits of compact encodings.
    pub fn text(&self, random: &mut Random) -> Vec<u8> {
        match random.below(20) {
            0 => values::any(self.value_bytes_max, random.word()),
            1 => random.word().to_le_bytes().to_vec(),
            2 => (random.word() as i64 >> random.below(64)).to_string().into_bytes(),
            3..6 => random.below(300).to_string().into_bytes(),
            _ => pick(TEXTS, random).into_bytes(),
        }
    }

    /// Most TTLs end within a few rounds.
    pub fn ttl_ms(&self, random: &mut Random) -> i64 {
        match random.below(12) {
            _ if !self.has_expiry => FAR_MS,
            0 => -(random.below(2000) as i64),
            1..4 => 1 + random.below(30) as i64,
            4..8 => 1 + random.below(3000) as i64,
            _ => FAR_MS + random.below(100_000) as i64,
        }
    }

    fn any_key(&self, argument: &Argument, context: &Context<'_>, random: &mut Random) -> String {
        let is_target =
            argument.name.starts_with('d') || argument.name == "newkey" || argument.token.is_some();
        let kind = match context.command {
            _ if random.percent(if is_target { 15 } else { 3 }) => *random.pick(&self.kinds),
            "sort" if is_target => "list",
            "zunionstore" | "zinterstore" | "zdiffstore" if !is_target && random.percent(15) => "set",
            _ => self.kind,
        };
        let is_any = random.percent(if argument.multiple { 50 } else { 15 });
        let distance =
            if is_any { random.below(KEYS) } else { usize::from(is_target) * (1 + random.below(2)) };
        self.key_of(kind, distance)
    }

    fn time(&self, name: &str, context: &Context<'_>, random: &mut Random) -> Option<String> {
        let number = match (name, context.command) {
            ("timeout", "migrate") => 500,
            ("timeout", _) => return Some(pick(&["0.02", "0.2", "0.3"], random)),
            ("milliseconds", "xread" | "xreadgroup") => *random.pick(&[20, 200, 300]),
            ("unix-time-milliseconds", "xclaim") => self.now_ms - random.below(5000) as i64,
            ("min-idle-time" | "ms", _) => *random.pick(&[0, 0, 0, 1, 500]),
            ("ttl", _) if random.percent(50) => 0,
            ("ttl", _) if random.percent(30) => self.now_ms + self.ttl_ms(random),
            ("milliseconds" | "ttl", _) => self.ttl_ms(random),
            ("seconds" | "duration", _) => (self.ttl_ms(random) + 999) / 1000,
            ("unix-time-milliseconds", _) => self.now_ms + self.ttl_ms(random),
            ("unix-time-seconds", _) => (self.now_ms + self.ttl_ms(random) + 999) / 1000,
            _ => return None,
        };
        Some(number.to_string())
    }

    fn of_stream(&self, name: &str, context: &Context<'_>, random: &mut Random) -> Option<String> {
        let by_id = || context.before.iter().any(|word| word == b"MINID");
        Some(match (name, context.command) {
            ("group", _) => pick(&["g0", "g0", "g0", "g1"], random),
            ("consumer" | "pid" | "iid", _) => pick(&["c0", "c0", "c1", "c2"], random),
            ("id", "xreadgroup") => pick(&[">", ">", ">", "0"], random),
            ("id", "xadd") => format!("{}-{}", self.now_ms + 1, pick(&["*", "7"], random)),
            ("last-id", "xsetid") if random.percent(70) => format!("{}-9", self.now_ms + 1),
            ("start", _) if random.percent(70) => "-".into(),
            ("end", _) => "+".into(),
            ("threshold", _) if !by_id() => random.below(6).to_string(),
            ("entries-added", _) => (20 + random.below(100)).to_string(),
            ("maxsize", _) => (1 + random.below(5)).to_string(),
            ("threshold" | "start", _) => self.id(random),
            _ if name.ends_with("id") => self.id(random),
            _ => return None,
        })
    }

    fn id(&self, random: &mut Random) -> String {
        if self.ids.is_empty() || random.percent(8) {
            return "0".into();
        }
        String::from_utf8_lossy(random.pick::<Vec<u8>>(&self.ids)).into_owned()
    }

    /// Values that name something: a database, a server, a library, other keys.
    fn reference(&self, name: &str, random: &mut Random) -> Option<String> {
        Some(match name {
            "db" | "destination-db" => random.pick(self.databases).to_string(),
            "index1" | "index2" => random.pick(self.swappable).to_string(),
            "host" => self.host.clone(),
            "port" => "6379".into(),
            "slot" => hash_slot(self.tag.as_bytes()).to_string(),
            "library-name" => format!("wild{}", random.below(2)),
            "function-code" => library(random.below(2), random),
            "by-pattern" | "get-pattern" => match random.below(4) {
                0 => "#".into(),
                1 => self.prefix("hash") + "*->a",
                _ => self.prefix("string") + "*",
            },
            _ => return None,
        })
    }
}

/// The values that an argument takes in any round.
fn choices(argument: &Argument, context: &Context<'_>) -> Option<&'static [&'static str]> {
    let by_text = context.command.contains("lex");
    Some(match (argument.name.as_str(), context.command) {
        ("min" | "max", "zrangestore") => &["0", "0", "1", "-1", "2", "5", "(1", "-", "+", "[b"],
        ("min", _) if by_text => &["-", "-", "[a", "(a", "[1"],
        ("max", _) if by_text => &["+", "[a", "[b", "(c"],
        ("min", _) => &["-inf", "0", "(1", "1"],
        ("max", _) => &["+inf", "1", "2", "(3"],
        ("longitude", _) => &["13.361389", "13.4", "15.087269", "14"],
        ("latitude", _) => &["38.115556", "38.2", "37.502669", "39"],
        ("radius" | "width" | "height", _) => &["10", "200", "20000", "900000"],
        ("vertices", _) => &["3"],
        ("encoding", _) => &["u8", "i8", "u4", "i16", "u63", "i64", "u1"],
        ("offset", "setbit" | "setrange" | "bitfield") => &["0", "1", "7", "8", "31", "100"],
        ("value", "setbit") | ("bit", _) => &["0", "1", "1"],
        ("value", "bitfield") => &["0", "1", "100", "-7", "300"],
        ("subcommand", "pfdebug") => &["TODENSE", "TODENSE", "ENCODING"],
        ("ifdeq-digest" | "ifdne-digest", _) => DIGESTS,
        ("value", "delifeq") | ("ifeq-value" | "ifne-value" | "pivot", _) => &["a", "a", "1", "b"],
        ("member", _) if context.group == "geo" => &["a", "a", "b", "c", "d"],
        ("member", "sexpire" | "spexpire" | "sexpireat" | "spexpireat" | "spersist") => &["1", "1", "2", "a"],
        ("member", "zmovemember") => &["a", "a", "b", "1"],
        ("count", "lrem") => &["0", "1", "-1", "2"],
        ("count" | "exactly", _) => &["1", "1", "2", "3", "10", "200", "0"],
        ("cursor" | "lowerbound", _) => &["0"],
        ("upperbound", _) => &["5", "1000"],
        ("start" | "offset" | "index" | "frequency", _) => &["0", "0", "1", "2", "-2"],
        ("fieldset-name", _) => &["s0", "s1"],
        ("pattern", _) => &["*"],
        _ if argument.kind == "integer" => &["1", "1", "2", "3", "-1", "-2", "0", "10"],
        _ if argument.kind == "double" => DOUBLES,
        _ => return None,
    })
}

impl Vocabulary for Values {
    fn word(&mut self, argument: &Argument, context: &Context<'_>, random: &mut Random) -> Vec<u8> {
        let name = argument.name.as_str();
        match (name, context.command) {
            _ if argument.kind == "key" => return self.any_key(argument, context, random).into_bytes(),
            ("cursor", "clusterscan") => return format!("0-{{{}}}-0", self.tag).into_bytes(),
            ("type", "clusterscan") => return self.kind.into(),
            ("serialized-value", "function|restore") => return self.libraries.clone(),
            ("serialized-value", _) => return self.payload.clone(),
            _ => {}
        }
        self.time(name, context, random)
            .or_else(|| (context.group == "stream").then(|| self.of_stream(name, context, random))?)
            .or_else(|| self.reference(name, random))
            .or_else(|| Some(pick(choices(argument, context)?, random)))
            .map_or_else(|| self.text(random), String::into_bytes)
    }

    fn repetitions(&mut self, argument: &Argument, random: &mut Random) -> usize {
        match argument.name.as_str() {
            "weight" => self.listed.max(1),
            "longitude_latitude" => 3,
            _ if argument.kind == "key" => {
                self.listed = 1 + random.below(KEYS);
                self.listed
            }
            _ => long_tailed(140, random),
        }
    }
}
