//! The variables of OpenTelemetry's SDKs.
//!
//! Platforms set them for every process, so a value that cannot be used is a warning, and never stops the start. No
//! warning repeats a value, which may be a secret.

use percent_encoding::percent_decode_str;
use seawall::config::{Endpoint, Secret, TraceEnvironment};
use seawall::runtime::tokio::host;

/// The exporter's own headers, and those that would change how its request is read.
const OWN_HEADERS: [&str; 8] = [
    "host",
    "connection",
    "content-length",
    "content-type",
    "content-encoding",
    "transfer-encoding",
    "expect",
    "user-agent",
];

struct Variable {
    name: String,
    value: String,
}

/// What the environment says about traces, and warnings about it.
pub fn read() -> (TraceEnvironment, Vec<String>) {
    let (mut warnings, named) = (Vec::new(), of_exporter("ENDPOINT"));
    let headers_host =
        named.as_ref().map(|it| Endpoint::parse(&it.value).map_or("", |url| url.host).to_owned());
    let endpoint = parsed(named.filter(|_| !is_disabled()), endpoint, &mut warnings);
    let headers = parsed(of_exporter("HEADERS"), headers, &mut warnings);
    let mut resource = parsed(variable("OTEL_RESOURCE_ATTRIBUTES"), pairs, &mut warnings);
    resource.extend(variable("OTEL_SERVICE_NAME").map(|it| ("service.name".to_owned(), it.value)));
    (TraceEnvironment { endpoint, headers, headers_host, resource }, warnings)
}

/// An empty one counts as not set.
fn variable(name: &str) -> Option<Variable> {
    let value = host::variable(name)?.trim().to_owned();
    (!value.is_empty()).then(|| Variable { name: name.into(), value })
}

/// The variable for traces, or else that for all signals.
fn of_exporter(option: &str) -> Option<Variable> {
    ["TRACES_", ""].iter().find_map(|signal| variable(&format!("OTEL_EXPORTER_OTLP_{signal}{option}")))
}

fn parsed<T: Default>(
    given: Option<Variable>,
    parse: fn(&Variable) -> Result<T, String>,
    warnings: &mut Vec<String>,
) -> T {
    let Some(given) = given else { return T::default() };
    parse(&given)
        .map_err(|why| warnings.push(format!("{} is ignored: {why}.", given.name)))
        .unwrap_or_default()
}

fn is_disabled() -> bool {
    let lists = |it: Variable, word| it.value.split(',').any(|item| item.trim().eq_ignore_ascii_case(word));
    variable("OTEL_SDK_DISABLED").is_some_and(|it| lists(it, "true"))
        || variable("OTEL_TRACES_EXPORTER").is_some_and(|it| !lists(it, "otlp"))
}

/// The URL in the form of `otlp-endpoint`. Here a missing port is HTTP's, and the URL for all signals is a base.
fn endpoint(given: &Variable) -> Result<String, String> {
    if let Some(protocol) = of_exporter("PROTOCOL").filter(|it| it.value.eq_ignore_ascii_case("grpc")) {
        return Err(format!(
            "{} asks for gRPC. Name the collector's port for HTTP in otlp-endpoint",
            protocol.name
        ));
    }
    let url = match given.name.contains("TRACES") {
        true => given.value.clone(),
        false => format!("{}/v1/traces", given.value.trim_end_matches('/')),
    };
    let Endpoint { authority, port, path, .. } = Endpoint::parse(&url)?;
    Ok(format!(
        "http://{authority}{}{path}",
        if authority.ends_with(&format!(":{port}")) { "" } else { ":80" }
    ))
}

fn pairs(given: &Variable) -> Result<Vec<(String, String)>, String> {
    let decoded = |text: &str| Some(percent_decode_str(text.trim()).decode_utf8().ok()?.into_owned());
    let pair = |item: &str| {
        let (name, value) = item.split_once('=')?;
        decoded(name).filter(|name| !name.is_empty()).zip(decoded(value))
    };
    let all: Option<_> = given.value.split(',').filter(|item| !item.trim().is_empty()).map(pair).collect();
    all.ok_or_else(|| "it must have the form NAME=VALUE,NAME=VALUE".into())
}

fn headers(given: &Variable) -> Result<Secret, String> {
    let is_token =
        |name: &str| name.bytes().all(|it| it.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&it));
    let mut all = pairs(given)?;
    if all.iter().any(|(name, value)| !is_token(name) || value.contains(char::is_control)) {
        return Err("a header has a character that HTTP does not allow".into());
    }
    all.retain(|(name, _)| !OWN_HEADERS.contains(&&*name.to_ascii_lowercase()));
    Ok(Secret(all.iter().flat_map(|(name, value)| format!("{name}: {value}\r\n").into_bytes()).collect()))
}
