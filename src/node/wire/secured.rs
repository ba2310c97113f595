//! A node's certificates, and the connections that use them.

use std::cell::{Cell, RefCell};
use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection};
use seawall_config::{Changes, Config};
use seawall_engine::figures::{CertificateFigures, TlsFigures};
use seawall_runtime::{Address, Monotonic, Runtime, Stream};
use seawall_tls::{Clock, Context, Files, Material};
use tracing::{debug, info, warn};

use super::handshake_queue::HandshakeQueue;
use super::{Wire, failure, handshake};

const SECOND: Duration = Duration::from_secs(1);

/// What a listener with TLS is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Service {
    Clients,
    Bus,
    Http,
}

/// The contents of the files in use, and what rustls has made of them.
struct Loaded {
    material: Material,
    context: Context,
}

/// What a node needs for TLS.
pub(crate) struct Secured {
    loaded: RefCell<Option<Loaded>>,
    /// Shared with the engine, for INFO.
    pub figures: Rc<RefCell<TlsFigures>>,
    read_at: Cell<Monotonic>,
    ticked_at: Cell<Monotonic>,
    /// Whether the log has told of a failed handshake in this second. Others must not be able to fill it.
    has_warned: Cell<bool>,
    pub handshakes: HandshakeQueue,
}

impl Secured {
    pub fn new<R: Runtime>(config: &Config) -> io::Result<Secured> {
        let secured = Secured {
            loaded: RefCell::default(),
            figures: Rc::default(),
            read_at: Cell::default(),
            ticked_at: Cell::default(),
            has_warned: Cell::default(),
            handshakes: HandshakeQueue::new(),
        };
        secured
            .load::<R>(config)
            .map_err(|why| io::Error::other(format!("Failed to configure TLS. {why}")))?;
        Ok(secured)
    }

    /// Reads the files for new connections. After an error, those from before stay in use.
    fn load<R: Runtime>(&self, config: &Config) -> Result<(), String> {
        self.read_at.set(R::now());
        let material = Material::read(config, Files { read: R::read_file, list: R::list })?;
        material.map_or(Ok(()), |material| self.install::<R>(material))
    }

    /// Applies CONFIG SET. If it names no file, it takes effect with the files from before while those on
    /// disk are wrong.
    pub fn change<R: Runtime>(&self, config: &Config, changes: &Changes) -> Result<(), String> {
        let Err(why) = self.load::<R>(config) else { return Ok(()) };
        let names_file =
            changes.list.iter().any(|it| it.name.contains("-cert-") || it.name.contains("-key-"));
        if names_file || self.loaded.borrow().is_none() {
            return Err(why);
        }
        self.keep_files::<R>(config)?;
        warn!("The previous certificates and keys stay in use. {why}");
        Ok(())
    }

    /// Goes back to the parameters from before a CONFIG SET that has failed.
    pub fn restore<R: Runtime>(&self, config: &Config) {
        let _ = self.load::<R>(config).or_else(|_| self.keep_files::<R>(config));
    }

    fn keep_files<R: Runtime>(&self, config: &Config) -> Result<(), String> {
        let before = self.loaded.borrow().as_ref().map(|loaded| loaded.material.with_settings(config));
        before.map_or(Ok(()), |material| self.install::<R>(material))
    }

    fn install<R: Runtime>(&self, material: Material) -> Result<(), String> {
        if self.loaded.borrow().as_ref().is_none_or(|old| old.material != material) {
            let context = Context::new(&material, Clock(R::wall_clock))?;
            self.figures.replace(figures_of(&material));
            self.loaded.replace(Some(Loaded { material, context }));
            info!("TLS configuration loaded");
        }
        Ok(())
    }

    /// The periodic work.
    pub fn tick<R: Runtime>(&self, config: &Config, now: Monotonic) {
        if now - self.ticked_at.get() < SECOND {
            return;
        }
        self.ticked_at.set(now);
        self.has_warned.set(false);
        self.handshakes.forgive();
        let interval = SECOND * config.tls.auto_reload_interval_seconds;
        if !interval.is_zero()
            && now - self.read_at.get() >= interval
            && let Err(why) = self.load::<R>(config)
        {
            warn!("The previous TLS configuration stays in use. {why}");
        }
    }

    fn context(&self) -> Option<Context> {
        self.loaded.borrow().as_ref().map(|loaded| loaded.context.clone())
    }

    /// Does the handshake of an accepted connection. `None` if it fails.
    pub async fn accept<R: Runtime>(&self, socket: R::Stream, service: Service) -> Option<Wire<R::Stream>> {
        let Ok(Address::Ip(from)) = socket.peer_address() else { return None };
        let _ = socket.set_nodelay(true);
        let config = self.context().map(|all| match service {
            Service::Clients => all.server,
            Service::Bus => all.bus,
            Service::Http => all.http,
        })?;
        let handshake = Box::pin(handshake::accept::<R>(socket, from.ip(), config, &self.handshakes));
        self.handshakes
            .run::<R, _>(handshake)
            .await
            .inspect_err(|e| self.tell_failure(&from.to_string(), e))
            .ok()
    }

    /// Health checks connect and close, which is no reason for a warning.
    fn tell_failure(&self, other: &str, error: &io::Error) {
        match matches!(error.kind(), ErrorKind::Other | ErrorKind::TimedOut) && !self.has_warned.replace(true)
        {
            true => warn!("The TLS handshake with {other} has failed: {error}"),
            false => debug!("The TLS handshake with {other} has failed: {error}"),
        }
    }

    /// How another server is reached.
    pub fn dialler(self: &Rc<Self>, uses_tls: bool) -> Dialler {
        Dialler(uses_tls.then(|| self.clone()))
    }

    async fn connect<R: Runtime>(&self, mut socket: R::Stream, host: &str) -> io::Result<Wire<R::Stream>> {
        let config: Arc<ClientConfig> = self.context().ok_or(ErrorKind::Unsupported)?.client;
        // The name is only sent, for proxies that choose a server by it.
        let name = ServerName::try_from(host.to_owned()).unwrap_or(Ipv4Addr::UNSPECIFIED.into());
        let session = Box::new(ClientConnection::new(config, name).map_err(failure)?.into());
        let session = handshake::complete::<R>(&mut socket, session, &self.handshakes).await?;
        Ok(Wire::encrypted(socket, *session))
    }
}

fn figures_of(material: &Material) -> TlsFigures {
    let [server, client, authority] = material.certificates().map(|found| {
        found.map(|it| CertificateFigures { serial_number: it.serial_number(), expiry: it.expiry() })
    });
    TlsFigures { server, client, authority }
}

/// Makes a [`Wire`] of a socket that this node has opened.
#[derive(Clone)]
pub(crate) struct Dialler(Option<Rc<Secured>>);

impl Dialler {
    pub async fn wire<R: Runtime>(
        &self,
        socket: R::Stream,
        host: &str,
        limit: Duration,
    ) -> io::Result<Wire<R::Stream>> {
        let Some(secured) = &self.0 else { return Ok(Wire::plain(socket)) };
        let wire = R::timeout(limit, Box::pin(secured.connect::<R>(socket, host))).await.flatten();
        wire.inspect_err(|e| secured.tell_failure(&host.escape_debug().to_string(), e))
    }
}
