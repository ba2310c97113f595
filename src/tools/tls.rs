//! TLS for the connections of tools.

use std::io;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::SystemTime;

use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError, ClientConfig, ClientConnection, Error, StreamOwned};
use seawall_base::time::UnixTime;
use seawall_tls::{Certificate, ClientFiles, Clock, Files, Verification};

/// Where systems keep their authorities: Debian, Red Hat, SUSE, and Alpine or macOS.
const SYSTEM_AUTHORITIES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

pub type Stream = StreamOwned<ClientConnection, TcpStream>;

/// The options of redis-cli for TLS.
#[derive(clap::Args, Clone, Default)]
#[group(id = "tls-options")]
pub struct Tls {
    /// Connect with TLS
    #[arg(long = "tls", id = "tls")]
    pub is_on: bool,
    /// The trusted authorities. Without it those of the system are trusted, and the host name is checked
    #[arg(long, value_name = "FILE", requires = "tls")]
    pub cacert: Option<PathBuf>,
    /// The certificate to show to servers
    #[arg(long, value_name = "FILE", requires = "tls", requires = "key")]
    pub cert: Option<PathBuf>,
    /// The private key of that certificate, not encrypted
    #[arg(long, value_name = "FILE", requires = "cert")]
    pub key: Option<PathBuf>,
    /// The server name to ask for, instead of the host
    #[arg(long, value_name = "HOST", requires = "tls")]
    pub sni: Option<String>,
    /// Accept any certificate of a server
    #[arg(long, requires = "tls")]
    pub insecure: bool,
    /// The files are read once, since they can be pipes.
    #[arg(skip)]
    loaded: Arc<OnceLock<Result<Arc<ClientConfig>, String>>>,
}

impl Tls {
    /// Completes a handshake with the server at `host`.
    pub fn connect(&self, host: &str, mut socket: TcpStream) -> io::Result<Stream> {
        let config = self.loaded.get_or_init(|| self.load()).clone().map_err(io::Error::other)?;
        let name = self.sni.as_deref().unwrap_or(host);
        let unfit = |_| io::Error::other(format!("{name:?} is no valid server name. See --sni"));
        let name = ServerName::try_from(name.to_owned()).map_err(unfit)?;
        let mut session = ClientConnection::new(config, name).map_err(io::Error::other)?;
        while session.is_handshaking() {
            session.complete_io(&mut socket)?;
        }
        Ok(StreamOwned::new(session, socket))
    }

    fn load(&self) -> Result<Arc<ClientConfig>, String> {
        let (authorities, wanted) = match &self.cacert {
            _ if self.insecure => (None, Verification::None),
            Some(file) => (Some(file.clone()), Verification::Issuer),
            None => (Some(system_authorities()?), Verification::IssuerAndName),
        };
        let own = self.cert.as_deref().zip(self.key.as_deref());
        let files = Files { read: |path| std::fs::read(path), list: |_| Ok(Vec::new()) };
        ClientFiles { authorities: authorities.as_deref(), own }.load(wanted, files, Clock(now)).map(Arc::new)
    }
}

pub fn system_authorities() -> Result<PathBuf, String> {
    let usual = || SYSTEM_AUTHORITIES.iter().map(Path::new).find(|file| file.exists()).map(PathBuf::from);
    let found = std::env::var_os("SSL_CERT_FILE").map(PathBuf::from).or_else(usual);
    found.ok_or("this system has no trusted authorities. Name yours with --cacert".into())
}

fn now() -> UnixTime {
    UnixTime(SystemTime::UNIX_EPOCH.elapsed().map_or(0, |since| since.as_micros() as i64))
}

/// The Unix time at which the server's certificate expires.
pub fn expiry_seconds(stream: &Stream) -> Option<i64> {
    let certificate = Certificate::parse(stream.conn.peer_certificates()?.first()?).ok()?;
    certificate.expiry().as_secs().try_into().ok()
}

/// The cause of an error of TLS, with the option that mends it.
pub fn explain(error: &Error) -> String {
    use CertificateError::{NotValidForName, NotValidForNameContext, UnknownIssuer};
    let text = match error {
        Error::InvalidCertificate(UnknownIssuer) => {
            "no trusted authority has issued its certificate. Name the authority with --cacert"
        }
        Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }) => {
            "its certificate is for another name. Give that name with --sni, or the authority with --cacert"
        }
        Error::AlertReceived(AlertDescription::CertificateRequired) => {
            "it wants a certificate. Give one with --cert and --key"
        }
        other => return format!("TLS has failed: {}", seawall_tls::explain(other)),
    };
    text.to_owned()
}
