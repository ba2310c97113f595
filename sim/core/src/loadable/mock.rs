//! The host of one engine. A module's thread is a task here. As a real one does, it takes the lock either between two
//! tasks of the node, or when a step lends it.
//!
//! At a primary, each event of TYPED.PUSH or SADD is counted twice: by a job in its own batch, and later by a timer.

use std::cell::{Cell, OnceCell, RefCell};
use std::io;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use seawall_data::dump::Opaque;
use seawall_data::types::module::Module as Value;
use seawall_engine::activity::{Activity, Blocker};
use seawall_engine::effects::Audience;
use seawall_engine::host::{self, Caller, Child, ChildWork, Event, Host, Ticket, WaitEnd};
use seawall_engine::{Class, Engine};
use seawall_runtime::{Monotonic, Now, Runtime};
use tokio::sync::oneshot;

use super::child::Pipe;
use super::requests::OWN_KEYS;
use super::value::Elements;
use super::writes::{self, Done, PUSHED, Write};
use super::{PLAN, modules};
use crate::events::Rule;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::world::World;
use crate::{probe, replies, variation};

const PAUSED: Rule =
    Rule::new("module-paused", "During CLIENT PAUSE, modules change neither data nor the offset.");

const TIMER_DELAY: Duration = Duration::from_millis(50);
/// The times between a thread's commit and its reply.
const REPLY_MICROS: [u64; 4] = [0, 0, 300, 20_000];
const DYING_CHILDREN_PERCENT: u64 = 12;

/// A database and a key.
type Place = (usize, Vec<u8>);

#[derive(Default)]
pub(super) struct Mock {
    node: OnceCell<Weak<dyn AsRef<RefCell<Engine>>>>,
    is_due: Cell<bool>,
    waker: Cell<Option<Waker>>,
    /// The threads that wait for the lock.
    waiting: RefCell<Vec<(Write, oneshot::Sender<Done>)>>,
    unblocked: RefCell<Vec<(Ticket, Done)>>,
    jobs: RefCell<Vec<Place>>,
    /// In the order of their times.
    timers: RefCell<Vec<(Monotonic, Place)>>,
    pub kills_next_child: Cell<bool>,
}

thread_local!(static ALL: RefCell<Vec<Weak<Mock>>> = RefCell::default());
thread_local!(static STREAMS: Cell<u64> = const { Cell::new(0) });

pub(super) fn new_host() -> Rc<dyn Host> {
    let mock = Rc::new(Mock::default());
    ALL.with_borrow_mut(|all| {
        all.retain(|it| it.strong_count() > 0);
        all.push(Rc::downgrade(&mock));
    });
    mock
}

/// Whether any engine of this run has had a mock.
pub(super) fn has_started() -> bool {
    ALL.with_borrow(|all| !all.is_empty())
}

fn now() -> Now {
    Now { mono: SimRuntime::now(), wall: SimRuntime::wall_clock() }
}

/// The engine of a check uses up no stream of the run.
fn new_random() -> Random {
    let number = STREAMS.replace(STREAMS.get() + u64::from(!probe::is_observing()));
    World::current().on_env(|env| env.seeds.stream("mock", number))
}

impl Mock {
    pub fn of(engine: &Engine) -> Rc<Mock> {
        let host = engine.hosting.host().expect("only a host adds the commands of modules");
        let is_host = |mock: &&Weak<Mock>| std::ptr::addr_eq(mock.as_ptr(), Rc::as_ptr(&host));
        ALL.with_borrow(|all| all.iter().find(is_host)?.upgrade()).expect("each host is a mock")
    }

    pub fn start_thread(self: Rc<Self>, ticket: Ticket, write: Write, delay: Duration) {
        let mut random = new_random();
        SimRuntime::spawn(async move {
            SimRuntime::sleep(delay).await;
            let Ok(result) = self.ask_for_lock(write, random.percent(50)).await else { return };
            SimRuntime::sleep(Duration::from_micros(random.pick(&REPLY_MICROS))).await;
            self.unblocked.borrow_mut().push((ticket, result));
            self.wake();
        });
    }

    fn ask_for_lock(&self, write: Write, is_node_asleep: bool) -> oneshot::Receiver<Done> {
        let (sender, receiver) = oneshot::channel();
        self.waiting.borrow_mut().push((write, sender));
        match self.node.get().and_then(Weak::upgrade).filter(|_| is_node_asleep) {
            Some(node) => self.lend(&mut (*node).as_ref().borrow_mut(), now()),
            None => self.wake(),
        }
        receiver
    }

    fn lend(&self, engine: &mut Engine, now: Now) {
        while let Some((write, sender)) = self.next_holder(engine, now) {
            check_pause(engine, now, |engine| {
                host::begin_hold(engine);
                let _ = sender.send((write.method)(&write, engine, now));
                host::end_hold(engine, now).then(|| self.wake());
            });
        }
    }

    fn next_holder(&self, engine: &Engine, now: Now) -> Option<(Write, oneshot::Sender<Done>)> {
        self.waiting.borrow_mut().pop_if(|_| host::may_work(engine, now.mono))
    }

    /// Returns the time of the next timer, if that may fire.
    fn fire_timers(&self, engine: &mut Engine, now: Now) -> Option<Monotonic> {
        while host::may_work(engine, now.mono) {
            let due = self.timers.borrow().first()?.0;
            if due > now.mono {
                return Some(due);
            }
            let (_, place) = self.timers.borrow_mut().remove(0);
            check_pause(engine, now, |it| {
                host::in_own_batch(it, now, |it| count(it, "timers:", &place, now))
            });
        }
        None
    }
}

fn check_pause(engine: &mut Engine, now: Now, work: impl FnOnce(&mut Engine)) {
    let state = |engine: &Engine| (engine.changes, engine.replication_offset());
    let (before, blocker) = (state(engine), engine.blocker(Activity::LazyExpiry, now.mono));
    work(engine);
    if blocker == Some(Blocker::ClientPause) && state(engine) != before {
        let text = format!("a module writes during CLIENT PAUSE, at offset {}", before.1);
        replies::accuse(World::current().life().node, PAUSED.broken(text));
    }
}

/// Increments a counter in the slot of a key, unless the server refuses that.
fn count(engine: &mut Engine, counter: &str, (db, key): &Place, now: Now) {
    if !engine.replication.is_replica() {
        let name = [OWN_KEYS.as_bytes(), counter.as_bytes(), key].concat();
        let caller = Caller { db: *db, is_admitted: true, ..Caller::default() };
        let _ = writes::call(engine, caller, &[b"INCR", &name], Audience::ALL, now);
    }
}

/// A server that cannot write its first files exits, which scenarios do not expect.
fn may_lose_child(engine: &Engine) -> bool {
    PLAN.get().is_some_and(|plan| plan.has_dying_children)
        && !variation::has_healed()
        && !probe::is_observing()
        && !engine.keyspace.is_empty()
        && engine.group.as_ref().is_none_or(|state| state.group.state_word() != "forming")
}

impl Host for Mock {
    fn start(&self, engine: &mut Engine, _: Now) -> Result<(), String> {
        [Class::Generic, Class::Set].into_iter().for_each(|class| engine.hosting.listen(Some(class)));
        engine.config.loadable.lines.clone().iter().try_for_each(|line| {
            modules::load(engine, &line.path).map_err(|reason| line.place.error(reason).to_string())
        })
    }

    fn attach(&self, node: Rc<dyn AsRef<RefCell<Engine>>>) {
        self.node.get_or_init(|| Rc::downgrade(&node));
    }

    fn poll_work(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.waker.set(Some(cx.waker().clone()));
        if self.is_due.take() { Poll::Ready(()) } else { Poll::Pending }
    }

    fn wake(&self) {
        self.is_due.set(true);
        self.waker.take().into_iter().for_each(Waker::wake);
    }

    fn step(&self, engine: &mut Engine, now: Now) -> Option<Monotonic> {
        self.lend(engine, now);
        for (ticket, result) in self.unblocked.take() {
            let reply =
                result.map_or_else(|it| [b"-", it.text(), b"\r\n"].concat(), |()| b"+OK\r\n".to_vec());
            host::answer(engine, ticket, (reply, Duration::ZERO), true, now);
        }
        self.fire_timers(engine, now)
    }

    fn on_event(&self, engine: &mut Engine, event: &Event) {
        let Event::Key { db, name, key, .. } = event else { return };
        if (name == PUSHED || name == "sadd" && key.starts_with(b"set:")) && !engine.is_applying() {
            self.jobs.borrow_mut().push((*db, key.clone()));
            self.timers.borrow_mut().push((SimRuntime::now() + TIMER_DELAY, (*db, key.clone())));
            host::at_end_of_batch(engine);
            self.wake();
        }
    }

    fn end_batch(&self, engine: &mut Engine) {
        self.jobs.take().iter().for_each(|place| count(engine, "events:", place, now()));
    }

    fn on_wait_end(&self, _: Ticket, end: WaitEnd) -> bool {
        end == WaitEnd::Left
    }

    fn read_value(&self, _: &mut Engine, _: (usize, &[u8]), fields: &Opaque) -> Option<Value> {
        Elements::read(fields).map(Value::new)
    }

    fn fork(&self, engine: &mut Engine, work: ChildWork<'_>) -> io::Result<Box<dyn Child>> {
        let (mut output, mut random) = (Vec::new(), new_random());
        work(engine, &mut output)?;
        let dies =
            self.kills_next_child.take() || random.percent(DYING_CHILDREN_PERCENT) && may_lose_child(engine);
        Ok(Box::new(Pipe::new(output, dies, random)))
    }
}
