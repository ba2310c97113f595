//! Connected streams, and connection attempts.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::cpu::Work;
use crate::environment::{Environment, Life};
use crate::network::{End, Network};
use crate::world::World;
use seawall_runtime::{Address, Stream};

/// One end of a connection. Dropping it closes it, unless its process has already ended.
pub struct SimStream {
    world: Rc<World>,
    life: Life,
    end: End,
}

impl SimStream {
    pub(super) fn new(world: Rc<World>, life: Life, end: End) -> SimStream {
        SimStream { world, life, end }
    }

    /// Reads or writes, which takes time.
    fn transfer(
        &self,
        call: impl FnOnce(&mut Network, &mut Environment) -> io::Result<usize>,
    ) -> io::Result<usize> {
        self.world.on_network(|network, env| {
            let moved = call(network, env);
            super::charge(env, self.life, Work::Call(*moved.as_ref().unwrap_or(&0)));
            moved
        })
    }

    fn address(&self, of: impl Fn((SocketAddr, SocketAddr)) -> SocketAddr) -> io::Result<Address> {
        self.world.on_network(|network, _| network.addresses(self.end)).map(|pair| Address::Ip(of(pair)))
    }
}

impl Stream for SimStream {
    fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.transfer(|network, env| network.read(env, self.end, buffer))
    }

    fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        crate::features::passwords::on_output("a socket", bytes);
        let sent = self.transfer(|network, env| network.write(env, self.end, bytes))?;
        if self.world.on_network(|network, _| network.count_send(self.life)) {
            self.world.crash(self.life.node);
        }
        Ok(sent)
    }

    fn poll_readable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready_or_not(self.world.on_network(|network, _| network.poll_readable(self.end, cx.waker())))
    }

    fn poll_writable(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready_or_not(self.world.on_network(|network, _| network.poll_writable(self.end, cx.waker())))
    }

    fn peer_address(&self) -> io::Result<Address> {
        self.address(|(_, peer)| peer)
    }

    fn local_address(&self) -> io::Result<Address> {
        self.address(|(local, _)| local)
    }

    /// Segments are never delayed, so there is nothing to set.
    fn set_nodelay(&self, _nodelay: bool) -> io::Result<()> {
        Ok(())
    }

    fn set_keepalive(&self, interval: Option<Duration>) -> io::Result<()> {
        let nanos = interval.map(|interval| u64::try_from(interval.as_nanos()).unwrap_or(u64::MAX));
        self.world.on_network(|network, env| network.set_keepalive(env, self.end, nanos))
    }
}

fn ready_or_not(ready: io::Result<bool>) -> Poll<io::Result<()>> {
    match ready {
        Ok(false) => Poll::Pending,
        Ok(true) => Poll::Ready(Ok(())),
        Err(error) => Poll::Ready(Err(error)),
    }
}

impl AsyncRead for SimStream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        ready!(self.poll_readable(cx))?;
        let length = self.try_read(buffer.initialize_unfilled())?;
        buffer.advance(length);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for SimStream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.poll_writable(cx))?;
        Poll::Ready(self.try_write(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.world.on_network(|network, env| network.shut(env, self.end)))
    }
}

impl Drop for SimStream {
    fn drop(&mut self) {
        if self.world.is_alive(self.life) {
            self.world.on_network(|network, env| network.close(env, self.end));
        }
    }
}

/// A connection attempt. Dropping it cancels it.
pub(super) struct Connecting {
    world: Rc<World>,
    life: Life,
    attempt: Option<u64>,
}

impl Connecting {
    pub(super) fn begin(world: Rc<World>, address: SocketAddr) -> Connecting {
        let life = world.life();
        let attempt = world
            .is_alive(life)
            .then(|| world.on_network(|network, env| network.connect(env, life, address)));
        Connecting { world, life, attempt }
    }
}

impl Future for Connecting {
    type Output = io::Result<SimStream>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(attempt) = self.attempt else { return Poll::Ready(Err(io::ErrorKind::NotConnected.into())) };
        let result = self.world.on_network(|network, _| network.poll_connect(attempt, cx.waker()));
        let Some(result) = result else { return Poll::Pending };
        self.attempt = None;
        Poll::Ready(result.map(|end| SimStream::new(Rc::clone(&self.world), self.life, end)))
    }
}

impl Drop for Connecting {
    fn drop(&mut self) {
        if let Some(attempt) = self.attempt {
            self.world.on_network(|network, env| network.abandon_connect(env, attempt));
        }
    }
}
