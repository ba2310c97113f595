//! Runs a request of a pipeline that the filters of modules must see first, or that follows MODULE LOAD.

use seawall_base::protocol::request::Request;

use super::executed::Rest;
use super::lookup::is_plain;
use crate::clients::session::SessionHandle;
use crate::host::requests::filter;
use crate::{Engine, Flow, Laps, Prepared};

/// Runs and finishes it.
pub(super) fn run(
    engine: &mut Engine,
    client: SessionHandle,
    request: Request<'_>,
    out: &mut Vec<u8>,
    laps: &mut Laps,
) -> Rest {
    with_filtered(engine, client, request, |engine, request, prepared| {
        let now = laps.now();
        if engine.sessions[client].is_lent
            && !prepared.command.is_some_and(|id| is_plain(engine.table.row(id)))
        {
            // The I/O thread has passed on another command. This one runs when the connection is back.
            return Rest::of(Flow::Paused(now.mono));
        }
        let (mut executed, _) = engine.run_through_gates(client, &request, &prepared, out, now);
        let rest = executed.take_rest();
        engine.finish_with_rest(
            client,
            (request, prepared),
            (executed.count, &rest),
            laps.end_one(|| ()),
            now,
        );
        rest
    })
}

/// Gives `run` what the filters make of a request. A request that has to wait arrives again, and is filtered only once.
pub(crate) fn with_filtered(
    engine: &mut Engine,
    client: SessionHandle,
    request: Request<'_>,
    run: impl FnOnce(&mut Engine, Request<'_>, Prepared) -> Rest,
) -> Rest {
    let id = engine.sessions[client].id;
    let earlier = engine.hosting.state().filtering.waiting.remove(&id);
    let changed = earlier.unwrap_or_else(|| filter(engine, Some(client), request));
    let request = changed.as_ref().map_or(request, |it| it.request());
    let prepared = engine.prepare_at_once(request);
    let rest = run(engine, request, prepared);
    if matches!(rest.flow, Flow::Paused(_)) {
        engine.hosting.state().filtering.waiting.insert(id, changed);
    }
    rest
}
