//! Why a call has failed.

use seawall_base::protocol::client::Value;

use crate::replies::printable;

#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// By the console or by the server.
    Refused,
    /// The server does not take the password.
    Login,
    /// Nothing has changed, and another node may serve the call by now.
    Unavailable,
    /// Nothing has changed. The text is the server's MOVED or ASK.
    Redirected,
    TooLarge,
    /// The value is not what the page has shown.
    Changed,
    /// A write has got no reply. It must not be sent again.
    UnknownOutcome,
}

#[derive(Debug)]
pub struct Problem {
    pub kind: Kind,
    pub text: String,
}

impl Kind {
    pub fn because(self, text: impl Into<String>) -> Problem {
        Problem { kind: self, text: text.into() }
    }
}

impl Problem {
    /// `None` unless the reply is an error.
    pub fn of_reply(reply: &Value) -> Option<Problem> {
        let text = printable(reply.as_error()?);
        let kind = match text.split(' ').next() {
            Some("MOVED" | "ASK") => Kind::Redirected,
            Some("READONLY") => Kind::Unavailable,
            _ => Kind::Refused,
        };
        Some(kind.because(text))
    }

    /// What the loss of a connection means once a write has been sent on it.
    pub fn after_write(self) -> Problem {
        Kind::UnknownOutcome.because(format!(
            "The outcome is unknown: the write was sent, and no whole reply came ({}). It is not sent again. Look at \
             the data before you repeat it.",
            self.text.trim_end_matches('.')
        ))
    }
}

/// Fails if a reply says that the request belongs to another node.
pub fn check_served(replies: &[Value]) -> Result<(), Problem> {
    replies.iter().filter_map(Problem::of_reply).find(|it| it.kind != Kind::Refused).map_or(Ok(()), Err)
}

pub fn check_no_error(replies: &[Value]) -> Result<(), Problem> {
    replies.iter().find_map(Problem::of_reply).map_or(Ok(()), Err)
}

pub fn is_denial(reply: &Value) -> bool {
    reply.as_error().is_some_and(|it| it.starts_with(b"NOPERM"))
}

/// Whether the user may run the command, but not with this key.
pub fn is_key_denial(reply: &Value) -> bool {
    is_denial(reply) && reply.as_error().is_some_and(|it| printable(it).contains("to access"))
}
