//! Runs a line that the user has typed.

use seawall_base::protocol::client::Value;
use seawall_base::text::quote::split_args;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::{self, SHOWN_BYTES_MAX};
use super::{read, write_log};
use crate::console::client::link::{Link, Words};
use crate::console::client::policy::{self, Description, Effect, ONLY_READS};
use crate::console::client::problem::{Kind, Problem, check_served};
use crate::console::client::{Client, Purpose};
use crate::prompt::reply::{is_text, quoted};

const SHOWN_VALUES_MAX: usize = 2000;

#[derive(Deserialize)]
pub struct Line {
    db: u32,
    line: String,
    node: Option<String>,
    /// The name of a dangerous command, as the user has typed it again.
    #[serde(default)]
    confirmed: String,
}

struct Typed<'a> {
    client: &'a Client,
    line: &'a Line,
    request: Words,
    description: Description,
}

pub fn run(client: &Client, line: &Line) -> Result<Json, Problem> {
    let request = split_args(line.line.as_bytes()).ok().filter(|it| !it.is_empty());
    let request =
        request.ok_or_else(|| Kind::Refused.because("The line has no command, or unbalanced quotes."))?;
    let description =
        Description::from_own_table(&request).map_or_else(|| ask_server(client, line, &request), Ok)?;
    Typed { client, line, request, description }.run_if_allowed()
}

fn ask_server(client: &Client, line: &Line, request: &Words) -> Result<Description, Problem> {
    let route = read::route(line.node.as_deref(), &[]);
    let reply =
        client.at(route, 0, Purpose::Read, |link| link.ask_ok(&[b"COMMAND", b"INFO", &request[0]]))?;
    let unknown = || {
        Kind::Refused
            .because(format!("The command {:.100} or its subcommand is unknown.", quoted(&request[0])))
    };
    Description::from_server(request, &reply).ok_or_else(unknown)
}

impl Typed<'_> {
    fn run_if_allowed(&self) -> Result<Json, Problem> {
        let title = self.description.title();
        match self.description.effect(&self.request)? {
            Effect::Reads => self.run(read::purpose(std::slice::from_ref(&self.request), Purpose::Line)),
            _ if !self.client.settings.allows_writes => Err(self.refusal()),
            Effect::Dangerous if !self.line.confirmed.trim().eq_ignore_ascii_case(&title) => {
                Ok(json!({ "confirm": title }))
            }
            _ => self.run(Purpose::Write),
        }
    }

    fn refusal(&self) -> Problem {
        let why = if self.description.is_in("read") {
            "It can keep the server busy, so it needs --allow-writes."
        } else {
            ONLY_READS
        };
        Kind::Refused.because(format!("{} is refused. {why}", self.description.title()))
    }

    fn run(&self, purpose: Purpose) -> Result<Json, Problem> {
        let route = read::route(self.line.node.as_deref(), &self.description.keys);
        self.client.at(route, self.line.db, purpose, |link| {
            let reply = self.send(link, purpose)?;
            // A user who has chosen a node gets the reply of that node.
            if self.line.node.is_none() && self.description.has_reliable_errors() {
                check_served(std::slice::from_ref(&reply))?;
            }
            Ok(self.result(policy::without_secrets(&self.request, reply), link))
        })
    }

    fn send(&self, link: &mut Link, purpose: Purpose) -> Result<Value, Problem> {
        if purpose != Purpose::Write {
            return link.ask(&self.request);
        }
        write_log::record(self.client, link, self.line.db, &self.description);
        link.ask(&self.request).map_err(Problem::after_write)
    }

    fn result(&self, mut reply: Value, link: &Link) -> Json {
        let is_whole = wire::shorten(&mut reply, &mut { SHOWN_VALUES_MAX });
        json!({
            "node": link.address,
            "reply": wire::of_reply(&reply, SHOWN_BYTES_MAX),
            "whole": is_whole,
            "text": is_text(&self.request) || matches!(reply, Value::Simple(_)),
            "keyless": self.description.keys.is_empty(),
        })
    }
}
