//! The commands that the wild client puts around its random requests.

use seawall_differential::random::Random;

use super::modules;
use super::values::{Values, library, long_tailed};
use crate::session::{Words, words};
use crate::workload::values::{any, any_size, is_draining};

/// Runs the commands in its arguments, each of which follows its number of words. The first argument chooses an
/// ending that must not affect the next request.
pub(crate) const SCRIPT: &str = "local at = 2 \
    while at <= #ARGV do local last = at + ARGV[at] redis.pcall(unpack(ARGV, at + 1, last)) at = last + 1 end \
    if ARGV[1] == '0' then redis.set_repl(0) elseif ARGV[1] == '1' then error('x') end";
/// Lua unpacks fewer than 8000 values.
const SCRIPT_WORDS_MAX: usize = 7000;

/// Commands that change the state of a connection or of the server, and no data.
const SETTINGS: &[&str] = &[
    "HELLO 3",
    "HELLO 3",
    "HELLO 2",
    "RESET",
    "WATCH K",
    "UNWATCH",
    "HIMPORT DISCARD s0",
    "HIMPORT DISCARDALL",
    "CLIENT TRACKING ON",
    "CLIENT TRACKING OFF",
    "CLIENT NO-TOUCH ON",
    "PUBLISH news V",
    "WAIT 1 20",
    "WAITAOF 0 1 20",
    "CONFIG SET hash-max-listpack-entries N set-max-listpack-entries N set-max-intset-entries N",
    "CONFIG SET zset-max-listpack-entries N list-max-listpack-size N list-compress-depth N",
    "CONFIG SET stream-node-max-entries N hash-max-listpack-value N zset-max-listpack-value N",
];

/// What a client sends only to a region. Changes of its peers are left to the operator.
const OF_REGIONS: &[&str] = &["REGION EXPLAIN K", "REGION EXPLAIN K S", "REGION WAIT 1 20", "INFO regions"];

/// Commands that give a key elements which later requests are likely to name. A type that is missing here gets its
/// keys from the random requests alone.
const FILLS: &[(&str, &[&str])] = &[
    ("string", &["SET K S"]),
    ("list", &["RPUSH K a 1 b V V"]),
    ("set", &["SADD K 1 2 V V", "SPEXPIRE K T MEMBERS 1 2"]),
    ("hash", &["HSET K a 1 b V V V", "HPEXPIRE K T FIELDS 1 b"]),
    ("sorted-set", &["ZADD K 1 a 1 b N V N V"]),
    ("geo", &["GEOADD K 13.361389 38.115556 a 13.5 38.1 b 15 37.5 V"]),
    ("hyperloglog", &["MULTI", "PFADD K V V", "PFCOUNT K", "EXEC"]),
    (
        "stream",
        &[
            "XGROUP CREATE K g0 $ MKSTREAM",
            "XADD K MAXLEN 12 * a V",
            "XADD K * V V",
            "XREADGROUP GROUP g0 c0 COUNT 3 STREAMS K >",
            "XADD K * a V",
        ],
    ),
];

/// For each type, a command that makes a key grow, the part of it that is repeated, and commands that drain the key.
/// `U` is an element that is mostly new.
const PHASES: [(&str, &str, &str, &[&str]); 6] = [
    ("string", "SETRANGE K L U", "", &["SET K U"]),
    ("list", "RPUSH K", " U", &["LPOP K L", "RPOP K L", "LTRIM K N L"]),
    ("set", "SADD K", " U", &["SPOP K L", "SPOP K L", "SADDEX K PX T MEMBERS 4 1 2 U U"]),
    ("hash", "HSET K", " L U", &["HDEL K L L L L L L L L", "HPEXPIRE K T FIELDS 6 L L L L L L"]),
    ("sorted-set", "ZADD K", " L U", &["ZPOPMIN K L", "ZREMRANGEBYRANK K N L"]),
    (
        "stream",
        "XADD K * a U",
        ";XADD K * a U",
        &["XTRIM K MAXLEN N", "XREADGROUP GROUP g0 c1 COUNT L STREAMS K >"],
    ),
];
const ELEMENTS_MAX: usize = 300;
const ELEMENT_BYTES_MAX: usize = 100;

/// Lets the first key grow or drain, by the phase of the run.
fn resize(values: &Values, random: &mut Random) -> Vec<Words> {
    let Some((_, growing, part, draining)) = PHASES.iter().find(|row| row.0 == values.kind) else {
        return Vec::new();
    };
    let template = match is_draining() {
        true => random.pick(draining).to_string(),
        false => [*growing, &part.repeat(any_size(ELEMENTS_MAX, random.word()))].concat(),
    };
    template.split(';').map(|it| expand(it, &values.key(0), values, random)).collect()
}

/// The command of a template: `K` is the key, `V` any text, `S` a short one, `N` a small number, `L` a larger one, and `T` a TTL.
pub(super) fn expand(template: &str, key: &str, values: &Values, random: &mut Random) -> Words {
    let word = |word| match word {
        "K" => key.into(),
        "V" => values.text(random),
        "S" => random.pick(&["a", "1", "10"]).as_bytes().to_vec(),
        "N" => long_tailed(64, random).to_string().into_bytes(),
        "L" => any_size(ELEMENTS_MAX, random.word()).to_string().into_bytes(),
        "U" => any(ELEMENT_BYTES_MAX.min(values.value_bytes_max), random.word()),
        "T" => values.ttl_ms(random).max(1).to_string().into_bytes(),
        word => word.as_bytes().to_vec(),
    };
    template.split(' ').map(word).collect()
}

/// Adds elements to the key that is `distance` after the focus.
pub(super) fn fill(distance: usize, values: &mut Values, random: &mut Random) -> Vec<Words> {
    if let Some(family) = modules::family(values.kind) {
        return family
            .fills
            .iter()
            .map(|template| modules::expand(template, distance, values, random))
            .collect();
    }
    let key = &values.key(distance);
    let templates = FILLS.iter().filter(|(kind, _)| *kind == values.kind).flat_map(|(_, all)| all.iter());
    templates.map(|template| expand(template, key, values, random)).collect()
}

/// Deletes, fills or lets expire some of the round's keys, so that requests meet them in each state.
pub(super) fn prepare(values: &mut Values, random: &mut Random) -> Vec<Words> {
    let mut commands = Vec::new();
    for (distance, delete_percent, fill_percent) in [(2, 50, 0), (1, 30, 40), (0, 25, 85)] {
        let key = values.key(distance);
        commands.extend(random.percent(delete_percent).then(|| words(&["DEL", &key])));
        if random.percent(fill_percent) {
            commands.extend(fill(distance, values, random));
            commands.extend(random.percent(30).then(|| expand("PEXPIRE K T", &key, values, random)));
        }
    }
    if random.percent(30) {
        commands.extend(resize(values, random));
    }
    commands
}

/// One of the [`SETTINGS`] or of [`OF_REGIONS`], or new values for the parameters of modules.
pub(super) fn setting(values: &Values, is_region: bool, random: &mut Random) -> Words {
    if is_region && random.percent(30) {
        return expand(random.pick::<&str>(OF_REGIONS), &values.key(0), values, random);
    }
    if modules::family(values.kind).is_some() && random.percent(30) {
        let pairs = modules::PARAMETERS.map(|(name, choices)| [name, *random.pick(choices)]);
        let fitting = pairs.into_iter().filter(|[name, _]| !is_region || *name != modules::ROARING);
        return words(&Vec::from_iter(["CONFIG", "SET"].into_iter().chain(fitting.flatten())));
    }
    expand(random.pick::<&str>(SETTINGS), &values.key(0), values, random)
}

/// Puts a fitting HIMPORT PREPARE before most requests of HIMPORT SET.
pub(super) fn with_fieldsets(requests: Vec<Words>, random: &mut Random) -> Vec<Words> {
    let mut all = Vec::new();
    for request in requests {
        if request.len() > 4 && request[0] == b"himport" && random.percent(90) {
            let fields =
                ["b", "a"].into_iter().map(String::from).chain((0..request.len()).map(|n| n.to_string()));
            let mut prepare = words(&["HIMPORT", "PREPARE"]);
            prepare.push(request[3].clone());
            prepare.extend(fields.take(request.len() - 4).map(String::into_bytes));
            all.push(prepare);
        }
        all.push(request);
    }
    all
}

/// The requests as a transaction. A few are discarded, or watch a key that may expire.
pub(super) fn transaction(requests: Vec<Words>, key: &str, random: &mut Random) -> Vec<Words> {
    let watch = random.percent(20).then(|| words(&["WATCH", key]));
    let end = words(&[if random.percent(5) { "DISCARD" } else { "EXEC" }]);
    watch.into_iter().chain([words(&["MULTI"])]).chain(requests).chain([end]).collect()
}

/// The requests run while a key is watched, which may expire meanwhile. An empty transaction follows.
pub(super) fn under_watch(requests: Vec<Words>, values: &Values, random: &mut Random) -> Vec<Words> {
    let (key, expires) = (values.key(random.below(3)), values.has_expiry && random.percent(20));
    let begin = expires.then(|| words(&["PEXPIRE", &key, "2"])).into_iter().chain([words(&["WATCH", &key])]);
    let wait = expires.then(|| words(&["BLPOP", &format!("{key}:never"), "0.004"]));
    begin.chain(requests).chain(wait).chain([words(&["MULTI"]), words(&["EXEC"])]).collect()
}

/// The requests as calls of a script or function. Only `key` is declared.
pub(super) fn script(requests: Vec<Words>, key: &str, writes: bool, random: &mut Random) -> Vec<Words> {
    let (is_function, ending) = (writes && random.percent(40), random.below(5).to_string());
    let script = [if writes { "" } else { "#!lua flags=no-writes,allow-cross-slot-keys\n" }, SCRIPT].concat();
    let mut call = words(&if is_function { ["FCALL", "wild0"] } else { ["EVAL", &script] });
    call.extend(words(&["1", key, &ending]));
    for request in requests.into_iter().filter(|request| request.len() < SCRIPT_WORDS_MAX) {
        call.push(request.len().to_string().into_bytes());
        call.extend(request);
    }
    let load = is_function.then(|| words(&["FUNCTION", "LOAD", &library(0, random)]));
    load.into_iter().chain([call]).collect()
}

/// Lets a key expire during a pause of writes. The requests run as soon as that ends, and within a second pause, in
/// which the key is only hidden.
pub(super) fn beside_hidden_key(requests: Vec<Words>, key: &str) -> Vec<Words> {
    let paused = |requests: Vec<Words>| {
        [vec![words(&["MULTI"]), words(&["CLIENT", "PAUSE", "3", "WRITE"])], requests, vec![words(&["EXEC"])]]
            .concat()
    };
    [paused(vec![words(&["PEXPIRE", key, "1"])]), paused(requests)].concat()
}
