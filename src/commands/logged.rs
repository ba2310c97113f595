//! Under which names a command can stand in an AOF, which has its effects. `seawall restore --before-last` must not
//! pass over such an entry, and take an earlier one that was logged as it was sent.

use std::collections::VecDeque;

use seawall_base::protocol::Request;
use seawall_base::text::quote::write_quoted;

use crate::newer::IF_KNOWN;

/// Commands, the options of which they need one for this, and what Seawall, Redis or Valkey may log in their place.
/// A command lists itself if the data decide whether its arguments are changed.
const FORMS: &[(&str, &str, &str)] = &[
    ("EXPIRE EXPIREAT PEXPIRE", "", "PEXPIREAT DEL UNLINK"),
    ("PEXPIREAT GETDEL DELEX DELIFEQ MIGRATE FT.DEL", "", "DEL UNLINK"),
    ("GETEX", "", "PEXPIREAT PERSIST DEL UNLINK"),
    ("RESTORE RESTORE-ASKING", "ABSTTL", "DEL UNLINK"),
    ("RESTORE-ASKING", "", "RESTORE"),
    ("SET", "EXAT PXAT", "SET DEL UNLINK"),
    ("GETSET SETEX PSETEX INCRBYFLOAT", "", "SET"),
    ("INCREX MSETEX BITOP", "", "SET DEL UNLINK"),
    ("BITOP", "", "BITROAROP"),
    ("SORT", "", "DEL RPUSH"),
    ("HEXPIRE HEXPIREAT HPEXPIRE HPEXPIREAT HGETEX", "", "HPEXPIREAT HDEL"),
    ("HPERSIST HGETEX", "", "HPERSIST"),
    ("HGETDEL", "", "HDEL"),
    ("HSETEX HINCRBYFLOAT HIMPORT", "", "HSET HSETEX HDEL"),
    ("BLPOP BLMPOP LMPOP", "", "LPOP"),
    ("BRPOP BLMPOP LMPOP", "", "RPOP"),
    ("BLMOVE BRPOPLPUSH", "", "LMOVE RPOPLPUSH"),
    ("LMOVEM BLMOVEM", "", "LMOVEM LMOVE LPOP RPOP LPUSH RPUSH"),
    ("SPOP", "", "SREM DEL UNLINK"),
    ("SEXPIRE SEXPIREAT SPEXPIRE SPEXPIREAT", "", "SPEXPIREAT SREM"),
    ("SPERSIST", "", "SPERSIST"),
    ("SADDEX", "", "SADD SADDEX SREM"),
    ("ZMOVE BZMOVE ZMOVEMEMBER", "", "ZMOVE ZMOVEMEMBER ZREM"),
    ("BZPOPMIN BZMPOP ZMPOP", "", "ZPOPMIN"),
    ("BZPOPMAX BZMPOP ZMPOP", "", "ZPOPMAX"),
    ("SUNIONSTORE SINTERSTORE SDIFFSTORE ZUNIONSTORE ZINTERSTORE", "", "DEL"),
    ("ZRANGESTORE", "BYLEX", "ZRANGESTORE"),
    ("ZREMRANGEBYLEX", "", "ZREMRANGEBYRANK"),
    ("XADD", "MAXLEN MINID", "XADD"),
    ("XTRIM", "", "XTRIM XDEL"),
    ("XDELEX XACKDEL", "", "XDEL XACK"),
    ("XCLAIM XAUTOCLAIM XREADGROUP", "", "XCLAIM XGROUP XACK"),
    ("XNACK", "", "XNACK EVAL"),
    ("JSON.DEL JSON.FORGET", "", "DEL"),
    ("JSON.FORGET JSON.MERGE", "", "JSON.DEL"),
    ("JSON.DEL JSON.FORGET JSON.MERGE JSON.MSET JSON.CLEAR JSON.TOGGLE JSON.STRAPPEND", "", "JSON.SET"),
    ("JSON.NUMINCRBY JSON.NUMMULTBY JSON.NUMPOWBY", "", "JSON.SET"),
    ("JSON.ARRAPPEND JSON.ARRINSERT JSON.ARRPOP JSON.ARRTRIM", "", "JSON.SET"),
    ("JSON.ARRTRIM", "", "JSON.ARRTRIM"),
    ("JSON.CLEAR", "", "JSON.CLEAR"),
    ("BF.ADD BF.MADD BF.INSERT BF.RESERVE", "", "BF.INSERT"),
    ("BF.MADD", "", "BF.MADD"),
    ("CF.INSERT CF.INSERTNX", "", "CF.INSERT CF.INSERTNX"),
    ("TS.MADD", "", "TS.MADD TS.ADD"),
    ("FT.CREATE", "", "FT._CREATEIFNX"),
    ("FT.ALTER", "", "FT._ALTERIFNX"),
    ("FT.DROP FT.DROPINDEX FT._DROPIFX", "", "FT._DROPINDEXIFX FT._DROPIFX"),
    ("FT.ALIASADD", "", "FT._ALIASADDIFNX"),
    ("FT.ALIASDEL", "", "FT._ALIASDELIFX"),
];

/// Any write can be an effect of these.
const CONTAINERS: &str = "EVAL EVALSHA FCALL MULTI EXEC";

/// How a command in an AOF relates to one that was sent, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Likeness {
    /// It has the name and the key. Some arguments, such as a relative TTL, are never logged as they were sent.
    Similar,
    /// It may be an effect of the command.
    Effect,
    /// It may be an effect of the command, and has just its arguments.
    Renamed,
    /// It has the name and all the arguments, among others.
    Longer,
    /// It has the name and just these arguments, if any were given.
    Equal,
}

/// A command that a client has sent, with some or all of its arguments.
#[derive(Debug)]
pub struct Sent {
    /// Its name, without the underscore of `_FT.*`.
    pub name: Vec<u8>,
    /// They are matched in any order.
    pub arguments: Vec<Vec<u8>>,
    effects: Vec<&'static str>,
    is_container: bool,
}

fn is_among(word: &[u8], list: &str) -> bool {
    list.split(' ').any(|it| it.as_bytes().eq_ignore_ascii_case(word))
}

/// Redis 8 logs the commands of search as `_FT.*`, and other servers as `FT.*`.
fn public_name(name: &[u8]) -> &[u8] {
    name.strip_prefix(b"_").unwrap_or(name)
}

/// The index of a logged command's name. Commands that older replicas lack are wrapped in a script.
fn name_index(command: Request<'_>) -> usize {
    if command.len() > 4 && command.name() == b"EVAL" && command.arg(1) == IF_KNOWN { 4 } else { 0 }
}

impl Sent {
    /// With `is_as_logged`, other commands do not count as its effects. `None` without words.
    pub fn new(words: &[Vec<u8>], is_as_logged: bool) -> Option<Sent> {
        let (name, arguments) = (public_name(words.first()?).to_vec(), words[1..].to_vec());
        let applies = |(names, options, _): &&(&str, &str, &str)| {
            let has_option = options.is_empty() || arguments.iter().any(|it| is_among(it, options));
            !is_as_logged && is_among(&name, names) && has_option
        };
        let effects = FORMS.iter().filter(applies).map(|(.., effects)| *effects).collect();
        Some(Sent { is_container: !is_as_logged && is_among(&name, CONTAINERS), name, arguments, effects })
    }

    /// Keys must be exact. Subcommands, and the options of commands without a key, may be in any case.
    pub fn likeness(&self, logged: Request<'_>) -> Option<Likeness> {
        let at = name_index(logged);
        let name = public_name(logged.arg(at));
        let has_name = name.eq_ignore_ascii_case(&self.name);
        if has_name && self.arguments.iter().all(|it| has_argument(logged, at, it)) {
            let is_equal = self.arguments.is_empty() || logged.len() == at + 1 + self.arguments.len();
            Some(if is_equal { Likeness::Equal } else { Likeness::Longer })
        } else if self.is_container
            || self.effects.iter().any(|it| is_among(name, it)) && self.has_key(logged, at)
        {
            let is_renamed = logged.iter_from(at + 1).eq(self.arguments.iter().map(Vec::as_slice));
            Some(if is_renamed { Likeness::Renamed } else { Likeness::Effect })
        } else {
            (has_name && self.has_key(logged, at)).then_some(Likeness::Similar)
        }
    }

    fn has_key(&self, logged: Request<'_>, at: usize) -> bool {
        let key = logged.get(match logged.arg(at) {
            // An index may have been named by an alias.
            name if public_name(name).starts_with(b"FT._") => return true,
            b"EVAL" => at + 3,
            name if is_among(name, "XGROUP") => at + 2,
            _ => at + 1,
        });
        self.arguments.is_empty() || self.arguments.iter().any(|it| Some(&it[..]) == key)
    }
}

fn has_argument(logged: Request<'_>, at: usize, word: &[u8]) -> bool {
    let keywords = match logged.arg(at) {
        name if is_among(name, "FUNCTION") && is_among(word, "ASYNC SYNC REPLACE APPEND FLUSH") => {
            logged.len()
        }
        name => usize::from(is_among(name, "FUNCTION XGROUP FLUSHALL FLUSHDB")),
    };
    logged.iter_from(at + 1).take(keywords).any(|it| it.eq_ignore_ascii_case(word))
        || logged.iter_from(at + 1).any(|it| it == word)
}

const LISTED_MAX: usize = 10;
/// A command is shown up to this many words, and up to the first word that is longer than this.
const WORDS_MAX: usize = 8;
const WORD_BYTES_MAX: usize = 200;

/// The entries of an AOF that may come from a [`Sent`] command.
#[derive(Clone, Default, Debug)]
pub struct Candidates {
    /// The last of them, with their timestamps.
    listed: VecDeque<(Likeness, Option<i64>, String)>,
    has_renamed: bool,
}

impl Candidates {
    /// Similar commands count only while there is nothing better.
    pub fn add(&mut self, likeness: Likeness, seconds: Option<i64>, command: Request<'_>) {
        if likeness > Likeness::Similar || !self.has_likely() {
            self.listed.push_back((likeness, seconds, text(command)));
            self.listed.drain(..self.listed.len().saturating_sub(LISTED_MAX));
            self.has_renamed |= likeness == Likeness::Renamed;
        }
    }

    /// Whether an entry is more than similar.
    pub fn has_likely(&self) -> bool {
        self.listed.back().is_some_and(|(likeness, ..)| *likeness > Likeness::Similar)
    }

    /// Whether the command that is meant may have been logged as another.
    pub fn is_unclear(&self) -> bool {
        let needed = if self.has_renamed { Likeness::Equal } else { Likeness::Longer };
        self.has_likely() && self.listed.back().is_some_and(|(likeness, ..)| *likeness < needed)
    }

    /// The timestamps and first words of the last candidates. A space precedes each word.
    pub fn listed(&self) -> impl Iterator<Item = (Option<i64>, &str)> {
        self.listed.iter().map(|(_, seconds, text)| (*seconds, text.as_str()))
    }
}

/// Its first words, as `--before-last` takes them.
fn text(command: Request<'_>) -> String {
    let (mut line, words) = (Vec::new(), command.iter_from(name_index(command)));
    for word in words.take(WORDS_MAX).take_while(|it| it.len() <= WORD_BYTES_MAX) {
        line.push(b' ');
        let is_plain =
            !word.is_empty() && word.iter().all(|it| it.is_ascii_graphic() && !b"\"'".contains(it));
        if is_plain { line.extend(word) } else { write_quoted(&mut line, word) }
    }
    String::from_utf8_lossy(&line).into_owned()
}
