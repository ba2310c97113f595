//! Figures about the certificates in use, with the names of Valkey 9.1.

use std::cell::Ref;
use std::time::Duration;

use super::Unit::Seconds;
use super::certificates::{CertificateFigures, TlsFigures};
use super::row::{Row, gauge, text};
use super::{Value, View};

pub(super) const ROWS: &[Row] = &[
    text("tls_server_cert_serial", |view| serial(&in_use(view).server)),
    gauge("tls_server_cert_expires_in_seconds", Seconds, |view| left(view, &in_use(view).server)),
    text("tls_client_cert_serial", |view| serial(&in_use(view).client)),
    gauge("tls_client_cert_expires_in_seconds", Seconds, |view| left(view, &in_use(view).client)),
    text("tls_ca_cert_serial", |view| serial(&in_use(view).authority)),
    gauge("tls_ca_cert_expires_in_seconds", Seconds, |view| left(view, &in_use(view).authority)),
];

fn in_use<'a>(view: &View<'a>) -> Ref<'a, TlsFigures> {
    view.engine.sessions.tls.borrow()
}

fn serial(certificate: &Option<CertificateFigures>) -> Value<'static> {
    Value::Text(certificate.as_ref().map_or("none".into(), |it| it.serial_number.clone().into()))
}

/// 0 without a certificate, and after its expiry.
fn left(view: &View<'_>, certificate: &Option<CertificateFigures>) -> Value<'static> {
    let now = Duration::from_millis(view.now.wall.millis().max(0) as u64);
    certificate.as_ref().map_or(0, |it| it.expiry.saturating_sub(now).as_secs()).into()
}
