//! Follows the requests and replies of one connection, to know which replies have addresses in them. A user's value
//! can look like any of these replies, so only the request can tell.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use super::addresses::Addresses;
use super::frames::{Frame, Replies, first_two};
use crate::session::Words;

/// Errors that name a server.
const REDIRECTIONS: [&[u8]; 3] = [b"-MOVED ", b"-ASK ", b"-REDIRECT "];

/// A request that has not been answered.
#[derive(Clone, Debug, PartialEq)]
enum Asked {
    /// Its reply has addresses.
    Addresses,
    Multi,
    Exec,
    Discard,
    Reset,
    /// A command of the SUBSCRIBE family in lower case, and the number of its confirmations that are missing. 0 stands
    /// for those of all subscriptions.
    Subscription(Vec<u8>, usize),
    /// What follows does not answer requests: MONITOR, or a replication stream.
    Stream,
    Other,
}

/// The state of CLIENT REPLY.
#[derive(Clone, Copy, PartialEq)]
enum Replying {
    On,
    Off,
    Skip,
}

/// A reply or a message as the program gets it.
pub(super) struct Output {
    /// The number of the request that it completes.
    pub number: Option<u64>,
    /// Whether it says that a subscription has begun or ended.
    pub is_confirmation: bool,
    pub bytes: Vec<u8>,
}

/// One connection to a simulated server or sentinel.
pub(super) struct Conversation {
    replies: Replies,
    state: State,
    /// The numbers of the requests in `asked`.
    numbers: VecDeque<u64>,
}

struct State {
    addresses: Rc<Addresses>,
    /// The number of the server among the addresses.
    own: usize,
    is_sentinel: bool,
    asked: VecDeque<Asked>,
    replying: Replying,
    /// Within a transaction, the requests that it has queued.
    queued: Option<Vec<Asked>>,
    /// Each with the command that has made it.
    subscriptions: BTreeSet<(Vec<u8>, Vec<u8>)>,
    /// Whether messages are push messages, as in RESP3.
    has_pushes: bool,
    is_stream: bool,
}

impl Conversation {
    pub fn new(addresses: Rc<Addresses>, own: usize, is_sentinel: bool) -> Conversation {
        let state = State {
            addresses,
            own,
            is_sentinel,
            asked: VecDeque::new(),
            replying: Replying::On,
            queued: None,
            subscriptions: BTreeSet::new(),
            has_pushes: false,
            is_stream: false,
        };
        Conversation { replies: Replies::default(), state, numbers: VecDeque::new() }
    }

    pub fn on_request(&mut self, number: u64, request: &Words) {
        let word =
            |place: usize| request.get(place).map(|word| word[..word.len().min(16)].to_ascii_lowercase());
        let words = [0, 1, 2].map(|place| word(place).unwrap_or_default());
        let words = words.each_ref().map(Vec::as_slice);
        let asked = Asked::of(words, request.len());
        // Confirmations come whatever CLIENT REPLY says.
        if self.state.is_answered(words) || matches!(asked, Asked::Subscription(..)) {
            self.state.asked.push_back(asked);
            self.numbers.push_back(number);
        }
    }

    /// Returns what the program gets for these bytes from the server.
    pub fn on_bytes(&mut self, bytes: &[u8]) -> Vec<Output> {
        let mut outputs = Vec::new();
        self.state.is_stream |= self.state.asked.front() == Some(&Asked::Stream) && !bytes.starts_with(b"-");
        if self.state.is_stream {
            return vec![Output {
                number: None,
                is_confirmation: false,
                bytes: [&self.replies.take_rest(), bytes].concat(),
            }];
        }
        self.replies.feed(bytes, |reply| {
            let mut out = Vec::new();
            let is_confirmation = self.state.on_reply(reply, &mut out);
            let is_answer = self.state.asked.len() < self.numbers.len();
            outputs.push(Output {
                number: self.numbers.pop_front_if(|_| is_answer),
                is_confirmation,
                bytes: out,
            });
        });
        outputs
    }
}

impl Asked {
    fn of(words: [&[u8]; 3], length: usize) -> Asked {
        match words {
            [b"cluster", b"slots" | b"shards" | b"nodes" | b"replicas" | b"slaves", _] => Asked::Addresses,
            [b"sentinel" | b"role" | b"info", ..] | [b"group", b"info", _] => Asked::Addresses,
            [b"multi", ..] => Asked::Multi,
            [b"exec", ..] => Asked::Exec,
            [b"discard", ..] => Asked::Discard,
            [b"reset", ..] => Asked::Reset,
            [b"monitor" | b"sync" | b"psync", ..] => Asked::Stream,
            [name, ..] if family_of(name).is_some() => Asked::Subscription(name.to_vec(), length - 1),
            _ => Asked::Other,
        }
    }
}

/// For a command of the SUBSCRIBE family, the one that makes such subscriptions.
fn family_of(name: &[u8]) -> Option<&'static [u8]> {
    match name {
        b"subscribe" | b"unsubscribe" => Some(b"subscribe"),
        b"psubscribe" | b"punsubscribe" => Some(b"psubscribe"),
        b"ssubscribe" | b"sunsubscribe" => Some(b"ssubscribe"),
        _ => None,
    }
}

impl State {
    fn is_answered(&mut self, words: [&[u8]; 3]) -> bool {
        let (next, is_answered) = match (words, self.replying) {
            ([b"client", b"reply", b"on"] | [b"reset", ..], _) => (Replying::On, true),
            ([b"client", b"reply", b"off"], _) | (_, Replying::Off) => (Replying::Off, false),
            ([b"client", b"reply", b"skip"], _) => (Replying::Skip, false),
            (_, before) => (Replying::On, before == Replying::On),
        };
        self.replying = next;
        is_answered
    }

    /// Returns whether it is a confirmation of Pub/Sub.
    fn on_reply(&mut self, reply: &[u8], out: &mut Vec<u8>) -> bool {
        let message = self.take_message(reply);
        let rewritten = match message {
            // A sentinel's messages are its events.
            Some(is_message) => (is_message && self.is_sentinel).then(|| self.rewritten(reply)).flatten(),
            None => self.answer(reply),
        };
        match rewritten {
            Some(frame) => frame.write(out),
            None => out.extend_from_slice(reply),
        }
        message == Some(false)
    }

    /// `Some(true)` for a message, `Some(false)` for a confirmation of Pub/Sub, and `None` for an ordinary reply.
    fn take_message(&mut self, reply: &[u8]) -> Option<bool> {
        let is_push = reply[0] == b'>';
        let is_subscribing =
            self.queued.is_none() && matches!(self.asked.front(), Some(Asked::Subscription(..)));
        let has_messages_as_arrays = !self.has_pushes && !self.subscriptions.is_empty();
        if !(is_push || is_subscribing || has_messages_as_arrays) {
            return None;
        }
        let (kind, channel) = first_two(reply).unwrap_or_default();
        let Some(family) = family_of(kind) else {
            return (is_push || kind.ends_with(b"message")).then_some(true);
        };
        self.has_pushes = is_push;
        self.confirm(kind, (family.to_vec(), channel.to_vec()));
        Some(false)
    }

    fn confirm(&mut self, kind: &[u8], subscription: (Vec<u8>, Vec<u8>)) {
        let family = subscription.0.clone();
        _ = if kind == family {
            self.subscriptions.insert(subscription)
        } else {
            self.subscriptions.remove(&subscription)
        };
        let Some(Asked::Subscription(name, missing)) = self.asked.front_mut() else { return };
        if name != kind {
            return;
        }
        match *missing {
            0 if self.subscriptions.iter().any(|(other, _)| *other == family) => {}
            0 | 1 => _ = self.asked.pop_front(),
            _ => *missing -= 1,
        }
    }

    /// `None` if the reply stays as it is.
    fn answer(&mut self, reply: &[u8]) -> Option<Frame> {
        let (asked, is_error) = (self.asked.pop_front()?, reply[0] == b'-');
        match (asked, &mut self.queued) {
            (Asked::Exec, queued) if !is_error => {
                let queued = queued.take()?;
                return self.executed(reply, &queued);
            }
            (Asked::Exec | Asked::Discard, queued) => *queued = None,
            (Asked::Reset, queued) if !is_error => (*queued, self.subscriptions) = (None, BTreeSet::new()),
            (Asked::Multi, queued) if !is_error => *queued = Some(Vec::new()),
            (asked, Some(queued)) if reply == b"+QUEUED\r\n" => queued.push(asked),
            (Asked::Addresses, _) => return self.rewritten(reply),
            (Asked::Stream, _) => self.is_stream = !is_error,
            _ => {}
        }
        REDIRECTIONS.iter().any(|code| reply.starts_with(code)).then(|| self.rewritten(reply))?
    }

    fn rewritten(&self, reply: &[u8]) -> Option<Frame> {
        let mut frame = Frame::parse(reply)?;
        self.addresses.rewrite(&mut frame, self.own);
        Some(frame)
    }

    /// Rewrites the results of those requests of a transaction that have addresses.
    fn executed(&self, reply: &[u8], queued: &[Asked]) -> Option<Frame> {
        let parsed = queued.contains(&Asked::Addresses).then(|| Frame::parse(reply))??;
        let Frame::Aggregate(mark, mut results) = parsed else { return None };
        let with_addresses = results.iter_mut().zip(queued).filter(|(_, asked)| **asked == Asked::Addresses);
        with_addresses.for_each(|(result, _)| self.addresses.rewrite(result, self.own));
        Some(Frame::Aggregate(mark, results))
    }
}
