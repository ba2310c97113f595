//! A client that sends the requests of a plan, each at its time. Those of one time are a pipeline.

use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_runtime::Runtime;
use seawall_scenario::{Request, Seats};

use super::Shared;
use super::answer::Answer;
use super::writes::Writes;
use crate::NodeId;
use crate::deployment::Number;
use crate::runtime::SimRuntime;
use crate::session::{Outcome, Session, Way, Words, words};

/// The timeout for each reply.
const PATIENCE: Duration = Duration::from_secs(3);
const CONNECT_MAX: Duration = Duration::from_millis(500);

/// Starts all clients, and returns their machines.
pub(super) fn start_all(shared: &Rc<Shared>) -> Vec<NodeId> {
    let (run, scenario) = (&shared.run, &shared.scenario);
    let start = |number: usize| {
        let (shared, own) = (shared.clone(), number % scenario.node_count());
        let way = if scenario.own_node { Way::Fixed(own) } else { run.topology.way(number) };
        run.add_client(
            &format!("client {number}"),
            (scenario.clients_sit == Seats::Nodes).then_some(own),
            move || Client::new(&shared, way.clone()).work(number),
        )
    };
    (0..scenario.plan.client_count()).map(start).collect()
}

struct Client {
    shared: Rc<Shared>,
    session: Session,
    /// The number under which the checkers know its connection. They rely on the order within one.
    connection: u32,
    /// The server that has answered last.
    server: Option<Number>,
    writes: Writes,
}

impl Client {
    fn new(shared: &Rc<Shared>, way: Way) -> Client {
        let session = Session::new(way, PATIENCE).connecting_within(CONNECT_MAX);
        let (connection, writes) = (shared.run.shared.new_connection(), Writes::new(shared));
        Client { shared: shared.clone(), session, connection, server: None, writes }
    }

    async fn work(mut self, number: usize) {
        let shared = self.shared.clone();
        let mut own: Vec<&Request> =
            shared.scenario.plan.requests.iter().filter(|it| it.client == number).collect();
        own.sort_by_key(|request| request.at);
        // A redirection in a cluster would repeat the whole pipeline.
        let has_pipelines = !shared.scenario.topology.has_slots();
        for pipeline in own.chunk_by(|one, next| has_pipelines && (one.at, one.node) == (next.at, next.node))
        {
            SimRuntime::sleep((shared.began + pipeline[0].at).saturating_sub(shared.run.now())).await;
            if self.may_send().await {
                self.send(pipeline).await;
            }
        }
        shared.working.set(shared.working.get() - 1);
        std::future::pending().await
    }

    /// After a restart of a single node, its data are read before any client writes. False if the node is down.
    async fn may_send(&self) -> bool {
        let Some(lives) = &self.shared.lives else { return true };
        while self.shared.run.deployment.is_up(0) && !lives.is_read() {
            SimRuntime::sleep(Duration::from_millis(1)).await;
        }
        lives.is_read()
    }

    async fn send(&mut self, pipeline: &[&Request]) {
        let shared = self.shared.clone();
        let (run, lives, order) = (&shared.run, shared.lives.as_ref(), &shared.order);
        let node = pipeline[0].node.unwrap_or(run.shared.primary.get());
        let now_ms = run.sim.wall_clock_of(run.machine(node)).millis();
        let requests: Vec<Request> = pipeline.iter().map(|request| request.at_time(now_ms)).collect();
        let begin = |request| {
            let batch =
                lives.map(|lives| lives.begin(self.connection, request, shared.metered.effects(request)));
            let operation = order.borrow_mut().begin(self.connection, request, run.now());
            (self.writes.begin(self.connection, request), batch, operation)
        };
        let begun: Vec<_> = requests.iter().map(begin).collect();
        let (server, answers) = self.exchange(&requests).await;
        for ((request, answer), (write, batch, operation)) in requests.iter().zip(&answers).zip(begun) {
            self.writes.end(write, request, server, answer);
            order.borrow_mut().end(operation, request, answer, run.now());
            if let Some((lives, batch)) = lives.zip(batch) {
                lives.end(batch, &self.writes.counts(request, answer), answer);
            }
        }
    }

    /// Returns the server that has got the requests, and what is known about each.
    async fn exchange(&mut self, requests: &[Request]) -> (Option<Number>, Vec<Answer>) {
        let wires: Vec<Vec<Words>> = requests.iter().map(wire).collect();
        let outcome = match requests[0].node {
            Some(node) => self.session.request_at(node, &wires.concat()).await,
            None => self.session.request(requests[0].key(), &wires.concat()).await,
        };
        self.note_server(if let Outcome::Answered { node, .. } = outcome { Some(node) } else { None });
        match outcome {
            Outcome::NotSent => (None, vec![Answer::Refused; requests.len()]),
            Outcome::Unknown(node) => (Some(node), vec![Answer::Unknown; requests.len()]),
            Outcome::Answered { node, replies } => {
                let mut replies = replies.into_iter();
                let answer = |(request, wire): (_, &Vec<Words>)| {
                    answer(request, replies.by_ref().take(wire.len()).collect())
                };
                (Some(node), requests.iter().zip(&wires).map(answer).collect())
            }
        }
    }

    /// Another server, or none, means another connection from now on.
    fn note_server(&mut self, server: Option<Number>) {
        if server.is_none() || server != self.server {
            self.writes.forget_unconfirmed();
            self.connection = self.shared.run.shared.new_connection();
        }
        self.server = server;
    }
}

/// The commands on the wire. They leave database 0 selected.
fn wire(request: &Request) -> Vec<Words> {
    let select = |db: usize| vec![words(&["SELECT", &db.to_string()])];
    if request.db == 0 { request.wire() } else { [select(request.db), request.wire(), select(0)].concat() }
}

fn answer(request: &Request, mut replies: Vec<Value>) -> Answer {
    if request.db != 0 && (replies.pop().is_none() || !replies[0].is_ok()) {
        return Answer::Unknown;
    }
    replies.pop().map_or(Answer::Unknown, |last| Answer::of(request, last))
}
