//! The messages of OTLP for traces, as far as they are used. Names and numbers of fields are those of OpenTelemetry's
//! protocol, version 1.

use std::collections::BTreeMap;

use prost::{Message, Oneof};
use seawall_engine::SEAWALL_VERSION;
use seawall_engine::observation::spans::{self, Attribute};
use seawall_runtime::UnixTime;

const KIND_INTERNAL: i32 = 1;
const KIND_SERVER: i32 = 2;
const STATUS_ERROR: i32 = 2;

#[derive(Message)]
struct ExportTraceServiceRequest {
    #[prost(message, repeated, tag = "1")]
    resource_spans: Vec<ResourceSpans>,
}

#[derive(Message)]
struct ExportTraceServiceResponse {
    #[prost(message, optional, tag = "1")]
    partial_success: Option<ExportTracePartialSuccess>,
}

#[derive(Message)]
struct ExportTracePartialSuccess {
    #[prost(int64, tag = "1")]
    rejected_spans: i64,
}

#[derive(Message)]
struct ResourceSpans {
    #[prost(message, required, tag = "1")]
    resource: Resource,
    #[prost(message, repeated, tag = "2")]
    scope_spans: Vec<ScopeSpans>,
}

#[derive(Message)]
struct Resource {
    #[prost(message, repeated, tag = "1")]
    attributes: Vec<KeyValue>,
}

#[derive(Message)]
struct InstrumentationScope {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    version: String,
}

#[derive(Message)]
struct ScopeSpans {
    #[prost(message, required, tag = "1")]
    scope: InstrumentationScope,
    #[prost(message, repeated, tag = "2")]
    spans: Vec<Span>,
}

#[derive(Message)]
struct Span {
    #[prost(bytes, tag = "1")]
    trace_id: Vec<u8>,
    #[prost(bytes, tag = "2")]
    span_id: Vec<u8>,
    #[prost(bytes, tag = "4")]
    parent_span_id: Vec<u8>,
    #[prost(string, tag = "5")]
    name: String,
    #[prost(int32, tag = "6")]
    kind: i32,
    #[prost(fixed64, tag = "7")]
    start_time_unix_nano: u64,
    #[prost(fixed64, tag = "8")]
    end_time_unix_nano: u64,
    #[prost(message, repeated, tag = "9")]
    attributes: Vec<KeyValue>,
    #[prost(message, optional, tag = "15")]
    status: Option<Status>,
}

#[derive(Message)]
struct Status {
    #[prost(int32, tag = "3")]
    code: i32,
}

#[derive(Message)]
struct KeyValue {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(message, required, tag = "2")]
    value: AnyValue,
}

#[derive(Message)]
struct AnyValue {
    #[prost(oneof = "Value", tags = "1, 3")]
    value: Option<Value>,
}

#[derive(Oneof)]
enum Value {
    #[prost(string, tag = "1")]
    String(String),
    #[prost(int64, tag = "3")]
    Int(i64),
}

/// The body of a request with the spans of this node. `given` adds attributes of the resource, or replaces them.
pub(super) fn encode(instance: &str, given: &[(String, String)], spans: Vec<spans::Span>) -> Vec<u8> {
    let names = [
        ("service.name", "seawall"),
        ("service.version", SEAWALL_VERSION),
        ("service.instance.id", instance),
    ];
    let mut names = BTreeMap::from(names);
    names.extend(given.iter().map(|(key, text)| (key.as_str(), text.as_str())));
    let attributes = names.into_iter().map(|(key, text)| attribute((key, Attribute::Text(text.into()))));
    let resource = Resource { attributes: attributes.collect() };
    let scope = InstrumentationScope { name: "seawall".into(), version: SEAWALL_VERSION.into() };
    let scope_spans = vec![ScopeSpans { scope, spans: spans.into_iter().map(span).collect() }];
    ExportTraceServiceRequest { resource_spans: vec![ResourceSpans { resource, scope_spans }] }
        .encode_to_vec()
}

/// From the body of a reply with a status of success.
pub(super) fn rejected_spans(body: &[u8]) -> u64 {
    let partial = ExportTraceServiceResponse::decode(body).ok().and_then(|it| it.partial_success);
    partial.and_then(|it| it.rejected_spans.try_into().ok()).unwrap_or(0)
}

fn span(span: spans::Span) -> Span {
    let nanos = |at: UnixTime| (at.0.max(0) as u64).saturating_mul(1000);
    Span {
        trace_id: span.ids.0.0.to_be_bytes().into(),
        span_id: span.ids.1.0.to_be_bytes().into(),
        parent_span_id: span.parent.map(|id| id.0.to_be_bytes().into()).unwrap_or_default(),
        name: span.name,
        kind: if span.is_request { KIND_SERVER } else { KIND_INTERNAL },
        start_time_unix_nano: nanos(span.times.0),
        end_time_unix_nano: nanos(span.times.1),
        attributes: span.attributes.into_iter().map(attribute).collect(),
        status: span.has_failed.then_some(Status { code: STATUS_ERROR }),
    }
}

fn attribute((key, value): (&str, Attribute)) -> KeyValue {
    let value = match value {
        Attribute::Text(text) => Value::String(text),
        Attribute::Number(number) => Value::Int(number),
    };
    KeyValue { key: key.to_owned(), value: AnyValue { value: Some(value) } }
}
