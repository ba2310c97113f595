//! Output, and the reasons for which a command ends early.

use std::io::{self, Write};

pub type Outcome<T = ()> = Result<T, Stop>;

pub enum Stop {
    /// With a text for the user.
    Failed(String),
    /// The server has closed the connection.
    Closed,
    /// Ctrl-C at a prompt.
    Interrupted,
    /// The reader of the standard output has gone away.
    OutputClosed,
}

impl Stop {
    pub fn report(&self) {
        match self {
            Stop::Failed(why) => note(why),
            Stop::Closed => note("Error: Server closed the connection"),
            Stop::Interrupted | Stop::OutputClosed => {}
        }
    }
}

pub fn failed<T>(why: impl Into<String>) -> Outcome<T> {
    Err(Stop::Failed(why.into()))
}

pub fn unreadable(error: io::Error) -> Stop {
    Stop::Failed(format!("Cannot read the standard input: {}", reason(&error)))
}

/// The text of an error without its number.
pub fn reason(error: &io::Error) -> String {
    error.to_string().split(" (os error").next().unwrap_or_default().into()
}

/// Flushes, since another program may be waiting for this reply.
pub fn print(text: impl AsRef<[u8]>) -> Outcome {
    let mut stdout = io::stdout().lock();
    stdout.write_all(text.as_ref()).and_then(|()| stdout.flush()).map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => Stop::OutputClosed,
        _ => Stop::Failed(format!("Cannot write the standard output: {}", reason(&error))),
    })
}

pub fn note(line: &str) {
    // A reader that has gone away needs no text.
    let _ = writeln!(io::stderr(), "{line}");
}
