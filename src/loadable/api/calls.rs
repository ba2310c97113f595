//! A module calls a command, or replicates one.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::OwnedRequest;
use seawall_engine::Failure;
use seawall_engine::effects::Audience;
use seawall_engine::host::{self, Options, Refusal};
use seawall_engine::session::User;

use super::call_replies::CallReply;
use crate::context::Context;
use crate::ffi::{CText, Errno, Status, Variadic, functions};
use crate::scope::{with_engine, write_back};
use crate::text::Text;

functions! {
    ReplicateVerbatim => replicate_verbatim,
    ; in C
    Call => seawall_c_call,
    Replicate => seawall_c_replicate,
}

/// The letters of a format that stand for no argument. With `K` a command could block, and here answers at once.
const OPTIONS: &[u8] = b"!AR30CSWMEDKX";

/// Their messages would go to a session that ends with the call.
const ENDLESS: [&str; 4] = ["MONITOR", "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"];

/// `None` if the format has an unknown letter.
fn request(name: CText, format: &[u8], rest: Variadic) -> Option<OwnedRequest> {
    let mut request = OwnedRequest::from_iter([name.bytes()]);
    for letter in format {
        match letter {
            b'c' => request.push(rest.text().bytes()),
            b's' => request.push(rest.reference::<Text>()?.bytes()),
            b'b' => request.push(rest.slice()),
            b'l' => request.push(itoa::Buffer::new().format(rest.integer()).as_bytes()),
            b'v' => rest.slice::<&Text>().iter().for_each(|text| request.push(text.bytes())),
            _ => OPTIONS.contains(letter).then_some(())?,
        }
    }
    Some(request)
}

fn audience(format: &[u8]) -> Audience {
    Audience { log: !format.contains(&b'A'), replicas: !format.contains(&b'R') }
}

/// `None` if it asks for the rights of a user, and there is none.
fn options(context: &Context, format: &[u8]) -> Option<Options> {
    let has = |letter| format.contains(&letter);
    let of_client = || with_engine(|engine, scope| Some(engine.sessions[scope.client?].shown_user()))?;
    Some(Options {
        version: if has(b'3') {
            Version::Resp3
        } else if has(b'0') {
            context.version()
        } else {
            Version::Resp2
        },
        audience: if has(b'!') { audience(format) } else { Audience::NONE },
        stays_local: has(b'!') && audience(format) == Audience::NONE,
        user: if has(b'C') { context.user.get().or_else(of_client)? } else { User::Internal },
        only_reads: has(b'W'),
        obeys_maxmemory: has(b'M'),
        is_as_script: has(b'S'),
        is_dry_run: has(b'D'),
    })
}

#[unsafe(no_mangle)]
extern "C" fn seawall_call(
    context: &Context,
    name: CText,
    format: CText,
    rest: Variadic,
) -> Option<Box<CallReply>> {
    let format = format.bytes();
    let request = request(name, format, rest).ok_or(Errno::EBADF).map_err(Errno::set).ok()?;
    let (errno, bytes) = match call(context, &request, format) {
        Ok(bytes) => (Errno::from_raw(0), bytes),
        Err((errno, failure)) if format.iter().any(|letter| b"ED".contains(letter)) => {
            (errno, encoded(&failure))
        }
        Err((errno, _)) => (errno, Vec::new()),
    };
    let reply = CallReply::new(context, bytes, format.contains(&b'X'));
    errno.set();
    reply
}

fn call(context: &Context, request: &OwnedRequest, format: &[u8]) -> Result<Vec<u8>, (Errno, Failure)> {
    let unsupported = |text| (Errno::ENOTSUP, Failure::fixed(text));
    let options = options(context, format).ok_or(unsupported(
        "ERR cannot run as user, no user directly attached to context or context's client",
    ))?;
    if let Some(name) =
        ENDLESS.iter().find(|name| request.request().name().eq_ignore_ascii_case(name.as_bytes()))
    {
        return Ok(encoded(&Failure::new(format!("ERR {name} isn't allowed for a DENY BLOCKING client"))));
    }
    write_back();
    let called = context
        .with_engine(|engine, caller, now| host::call(engine, caller, request.request(), options, now));
    called
        .ok_or(unsupported("ERR A module can't call a command here"))?
        .map_err(|refusal| (errno_of(&refusal), refusal.failure()))
}

fn errno_of(refusal: &Refusal) -> Errno {
    match refusal {
        Refusal::Unknown(_) => Errno::ENOENT,
        Refusal::Arity(_) => Errno::EINVAL,
        Refusal::Denied(_) => Errno::EACCES,
        Refusal::NotLocal => Errno::EPERM,
        Refusal::ReadOnly(_) => Errno::EROFS,
        Refusal::NoRoom(_) => Errno::ENOSPC,
        Refusal::NotForScripts(_) => Errno::ESPIPE,
    }
}

fn encoded(failure: &Failure) -> Vec<u8> {
    let mut bytes = Vec::new();
    Reply::new(&mut bytes, Version::Resp2).error(failure.text());
    bytes
}

#[unsafe(no_mangle)]
extern "C" fn seawall_replicate(context: &Context, name: CText, format: CText, rest: Variadic) -> Status {
    request(name, format.bytes(), rest)
        .is_some_and(|it| replicate(context, it.words(), audience(format.bytes())))
        .into()
}

extern "C" fn replicate_verbatim(context: &Context) -> Status {
    replicate(context, context.arguments.iter().map(|text| text.bytes()), Audience::ALL).into()
}

fn replicate<'w>(context: &Context, words: impl Iterator<Item = &'w [u8]>, audience: Audience) -> bool {
    let words = Vec::from_iter(words);
    context.with_engine(|engine, caller, now| host::replicate(engine, caller, &words, audience, now)).unwrap_or_else(|| {
        tracing::warn!("A module has tried to replicate without the lock. Replicas and the AOF do not get that write.");
        false
    })
}
