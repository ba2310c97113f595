//! What a client may conclude from a reply, or from a missing reply.

use std::fmt;
use std::io;

use seawall_base::protocol::client::Value;
use seawall_scenario::{Work, error_code, is_refusal};

/// How an operation ended, as far as its client knows.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// It was executed. Holds the reply.
    Done(Value),
    /// It was not executed and never will be. Holds a short reason, equal for all failures of one kind.
    Refused(String),
    /// It may or may not have been executed. Holds a short reason, equal for all failures of one kind.
    Unknown(String),
}

impl Outcome {
    /// The outcome for a reply to one command, one transaction, or a script that writes once.
    pub fn of_reply(reply: Value) -> Outcome {
        let Value::Error(error) = &reply else { return Outcome::Done(reply) };
        let code = error_code(error);
        if is_refusal(error, Work::Whole) { Outcome::Refused(code) } else { Outcome::Unknown(code) }
    }

    /// The outcome for a failure before anything was sent.
    pub fn of_connect_error(error: &io::Error) -> Outcome {
        Outcome::Refused(match error.kind() {
            io::ErrorKind::ConnectionRefused => "connection refused".into(),
            kind if is_timeout(kind) => "no connection in time".into(),
            kind => format!("no connection: {kind}"),
        })
    }

    /// The outcome for a failure after something may have been sent.
    pub fn of_lost_reply(error: &io::Error) -> Outcome {
        let is_late = is_timeout(error.kind());
        Outcome::Unknown(if is_late { "no reply in time" } else { "connection lost" }.into())
    }

    /// Whether the operation was executed.
    pub fn is_done(&self) -> bool {
        matches!(self, Outcome::Done(_))
    }
}

fn is_timeout(kind: io::ErrorKind) -> bool {
    // A read or write that exceeds the socket's timeout fails with WouldBlock.
    matches!(kind, io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock)
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Done(_) => f.write_str("done"),
            Outcome::Refused(why) => write!(f, "refused: {why}"),
            Outcome::Unknown(why) => write!(f, "unknown: {why}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_told_from_what_nobody_knows() {
        let of = |text: &str| Outcome::of_reply(Value::Error(text.into())).to_string();
        assert_eq!(of("READONLY You can't write against a read only replica."), "refused: READONLY");
        assert_eq!(of("IOERR error or timeout writing to target instance"), "unknown: IOERR");
        assert!(Outcome::of_reply(Value::Integer(0)).is_done());
    }

    #[test]
    fn what_was_never_sent_is_refused_and_what_was_not_answered_is_unknown() {
        let error = |kind: io::ErrorKind| io::Error::from(kind);
        let refused = Outcome::of_connect_error(&error(io::ErrorKind::ConnectionRefused));
        assert_eq!(refused.to_string(), "refused: connection refused");
        assert_eq!(
            Outcome::of_connect_error(&error(io::ErrorKind::TimedOut)).to_string(),
            "refused: no connection in time"
        );
        assert_eq!(
            Outcome::of_lost_reply(&error(io::ErrorKind::WouldBlock)).to_string(),
            "unknown: no reply in time"
        );
        assert_eq!(
            Outcome::of_lost_reply(&error(io::ErrorKind::UnexpectedEof)).to_string(),
            "unknown: connection lost"
        );
    }
}
