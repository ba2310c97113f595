//! Modules filter requests, and name the arguments that no log may show.

use std::time::Duration;

use seawall_base::protocol::request::{OwnedRequest, Request};

use super::state::{Hosted, host};
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::command::{Command, secrets};

/// Says whether [`Host::filter`](super::contract::Host::filter) must see requests.
pub fn set_filtering(engine: &mut Engine, is_on: bool) {
    Hosted::of(engine).filtering.is_on = is_on;
}

/// Whether the requests of a pipeline may differ from what was prepared for them.
#[inline(always)]
pub(crate) fn needs_second_look(engine: &Engine) -> bool {
    engine
        .hosted
        .as_ref()
        .is_some_and(|it| it.filtering.is_on || it.filtering.is_outdated || !it.filtering.waiting.is_empty())
}

/// The request that must run instead. What a primary or the AOF has passed on was filtered when it first ran.
#[inline(always)]
pub(crate) fn filter(
    engine: &mut Engine,
    client: Option<SessionHandle>,
    request: Request<'_>,
) -> Option<OwnedRequest> {
    let host =
        engine.hosted.as_ref().filter(|it| it.filtering.is_on && !engine.is_applying())?.host().clone();
    host.filter(engine, client.map_or(0, |client| engine.sessions[client].id), request)
}

/// Frees the filtered request of a client that has left while it waited.
pub fn forget_client(engine: &mut Engine, id: u64) {
    Hosted::of(engine).filtering.waiting.remove(&id);
}

/// Adds the work of a module's thread to the time of a blocked command that runs again.
pub fn add_time(engine: &mut Engine, client: SessionHandle, worked: Duration) {
    engine.sessions[client].blocked.iter_mut().for_each(|blocked| blocked.ran += worked);
}

/// The words of a request for MONITOR and the slow log.
pub(crate) fn shown_words<'a>(
    engine: &Engine,
    client: SessionHandle,
    command: &Command,
    request: Request<'a>,
) -> Vec<&'a [u8]> {
    let mut words = secrets::shown_words(command, request);
    let is_secret =
        |at: &usize| engine.config.loadable.parameter(request.arg(at - 1)).is_some_and(|it| it.is_secret);
    let places = match command.name {
        "module|load" | "module|loadex" => (3..request.len()).collect(),
        "config" | "config|set" => (2..request.len()).filter(is_secret).collect(),
        name => host(engine).map(|host| host.redacted(&engine.sessions[client], name)).unwrap_or_default(),
    };
    places.into_iter().filter(|at| *at < request.len()).for_each(|at| words[at] = b"(redacted)");
    words
}
