//! The network as processes see it. Needs root:
//! `cargo test -p seawall-jepsen --test integration -- --ignored network::`.
#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "a test with sockets")]

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use seawall_jepsen::network::{Network, address, at};

const PORT: u16 = 7000;
/// Longer than the first retransmissions of a SYN.
const PATIENCE: Duration = Duration::from_millis(1500);

/// Sends a byte from the second machine to the first.
fn talk(network: &Network, listener: &TcpListener) -> io::Result<()> {
    network.machines[1].inside(|| {
        let mut stream = TcpStream::connect_timeout(&at(0, PORT), PATIENCE)?;
        let (mut other, from) = listener.accept()?;
        assert_eq!(from.ip(), address(1));
        stream.write_all(b"x")?;
        other.read_exact(&mut [0])
    })?
}

#[test]
#[ignore = "needs root"]
fn machines_have_their_addresses_and_a_cut_in_one_direction_is_enough_to_part_them() {
    let network = Network::make(3, 1).expect("machines");
    let listener = network.machines[0].inside(|| TcpListener::bind(at(0, PORT)));
    let listener = listener.expect("a machine").expect("a free port");
    talk(&network, &listener).expect("a whole link");
    network.switch.links().change(0, 1, |link| link.down = true);
    assert_eq!(talk(&network, &listener).map_err(|e| e.kind()), Err(io::ErrorKind::TimedOut));
    assert!(network.switch.links().traffic(0, 1).stopped > 0);
    assert_eq!(network.switch.links().traffic(2, 0).stopped, 0);
    network.switch.links().heal();
    // Connections that were queued in the meantime come out first.
    listener.set_nonblocking(true).expect("a socket");
    while listener.accept().is_ok() {}
    listener.set_nonblocking(false).expect("a socket");
    talk(&network, &listener).expect("a whole link");
}
