//! Parameters of HTTP and traces.

use crate::kinds::{I64_MAX, Kind};
use crate::observation::otlp_endpoint;
use crate::row::{Row, field};

pub(super) const ROWS: &[Row] = &[
    Row::new("http-bind", Kind::Words, "127.0.0.1")
        .immutable()
        .field(field!(http.bind))
        .own("The addresses on which `http-port` listens, written as for `bind`."),
    Row::new("http-hosts", Kind::Words, "").revised(crate::kinds::as_names).field(field!(http.hosts)).own(
        "The host names under which metrics and the status page are served while there is no password. `*` \
         stands for any text.",
    ),
    Row::new("http-port", Kind::int(0, 65_535), "0")
        .immutable()
        .field(field!(http.port))
        .own("The port for health checks, metrics and the status page. 0 means none."),
    Row::new("http-tls", Kind::Bool, "no")
        .immutable()
        .field(field!(http.tls))
        .own("`http-port` speaks HTTPS, with `tls-cert-file`. It asks for no client certificate."),
    // Any client that may set it could make the node send requests to any address.
    Row::new("otlp-endpoint", Kind::Checked(otlp_endpoint), "")
        .protected()
        .field(field!(trace.endpoint))
        .own("The collector to which traces are sent, as `http://HOST:PORT`. Empty turns traces off."),
    Row::new("trace-keys", Kind::Bool, "no")
        .field(field!(trace.shows_keys))
        .own("The span of a request names its first keys."),
    Row::new("trace-slower-than", Kind::int(-1, I64_MAX), "10000")
        .field(field!(trace.slower_than_us))
        .own("A request that takes this many microseconds, with its waits, gets a span. -1 means none does."),
];
