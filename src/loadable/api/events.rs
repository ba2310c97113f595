//! Events of the server.

use std::ffi::{c_char, c_int, c_void};
use std::sync::Mutex;

use seawall_engine::Engine;
use seawall_engine::host::{Event, Load, Stage};

use super::flags;
use super::server::ClientDetails;
use crate::context::Context;
use crate::ffi::{ERR, OK, Status, c_string, functions, locked};
use crate::module::Module;
use crate::scope::{self, Scope};

functions! {
    SubscribeToServerEvent => subscribe,
    IsSubEventSupported => is_supported,
}

const ROLE: u64 = 0;
const SAVE: u64 = 1;
const FLUSH: u64 = 2;
const LOAD: u64 = 3;
const CLIENT: u64 = 4;
const SHUTDOWN: u64 = 5;
const REPLICA: u64 = 6;
const PRIMARY_LINK: u64 = 7;
const TICK: u64 = 8;
const MODULE: u64 = 9;
const SWAP: u64 = 11;
const PARAMETERS: u64 = 16;
/// The events of Redis 7.2. Modules insist on subscribing, so they may also to those that never come.
const KNOWN: u64 = 18;

/// The events that come, each with the number of its subevents.
const SUBEVENTS: [(u64, u64); 12] = [
    (ROLE, 2),
    (SAVE, 6),
    (FLUSH, 2),
    (LOAD, 5),
    (CLIENT, 2),
    (SHUTDOWN, 0),
    (REPLICA, 2),
    (PRIMARY_LINK, 2),
    (TICK, 0),
    (MODULE, 2),
    (SWAP, 0),
    (PARAMETERS, 1),
];

/// The numbers of the events that come, for the reference.
pub fn server_events() -> impl Iterator<Item = u64> {
    SUBEVENTS.into_iter().map(|(id, _)| id)
}

#[repr(C)]
#[derive(Clone, Copy)]
struct Kind {
    id: u64,
    version: u64,
}

type Function = extern "C" fn(&Context, Kind, u64, *const c_void);

static SUBSCRIPTIONS: Mutex<Vec<(&Module, Kind, Function)>> = Mutex::new(Vec::new());

/// The details of most events: their version, and two fields.
#[repr(C)]
struct Details<A, B>(u64, A, B);

#[repr(C)]
struct RoleDetails {
    version: u64,
    is_primary: c_int,
    host: *const c_char,
    port: c_int,
    ids: [*const c_char; 2],
    offsets: [u64; 2],
}

/// Without a function, it ends the subscription.
extern "C" fn subscribe(context: &Context, kind: Kind, function: Option<Function>) -> Status {
    let Some(module) = context.module.filter(|_| kind.id < KNOWN) else { return ERR };
    if function.is_some() && SUBEVENTS.iter().all(|(id, _)| *id != kind.id) {
        tracing::warn!(
            "The module {} subscribes to the server event {}, which never comes in Seawall.",
            module.name(),
            kind.id
        );
    }
    let mut all = locked(&SUBSCRIPTIONS);
    all.retain(|(other, of, _)| *other != module || of.id != kind.id);
    all.extend(function.map(|function| (module, kind, function)));
    OK
}

extern "C" fn is_supported(kind: Kind, subevent: u64) -> c_int {
    SUBEVENTS.iter().any(|(id, count)| *id == kind.id && subevent < *count).into()
}

fn tell<T>(engine: &mut Engine, (id, subevent): (u64, u64), db: usize, details: &T) {
    let details = if size_of::<T>() == 0 { std::ptr::null() } else { std::ptr::from_ref(details).cast() };
    let wanted = Vec::from_iter(
        locked(&SUBSCRIPTIONS)
            .iter()
            .copied()
            .filter(|(module, kind, _)| kind.id == id && !module.has_failed()),
    );
    for (module, kind, function) in wanted {
        flags::refresh(engine, scope::now());
        Context::run(engine, Scope::of(Some(module), false), db, |context| {
            function(context, kind, subevent, details)
        });
    }
}

pub fn deliver(engine: &mut Engine, event: &Event) {
    let by_stage = |stage, begun| [begun, 3, 4][stage as usize];
    match *event {
        Event::Flush { stage, db, is_lazy } => {
            let details = Details(1, i32::from(!is_lazy), db.map_or(-1, |db| db as i32));
            tell(engine, (FLUSH, (stage != Stage::Begun).into()), db.unwrap_or(0), &details);
        }
        Event::Swapped(a, b) => tell(engine, (SWAP, 0), 0, &Details(1, a as i32, b as i32)),
        Event::Role { is_primary } => tell_role(engine, is_primary),
        Event::Load(stage, source) => tell(engine, (LOAD, by_stage(stage, load_subevent(source))), 0, &()),
        Event::Save { stage, is_for_aof } => tell(engine, (SAVE, by_stage(stage, is_for_aof.into())), 0, &()),
        Event::Client { ref client, is_connected } => {
            tell(engine, (CLIENT, (!is_connected).into()), client.db, &ClientDetails::from(client))
        }
        Event::PrimaryLink { is_up } => tell(engine, (PRIMARY_LINK, (!is_up).into()), 0, &()),
        Event::Replica { is_online } => tell(engine, (REPLICA, (!is_online).into()), 0, &()),
        Event::Parameters(ref names) => tell_parameters(engine, names),
        Event::Tick => tell(engine, (TICK, 0), 0, &Details(1, engine.config.hz, ())),
        Event::Key { .. } | Event::WaitEnded => {}
    }
}

fn load_subevent(source: Load) -> u64 {
    match source {
        Load::Rdb => 0,
        Load::Aof => 1,
        Load::Primary => 2,
    }
}

fn tell_role(engine: &mut Engine, is_primary: bool) {
    let (stream, upstream) = (&engine.replication.stream, engine.replication.upstream.as_ref());
    let (host, port) =
        (c_string(upstream.map_or("", |it| &it.host)), upstream.map_or(0, |it| it.port.into()));
    let (second, second_offset) =
        stream.second().map_or(("0".repeat(40), u64::MAX), |(id, offset)| (id.to_string(), offset + 1));
    let (ids, offsets) = ([stream.id().to_string(), second].map(c_string), [stream.offset(), second_offset]);
    let details = RoleDetails {
        version: 1,
        is_primary: is_primary.into(),
        host: host.as_ptr(),
        port,
        ids: ids.each_ref().map(|it| it.as_ptr()),
        offsets,
    };
    tell(engine, (ROLE, (!is_primary).into()), 0, &details);
}

fn tell_parameters(engine: &mut Engine, names: &[String]) {
    let names = Vec::from_iter(names.iter().map(c_string));
    let pointers = Vec::from_iter(names.iter().map(|name| name.as_ptr()));
    tell(engine, (PARAMETERS, 0), 0, &Details(1, names.len() as u32, pointers.as_ptr()));
}

pub fn on_module_loaded(engine: &mut Engine, module: &Module) {
    let (name, version) = (c_string(module.name()), module.identity.get().map_or(0, |(_, version)| *version));
    tell(engine, (MODULE, 0), 0, &Details(1, name.as_ptr(), version));
}

pub fn on_shutdown(engine: &mut Engine) {
    tell(engine, (SHUTDOWN, 0), 0, &());
}
