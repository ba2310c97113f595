//! MONITOR: sends a line for each command to the clients that asked for it.

use seawall_base::address::Address;
use seawall_base::text::quote;
use seawall_base::time::{Now, UnixTime};

use super::session::SessionHandle;
use crate::Engine;
use crate::observability::identity::address_text;
use crate::request::running::Source;

impl Engine {
    /// Makes a client a monitor, until RESET or its disconnection.
    pub fn start_monitor(&mut self, client: SessionHandle) {
        if !std::mem::replace(&mut self.sessions[client].monitor, true) {
            self.monitors += 1;
        }
    }

    /// Makes a client an ordinary one again.
    pub fn stop_monitor(&mut self, client: SessionHandle) {
        if std::mem::replace(&mut self.sessions[client].monitor, false) {
            self.monitors -= 1;
        }
    }

    /// Sends the line of a command to every monitor. This happens after the command has run, so that a
    /// monitor gets its own reply first. For a script or function it happens before, so that the commands it
    /// calls follow it.
    #[cold]
    pub(crate) fn feed_monitors(&mut self, client: SessionHandle, words: &[&[u8]], source: Source, now: Now) {
        let session = &self.sessions[client];
        let from = match (source, &session.peer) {
            (Source::Script, _) => "lua".to_owned(),
            (_, Address::Ip(_)) => address_text(&session.peer),
            (_, Address::Unix(path)) => format!("unix:{}", path.display()),
        };
        // Commands of the AOF and the primary run with a time of 0, so the real time is used here.
        let wall = self.persistence.replaying().map_or(now.wall, |at_ms| UnixTime(at_ms * 1000));
        let now = Now { wall, ..now };
        let line = line(session.db, &from, words, now);
        let monitors: Vec<_> = self.sessions.iter().filter(|(_, s)| s.monitor).map(|(h, _)| h).collect();
        for monitor in monitors {
            self.send(monitor, &line);
        }
    }
}

/// `+1339518083.107412 [0 127.0.0.1:60866] "keys" "*"`
fn line(db: usize, from: &str, words: &[&[u8]], now: Now) -> Vec<u8> {
    let (seconds, micros) = (now.wall.0.div_euclid(1_000_000), now.wall.0.rem_euclid(1_000_000));
    let mut line = format!("+{seconds}.{micros:06} [{db} {from}]").into_bytes();
    for word in words {
        line.push(b' ');
        quote::write_quoted(&mut line, word);
    }
    line.extend_from_slice(b"\r\n");
    line
}
