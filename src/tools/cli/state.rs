//! What commands have made of a connection, so that the prompt can show it and a new connection gets it again.

use seawall_base::protocol::client::Value;

use crate::address;
use crate::connection::is_unix_socket;
use crate::replies::host_of;

pub type Words = Vec<Vec<u8>>;

#[derive(Default)]
pub struct State {
    pub address: String,
    /// The arguments of AUTH. Empty without a login.
    pub credentials: Words,
    pub database: u32,
    pub is_resp3: bool,
    /// The commands since MULTI.
    queued: Option<Vec<Words>>,
    is_watching: bool,
}

impl State {
    pub fn new(address: String, credentials: Words, database: u32, is_resp3: bool) -> State {
        State { address, credentials, database, is_resp3, ..State::default() }
    }

    pub fn prompt(&self) -> String {
        let kind = if is_unix_socket(&self.address) { "redis " } else { "" };
        let database = if self.database == 0 { String::new() } else { format!("[{}]", self.database) };
        format!("{kind}{}{database}{}> ", self.address, if self.queued.is_some() { "(TX)" } else { "" })
    }

    /// Whether the next command would mean something else on another connection.
    pub fn is_in_transaction(&self) -> bool {
        self.queued.is_some() || self.is_watching
    }

    pub fn end_transaction(&mut self) -> Vec<Words> {
        self.is_watching = false;
        self.queued.take().unwrap_or_default()
    }

    pub fn on_reply(&mut self, request: &[Vec<u8>], reply: &Value) {
        match (&*name_of(request), &mut self.queued, reply) {
            ("exec", Some(_), _) => {
                let results = reply.as_values().unwrap_or_default();
                self.end_transaction().iter().zip(results).for_each(|(it, reply)| self.on_reply(it, reply));
            }
            (_, _, Value::Error(_)) => {}
            (_, Some(queued), Value::Simple(text)) if text == b"QUEUED" => queued.push(request.to_vec()),
            (name, ..) => self.on_success(name, request.get(1..).unwrap_or_default()),
        }
    }

    fn on_success(&mut self, name: &str, arguments: &[Vec<u8>]) {
        match (name, arguments) {
            ("select", [number]) => self.database = String::from_utf8_lossy(number).parse().unwrap_or(0),
            ("auth", _) => self.credentials = arguments.to_vec(),
            ("hello", [version, options @ ..]) => self.on_hello(version, options),
            ("multi", _) => self.queued = Some(Vec::new()),
            ("watch", _) => self.is_watching = true,
            ("discard" | "unwatch", _) => drop(self.end_transaction()),
            ("reset", _) => *self = State { address: self.address.clone(), ..State::default() },
            _ => {}
        }
    }

    fn on_hello(&mut self, version: &[u8], options: &[Vec<u8>]) {
        self.is_resp3 = version == b"3";
        if let Some(login) = options.windows(3).find(|three| name_of(three) == "auth") {
            self.credentials = login[1..].to_vec();
        }
    }

    /// Reads MOVED or ASK. An empty host is that of the node that has replied.
    pub fn redirect(&self, reply: &Value) -> Option<Redirect> {
        let words = Vec::from_iter(str::from_utf8(reply.as_error()?).ok()?.split(' '));
        let [kind @ ("MOVED" | "ASK"), slot, target] = words[..] else { return None };
        let (host, port) = target.rsplit_once(':')?;
        let host = if host.is_empty() { host_of(&self.address) } else { host };
        let address = address::of_options(None, Some(host), Some(port), None).ok()?.address;
        Some(Redirect { address, slot: slot.parse().ok()?, is_ask: kind == "ASK" })
    }
}

pub struct Redirect {
    pub address: String,
    pub slot: u16,
    pub is_ask: bool,
}

/// The first word in lower case.
pub fn name_of(request: &[Vec<u8>]) -> String {
    request.first().map(|name| String::from_utf8_lossy(name).to_lowercase()).unwrap_or_default()
}
