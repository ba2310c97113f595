//! What the replies to a request mean.

use seawall_base::protocol::client::Value;
use seawall_scenario::{Form, Request, Work, is_refusal};

/// What a client knows about a request.
#[derive(Clone, Debug)]
pub(super) enum Answer {
    /// It was executed, and these are the replies to its commands. None is an error.
    Done(Vec<Value>),
    /// It was not executed, and never will be.
    Refused,
    /// It may have been executed.
    Unknown,
}

impl Answer {
    /// `last` is the reply to the last command on the wire.
    pub fn of(request: &Request, last: Value) -> Answer {
        let work = if request.form == Form::Plain { Work::Whole } else { Work::Steps };
        match (request.form, last) {
            (_, Value::Error(text)) if is_refusal(&text, work) => Answer::Refused,
            (_, Value::Error(_)) => Answer::Unknown,
            (Form::Plain, reply) => Answer::Done(vec![reply]),
            (_, Value::Array(replies)) if replies.iter().all(|reply| reply.as_error().is_none()) => {
                Answer::Done(replies)
            }
            _ => Answer::Unknown,
        }
    }
}
