//! Parameters of the proxy.

use crate::kinds::Kind;
use crate::row::{Row, field};

pub(super) const ROWS: &[Row] = &[
    Row::new("proxy-group", Kind::Text, "").immutable().field(field!(proxy.group)).own(
        "The name or the ID of the group that a sidecar serves, or the ID of its strong cluster. Other servers at the addresses of `proxy-to` are ignored.",
    ),
    Row::new("proxy-port", Kind::int(0, 65_535), "0")
        .immutable()
        .field(field!(proxy.port))
        .own("The port at which clients see a failover of the group as a pause. 0 means none."),
    Row::new("proxy-timeout", Kind::int(1000, 86_400_000), "30000")
        .immutable()
        .field(field!(proxy.timeout_ms))
        .own("A request at a proxy waits this many milliseconds for a primary. Then its connection is closed."),
    Row::new("proxy-tls-port", Kind::int(0, 65_535), "0")
        .immutable()
        .field(field!(proxy.tls_port))
        .own("The same as `proxy-port`, with TLS."),
    Row::new("proxy-to", Kind::Words, "").revised(crate::kinds::as_names).immutable().field(field!(proxy.to)).own(
        "The data ports of up to 16 members, each as `HOST` or `HOST:PORT`. It makes this process a sidecar: a proxy without data.",
    ),
];
