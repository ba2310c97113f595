//! What a worker sends, and what each reply means for the model of the checker.

use seawall_base::protocol::client::Value;

use super::load::{Load, TAGS};
use crate::random::Random;
use crate::session::{Words, words};

/// Without keys it returns the SHA-1 of its argument, so that a client can send it once with EVAL.
pub(super) const SCRIPT: &str = "if #KEYS == 0 then return redis.sha1hex(ARGV[1]) end \
    return {redis.call('INCRBY', KEYS[1], 1), redis.call('GET', KEYS[2])}";
/// Only this hash tag has a list, so that its consumer keeps it short.
pub(super) const QUEUE_TAG: &str = TAGS[0];
/// Some values are longer than the small limits on unacknowledged replies.
const PADDING_MAX: u64 = 1500;

/// Requests of the model that take effect atomically, with the hash tag of their keys.
pub(super) type Atomic = (&'static str, Vec<Words>);

/// One request, or a transaction.
pub(super) struct Step {
    pub requests: Vec<Words>,
    pub calls: Vec<Atomic>,
    /// Turns the reply to the last request into the reply to each call.
    pub replies: fn(Value) -> Vec<Value>,
}

impl Step {
    pub fn plain(tag: &'static str, request: Words) -> Step {
        Step::standing_for(request.clone(), (tag, vec![request]))
    }

    fn standing_for(request: Words, call: Atomic) -> Step {
        Step { requests: vec![request], calls: vec![call], replies: |reply| vec![reply] }
    }

    /// It needs at least two requests, or the model would expect no array.
    pub fn transaction(tag: &'static str, queued: Vec<Words>) -> Step {
        let requests = [vec![words(&["MULTI"])], queued.clone(), vec![words(&["EXEC"])]].concat();
        Step { requests, calls: vec![(tag, queued)], replies: |reply| vec![reply] }
    }

    /// The same transaction, which has not run if its reply is nil.
    pub fn after_watch(self) -> Step {
        Step { replies: |reply| Vec::from_iter(Some(reply).filter(|it| *it != Value::Null)), ..self }
    }
}

/// Draws steps on the keys of one hash tag.
pub(super) struct Draw<'a> {
    pub load: &'a Load,
    pub random: &'a mut Random,
    pub tag: &'static str,
}

impl Draw<'_> {
    /// `sha` names the connection's script.
    pub fn any(&mut self, sha: &str) -> Vec<Step> {
        match self.random.below(16) {
            0..3 => vec![Step::plain(self.tag, self.get()), Step::plain(self.tag, self.set())],
            3..5 => vec![Step::transaction(
                self.tag,
                (0..2 + self.random.below(2)).map(|_| self.request()).collect(),
            )],
            5..7 => vec![self.script(sha)],
            7..10 => vec![self.over_slots()],
            _ => vec![Step::plain(self.tag, self.request())],
        }
    }

    fn request(&mut self) -> Words {
        match self.random.below(12) {
            0..2 => self.get(),
            2 => self.set(),
            3 => words(&["GET", &self.key("counter")]),
            4..8 => words(&["INCRBY", &self.key("counter"), "1"]),
            8 => words(&["LPOP", &self.key("queue")]),
            _ if self.tag == QUEUE_TAG => {
                words(&["RPUSH", &self.key("queue"), &self.load.run.shared.new_value()])
            }
            _ => self.set(),
        }
    }

    pub fn get(&self) -> Words {
        words(&["GET", &self.key("register")])
    }

    pub fn set(&mut self) -> Words {
        let padding = if self.random.percent(10) { self.random.below(PADDING_MAX) } else { 0 };
        words(&[
            "SET",
            &self.key("register"),
            &(self.load.run.shared.new_value() + &".".repeat(padding as usize)),
        ])
    }

    /// BLPOP takes effect like LPOP at one moment. It times out only if the list has been empty.
    pub fn blocking_pop(&mut self) -> Step {
        let (queue, seconds) = (self.key("queue"), self.random.pick(&["0.05", "0.5", "2"]));
        let step = Step::standing_for(
            words(&["BLPOP", &queue, seconds]),
            (self.tag, vec![words(&["LPOP", &queue])]),
        );
        Step {
            replies: |reply| vec![reply.as_values().and_then(<[_]>::last).unwrap_or(&reply).clone()],
            ..step
        }
    }

    fn script(&self, sha: &str) -> Step {
        let [counter, register] = ["counter", "register"].map(|name| self.key(name));
        let call = vec![words(&["INCRBY", &counter, "1"]), self.get()];
        Step::standing_for(words(&["EVALSHA", sha, "2", &counter, &register]), (self.tag, call))
    }

    /// Each key is a call of its own, since the whole is not atomic in a cluster.
    fn over_slots(&mut self) -> Step {
        match self.random.below(5) {
            0..2 => self.joined("MGET", |it| it.get(), elements),
            2..4 => self.joined("MSET", |it| it.set(), |reply| vec![reply; TAGS.len()]),
            _ => {
                let (register, absent) =
                    (self.key("register"), self.load.key(self.random.pick(&TAGS), "absent"));
                Step::standing_for(
                    words(&["DEL", &absent, &register]),
                    (self.tag, vec![words(&["DEL", &register])]),
                )
            }
        }
    }

    /// One request with the arguments of a call for each hash tag.
    fn joined(
        &mut self,
        name: &str,
        call: fn(&mut Draw<'_>) -> Words,
        replies: fn(Value) -> Vec<Value>,
    ) -> Step {
        let calls =
            TAGS.map(|tag| (tag, vec![call(&mut Draw { load: self.load, random: self.random, tag })]));
        let arguments = calls.iter().flat_map(|(_, call)| call[0][1..].to_vec());
        Step {
            requests: vec![words(&[name]).into_iter().chain(arguments).collect()],
            calls: calls.into(),
            replies,
        }
    }

    pub fn key(&self, name: &str) -> String {
        self.load.key(self.tag, name)
    }
}

/// The reply to MGET for each hash tag. One of another form stands for all, so that the checker rejects it.
fn elements(reply: Value) -> Vec<Value> {
    match reply {
        Value::Array(all) if all.len() == TAGS.len() => all,
        other => vec![Value::Array(vec![other]); TAGS.len()],
    }
}
