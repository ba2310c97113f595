//! All states of three servers, beside a plain model of Redis's rule. No plan drops writes that Redis would keep, and
//! where Redis has a primary, the sentinel has one at most 10 s later.
//!
//! A server's number of keys stands for how much of the group's data it has. Once there is a primary, all others copy it.

use super::trial::{Server, Trial};

const NAMED: u16 = 7000;
const PORTS: [u16; 3] = [NAMED, 7001, 7002];
/// With this `down-after-milliseconds`, only a link of [`STALE_SECONDS`] is too old for Redis, also after [`DEMOTED_SECONDS`].
const DIRECTIVES: &str = "sentinel down-after-milliseconds main 4000\n\
    sentinel known-replica main 127.0.0.1 7001\nsentinel known-replica main 127.0.0.1 7002";
/// All acknowledged writes. A server that is away may have them on its disk.
const ALL: u64 = 100;
const SOME: u64 = 60;
/// `down-after-milliseconds`, the PING before it, and an election.
const FAILOVER_SECONDS: u64 = 6;
/// Redis takes two periods of INFO more for a primary that says that it is a replica.
const DEMOTED_SECONDS: u64 = 20;
const GRACE_SECONDS: u64 = 10;
/// The age of a link that Redis does not accept: far more than ten times `down-after-milliseconds`.
const STALE_SECONDS: i64 = 100;

/// A server with these keys, in its first process or after a restart.
fn server(port: u16, run: u64, keys: u64, follows: Option<u16>) -> Server {
    let has_new_id = keys == 0 || follows.is_none() && (port != NAMED || run > 0);
    let stream = if has_new_id { format!("{port:040}") } else { "a".repeat(40) };
    let followed = (has_new_id && keys > 0).then(|| ("a".repeat(40), keys));
    // A primary that has restarted with less than it acknowledged has loaded a snapshot.
    let (link_down, has_aof) = (Some(if run == 0 { 1 } else { -1 }), keys != SOME);
    Server { follows, offset: keys, keys, stream, followed, run, link_down, has_aof, ..Server::default() }
}

/// A server of Redis that has loaded its AOF has neither its replication ID nor its offset.
fn without_position(port: u16, server: Server) -> Server {
    Server { stream: format!("{port:040}"), offset: 1, followed: None, ..server }
}

/// What can become of a server. `None` if it is away.
fn states(port: u16) -> Vec<Option<Server>> {
    let mut all = Vec::new();
    for (run, keys) in [(0, ALL), (0, SOME), (1, ALL), (1, SOME), (1, 0)] {
        if (port, run, keys) != (NAMED, 0, SOME) {
            all.extend([None].into_iter().chain(PORTS.map(Some)).map(|it| server(port, run, keys, it)));
        }
    }
    if port != NAMED {
        let aged = |keys, seconds| Server { link_down: Some(seconds), ..server(port, 0, keys, Some(NAMED)) };
        all.extend([aged(SOME, 10), aged(SOME, STALE_SECONDS), aged(ALL, STALE_SECONDS)]);
    }
    let priorities = if port == 7001 { &[None, Some(0), Some(1)][..] } else { &[None] };
    let ranked =
        |server: Server| priorities.iter().map(move |&priority| Server { priority, ..server.clone() });
    all.into_iter().flat_map(ranked).map(Some).chain([None]).collect()
}

/// The replica that Redis promotes, if it tries now.
fn best_in_redis<'a>(replicas: impl IntoIterator<Item = &'a Server>) -> Option<&'a Server> {
    let is_fit = |it: &&Server| it.priority != Some(0) && it.link_down < Some(STALE_SECONDS);
    replicas.into_iter().filter(is_fit).min_by_key(|it| (it.priority.unwrap_or(100), u64::MAX - it.offset))
}

/// The keys that Redis keeps, and the seconds until it has a primary. Without one, each server keeps its own.
fn in_redis(state @ [named, replicas @ ..]: [&Option<Server>; 3]) -> (u64, Option<u64>) {
    match (named, best_in_redis(replicas.into_iter().flatten())) {
        (Some(Server { follows: None, keys, .. }), _) => (*keys, Some(0)),
        (Some(_), Some(best)) => (best.keys, Some(FAILOVER_SECONDS + DEMOTED_SECONDS)),
        (None, Some(best)) => (best.keys, Some(FAILOVER_SECONDS)),
        (_, None) => (state.iter().map(|it| it.as_ref().map_or(ALL, |it| it.keys)).max().unwrap(), None),
    }
}

/// A sentinel whose servers have all ended. It may have just started.
fn without_servers(directives: &str, is_new: bool) -> Trial {
    let mut trial = Trial::starting(2, &format!("{DIRECTIVES}\n{directives}"));
    trial.pass(if is_new { 0 } else { 3 });
    PORTS.into_iter().for_each(|port| _ = trial.kill(port));
    trial
}

fn keys_of_primary(trial: &Trial) -> Option<u64> {
    trial.servers.get(&trial.primary()).filter(|it| it.follows.is_none()).map(|it| it.keys)
}

/// The keys of the primary that the sentinel names within this time.
fn here(state: [&Option<Server>; 3], is_new: bool, seconds: u64) -> Option<u64> {
    let mut trial = without_servers("", is_new);
    trial.servers.extend(PORTS.into_iter().zip(state).filter_map(|(port, it)| Some((port, it.clone()?))));
    (0..seconds).find_map(|_| {
        trial.pass(1);
        keys_of_primary(&trial)
    })
}

/// The cost in promises.md: a primary with data that the named one follows is adopted, as an operator's choice.
fn adopted(state: [&Option<Server>; 3]) -> Option<u64> {
    let next = |server: &&Server| state[usize::from(server.follows? - NAMED)].as_ref();
    let chain = std::iter::successors(state[0].as_ref(), next);
    chain.take(3).find(|it| it.follows.is_none() && it.keys > 0).map(|it| it.keys)
}

fn is_worse(state: [&Option<Server>; 3], is_new: bool) -> bool {
    let (keys, seconds) = in_redis(state);
    let found = here(state, is_new, seconds.unwrap_or(FAILOVER_SECONDS + DEMOTED_SECONDS) + GRACE_SECONDS);
    let is_worse = found.map_or(seconds.is_some(), |found| found < keys && Some(found) != adopted(state));
    if is_worse {
        let shown = |it: &Server| (it.follows, it.run, it.keys, it.offset, it.priority, it.link_down);
        let state = state.map(|it| it.as_ref().map(shown));
        println!(
            "{found:?} keys for {keys}; new: {is_new}; follows, run, keys, offset, priority, link: {state:?}"
        );
    }
    is_worse
}

/// Tries one of `stride` combinations.
fn assert_none_is_worse([named, first, second]: &[Vec<Option<Server>>; 3], stride: usize) {
    let all =
        named.iter().flat_map(|a| first.iter().flat_map(move |b| second.iter().map(move |c| [a, b, c])));
    let all = all.step_by(stride).flat_map(|state| [(state, false), (state, true)]);
    assert_eq!(all.filter(|(state, is_new)| is_worse(*state, *is_new)).count(), 0);
}

#[test]
#[ignore = "slow: ci/test tests"]
fn no_state_of_three_servers_ends_worse_than_in_redis() {
    assert_none_is_worse(&PORTS.map(states), 1);
}

#[test]
#[ignore = "slow: ci/test tests"]
fn no_state_in_a_sample_ends_worse_than_in_redis() {
    assert_none_is_worse(&PORTS.map(states), 97);
}

/// Nothing shows how much such a server has. The others have either all writes or an old link.
#[test]
fn no_state_with_a_server_that_has_lost_its_offset_ends_worse_than_in_redis() {
    let restarted = |port| without_position(port, server(port, 1, ALL, Some(NAMED)));
    let aged = |seconds| Server { link_down: Some(seconds), ..server(7002, 0, SOME, Some(NAMED)) };
    let first = [None, Some(0), Some(1)].map(|priority| Some(Server { priority, ..restarted(7001) }));
    let second = [None, Some(server(7002, 0, ALL, Some(NAMED))), Some(aged(10)), Some(aged(STALE_SECONDS))];
    assert_none_is_worse(
        &[vec![None, Some(restarted(NAMED))], first.into_iter().chain([None]).collect(), second.into()],
        1,
    );
}

/// Redis tries again after two of these.
const TIMEOUT_SECONDS: u64 = 20;
const END_SECONDS: u64 = FAILOVER_SECONDS + 4 * TIMEOUT_SECONDS + GRACE_SECONDS;

/// When a server starts again, with what is on its disk.
type Return = Option<(u64, Server)>;

fn returns(port: u16) -> Vec<Return> {
    let (disks, follows) =
        if port == NAMED { (&[ALL][..], None) } else { (&[ALL, SOME, 0][..], Some(NAMED)) };
    let at = |second| disks.iter().map(move |keys| Some((second, server(port, 1, *keys, follows))));
    [0, 10, 30, 60].into_iter().flat_map(at).chain([None]).collect()
}

/// The second in which Redis has a primary again, and its keys.
fn in_redis_after([named, replicas @ ..]: [&Return; 3]) -> Option<(u64, u64)> {
    let mut attempts = (FAILOVER_SECONDS..END_SECONDS).step_by(2 * TIMEOUT_SECONDS as usize);
    let back_by = |second| replicas.into_iter().flatten().filter(move |it| it.0 <= second).map(|it| &it.1);
    let promoted = attempts.find_map(|second| Some((second, best_in_redis(back_by(second))?.keys)));
    promoted.into_iter().chain(named.as_ref().map(|(second, it)| (*second, it.keys))).min()
}

/// The keys of the primary that the sentinel names by this second.
fn here_after(returns: [&Return; 3], last_second: u64) -> Option<u64> {
    let mut trial = without_servers(&format!("sentinel failover-timeout main {TIMEOUT_SECONDS}000"), false);
    (0..=last_second).find_map(|second| {
        for (port, server) in PORTS.into_iter().zip(returns) {
            trial.servers.extend(server.clone().filter(|it| it.0 == second).map(|it| (port, it.1)));
        }
        trial.pass(1);
        keys_of_primary(&trial)
    })
}

#[test]
#[ignore = "slow: ci/test tests"]
fn no_order_in_which_servers_return_with_their_disks_ends_worse_than_in_redis() {
    let [named, first, second] = &PORTS.map(returns);
    let all =
        named.iter().flat_map(|a| first.iter().flat_map(move |b| second.iter().map(move |c| [a, b, c])));
    let is_worse = |returns: &[&Return; 3]| {
        let Some((second, keys)) = in_redis_after(*returns) else { return false };
        let found = here_after(*returns, second + GRACE_SECONDS);
        if found < Some(keys) {
            let returns = returns.map(|it| it.as_ref().map(|(second, it)| (second, it.keys)));
            println!("{found:?} keys for {keys} in second {second}; second, keys: {returns:?}");
        }
        found < Some(keys)
    };
    assert_eq!(all.filter(is_worse).count(), 0);
}
