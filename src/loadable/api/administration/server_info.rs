//! A module reads the fields of INFO.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::str::FromStr;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use seawall_base::protocol::request::OwnedRequest;
use seawall_engine::{Engine, REDIS_VERSION, host};

use crate::context::{Context, Owner};
use crate::ffi::{CText, Out, Status, c_string, functions};
use crate::scope::with_engine;
use crate::text::Held;

functions! {
    GetServerInfo => read,
    FreeServerInfo => free,
    ServerInfoGetField => string,
    ServerInfoGetFieldC => text,
    ServerInfoGetFieldSigned => number::<i64>,
    ServerInfoGetFieldUnsigned => number::<u64>,
    ServerInfoGetFieldDouble => number::<f64>,
}

struct Fields {
    values: BTreeMap<Vec<u8>, CString>,
    owner: Owner,
}

static IS_REPLICA: AtomicBool = AtomicBool::new(false);

pub fn note_role(engine: &Engine) {
    IS_REPLICA.store(engine.replication.is_replica(), Relaxed);
}

/// All that a thread without the lock learns.
fn version_and_role() -> Vec<u8> {
    format!(
        "redis_version:{REDIS_VERSION}\nrole:{}",
        if IS_REPLICA.load(Relaxed) { "slave" } else { "master" }
    )
    .into()
}

extern "C" fn read(context: Option<&Context>, section: CText) -> Box<Fields> {
    let reply = reply_of_info(section).unwrap_or_else(version_and_role);
    let values = reply.split(|byte| b"\r\n".contains(byte)).filter_map(field).collect();
    let owner = Owner::of(context);
    owner.give(Box::new(Fields { values, owner }))
}

fn reply_of_info(section: CText) -> Option<Vec<u8>> {
    let request = OwnedRequest::from_iter([&b"info"[..]].into_iter().chain(section.get()));
    with_engine(|engine, scope| host::edit(engine, scope.caller(None, 0), request.request(), scope.now))?.ok()
}

fn field(line: &[u8]) -> Option<(Vec<u8>, CString)> {
    let colon = line.iter().position(|byte| *byte == b':').filter(|_| !line.starts_with(b"#"))?;
    Some((line[..colon].to_vec(), c_string(&line[colon + 1..])))
}

extern "C" fn free(_: Option<&Context>, fields: Option<Box<Fields>>) {
    fields.iter().for_each(|fields| _ = fields.owner.take_back(&**fields));
}

extern "C" fn string(context: Option<&Context>, fields: &Fields, name: CText) -> Option<Held> {
    text(fields, name).get().map(|value| Owner::of(context).string(value))
}

extern "C" fn text<'a>(fields: &'a Fields, name: CText) -> CText<'a> {
    fields.values.get(name.bytes()).map(|value| value.as_c_str().into()).unwrap_or_default()
}

extern "C" fn number<T: FromStr + Default>(fields: &Fields, name: CText, status: Out<Status>) -> T {
    let number = text(fields, name).string().parse().ok();
    status.set(number.is_some().into());
    number.unwrap_or_default()
}
