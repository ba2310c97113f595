//! What the engine calls.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::task::{self, Poll};
use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::{Monotonic, Now};
use seawall_config::loadable::{ModuleLine, ModuleParameter};
use seawall_config::{ConfigError, SetError};
use seawall_data::dump::Opaque;
use seawall_data::dump::module::ModuleAux;
use seawall_data::types::module::{Module as Value, ModuleRef};
use seawall_engine::access::for_modules::CHANNEL_FINDER;
use seawall_engine::command::Command;
use seawall_engine::host::{self, Child, ChildWork, Event, Host, Login, Ticket, WaitEnd};
use seawall_engine::session::{Session, SessionHandle};
use seawall_engine::{Call, Engine, Failure};
use seawall_runtime::tokio::descriptors;

use crate::api::administration::{self, channels, clients, configuring, filters, info, logins, passwords};
use crate::api::{self, children, events, flags, notifications, running, timers, types, unblocking, values};
use crate::scope::{self, Scope};
use crate::{ffi, heap, loading, lock, process, wake};

const SHUTDOWN_PATIENCE: Duration = Duration::from_secs(5);

struct Libraries;

/// The host of the one node of this process.
pub fn new_host() -> Rc<dyn Host> {
    ffi::FINDER.get_or_init(|| api::find);
    host::KEY_FINDER.get_or_init(|| running::find_keys);
    CHANNEL_FINDER.get_or_init(|| channels::FINDER);
    lock::start();
    process::seed_random_numbers();
    descriptors::note_clients();
    Rc::new(Libraries)
}

/// Tells the modules that the node has stopped, and ends their child. If they or their handlers of the exit hang, the process ends anyway.
pub fn shut_down(exit_code: i32) {
    let watch = move || {
        std::thread::sleep(SHUTDOWN_PATIENCE);
        tracing::warn!("A module has not ended within {SHUTDOWN_PATIENCE:?}. Exiting without it.");
        process::exit(exit_code)
    };
    if lock::is_held_here() && std::thread::Builder::new().spawn(watch).is_ok() && exit_code == 0 {
        lock::with_idle_engine(events::on_shutdown);
    }
    children::kill_child(0);
}

impl Host for Libraries {
    fn start(&self, engine: &mut Engine, now: Now) -> Result<(), String> {
        flags::refresh(engine, now);
        for line in engine.config.loadable.lines.clone() {
            loading::load(engine, &line, false).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    fn write_docs(&self, command: &Command, reply: &mut Reply<'_>) {
        api::command_docs::write(command, reply);
    }

    fn attach(&self, node: Rc<dyn AsRef<RefCell<Engine>>>) {
        lock::attach(node);
    }

    fn poll_work(&self, cx: &mut task::Context<'_>) -> Poll<()> {
        wake::poll(cx)
    }

    fn wake(&self) {
        wake::wake();
    }

    fn step(&self, engine: &mut Engine, now: Now) -> Option<Monotonic> {
        flags::refresh(engine, now);
        lock::lend(engine, now.mono);
        unblocking::step(engine, now);
        timers::step(engine, now).into_iter().chain(administration::step(engine, now)).min()
    }

    fn on_event(&self, engine: &mut Engine, event: &Event) {
        scope::at(engine.hosting.time_of_events(), || match event {
            Event::Key { db, class, name, key } => notifications::deliver(engine, (*db, key), *class, name),
            Event::WaitEnded => unblocking::tell_of_ends(engine),
            _ => events::deliver(engine, event),
        });
        values::on_event(event);
        administration::on_event(engine, event);
    }

    fn free_values(&self, engine: &mut Engine) {
        values::tell_departures(engine);
    }

    fn end_batch(&self, engine: &mut Engine) {
        scope::at(engine.hosting.time_of_events(), || notifications::end_batch(engine));
    }

    fn on_wait_end(&self, ticket: Ticket, end: WaitEnd) -> bool {
        unblocking::on_wait_end(ticket, end)
    }

    fn memory_bytes(&self) -> usize {
        heap::used_bytes()
    }

    fn read_value(&self, engine: &mut Engine, key: (usize, &[u8]), fields: &Opaque) -> Option<Value> {
        values::read(engine, key, fields).map(Value::new)
    }

    fn copy_value(&self, value: ModuleRef<'_>, to: (usize, &[u8])) -> Option<Value> {
        value.whole::<values::Foreign>()?.copy(to).map(Value::new)
    }

    fn can_save(&self, value: ModuleRef<'_>) -> bool {
        value.whole::<values::Foreign>().is_none_or(values::Foreign::can_be_saved)
    }

    fn value_bytes(&self, value: ModuleRef<'_>, samples: usize) -> usize {
        value.whole::<values::Foreign>().map_or(0, |value| value.reported_bytes(samples))
    }

    fn save_aux(&self, engine: &mut Engine, is_before_keys: bool) -> Vec<Vec<u8>> {
        types::all().filter_map(|it| it.save_aux(engine, is_before_keys)).collect()
    }

    fn load_aux(&self, engine: &mut Engine, aux: ModuleAux<'_>) -> bool {
        types::named(&aux.type_name).and_then(|it| it.load_aux(engine, aux)).is_some()
    }

    fn load(&self, engine: &mut Engine, line: &ModuleLine) -> Result<(), ConfigError> {
        loading::load(engine, line, true)
    }

    fn parameters(&self, engine: &mut Engine) -> Vec<ModuleParameter> {
        configuring::describe_all(engine)
    }

    fn set_parameters(&self, engine: &mut Engine, pairs: &[(&[u8], &[u8])]) -> Result<(), SetError> {
        configuring::set(engine, pairs)
    }

    fn write_info(&self, engine: &mut Engine, words: &BTreeSet<Vec<u8>>, text: &mut String) {
        info::write(engine, words, text);
    }

    fn describe(&self, module: &str) -> (usize, Vec<&'static str>) {
        loading::named(module).map(|it| (filters::count(it), it.option_names())).unwrap_or_default()
    }

    fn filter(&self, engine: &mut Engine, client_id: u64, request: Request<'_>) -> Option<OwnedRequest> {
        // A filter is code of a module too, and must not see a state of which that has not been told.
        if Scope::current().is_none() && host::may_answer(engine) {
            host::settle(engine);
        }
        filters::run(engine, client_id, request)
    }

    fn redacted(&self, session: &Session, command: &str) -> Vec<usize> {
        clients::redacted(session, command)
    }

    fn running_client(&self) -> Option<SessionHandle> {
        Scope::current()?.client
    }

    fn log_in(&self, call: &mut Call<'_>, user: &[u8], password: &[u8]) -> Option<Login> {
        passwords::check(call, [user, password])
    }

    fn refuse_at(&self, ticket: Ticket, at: Monotonic, failure: Failure) {
        ffi::locked(&passwords::REFUSALS).push((at, ticket, failure));
    }

    fn on_user_change(&self, engine: &mut Engine, client_id: u64) {
        logins::on_user_change(engine, client_id);
    }

    fn on_certificate(&self, client_id: u64, certificate: String) {
        ffi::locked(&clients::CERTIFICATES).insert(client_id, certificate);
    }

    fn fork(&self, engine: &mut Engine, work: ChildWork<'_>) -> io::Result<Box<dyn Child>> {
        process::fork_snapshot(engine, work)
    }
}
