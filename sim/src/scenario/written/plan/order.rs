//! Checks that the keys of a single node, or of strong mode, are linearizable, as far as a model knows all their commands.
//!
//! Keys that one request uses together are a group, which the checker treats as one key. A group is judged as a
//! string if all its requests are plain commands on one string, and otherwise by the model `Store`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::{
    Call, Condition, History, Model, OpId, Reply, Store, StringKey, Verdict, linearizability, store,
};
use seawall_scenario::conf::Settings;
use seawall_scenario::{Arrangement, Command, Form, Request, Scenario, can_change_any_key, limits_memory};

use super::answer::Answer;
use crate::scenario::witness;

type Key = Vec<u8>;

/// The histories of the groups that can be judged.
#[derive(Default)]
pub(super) struct Order {
    /// For each key, the name of its group, and whether that is a string.
    groups: BTreeMap<Key, (Key, bool)>,
    /// Of the other groups, and of strings.
    histories: [History; 2],
}

impl Order {
    pub fn of(scenario: &Scenario) -> Order {
        let (requests, lines) = (&scenario.plan.requests, scenario.server_lines());
        let mut commands = requests.iter().flat_map(|request| &request.commands);
        if !has_fresh_reads(scenario)
            || commands.any(can_change_any_key)
            || lines.iter().any(|line| limits_memory(line))
        {
            return Order::default();
        }
        let judged = |group: BTreeSet<&Key>| {
            let own: Vec<&Request> =
                requests.iter().filter(|it| keys(it).any(|key| group.contains(key))).collect();
            let is_string = own.iter().all(|request| string_call(request).is_some());
            let name = (*group.first()?).clone();
            (is_string || fits_store(&own)).then(|| {
                group.into_iter().map(|key| (key.clone(), (name.clone(), is_string))).collect::<Vec<_>>()
            })
        };
        Order {
            groups: groups(requests).into_iter().filter_map(judged).flatten().collect(),
            ..Order::default()
        }
    }

    /// `None` if the request's keys are not judged.
    pub fn begin(&mut self, connection: u32, request: &Request, at: Duration) -> Option<(OpId, bool)> {
        let (group, is_string) = self.groups.get(keys(request).next()?)?;
        let run = || request.commands.iter().map(store_command).collect::<Option<_>>().map(Call::Run);
        let call = if *is_string { string_call(request) } else { run() }?;
        Some((
            self.histories[usize::from(*is_string)].invoke(connection, group.clone(), call, at),
            *is_string,
        ))
    }

    pub fn end(&mut self, begun: Option<(OpId, bool)>, request: &Request, answer: &Answer, at: Duration) {
        let Some((operation, is_string)) = begun else { return };
        let history = &mut self.histories[usize::from(is_string)];
        match (answer, replies(request, answer)) {
            (Answer::Refused, _) => history.fail(operation, at),
            (_, Some(reply)) => history.ok(operation, reply, at),
            _ => history.unknown(operation, at),
        }
    }

    /// The node serves again, and no client has used it yet. If it may have kept some of its data, no model knows
    /// which. Then only the history so far is judged.
    pub fn restart(&mut self, is_empty: bool, at: Duration) {
        if !is_empty {
            return self.groups.clear();
        }
        for history in &mut self.histories {
            let wipe = history.crash(at);
            history.restart_empty(wipe, at);
        }
    }

    pub fn check(&self) -> Result<(), String> {
        check(&self.histories[0], &Store).and_then(|()| check(&self.histories[1], &StringKey))
    }
}

/// Whether each read has to see the last write.
fn has_fresh_reads(scenario: &Scenario) -> bool {
    let mut words = scenario.plan.requests.iter().flat_map(|request| request.commands.iter().flatten());
    match scenario.topology {
        Arrangement::Group | Arrangement::StrongCluster => {
            Settings::of(scenario).is_ok_and(|settings| !settings.server.group.replica_reads)
                && !words.any(|word| word.eq_ignore_ascii_case(b"group-replica-reads"))
        }
        topology => topology == Arrangement::Single,
    }
}

fn check<M: Model>(history: &History, model: &M) -> Result<(), String> {
    match linearizability::check(history, model, linearizability::STEPS_MAX) {
        Ok(Verdict::Violation(violation)) => Err(witness::of_violation(&violation).into()),
        Ok(Verdict::Linearizable { .. } | Verdict::Inconclusive { .. }) => Ok(()),
        Err(malformed) => Err(format!("the history is malformed: {malformed}")),
    }
}

/// The keys of a request. Any argument of a command that no model knows may be one.
fn keys(request: &Request) -> impl Iterator<Item = &Key> {
    request.commands.iter().flat_map(|command| {
        let count = match store_command(command).is_some() || string_command(command).is_some() {
            true => 1 + usize::from(command[0].ends_with(b"MOVE")),
            false => usize::MAX,
        };
        command[1..].iter().take(count)
    })
}

fn groups(requests: &[Request]) -> Vec<BTreeSet<&Key>> {
    let mut groups: Vec<BTreeSet<&Key>> = Vec::new();
    for request in requests {
        let own: BTreeSet<&Key> = keys(request).collect();
        let joined: Vec<_> = groups.extract_if(.., |group| !group.is_disjoint(&own)).collect();
        groups.push(joined.into_iter().fold(own, |mut all, mut group| {
            all.append(&mut group);
            all
        }));
    }
    groups
}

/// Whether `Store` knows all commands, and each key has one type.
fn fits_store(requests: &[&Request]) -> bool {
    let mut types = BTreeMap::new();
    let mut fits = |command: &Command| {
        let Some(command) = store_command(command) else { return false };
        let kind = match &command[0][..] {
            b"DEL" => return true,
            b"GET" | b"SET" | b"INCRBY" => b'T',
            [b'R', ..] => b'L',
            name => name[0],
        };
        let keys = command[1..].iter().take(1 + usize::from(command[0].ends_with(b"MOVE")));
        keys.into_iter().all(|key| *types.entry(key.clone()).or_insert(kind) == kind)
    };
    requests.iter().all(|request| request.db == 0 && request.commands.iter().all(&mut fits))
}

/// The command as `Store` knows it. A blocking one takes effect at one moment, like its plain form.
fn store_command(command: &Command) -> Option<Command> {
    let plain = match (&command[0][..], command.len()) {
        (_, 1) => return None,
        (b"INCR", 2) => vec![b"INCRBY".to_vec(), command[1].clone(), b"1".to_vec()],
        (b"BLPOP" | b"BRPOP", 3) | (b"BLMOVE", 6) => {
            [&[command[0][1..].to_vec()], &command[1..command.len() - 1]].concat()
        }
        _ => command.clone(),
    };
    (!matches!(store::apply(&mut store::Keys::new(), &plain), Reply::Error(_))).then_some(plain)
}

fn string_call(request: &Request) -> Option<Call> {
    (request.form == Form::Plain && request.db == 0).then(|| string_command(&request.commands[0]))?
}

fn string_command(command: &Command) -> Option<Call> {
    let words: Vec<&[u8]> = command.iter().map(Vec::as_slice).collect();
    let set = |value: &[u8], condition, get| Call::Set { value: value.to_vec(), condition, get };
    Some(match words[..] {
        [b"GET", _] => Call::Get,
        [b"EXISTS", _] => Call::Exists,
        [b"DEL", _] => Call::Del,
        [b"GETDEL", _] => Call::GetDel,
        [b"APPEND", _, tail] => Call::Append(tail.to_vec()),
        [b"INCR", _] => Call::IncrBy(1),
        [b"DECR", _] => Call::IncrBy(-1),
        [b"INCRBY", _, by] => Call::IncrBy(str::from_utf8(by).ok()?.parse().ok()?),
        [b"SET", _, value] => Call::set(value),
        [b"SET", _, value, b"NX"] => set(value, Condition::Absent, false),
        [b"SET", _, value, b"XX", b"GET"] => set(value, Condition::Present, true),
        _ => return None,
    })
}

/// The reply to a request, as the models have it.
fn replies(request: &Request, answer: &Answer) -> Option<Reply> {
    let Answer::Done(values) = answer else { return None };
    let each = request
        .commands
        .iter()
        .zip(values)
        .map(|(command, value)| Some(plain_reply(&command[0], reply(value)?)));
    let mut all: Vec<Reply> = each.collect::<Option<_>>()?;
    if all.len() == 1 { all.pop() } else { Some(Reply::Array(all)) }
}

fn plain_reply(name: &[u8], reply: Reply) -> Reply {
    let sorted = |replies: Vec<Reply>, width| {
        let mut groups: Vec<&[Reply]> = replies.chunks(width).collect();
        groups.sort();
        Reply::Array(groups.concat())
    };
    match (name, reply) {
        (b"SMEMBERS", Reply::Array(members)) => sorted(members, 1),
        (b"HGETALL", Reply::Array(pairs)) => sorted(pairs, 2),
        (b"BLPOP" | b"BRPOP", Reply::Array(mut key_and_element)) => {
            key_and_element.pop().unwrap_or(Reply::Nil)
        }
        (_, reply) => reply,
    }
}

fn reply(value: &Value) -> Option<Reply> {
    match value {
        Value::Simple(_) => Some(Reply::Ok),
        Value::Null => Some(Reply::Nil),
        Value::Integer(number) => Some(Reply::Int(*number)),
        Value::Bulk(bytes) => Some(Reply::Bytes(bytes.clone())),
        Value::Array(values) => values.iter().map(reply).collect::<Option<_>>().map(Reply::Array),
        _ => None,
    }
}
