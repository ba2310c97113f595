//! Sends a command and prints its replies. It connects when it has to, and follows redirects.
//!
//! A command whose reply was lost is never sent again, since it may have run.

use std::time::Instant;

use seawall_base::protocol::client::Value;

use super::format::Style;
use super::link::{Link, TICK};
use super::options::Arguments;
use super::outcome::{Outcome, Stop, failed, note, print, reason};
use super::state::{Redirect, State, name_of};
use crate::prompt::Interrupt;
use crate::prompt::reply::is_text;
use crate::replies::printable;

/// More redirects in a row are a circle.
const REDIRECTS_MAX: usize = 16;
const SUBSCRIBE: [&str; 3] = ["subscribe", "psubscribe", "ssubscribe"];
const UNSUBSCRIBE: [&str; 3] = ["unsubscribe", "punsubscribe", "sunsubscribe"];
/// These commands may run although the database could not be selected, since they can mend that.
const PREPARING: [&str; 4] = ["auth", "hello", "select", "reset"];

/// Where the commands come from.
#[derive(Clone, Copy, PartialEq)]
pub enum Source {
    CommandLine,
    Script,
    Prompt,
}

pub struct Client<'a> {
    pub options: &'a Arguments,
    pub style: Style,
    pub state: State,
    pub source: Source,
    pub interrupt: Interrupt,
    /// Whether a reply was an error.
    pub has_error: bool,
    link: Option<Link>,
    /// Whether the link has the protocol and the database of the state.
    is_prepared: bool,
}

/// The connection.
impl<'a> Client<'a> {
    pub fn new(options: &'a Arguments, state: State) -> Client<'a> {
        let (style, source, interrupt) = (options.style(), Source::CommandLine, Interrupt::default());
        Client { options, style, state, source, interrupt, has_error: false, link: None, is_prepared: false }
    }

    pub fn prompt(&self) -> String {
        if self.link.is_some() { self.state.prompt() } else { "not connected> ".into() }
    }

    /// Connects and logs in, if there is no connection.
    pub fn link(&mut self) -> Outcome<&mut Link> {
        let link = self.link.take().map_or_else(|| self.open(), Ok)?;
        Ok(self.link.insert(link))
    }

    /// Fails if the database cannot be selected, since a command would then run in the wrong one.
    pub fn prepared_link(&mut self) -> Outcome<&mut Link> {
        if !self.is_prepared {
            self.prepare()?;
            self.is_prepared = true;
        }
        self.link()
    }

    pub fn disconnect(&mut self) {
        (self.link, self.is_prepared) = (None, false);
        self.state.end_transaction();
    }

    pub fn connect_to(&mut self, address: String) -> Outcome {
        self.disconnect();
        self.state.address = address;
        self.link().map(drop)
    }

    /// A refused login is only reported: health checks send a password also to servers that have none.
    fn open(&self) -> Outcome<Link> {
        let (address, options) = (&self.state.address, self.options);
        let open = if self.source == Source::Prompt { Link::open_at_prompt } else { Link::open };
        let opened = open(address, &options.login, options.connect_timeout(), self.interrupt.clone());
        let mut link =
            opened.or_else(|e| failed(format!("Could not connect to Redis at {address}: {}", reason(&e))))?;
        if !self.state.credentials.is_empty() {
            note_error("AUTH", &link.ask(&[&["AUTH".into()], &self.state.credentials[..]].concat())?);
        }
        Ok(link)
    }

    fn prepare(&mut self) -> Outcome {
        let (database, is_resp3, options) = (self.state.database, self.state.is_resp3, self.options);
        let link = self.link()?;
        if database != 0
            && let Value::Error(why) = link.ask(&["SELECT", &database.to_string()])?
        {
            return failed(format!("SELECT {database} failed: {}", printable(&why)));
        }
        if is_resp3 {
            note_error("HELLO 3", &link.ask(&["HELLO", "3"])?);
        }
        if let Some(name) = &options.name {
            note_error("CLIENT SETNAME", &link.ask(&["CLIENT", "SETNAME", name])?);
        }
        Ok(())
    }

    /// A connection that was closed between two commands is replaced without a word, unless it had a transaction.
    fn drop_closed_link(&mut self) -> Outcome {
        match self.link.as_mut().map(Link::read_arrived) {
            None | Some(Ok(())) => {}
            Some(Err(Stop::Interrupted)) => return Err(Stop::Interrupted),
            Some(Err(_)) if self.state.is_in_transaction() => {
                return failed(
                    "Error: The connection was lost after MULTI or WATCH. This command was not sent.",
                );
            }
            Some(Err(_)) => self.disconnect(),
        }
        Ok(())
    }
}

/// Commands.
impl Client<'_> {
    /// A negative count has no end.
    pub fn repeat(&mut self, request: &[Vec<u8>], count: i64) -> Outcome {
        for round in 0..u64::try_from(count).unwrap_or(u64::MAX) {
            if round > 0 {
                self.pause()?;
            }
            self.run(request).inspect_err(|_| self.disconnect())?;
        }
        Ok(())
    }

    /// Waits for the time of `-i`.
    pub fn pause(&self) -> Outcome {
        let began = Instant::now();
        while !self.interrupt.is_raised() {
            let Some(left) = self.options.interval.checked_sub(began.elapsed()) else { return Ok(()) };
            std::thread::sleep(left.min(TICK));
        }
        Err(Stop::Interrupted)
    }

    fn run(&mut self, request: &[Vec<u8>]) -> Outcome {
        let name = name_of(request);
        check_name(&name)?;
        self.drop_closed_link()?;
        let Some(reply) = self.ask_owner(&name, request)? else {
            self.disconnect();
            return Ok(());
        };
        self.state.on_reply(request, &reply);
        // HELLO 3 may have been refused for want of this login.
        self.is_prepared &= !(name == "auth" && reply.is_ok());
        self.print_reply(request, &reply)?;
        self.print_further_replies(&name, request, &reply)
    }

    /// In a transaction no redirect is followed, since the command would run at the other node by itself.
    fn ask_owner(&mut self, name: &str, request: &[Vec<u8>]) -> Outcome<Option<Value>> {
        let follows = self.options.follows_redirects && !self.state.is_in_transaction();
        for _ in 0..=REDIRECTS_MAX {
            let reply = self.ask(name, request)?;
            match reply.as_ref().filter(|_| follows).and_then(|reply| self.state.redirect(reply)) {
                Some(redirect) => self.follow(redirect)?,
                None => return Ok(reply),
            }
        }
        failed(format!(
            "Error: More than {REDIRECTS_MAX} redirects. `seawall doctor` tells whether the nodes agree."
        ))
    }

    fn follow(&mut self, Redirect { address, slot, is_ask }: Redirect) -> Outcome {
        if self.source != Source::CommandLine {
            print(format!("-> Redirected to slot [{slot}] located at {address}\n"))?;
        }
        self.connect_to(address)?;
        if is_ask {
            note_error("ASKING", &self.prepared_link()?.ask(&["ASKING"])?);
        }
        Ok(())
    }

    /// `None` for a SHUTDOWN that has succeeded.
    fn ask(&mut self, name: &str, request: &[Vec<u8>]) -> Outcome<Option<Value>> {
        // HELLO without arguments only asks which protocol is in use.
        let is_preparing = PREPARING.contains(&name) && (name, request.len()) != ("hello", 1);
        let link = if is_preparing { self.link()? } else { self.prepared_link()? };
        link.send(request)?;
        match self.receive(name) {
            Err(Stop::Closed) if name == "shutdown" => Ok(None),
            reply => reply.map(Some),
        }
    }

    /// In RESP3, the reply to SUBSCRIBE and its like is a push message with the command's name.
    fn receive(&mut self, name: &str) -> Outcome<Value> {
        if name == "monitor" {
            return self.link()?.receive_line();
        }
        loop {
            let reply = self.link()?.receive()?;
            match &reply {
                Value::Push(parts) if parts.first().and_then(Value::as_bytes) != Some(name.as_bytes()) => {}
                _ => return Ok(reply),
            }
            if self.style.shows_pushes {
                print(self.style.reply(&reply))?;
            }
        }
    }

    fn print_reply(&mut self, request: &[Vec<u8>], reply: &Value) -> Outcome {
        self.has_error |= reply.as_error().is_some();
        match reply.as_error() {
            Some(why) if self.options.fails_on_error && self.source == Source::CommandLine => {
                failed(printable(why))
            }
            _ if is_text(request) => print(self.style.text(reply)),
            _ => print(self.style.reply(reply)),
        }
    }

    fn print_further_replies(&mut self, name: &str, request: &[Vec<u8>], first: &Value) -> Outcome {
        match first.as_values() {
            Some(_) if SUBSCRIBE.contains(&name) => self.print_stream(Link::receive),
            Some(_) if UNSUBSCRIBE.contains(&name) => (2..request.len())
                .try_for_each(|_| self.receive(name).and_then(|it| print(self.style.reply(&it)))),
            None if name == "monitor" && first.is_ok() => self.print_stream(Link::receive_line),
            _ => Ok(()),
        }
    }

    /// Ends only with the connection, or at Ctrl-C.
    fn print_stream(&mut self, receive: fn(&mut Link) -> Outcome<Value>) -> Outcome {
        if self.source == Source::Prompt {
            note("Waiting for messages. Ctrl-C returns to the prompt.");
        }
        loop {
            let message = receive(self.link()?)?;
            print(self.style.reply(&message))?;
        }
    }
}

pub fn note_error(command: &str, reply: &Value) {
    if let Some(why) = reply.as_error() {
        note(&format!("{command} failed: {}", printable(why)));
    }
}

fn check_name(name: &str) -> Outcome {
    if name == "sync" || name == "psync" {
        return failed("This client cannot be a replica. Use `seawall backup`, or MONITOR.");
    }
    // The server's error would repeat it, with its password.
    if name.contains("://") {
        return failed("A URL is no command. Name the server with -u URL.");
    }
    Ok(())
}
