//! Follows the queries of a run. One that its handler answers is judged there. For one that takes slices, shards or a
//! cursor, the client holds a [`Watch`]. The data are then looked at around each command and after each poll.

use std::cell::RefCell;
use std::collections::BTreeMap;

use seawall_engine::Call;

use super::answer::{Answer, Row};
use super::corpus::Corpus;
use super::question::Question;
use super::verdict::shown;
use super::window::Window;
use crate::bare_engine::decoded;
use crate::environment::NodeId;
use crate::events::Rule;
use crate::probe::{decline, is_observing, unobserved};
use crate::replies::accuse;
use crate::server::Process;
use crate::world::World;

const SAME: Rule = Rule::new("same-answer", "Nodes with the same documents and graphs give the same answer.");

thread_local!(static JUDGE: RefCell<Judge> = RefCell::default());

#[derive(Default)]
struct Judge {
    servers: BTreeMap<NodeId, Process>,
    /// By the seed of the question. `None` until a server begins with it.
    watched: BTreeMap<u64, Option<Window>>,
    has_observer: bool,
}

/// Notes that the machine whose code runs has started a server.
pub fn add_server(process: &Process) {
    if !is_observing() {
        JUDGE.with_borrow_mut(|judge| judge.servers.insert(World::current().life().node, process.clone()));
    }
}

/// Returns the window of a query that no client watches.
pub fn before_command(name: &str, call: &Call<'_>) -> Option<Window> {
    look_at_own(call);
    let question = matches!(name, "ft.search" | "ft.aggregate").then(|| Question::of(call.request))??;
    let server = World::current().life().node;
    let mut window = Window::new(question, server, call)?;
    window.look(server, Some(call.engine), call.stamp_ms());
    JUDGE.with_borrow_mut(|Judge { servers, watched, .. }| {
        look(&mut window, servers.iter().filter(|it| *it.0 != server));
        let Some(place) = watched.get_mut(&window.question.seed) else { return Some(window) };
        *place = Some(window);
        None
    })
}

/// The handler's reply begins at `start`, if it has completed it.
pub fn after_command(call: &mut Call<'_>, window: Option<Window>, start: usize) {
    look_at_own(call);
    let mut answer = Answer::default();
    if let Some(window) = window.filter(|_| !call.reply.has_gaps())
        && let Some(reply) = call.reply.out().get(start..).and_then(decoded)
        && answer.add(&window.question, &reply).is_some()
    {
        check(&window, &answer);
    }
}

fn look_at_own(call: &Call<'_>) {
    JUDGE.with_borrow_mut(|judge| {
        for window in judge.watched.values_mut().flatten().filter(|_| !is_observing()) {
            window.look(World::current().life().node, Some(call.engine), call.stamp_ms());
            window.note_state();
        }
    });
}

fn look_at_all() {
    JUDGE.with_borrow_mut(|Judge { servers, watched, .. }| {
        watched.values_mut().flatten().for_each(|window| look(window, servers.iter()));
    });
}

fn look<'a>(window: &mut Window, servers: impl Iterator<Item = (&'a NodeId, &'a Process)>) {
    let (asked, has_shards) = (window.server, window.has_shards);
    for (server, process) in servers.filter(|it| has_shards || *it.0 == asked) {
        let now_ms = World::current().on_env(|env| env.node(*server).clock.wall(env.now).millis());
        if unobserved(|| process.inspect(|engine| window.look(*server, Some(engine), now_ms))).is_none() {
            window.look(*server, None, now_ms);
        }
    }
    window.note_state();
}

/// `None` unless the answer was judged and is right.
fn check(window: &Window, answer: &Answer) -> Option<()> {
    if let Some(reason) = window.doubt() {
        decline("query", reason);
        return None;
    }
    window.check(answer).map(count).map_err(|finding| accuse(window.server, *finding)).ok()
}

fn count(rule: Rule) {
    World::current().on_env(|env| env.coverage.count_named(&format!("rule {}", rule.name)));
}

/// The fingerprints of the servers that have answered, and the documents.
type State = (Vec<u64>, Corpus);

/// A question that a client asks one or more servers, one after the other.
pub struct Watch {
    pub question: Question,
    /// The fingerprints of the servers' definitions and graphs, before the request.
    graphs: BTreeMap<NodeId, u64>,
    /// The rows of the last answer, with all that has decided them.
    last: Option<(State, Vec<Row>)>,
}

impl Watch {
    pub fn new(seed: u64) -> Watch {
        if !JUDGE.with_borrow_mut(|judge| std::mem::replace(&mut judge.has_observer, true)) {
            World::current().observers.add(|_| look_at_all());
        }
        Watch { question: Question::new(seed), graphs: BTreeMap::new(), last: None }
    }

    /// Call it before each request. After one without a reply there must be no other, since that may still run.
    pub fn begin(&mut self) {
        let servers: Vec<_> = JUDGE.with_borrow(|judge| judge.servers.keys().copied().collect());
        self.graphs = servers.into_iter().filter_map(|it| Some((it, graphs_of(it)?))).collect();
        JUDGE.with_borrow_mut(|judge| judge.watched.insert(self.question.seed, None));
    }

    pub fn end(&mut self, answer: Answer) {
        let window = JUDGE.with_borrow_mut(|judge| judge.watched.remove(&self.question.seed)).flatten();
        let Some(window) = window.filter(|it| check(it, &answer).is_some() && it.is_comparable(&answer))
        else {
            return;
        };
        let steady = |server| graphs_of(server).filter(|it| self.graphs.get(&server) == Some(it));
        if let Some(state) = window.servers().map(steady).collect::<Option<_>>().zip(window.steady().cloned())
        {
            self.compare(window.server, state, answer.rows);
        }
    }

    fn compare(&mut self, server: NodeId, state: State, rows: Vec<Row>) {
        match self.last.replace((state.clone(), rows.clone())).filter(|last| last.0 == state) {
            Some((_, before)) if before != rows => {
                let [one, other] = [before, rows].map(|it| shown(it.into_iter()));
                accuse(server, SAME.broken(format!("{} has two answers:{one}\n  and{other}", self.question)));
            }
            Some(_) => count(SAME),
            None => {}
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        _ = JUDGE.try_with(|judge| judge.borrow_mut().watched.remove(&self.question.seed));
    }
}

fn graphs_of(server: NodeId) -> Option<u64> {
    JUDGE.with_borrow(|judge| judge.servers.get(&server)?.inspect(|engine| engine.state().fingerprint()))
}
