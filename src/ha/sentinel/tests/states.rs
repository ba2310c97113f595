//! All states of three servers, beside a plain model of Redis's rule: never less data, and at most 10 s later.

use super::trial::{Server, Trial};

const NAMED: u16 = 7000;
const PORTS: [u16; 3] = [NAMED, 7001, 7002];
/// `down-after-milliseconds`, the PING before it, and an election.
const FAILOVER_SECONDS: u64 = 4;
/// Redis takes two periods of INFO more for a primary that says that it is a replica.
const DEMOTED_SECONDS: u64 = 20;

/// What can become of a server. Its number of keys stands for how much of the group's data it has.
fn states(port: u16) -> Vec<Option<Server>> {
    let mut all = vec![None];
    let priorities = if port == 7001 { &[None, Some(0), Some(1)][..] } else { &[None] };
    for (run, keys) in [(0, 100), (0, 60), (1, 100), (1, 60), (1, 0)] {
        for follows in [None].into_iter().chain(PORTS.map(Some)) {
            let has_new_id = keys == 0 || follows.is_none() && (port != NAMED || run > 0);
            let stream = if has_new_id { format!("{port:040}") } else { "a".repeat(40) };
            let followed = (has_new_id && keys > 0).then(|| ("a".repeat(40), keys));
            let link_down = Some(if run == 0 { 1 } else { -1 });
            let server =
                Server { follows, offset: keys, keys, stream, followed, run, link_down, ..Server::default() };
            if (port, run, keys) != (NAMED, 0, 60) {
                all.extend(priorities.iter().map(|&priority| Some(Server { priority, ..server.clone() })));
            }
        }
    }
    all
}

/// The keys of the primary that Redis ends with, and the seconds until then.
fn in_redis([named, replicas @ ..]: [&Option<Server>; 3]) -> Option<(u64, u64)> {
    let fit = replicas.into_iter().flatten().filter(|it| it.priority != Some(0));
    let best = fit.min_by_key(|it| (it.priority.unwrap_or(100), u64::MAX - it.offset));
    match named {
        Some(Server { follows: None, keys, .. }) => Some((*keys, 0)),
        Some(_) => Some((best?.keys, FAILOVER_SECONDS + DEMOTED_SECONDS)),
        None => Some((best?.keys, FAILOVER_SECONDS)),
    }
}

/// The keys of the primary that the sentinel names within this time. It may have just started.
fn here(state: [&Option<Server>; 3], is_new: bool, seconds: u64) -> Option<u64> {
    let mut trial = Trial::starting(
        2,
        "sentinel known-replica main 127.0.0.1 7001\nsentinel known-replica main 127.0.0.1 7002",
    );
    trial.pass(if is_new { 0 } else { 3 });
    for (port, server) in PORTS.into_iter().zip(state) {
        trial.kill(port);
        trial.servers.extend(server.clone().map(|server| (port, server)));
    }
    (0..seconds).find_map(|_| {
        trial.pass(1);
        trial.servers.get(&trial.primary()).filter(|it| it.follows.is_none()).map(|it| it.keys)
    })
}

/// The cost in promises.md: a primary with data that the named one follows is adopted, as an operator's choice.
fn adopted(state: [&Option<Server>; 3]) -> Option<u64> {
    let next = |server: &&Server| state[usize::from(server.follows? - NAMED)].as_ref();
    let chain = std::iter::successors(state[0].as_ref(), next);
    chain.take(3).find(|it| it.follows.is_none() && it.keys > 0).map(|it| it.keys)
}

#[test]
fn no_state_of_three_servers_ends_worse_than_in_redis() {
    let [named, first, second] = &PORTS.map(states);
    let all =
        named.iter().flat_map(|a| first.iter().flat_map(move |b| second.iter().map(move |c| [a, b, c])));
    let mut worse = 0;
    for (state, is_new) in all.flat_map(|state| [(state, false), (state, true)]) {
        let Some((keys, seconds)) = in_redis(state) else { continue };
        let found = here(state, is_new, seconds + 10);
        if found < Some(keys) && (found.is_none() || found != adopted(state)) {
            let state = state.map(|it| it.as_ref().map(|it| (it.follows, it.run, it.keys, it.priority)));
            println!("{found:?} keys for {keys}; new: {is_new}; follows, run, keys, priority: {state:?}");
            worse += 1;
        }
    }
    assert_eq!(worse, 0);
}
