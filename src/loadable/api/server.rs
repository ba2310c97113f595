//! The log, clocks, random bytes, clients, and the functions that modules share.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::Mutex;

use seawall_engine::REDIS_VERSION;
use seawall_engine::host::Client;
use seawall_runtime::Runtime;
use seawall_runtime::tokio::Tokio;
use tracing::{debug, error, info, trace, warn};

use crate::context::Context;
use crate::ffi::{CText, Data, ERR, OK, Out, Status, Variadic, functions, locked};
use crate::module::Module;
use crate::scope::{Scope, with_engine};

functions! {
    _Assert => on_failed_assertion,
    GetServerVersion => version,
    GetModuleOptionsAll => all_options,
    Milliseconds => wall_ms,
    Microseconds => wall_us,
    CachedMicroseconds => wall_us_of_scope,
    MonotonicMicroseconds => monotonic_us,
    GetRandomBytes => fill::<false>,
    GetRandomHexChars => fill::<true>,
    GetClientId => client_id,
    GetClientInfoById => describe_client,
    ExportSharedAPI => export,
    GetSharedAPI => import,
    ; in C
    Log => seawall_c_log,
}

static SHARED: Mutex<BTreeMap<Vec<u8>, (&Module, Data)>> = Mutex::new(BTreeMap::new());

#[unsafe(no_mangle)]
extern "C" fn seawall_log(context: Option<&Context>, level: CText, format: CText, rest: Variadic) -> Status {
    log(context.and_then(|context| context.module), level, format, rest)
}

/// The text may come from a client, and must stay one line.
pub fn log(module: Option<&Module>, level: CText, format: CText, rest: Variadic) -> Status {
    let name = module.map_or("module", Module::name);
    let line = || {
        format!("<{name}> {}", String::from_utf8_lossy(&rest.format(format)))
            .trim_end()
            .replace(char::is_control, " ")
    };
    match &*level.bytes().to_ascii_lowercase() {
        b"warning" => warn!("{}", line()),
        b"notice" => info!("{}", line()),
        b"debug" => trace!("{}", line()),
        _ => debug!("{}", line()),
    }
    OK
}

extern "C" fn on_failed_assertion(condition: CText, file: CText, line: c_int) {
    error!(
        "An assertion of a module has failed at {}:{line}: '{}' is not true",
        file.string(),
        condition.string()
    );
    std::process::abort();
}

extern "C" fn version() -> c_int {
    REDIS_VERSION.split('.').fold(0, |version, part| version << 8 | part.parse().unwrap_or(0))
}

extern "C" fn all_options() -> c_int {
    (1 << 4) - 1
}

extern "C" fn wall_ms() -> i64 {
    Tokio::wall_clock().millis()
}

extern "C" fn wall_us() -> i64 {
    Tokio::wall_clock().0
}

/// An applied command has no time.
extern "C" fn wall_us_of_scope() -> i64 {
    Scope::current().map(|scope| scope.now.wall.0).filter(|time| *time > 0).unwrap_or_else(|| wall_us())
}

extern "C" fn monotonic_us() -> u64 {
    Tokio::now().0 / 1000
}

extern "C" fn fill<const IS_HEX: bool>(room: *mut u8, length: usize) {
    for (at, byte) in (0..length).zip(std::iter::repeat_with(Tokio::random).flat_map(u64::to_le_bytes)) {
        // SAFETY: the API asks for so much room.
        unsafe {
            room.add(at).write(if IS_HEX { b"0123456789abcdef"[usize::from(byte % 16)] } else { byte })
        };
    }
}

extern "C" fn client_id(context: &Context) -> u64 {
    context.client_id
}

#[repr(C)]
pub struct ClientDetails {
    version: u64,
    flags: u64,
    id: u64,
    address: [u8; 46],
    port: u16,
    db: u16,
}

impl From<&Client> for ClientDetails {
    fn from(it: &Client) -> ClientDetails {
        let flags = [
            it.is_encrypted,
            it.is_subscribed,
            it.is_blocked,
            it.is_tracking,
            it.address.is_none(),
            it.is_in_transaction,
        ];
        let (ip, port) = it.address.map_or(("/unixsocket".into(), 0), |at| (at.ip().to_string(), at.port()));
        let address = std::array::from_fn(|at| ip.as_bytes().get(at).copied().unwrap_or(0));
        let flags = flags.iter().rfold(0, |bits, is_set| bits << 1 | u64::from(*is_set));
        ClientDetails { version: 1, flags, id: it.id, address, port, db: it.db as u16 }
    }
}

extern "C" fn describe_client(details: Out<ClientDetails>, id: u64) -> Status {
    let client = with_engine(|engine, scope| {
        let handle = engine.sessions.find(id)?;
        let mut client = Client::from(&engine.sessions[handle]);
        client.is_in_transaction |= scope.client == Some(handle) && super::flags::is_in_exec(engine, scope);
        Some(ClientDetails::from(&client))
    });
    details
        .set_some(client.flatten().filter(|it| details.version().is_none_or(|wanted| wanted == it.version)))
}

extern "C" fn export(context: &Context, name: CText, function: Data) -> Status {
    let Some(module) = context.module.filter(|_| import(None, name).present().is_none()) else { return ERR };
    locked(&SHARED).insert(name.bytes().to_vec(), (module, function));
    OK
}

extern "C" fn import(_: Option<&Context>, name: CText) -> Data {
    locked(&SHARED)
        .get(name.bytes())
        .filter(|(module, _)| !module.has_failed())
        .map(|(_, function)| *function)
        .unwrap_or_default()
}
