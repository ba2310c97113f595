//! The program's connections. What it sends is noted and counted here as it arrives, even if it never reaches a server.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::addresses::Addresses;
use super::conversation::Conversation;
use super::frames::Requests;
use super::login::Access;
use super::messages::{Accepted, Permit};
use super::record::Record;
use super::relay::{Batch, Input, Relay, Request, awaits_reply};
use super::schedule::{Entry, Schedule};
use super::sidecars;
use crate::session::Words;
use crate::{request, verdict};

/// The connections that the program has not closed, by the numbers that the real sockets give them.
pub(super) struct Connections {
    schedule: Rc<Schedule>,
    addresses: Rc<Addresses>,
    pub record: Option<Record>,
    open: BTreeMap<u64, Connection>,
    /// Whether the program has made a user.
    has_own_users: bool,
}

struct Connection {
    /// Its number in the log.
    logged: usize,
    endpoint: usize,
    requests: Requests,
    count: u64,
    /// `None` if logins pass unchanged.
    access: Option<Access>,
    /// Within a transaction, the steps that wait for the reply to a queued command. That comes with EXEC.
    deferred: Option<Vec<Entry>>,
    to_relay: mpsc::UnboundedSender<Input>,
}

impl Connections {
    pub fn new(schedule: &Rc<Schedule>, record: Option<Record>) -> Connections {
        let served = &schedule.served;
        let all = served.endpoints.iter().map(|endpoint| endpoint.address).zip(served.ports.iter().copied());
        let addresses = Rc::new(Addresses::new(served.options.host(), all));
        Connections {
            schedule: schedule.clone(),
            addresses,
            record,
            open: BTreeMap::new(),
            has_own_users: false,
        }
    }

    pub fn on_open(&mut self, number: u64, Accepted { port, owner, name, to_program }: Accepted) {
        let (served, schedule) = (&self.schedule.served, self.schedule.clone());
        let (process, machine) = served.sides.borrow_mut().place(&owner);
        let endpoint = served.route(port, (process, machine));
        let (server, is_to_endpoint) = (&served.endpoints[endpoint], port >= served.endpoints.len());
        let sidecar =
            (served.options.has_proxy && is_to_endpoint).then(|| served.sides.borrow().sidecar_for(machine));
        let target = sidecar.map_or((server.machine, server.address), |it| (it, sidecars::address_on(it)));
        let (node, is_sentinel) = (sidecar.map_or(&*server.name, |_| "proxy"), server.is_sentinel);
        let mut noted = verdict::Connection::new((process, machine), node, sidecar.is_some());
        (noted.is_to_sentinel, noted.is_to_endpoint) = (is_sentinel, is_to_endpoint);
        let logged = served.on_log(|log, now| log.on_open(&name, noted, now)).unwrap_or_default();
        self.record.iter_mut().filter(|_| !is_sentinel).for_each(|record| record.on_open(number));

        let (login, (to_relay, batches)) = (served.options.login.clone(), mpsc::unbounded_channel());
        let access = (login.is_some() || served.options.judges).then(|| Access::new(login, is_sentinel));
        let requests = Requests::default();
        self.open.insert(
            number,
            Connection { logged, endpoint, requests, count: 0, access, deferred: None, to_relay },
        );
        let conversation = Conversation::new(self.addresses.clone(), endpoint, is_sentinel).into();
        let relay = Relay {
            schedule,
            connection: logged,
            endpoint,
            target,
            conversation,
            to_program,
            awaited: RefCell::default(),
        };
        drop(served.run.sim.run_on(machine, relay.run(batches)));
    }

    pub fn on_bytes(&mut self, number: u64, bytes: &[u8], permit: Permit) {
        let Some(connection) = self.open.get_mut(&number) else { return };
        let (mut requests, now) = (Vec::new(), self.schedule.served.now());
        let not_before = self.schedule.held_until.get();
        for words in connection.requests.feed(bytes) {
            self.has_own_users |= request::name(&words) == "acl|setuser";
            connection.access.iter_mut().for_each(|access| access.has_own_users = self.has_own_users);
            self.record
                .iter_mut()
                .for_each(|record| record.on_request(number, connection.endpoint, now, words.clone()));
            requests.push(connection.on_request(words, &self.schedule));
        }
        _ = connection.to_relay.send(Input::Batch(Batch {
            requests,
            garbage: connection.requests.take_garbage(),
            not_before,
            _permit: permit,
        }));
    }

    pub fn on_keepalive(&mut self, number: u64, idle: Duration) {
        self.open.get(&number).inspect(|connection| _ = connection.to_relay.send(Input::Keepalive(idle)));
    }

    pub fn on_close(&mut self, number: u64) {
        let Some(connection) = self.open.remove(&number) else { return };
        self.schedule.served.on_log(|log, now| log.on_close(connection.logged, false, now));
        self.record.iter_mut().for_each(|record| record.on_close(number));
    }

    pub fn close_all(&mut self) {
        Vec::from_iter(self.open.keys().copied()).into_iter().for_each(|number| self.on_close(number));
    }
}

impl Connection {
    fn on_request(&mut self, mut words: Words, schedule: &Rc<Schedule>) -> Request {
        self.count += 1;
        schedule.served.on_log(|log, now| log.on_request(self.logged, self.count, &words, now));
        let refusal = self.access.as_mut().and_then(|access| access.admit(&mut words).err());
        let mut steps = schedule.on_command(&words, schedule.served.endpoints[self.endpoint].is_sentinel);
        let is = |name: &str| words[0].eq_ignore_ascii_case(name.as_bytes());
        match &mut self.deferred {
            deferred if is("exec") || is("discard") || is("reset") => {
                steps.extend(deferred.take().unwrap_or_default())
            }
            Some(deferred) => deferred.extend(steps.extract_if(.., |entry| awaits_reply(entry))),
            deferred => *deferred = is("multi").then(Vec::new),
        }
        Request { number: self.count, words, refusal, steps }
    }
}
