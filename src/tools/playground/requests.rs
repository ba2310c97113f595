//! Sends the user's Redis commands to the right node, and prints the replies.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::Value;

use super::addresses::{Addresses, Port};
use super::input::Input;
use super::line::{Name, resolve};
use super::links::{Links, reason};
use super::plan::{NodeId, Topology};
use super::screen::{Screen, Tone};
use super::view::{State, View};
use crate::prompt::json;
use crate::prompt::reply::{begins_with, shown};

/// How long a script waits for a reply. A person waits until Ctrl-C.
const REPLY_MAX: Duration = Duration::from_secs(60);
const SLOW: Duration = Duration::from_secs(1);
/// After these commands a server sends replies without requests.
const STREAMS: [&str; 4] = ["subscribe", "psubscribe", "ssubscribe", "monitor"];
/// A slot has a new owner only now and then, so more redirects in a row are a circle.
const REDIRECTS_MAX: usize = 5;

pub struct Request<'a> {
    pub words: &'a [Vec<u8>],
    pub view: &'a View,
    pub screen: &'a Screen,
    pub input: &'a Input,
}

impl Request<'_> {
    fn is(&self, command: &str) -> bool {
        begins_with(self.words, &[command])
    }

    fn port_at(&self, node: NodeId) -> Port {
        if self.view.topology == Topology::Group && self.is("sentinel") {
            Port::Sentinel
        } else {
            Port::of(node)
        }
    }

    fn keeps_waiting(&self, waited: Duration) -> bool {
        if self.input.is_interactive && waited > SLOW {
            self.screen.progress("Waiting for the server. Ctrl-C gives up.");
        }
        !self.input.interrupt.is_raised() && (self.input.is_interactive || waited < REPLY_MAX)
    }

    fn print(&self, reply: &Value) {
        let tone = if reply.as_error().is_some() { Tone::Bad } else { Tone::Plain };
        let reply = if self.screen.is_terminal() { &json::readable(reply) } else { reply };
        shown(self.words, reply).iter().for_each(|line| self.screen.parts(&[(tone, line)]));
    }
}

pub fn is_replicaof(words: &[Vec<u8>]) -> bool {
    ["replicaof", "slaveof"].iter().any(|name| begins_with(words, &[name]))
}

/// REPLICAOF takes the name of a node in place of host and port.
pub fn with_address(words: &[Vec<u8>], view: &View, addresses: Addresses) -> Result<Vec<Vec<u8>>, String> {
    let has_one_argument = words.len() == 2 && is_replicaof(words);
    let name =
        has_one_argument.then(|| Name::parse(&String::from_utf8_lossy(&words[1]).to_lowercase())).flatten();
    let Some(name) = name else { return Ok(words.to_vec()) };
    let address = addresses.public(resolve(&[name], view)?[0], Port::Client);
    Ok(vec![words[0].clone(), address.ip().to_string().into(), address.port().to_string().into()])
}

pub struct Client {
    links: Links,
    /// Commands without a name go to the primary of this slot. A redirect changes it.
    slot: u16,
    is_in_transaction: bool,
}

impl Client {
    pub fn new(addresses: Addresses) -> Client {
        Client { links: Links::new(addresses), slot: 0, is_in_transaction: false }
    }

    /// Sends a command to the primary, and follows redirects. SENTINEL goes to a sentinel.
    pub fn send(&mut self, request: &Request) -> Result<(), String> {
        let node = self.target(request).ok_or("There is no primary. Put the name of a node first.")?;
        let mut reply = self.ask(node, request);
        self.is_in_transaction |= request.is("multi");
        self.is_in_transaction &= !["exec", "discard", "reset"].iter().any(|end| request.is(end));
        for _ in 0..REDIRECTS_MAX {
            let Some(next) = reply.as_ref().ok().and_then(|reply| self.follow(reply, request)) else { break };
            reply = next;
        }
        self.finish(node, request, reply)
    }

    /// Sends a command to named nodes. Redirects are shown, and not followed.
    pub fn send_to(&mut self, nodes: &[NodeId], request: &Request) -> Result<(), String> {
        nodes.iter().try_for_each(|node| {
            if nodes.len() > 1 {
                request.screen.note(Tone::Faint, &format!("{node}:"));
            }
            let reply = self.ask(*node, request);
            self.finish(*node, request, reply)
        })
    }

    fn target(&self, request: &Request) -> Option<NodeId> {
        let is_sentinel = |id: NodeId| request.is("sentinel") && request.port_at(id) == Port::Sentinel;
        let sentinels = request.view.select(|id, node| node.state == State::Running && is_sentinel(id));
        sentinels.first().copied().or_else(|| request.view.primary_of(self.slot))
    }

    fn ask(&mut self, node: NodeId, request: &Request) -> Result<Value, String> {
        match request.view.state(node) {
            State::Running => {
                let (to, patience) =
                    ((node, request.port_at(node)), &mut |waited| request.keeps_waiting(waited));
                from(node, self.links.ask_at(to, request.words, patience))
            }
            state => Err(format!("{node} is {}.", state.word())),
        }
    }

    /// In a transaction, the command would run at the other node by itself.
    fn follow(&mut self, reply: &Value, request: &Request) -> Option<Result<Value, String>> {
        if self.is_in_transaction || request.is("exec") {
            return None;
        }
        let (redirect, reply) =
            self.links.follow(reply, request.words, &mut |it| request.keeps_waiting(it))?;
        request
            .screen
            .note(Tone::Faint, &format!("Redirected to {}, which has slot {}.", redirect.to, redirect.slot));
        self.slot = redirect.slot;
        Some(from(redirect.to, reply))
    }

    /// A node that fails is what a playground is for, so only an unknown command is an error of the line.
    fn finish(
        &mut self,
        node: NodeId,
        request: &Request,
        reply: Result<Value, String>,
    ) -> Result<(), String> {
        match reply {
            Err(problem) => request.screen.note(Tone::Bad, &problem),
            Ok(Value::Error(text)) if text.starts_with(b"ERR unknown command") => {
                let name = String::from_utf8_lossy(&request.words[0]);
                return Err(format!(
                    "Neither the playground nor {node} has a command '{name:.40}'. Try `help`."
                ));
            }
            Ok(reply) => {
                request.print(&reply);
                if reply.as_error().is_none() && STREAMS.iter().any(|command| request.is(command)) {
                    self.print_stream((node, request.port_at(node)), request);
                }
            }
        }
        Ok(())
    }

    /// Prints messages until Ctrl-C. A script does not wait for them.
    fn print_stream(&mut self, to: (NodeId, Port), request: &Request) {
        while request.input.is_interactive && !request.input.interrupt.is_raised() {
            let Ok(message) = self.links.receive(to, &mut |waited| request.keeps_waiting(waited)) else {
                break;
            };
            request.print(&message);
        }
        self.links.close(to);
    }
}

fn from(node: NodeId, reply: io::Result<Value>) -> Result<Value, String> {
    reply.map_err(|e| format!("{node}: {}.", reason(&e)))
}
