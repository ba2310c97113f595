//! Opens a connection to a host, which may have several addresses.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

use seawall_runtime::Runtime;

use super::Peer;

/// Limit on a lookup. A system asks several name servers, one after the other, and gives each some seconds.
pub(super) const LOOKUP_MAX: Duration = Duration::from_secs(60);
/// Limit on opening a connection to one address. The system repeats lost packets ever more rarely. So after a
/// partition a new attempt succeeds sooner than an old one.
const OPENING_MAX: Duration = Duration::from_secs(3);
/// How long an address is tried alone. Then the next one is tried, too.
const HEAD_START: Duration = Duration::from_millis(250);

type Attempt<R> = Pin<Box<dyn Future<Output = io::Result<<R as Runtime>::Stream>>>>;

impl Peer {
    /// Connects to one of these addresses. Without any it looks up the host.
    pub(super) async fn open<R: Runtime>(&self, addresses: Vec<SocketAddr>) -> io::Result<R::Stream> {
        let source = match self.source.as_str() {
            "" => None,
            source => R::resolve(source.to_owned(), 0).await?.first().map(SocketAddr::ip),
        };
        if !addresses.is_empty() {
            return self.open_any::<R>(addresses, source).await;
        }
        let mut lookup = pin!(R::timeout(LOOKUP_MAX, R::resolve(self.host.clone(), self.port)));
        if let Some(known) = self.known {
            let known = vec![SocketAddr::new(known, self.port)];
            match R::timeout(self.timeout, lookup.as_mut()).await {
                Ok(found) => return self.open_any::<R>(found.flatten().unwrap_or(known), source).await,
                Err(_) => {
                    if let Ok(stream) = self.open_any::<R>(known, source).await {
                        return Ok(stream);
                    }
                }
            }
        }
        self.open_any::<R>(lookup.await??, source).await
    }

    /// Tries the addresses in order. One that does not answer does not delay the others for long. Returns the
    /// last error if none accepts.
    async fn open_any<R: Runtime>(
        &self,
        addresses: Vec<SocketAddr>,
        source: Option<IpAddr>,
    ) -> io::Result<R::Stream> {
        let limit = self.timeout.min(OPENING_MAX);
        let mut attempts: Vec<Attempt<R>> = Vec::new();
        let mut failure = io::ErrorKind::NotFound.into();
        let mut addresses = addresses.into_iter();
        loop {
            match addresses.next() {
                Some(address) => attempts.push(Box::pin(open_one::<R>(address, source, limit))),
                None if attempts.is_empty() => return Err(failure),
                None => {}
            }
            match R::timeout(HEAD_START, first::<R>(&mut attempts)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(e)) => failure = e,
                Err(_) => {}
            }
        }
    }
}

async fn open_one<R: Runtime>(
    address: SocketAddr,
    source: Option<IpAddr>,
    limit: Duration,
) -> io::Result<R::Stream> {
    match source {
        Some(source) => R::timeout(limit, R::connect_from(source, address)).await?,
        None => R::timeout(limit, R::connect(address)).await?,
    }
}

/// Waits until one of the attempts has ended. Removes it, and returns its outcome.
async fn first<R: Runtime>(attempts: &mut Vec<Attempt<R>>) -> io::Result<R::Stream> {
    std::future::poll_fn(|cx| {
        for place in 0..attempts.len() {
            if let Poll::Ready(outcome) = attempts[place].as_mut().poll(cx) {
                drop(attempts.remove(place));
                return Poll::Ready(outcome);
            }
        }
        Poll::Pending
    })
    .await
}
