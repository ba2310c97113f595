//! The requests of the clients. Their replies depend only on the data of one owner.

use crate::random::Random;
use crate::workload::reading::UNNOTED;
use crate::workload::values;

/// The number of owners, and of strings in each of their databases. With one owner, a database is as large as the memory.
pub(super) const SHAPES: [(u64, u64); 4] = [(4, 64), (4, 64), (2, 128), (1, 256)];
/// The number of keys of each other type.
const OBJECTS: u64 = 4;
/// It fits into half of the smallest segment.
const VALUE_BYTES_MAX: u64 = 1700;
/// Only these commands get keys that their request has not declared. BITFIELD may be in a wide script that is suspended.
pub(super) const UNDECLARED: [&str; 3] = ["getrange", "sort_ro", "bitfield"];

pub(super) type Words = Vec<Vec<u8>>;

/// Each with its weight. `$s`, `$h`, `$l`, `$z`, `$e`, `$q` and `$x` are keys by their type. `$v` is a value, `$w` a short one, `$n` a small
/// number, and `$d` one of the owner's databases. `$S` stands for all strings, and a request with `$k` for one on each.
const TEMPLATES: [(u64, &str); 35] = [
    (60, "SET $s $v"),
    (8, "MSET $s $v $s $v $s $v"),
    (4, "SET $s $v GET"),
    (30, "GET $s"),
    (6, "MGET $s $s $s $s"),
    (12, "SETRANGE $s $n $w"),
    (4, "DEL $s;EXISTS $s $h;TYPE $l"),
    (4, "PEXPIREAT $s 9000000000000;PERSIST $s;PEXPIRETIME $s"),
    (4, "RENAME $s $s"),
    (4, "COPY $s $s REPLACE"),
    (8, "HSET $h $n $w $n $w;HGET $h $n"),
    (2, "HDEL $h $n"),
    (8, "RPUSH $l $w $w;LTRIM $l -4 -1;LRANGE $l 0 1"),
    (2, "LMOVE $l $l LEFT RIGHT"),
    (8, "RPUSH $q $w $w $n $w $w $w $w $w;LTRIM $q -60 -1;LPOP $q $n;LREM $q 0 $n;LINDEX $q 20"),
    (8, "XADD $x 1-* a $w;XADD $x 1-* a $w;XADD $x MAXLEN 30 1-* b $w;XREAD COUNT 6 STREAMS $x 1"),
    (1, "COPY $q $l REPLACE"),
    (4, "ZADD $z $n $w;ZREMRANGEBYRANK $z 4 -1;ZRANGE $z 0 1"),
    (4, "SADD $e $n $n;SINTERCARD 2 $e $e"),
    (2, "SORT_RO $e LIMIT 0 3 GET $*"),
    (12, "SELECT $d"),
    (3, "SWAPDB $d $d"),
    (6, "MULTI;GET $s;SELECT $d;SETRANGE $s $n $w;HLEN $h;EXEC"),
    (6, "WATCH $s;STRLEN $s;MULTI;SET $s $v;EXEC"),
    (4, "EVAL redis.call('set',KEYS[1],redis.call('get',KEYS[2])or'') 2 $s $s"),
    (2, "EVAL return{redis.call('getrange',ARGV[1],0,40),redis.call('getrange',ARGV[2],0,40)} 0 $s $s"),
    (2, "EVAL redis.call('set',KEYS[1],redis.call('getrange',ARGV[1],0,-1)) 1 $s $s"),
    (1, "UNLINK $h $l $z $e"),
    (1, "DBSIZE"),
    (1, "MGET $S"),
    (1, "BITOP OR $s $T"),
    (1, "MULTI;STRLEN $k;BITOP XOR $s $T;SELECT $d;BITFIELD $k INCRBY u8 0 $n;EXEC"),
    (1, "EVAL for\ti=2,#ARGV\tdo\tredis.call('bitfield',ARGV[i],'incrby','u8',0,ARGV[1])end 0 $n $S"),
    (1, "EVAL for\ti=1,#KEYS\tdo\tredis.call('bitfield',KEYS[i],'incrby','u8',0,ARGV[1])end $# $S $n"),
    // Its values exceed the queue of fetched values.
    (1, "EVAL return(1) 26 $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s $s"),
];

pub(super) fn key(kind: &str, number: impl std::fmt::Display) -> String {
    format!("{UNNOTED}{kind}{number}")
}

pub(super) struct Requests {
    pub random: Random,
    /// Whose databases they use.
    pub owner: u64,
    /// The number of strings in each database.
    pub strings: u64,
    /// The number of those that `$T` stands for.
    pub together: u64,
}

impl Requests {
    pub fn databases(&self) -> [usize; 2] {
        [0, 1].map(|it| 2 * self.owner as usize + it)
    }

    pub fn pipeline(&mut self) -> Vec<Words> {
        let count = self.random.pick(&[1, 2, 4, 10]);
        let templates = Vec::from_iter((0..count).map(|_| self.template()));
        self.expand(&templates.join(";"))
    }

    fn template(&mut self) -> &'static str {
        let mut rest = self.random.below(TEMPLATES.iter().map(|(weight, _)| weight).sum());
        let found =
            TEMPLATES.iter().find(|(weight, _)| rest.checked_sub(*weight).map(|it| rest = it).is_none());
        found.expect("the number is below the sum of the weights").1
    }

    pub fn expand(&mut self, template: &str) -> Vec<Words> {
        let all = Vec::from_iter((0..self.strings).map(|number| key("s", number)));
        let each = |it: &str| Vec::from_iter(all.iter().map(|key| it.replace("$k", key)));
        let requests =
            template.split(';').flat_map(|it| if it.contains("$k") { each(it) } else { vec![it.into()] });
        let requests =
            requests.map(|it| if it.contains("$S") { it.replace("$S", &all.join(" ")) } else { it });
        let some = all[..self.together as usize].join(" ");
        let requests = requests.map(|it| it.replace("$T", &some));
        requests.map(|it| it.split(' ').map(|word| self.word(word).into_bytes()).collect()).collect()
    }

    fn word(&mut self, word: &str) -> String {
        match word.strip_prefix('$') {
            None => word.into(),
            Some("s") => self.string(),
            Some("#") => self.strings.to_string(),
            Some("*") => key("s", "*"),
            Some("v") => self.value(VALUE_BYTES_MAX),
            Some("w") => self.value(120),
            Some("n") => self.random.below(8).to_string(),
            Some("d") => (2 * self.owner + self.random.below(2)).to_string(),
            Some(queue @ ("q" | "x")) => key(queue, 0),
            Some(kind) => key(kind, self.random.below(OBJECTS)),
        }
    }

    /// A few keys are used often, so that requests meet their reads and writes.
    fn string(&mut self) -> String {
        let count = self.random.pick(&[3, self.strings, self.strings]);
        key("s", self.random.below(count))
    }

    fn value(&mut self, bytes_max: u64) -> String {
        String::from_utf8_lossy(&values::large(bytes_max as usize, self.random.bits())).into()
    }
}
