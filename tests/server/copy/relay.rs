//! Relays on loopback that change a server's replies, or choose among servers.

use std::io::{Read, Write, copy};
use std::net::{Shutdown, TcpListener, TcpStream};

use crate::process::Server;

/// Returns its address. `change` gets the bytes of each read from the server.
pub fn relay(server: &Server, change: impl Fn(&[u8]) -> Vec<u8> + Clone + Send + 'static) -> String {
    let port = server.port;
    forward(move || port, change)
}

/// An address that leads to these servers in turn.
pub fn balancer(servers: &[Server]) -> String {
    let mut ports = Vec::from_iter(servers.iter().map(|it| it.port)).into_iter().cycle();
    forward(move || ports.next().unwrap(), <[u8]>::to_vec)
}

/// A [`relay`] that asks for the server's port at each connection.
pub fn forward(
    mut port: impl FnMut() -> u16 + Send + 'static,
    change: impl Fn(&[u8]) -> Vec<u8> + Clone + Send + 'static,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let Ok(far) = TcpStream::connect(("127.0.0.1", port())) else { continue };
            let _ = far.set_nodelay(true);
            let (mut from, mut to, change) =
                (near.try_clone().unwrap(), far.try_clone().unwrap(), change.clone());
            std::thread::spawn(move || (copy(&mut from, &mut to), to.shutdown(Shutdown::Both)));
            std::thread::spawn(move || pass_replies(far, near, change));
        }
    });
    address
}

fn pass_replies(mut far: TcpStream, mut near: TcpStream, change: impl Fn(&[u8]) -> Vec<u8>) {
    let mut buffer = vec![0; 1 << 20];
    let _ = near.set_nodelay(true);
    while let Ok(length @ 1..) = far.read(&mut buffer) {
        let _ = near.write_all(&change(&buffer[..length]));
    }
    let _ = near.shutdown(Shutdown::Both);
}
