//! A TCP balancer that chooses a server at random for each connection, as a Kubernetes Service does.

use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use seawall_random::Seeds;

use crate::network::Machine;

const CONNECT_MAX: Duration = Duration::from_secs(1);
const PERIOD: Duration = Duration::from_millis(5);

/// It accepts connections until it is dropped. It has no health checks, so it also chooses servers that are down.
pub struct Balancer {
    pub address: SocketAddr,
    is_over: Arc<AtomicBool>,
}

impl Balancer {
    /// Listens on the loopback of `near`, and connects from `far`.
    pub fn start(near: &Machine, far: &Machine, servers: Vec<SocketAddr>, seed: u64) -> io::Result<Balancer> {
        let listener = near.inside(|| TcpListener::bind("127.0.0.1:0"))??;
        listener.set_nonblocking(true)?;
        let balancer = Balancer { address: listener.local_addr()?, is_over: Arc::default() };
        let is_over = balancer.is_over.clone();
        far.inside(|| std::thread::spawn(move || accept(&listener, &servers, seed, &is_over)))?;
        Ok(balancer)
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
    }
}

fn accept(listener: &TcpListener, servers: &[SocketAddr], seed: u64, is_over: &AtomicBool) {
    let mut random = Seeds(seed).stream("balancer", 0);
    while !is_over.load(Ordering::Relaxed) {
        match listener.accept().map(|(client, _)| (client, random.pick(servers))) {
            Ok((client, server)) => drop(std::thread::spawn(move || relay(&client, server))),
            Err(_) => std::thread::sleep(PERIOD),
        }
    }
}

fn relay(client: &TcpStream, server: SocketAddr) -> io::Result<()> {
    let server = TcpStream::connect_timeout(&server, CONNECT_MAX)?;
    let pass = |mut from: &TcpStream, mut to: &TcpStream| {
        let passed = to.set_nodelay(true).and_then(|()| io::copy(&mut from, &mut to));
        passed.and(to.shutdown(Shutdown::Both))
    };
    std::thread::scope(|scope| {
        scope.spawn(|| pass(client, &server));
        pass(&server, client)
    })
}
