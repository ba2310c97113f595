//! Modules filter requests, and name the arguments that no log may show.

use std::time::Duration;

use seawall_base::protocol::request::{OwnedRequest, Request};

use super::hosted::Hosting;
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::command::{Command, secrets};

impl Hosting {
    /// Says whether [`Host::filter`](super::contract::Host::filter) must see requests.
    pub fn set_filtering(&mut self, is_on: bool) {
        self.state().filtering.is_on = is_on;
    }

    /// Whether the requests of a pipeline must be looked up again, one by one, before they run. What was prepared for them
    /// may not hold: a filter may change them, has changed one that waits, or MODULE LOAD has added commands.
    #[inline(always)]
    pub(crate) fn needs_second_look(&self) -> bool {
        let Some(hosted) = &self.0 else { return false };
        hosted.filtering.is_on || hosted.filtering.is_outdated || !hosted.filtering.waiting.is_empty()
    }

    /// Frees the filtered request of a client that has left while it waited.
    pub fn forget_client(&mut self, id: u64) {
        self.state().filtering.waiting.remove(&id);
    }
}

/// Shows a request to the filters of modules. Returns the request that must run instead, if they have changed it. A
/// module's own call has no client.
#[inline(always)]
pub(crate) fn filter(
    engine: &mut Engine,
    client: Option<SessionHandle>,
    request: Request<'_>,
) -> Option<OwnedRequest> {
    let hosted = engine.hosting.0.as_ref()?;
    // What a primary or the AOF passes on was filtered when it first ran. A second change would make the data differ.
    if !hosted.filtering.is_on || engine.is_applying() {
        return None;
    }
    let (host, client_id) = (hosted.host().clone(), client.map_or(0, |client| engine.sessions[client].id));
    host.filter(engine, client_id, request)
}

/// Adds the work of a module's thread to the time of a blocked command that runs again, for the slow log and the
/// statistics.
pub fn add_time(engine: &mut Engine, client: SessionHandle, worked: Duration) {
    if let Some(blocked) = &mut engine.sessions[client].blocked {
        blocked.ran += worked;
    }
}

/// The words of a request for MONITOR and the slow log, with `(redacted)` in place of each secret.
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
        // The arguments of a module may be passwords or keys of licences.
        "module|load" | "module|loadex" => (3..request.len()).collect(),
        // A value follows the name of its parameter.
        "config" | "config|set" => (2..request.len()).filter(is_secret).collect(),
        name => engine
            .hosting
            .host()
            .map(|host| host.redacted(&engine.sessions[client], name))
            .unwrap_or_default(),
    };
    places.into_iter().filter(|at| *at < request.len()).for_each(|at| words[at] = b"(redacted)");
    words
}
