//! How clients write through modules. The kind of a key is the part of its name before the colon.

use super::{PLAN, has_type};
use crate::random::{Random, Seeds};
use crate::session::{Words, words};

/// The prefix of the keys that modules write by themselves, and of those of faults.
pub(super) const OWN_KEYS: &str = "unnoted:mock:";

const WRITES_PERCENT: u64 = 40;
/// One is drawn as the limit for the time before a thread's commit. With 0 the handler writes.
const DELAYS_MS: [u64; 8] = [0, 0, 1, 5, 5, 40, 40, 400];
/// Some writes of faults outlast a failover.
const LONG_DELAYS_MS: [u64; 3] = [100, 1000, 5000];

pub(crate) fn is_own_key(key: &[u8]) -> bool {
    key.starts_with(OWN_KEYS.as_bytes())
}

/// Now and then, a kind of key to which a module appends. A run without modules draws no number.
pub(crate) fn draw_kind(random: &mut Random) -> Option<&'static str> {
    let plan = PLAN.get().filter(|_| random.percent(WRITES_PERCENT))?;
    let own = if plan.has_type { "typed" } else { "list" };
    Some(random.pick(&[own, own, "set", if plan.logs_effects { "zset" } else { "list" }]))
}

/// The command of a module that appends to this key, if the run has one. It is the same each time.
pub(crate) fn append(key: &[u8], element: &[u8]) -> Option<Words> {
    let plan = PLAN.get()?;
    let name = match key.split(|byte| *byte == b':').next()? {
        b"typed" => "TYPED.PUSH",
        b"list" => "CARELESS.RPUSH",
        b"set" => "CARELESS.SADD",
        b"zset" if plan.logs_effects => "CARELESS.ZADD",
        _ => return None,
    };
    let mut random = Seeds(0).stream(&String::from_utf8_lossy(&[key, element].concat()), 0);
    let delay =
        Some(random.pick(&DELAYS_MS)).filter(|it| *it > 0).map(|it| random.below(it).to_string().into());
    Some([name.into(), key.to_vec(), element.to_vec()].into_iter().chain(delay).collect())
}

/// Writes keys that only comparisons of nodes judge: two that the module replicates roughly or not at all, and one to
/// which a slow write begins.
pub(crate) fn slow_write(random: &mut Random) -> [Words; 4] {
    let (module, push) =
        if has_type() && random.percent(75) { ("TYPED", "PUSH") } else { ("CARELESS", "RPUSH") };
    let limit = random.pick(&LONG_DELAYS_MS);
    let delay = random.below(limit).to_string();
    let request = |command: &str, rest: &[&str]| {
        let name = format!("{module}.{command}");
        words(&[&[name.as_str(), &format!("{OWN_KEYS}{{w}}{name}")], rest].concat())
    };
    [
        request("LEASE", &["60000"]),
        request("TOGGLE", &[&delay]),
        request(push, &["0"]),
        request(push, &[&delay, &delay]),
    ]
}
