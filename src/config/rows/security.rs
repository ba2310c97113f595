//! Parameters of passwords, permissions and TLS.
use crate::audit::log_path;
use crate::checks::unset;
use crate::kinds::{I32_MAX, I64_MAX, Kind};
use crate::row::{Apply, Field, Row, field};
use crate::values::{CertificateUser, ChannelsDefault, ClientCertificates, Permission};

pub(super) const ROWS: &[Row] = &[
    Row::new("acl-pubsub-default", Kind::Enum(ChannelsDefault::NAMES), "resetchannels")
        .field(field!(acl_pubsub_default)),
    Row::new("acl-shared", Kind::Bool, "no").immutable().field(field!(acl_shared)).own(
        "A change of a user at one node is saved there and reaches all others, so it survives restarts and failovers. With `group`, the default is `yes`."),
    Row::new("aclfile", Kind::Text, "").immutable().field(field!(aclfile)),
    Row::new("acllog-max-len", Kind::int(0, I64_MAX), "128").field(field!(acllog_max_len)),
    Row::new("audit-events", Kind::Flags(&["none", "login", "denied", "admin", "write", "read"]), "login denied admin")
        .immutable().field(field!(audit.events)).own("The events that the audit log records."),
    Row::new("audit-log", Kind::Checked(log_path), "").immutable().field(field!(audit.log)).own("The file of the audit log. Empty turns it off."),
    Row::new("audit-users", Kind::Words, "").revised(crate::kinds::as_names).immutable().field(field!(audit.users))
        .own("The users whose reads and writes the audit log records. Empty means all."),
    Row::new("auth-failure-delay", Kind::int(0, 1000), "30").field(field!(auth_failure_delay_ms)).own(
        "The milliseconds by which the error for a connection's first wrong password is delayed. \
             Further ones wait longer. 0 turns the delay off.",
    ),
    Row::new("auth-timeout", Kind::int(0, I32_MAX), "60")
        .field(field!(auth_timeout_seconds))
        .own("The seconds after which a client that has not logged in is closed. 0 means never."),
    Row::new("enable-debug-command", Kind::Enum(Permission::NAMES), "no")
        .immutable()
        .field(field!(enable_debug_command)),
    Row::new("enable-module-command", Kind::Enum(Permission::NAMES), "no").immutable().field(field!(enable_module_command)),
    Row::new("enable-protected-configs", Kind::Enum(Permission::NAMES), "no")
        .immutable()
        .field(field!(enable_protected_configs)),
    Row::new("requirepass", Kind::Text, "").secret().field(field!(requirepass)),
    Row::new("tls-alt-cert-file", Kind::Text, "").unlisted(),
    Row::new("tls-alt-key-file", Kind::Text, "").unlisted(),
    Row::new("tls-alt-key-file-pass", Kind::Text, "").unlisted().secret(),
    tls("tls-auth-clients", Kind::Enum(ClientCertificates::NAMES), "yes", field!(tls.auth_clients)),
    tls("tls-auth-clients-user", Kind::Enum(CertificateUser::NAMES), "off", field!(tls.auth_clients_user)),
    tls("tls-auto-reload-interval", Kind::int(0, I32_MAX), "0", field!(tls.auto_reload_interval_seconds)),
    tls("tls-ca-cert-dir", Kind::Text, "", field!(tls.ca_cert_dir)),
    tls("tls-ca-cert-file", Kind::Text, "", field!(tls.ca_cert_file)),
    tls("tls-cert-file", Kind::Text, "", field!(tls.server.cert_file)),
    tls("tls-ciphers", Kind::Text, "", field!(tls.ciphers)),
    tls("tls-ciphersuites", Kind::Text, "", field!(tls.ciphersuites)),
    tls("tls-client-cert-file", Kind::Text, "", field!(tls.client.cert_file)),
    tls("tls-client-key-file", Kind::Text, "", field!(tls.client.key_file)),
    tls("tls-client-key-file-pass", Kind::Text, "", field!(tls.client.key_file_pass)).secret(),
    tls("tls-cluster", Kind::Bool, "no", field!(cluster.tls)),
    Row::new("tls-dh-params-file", Kind::Text, "").moot(),
    Row::new("tls-expected-peer-name", Kind::Checked(unset), "").unlisted(),
    tls("tls-groups", Kind::Text, "", field!(tls.groups)),
    tls("tls-key-file", Kind::Text, "", field!(tls.server.key_file)),
    tls("tls-key-file-pass", Kind::Text, "", field!(tls.server.key_file_pass)).secret(),
    Row::new("tls-port", Kind::int(0, 65_535), "0").field(field!(tls.port)).apply(Apply::Listeners),
    tls("tls-prefer-server-ciphers", Kind::Bool, "no", field!(tls.prefer_server_ciphers)),
    tls("tls-protocols", Kind::Text, "", field!(tls.protocols)),
    tls("tls-replication", Kind::Bool, "no", field!(tls.replication)),
    tls("tls-session-cache-size", Kind::int(0, I32_MAX), "20480", field!(tls.session_cache_size)),
    tls("tls-session-cache-timeout", Kind::int(0, I32_MAX), "300", field!(tls.session_cache_timeout_seconds)),
    tls("tls-session-caching", Kind::Bool, "yes", field!(tls.session_caching)),
];

const fn tls(name: &'static str, kind: Kind, default: &'static str, field: Field) -> Row {
    Row::new(name, kind, default).field(field).apply(Apply::Tls)
}
