//! The spans of requests that are slow, or whose clients ask for one.
//!
//! A request may wait three times: before it runs (a pause, the fence), after it has run (a key, WAIT), and with its
//! reply (the AOF, a group's majority). Each wait is a child of its span.

use std::time::Duration;

use seawall_base::address::Address;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Now, UnixTime};
use seawall_ha::overview::between;

use super::spans::{Parent, RequestTrace, Span, SpanId, TraceId, TracedRequest};
use crate::Engine;
use crate::clients::session::{ClientRole, SessionHandle};
use crate::command::table::CommandId;

/// With `trace-keys`, a span names this many.
const KEYS_MAX: usize = 4;
/// They prepare the request that CLIENT TRACEPARENT means.
const PREPARING: [&str; 3] = ["client|traceparent", "multi", "asking"];

type Part = (String, (UnixTime, UnixTime));

/// What happens to a request.
impl Engine {
    /// CLIENT TRACEPARENT: the client's next request is a part of this span.
    pub fn set_trace_parent(&mut self, client: SessionHandle, parent: Parent) {
        if self.observation.spans.is_on && parent.is_sampled {
            self.request_trace(client).parent = Some(parent.ids);
        }
    }

    fn request_trace(&mut self, client: SessionHandle) -> &mut RequestTrace {
        self.sessions[client].trace.get_or_insert_default()
    }

    /// The request may not run yet.
    #[cold]
    pub(crate) fn trace_delay(&mut self, client: SessionHandle, now: Now) {
        let reason = self.write_delay(now.mono).unwrap_or("decoding");
        self.request_trace(client).delay.get_or_insert((reason, now.wall));
    }

    /// The request has blocked its client.
    #[cold]
    pub(crate) fn trace_blocking(&mut self, client: SessionHandle) {
        if !self.observation.spans.is_on {
            return;
        }
        let has_keys = self.sessions[client].blocked.as_ref().is_some_and(|blocked| !blocked.keys.is_empty());
        self.request_trace(client).blocked_on = Some(if has_keys { "key" } else { "replicas" });
    }

    /// Whether a request that has run for this long may need a span.
    #[inline]
    pub(crate) fn may_trace(&self, client: SessionHandle, micros: i64) -> bool {
        self.observation.spans.is_on && (self.is_slow(micros) || self.sessions[client].trace.is_some())
    }

    /// -1 becomes the largest limit.
    #[inline]
    fn is_slow(&self, micros: i64) -> bool {
        micros as u64 >= self.config.trace.slower_than_us as u64
    }

    /// The request has ended. `now` is its beginning, unless it was blocked or suspended.
    #[cold]
    pub(crate) fn trace_request(
        &mut self,
        client: SessionHandle,
        (id, request): (CommandId, Request<'_>),
        ran: Duration,
        now: Now,
    ) {
        let command = self.table.row(id).command;
        let Some(trace) = self.take_request_trace(client, command.name) else { return };
        let parts = parts(&trace, self.sessions[client].active.wall, ran, now.wall);
        let Some(mut span) = self.request_span(client, command.name, trace.parent, &parts) else { return };
        let keys = command.keys_of(request).take(if self.config.trace.shows_keys { KEYS_MAX } else { 0 });
        let keys: Vec<&[u8]> = keys.map(|(key, _)| &key[..key.len().min(64)]).collect();
        span.set("seawall.keys", (!keys.is_empty()).then(|| keys.join(&b' ')).as_deref());
        let session = &mut self.sessions[client];
        session.traced = Some(Box::new(TracedRequest { number: session.commands, ids: span.ids }));
        self.push_request(span, parts);
    }

    /// A gate has refused the request, perhaps after a wait.
    #[cold]
    pub(crate) fn trace_refusal(
        &mut self,
        client: SessionHandle,
        id: Option<CommandId>,
        code: &str,
        now: Now,
    ) {
        let Some(trace) = self.sessions[client].trace.take() else { return };
        let command = id.map_or("unknown", |id| self.table.row(id).command.name);
        let parts = parts(&trace, now.wall, Duration::ZERO, now.wall);
        let Some(mut span) = self.request_span(client, command, trace.parent, &parts) else { return };
        span.has_failed = true;
        span.set("error.type", Some(code));
        self.push_request(span, parts);
    }

    /// `None` unless this is the end of a client's own request.
    fn take_request_trace(&mut self, client: SessionHandle, command: &str) -> Option<RequestTrace> {
        let session = &mut self.sessions[client];
        let is_own = session.role == ClientRole::Ordinary && session.last_command == command;
        let has_ended = is_own && !session.waiting && !PREPARING.contains(&command) && !self.is_applying();
        has_ended.then(|| self.sessions[client].trace.take().map(|trace| *trace).unwrap_or_default())
    }

    /// The replies of a client have waited for the AOF or the group from then until now.
    #[cold]
    pub fn trace_reply(&mut self, client: SessionHandle, since: UnixTime, now: UnixTime) {
        let name = if self.group.is_some() { "wait: majority" } else { "wait: AOF" };
        let session = &self.sessions[client];
        match session.traced.as_deref().filter(|traced| traced.number == session.commands) {
            Some(traced) => self.extend_span(traced.ids, name, (since, now)),
            None if self.is_slow(between(since, now).as_micros() as i64) => {
                let parts = vec![(name.to_owned(), (since, now))];
                let span = self.request_span(client, session.last_command, None, &parts);
                span.into_iter().for_each(|span| self.push_request(span, parts.clone()));
            }
            None => {}
        }
    }
}

/// Spans.
impl Engine {
    /// After a long wait the span has been sent, and gets only the child.
    fn extend_span(&mut self, (trace, id): (TraceId, SpanId), name: &str, times: (UnixTime, UnixTime)) {
        let child = Span { parent: Some(id), ..Span::new(name, (trace, self.new_span_id()), times) };
        self.observation.spans.find(id).into_iter().for_each(|span| span.times.1 = span.times.1.max(times.1));
        self.observation.spans.push(child);
    }

    /// `None` if the request needs no span, or exceeds the limit.
    fn request_span(
        &mut self,
        client: SessionHandle,
        command: &str,
        parent: Option<(TraceId, SpanId)>,
        parts: &[Part],
    ) -> Option<Span> {
        let times = (parts.first()?.1.0, parts.last()?.1.1);
        let is_wanted = parent.is_some() || self.is_slow(between(times.0, times.1).as_micros() as i64);
        if !is_wanted || !self.observation.spans.admit_request(1 + parts.len(), times.1) {
            return None;
        }
        let ids = (parent.map_or_else(|| self.new_trace_id(), |(trace, _)| trace), self.new_span_id());
        let span = Span::new(&command.to_ascii_uppercase().replace('|', " "), ids, times);
        Some(self.with_client(Span { parent: parent.map(|(_, id)| id), is_request: true, ..span }, client))
    }

    /// The names are those of OpenTelemetry's conventions, where it has one.
    fn with_client(&self, mut span: Span, client: SessionHandle) -> Span {
        let session = &self.sessions[client];
        let peer = if let Address::Ip(peer) = session.peer { Some(peer) } else { None };
        span.set("db.system.name", Some("redis"));
        span.set("db.operation.name", Some(span.name.clone().as_str()));
        span.set("db.namespace", Some(session.db.to_string().as_str()));
        span.set("client.address", peer.map(|peer| peer.ip().to_string()).as_deref());
        span.set("client.port", peer.map(|peer| u64::from(peer.port())));
        span.set("seawall.client.name", Some(&session.name[..]).filter(|name| !name.is_empty()));
        span
    }

    fn push_request(&mut self, span: Span, parts: Vec<Part>) {
        for (name, times) in parts {
            let child = span.child(&name, self.new_span_id(), times);
            self.observation.spans.push(child);
        }
        self.observation.spans.push(span);
    }
}

fn parts(trace: &RequestTrace, began: UnixTime, ran: Duration, now: UnixTime) -> Vec<Part> {
    let executed = UnixTime(began.0.saturating_add(ran.as_micros() as i64));
    let delay = trace.delay.map(|(reason, since)| (format!("wait: {reason}"), (since, began)));
    let blocked = trace.blocked_on.map(|what| (format!("wait: {what}"), (executed, now.max(executed))));
    [delay, Some(("execution".to_owned(), (began, executed))), blocked].into_iter().flatten().collect()
}
