//! Free ports for servers under test.

use std::collections::VecDeque;
use std::net::{TcpStream, UdpSocket};
use std::ops::Range;
use std::sync::Mutex;

/// Below the range from which the system chooses ports. So no connection of another test takes a port before the
/// server does, and no socket gets connected to itself. That also holds for the cluster bus, 10000 above each.
const PORTS: Range<u16> = 20_000..22_700;
const BLOCK: u16 = 100;
const BLOCKS: u16 = (PORTS.end - PORTS.start) / BLOCK;
/// A server that is restarted needs its port again, so a block stays claimed while later ones are used.
const CLAIMS_MAX: usize = 8;

/// The ports of this process. A UDP socket at the first port of a block keeps other test programs out of it.
struct Claimed {
    unused: Range<u16>,
    claims: VecDeque<UdpSocket>,
}

impl Claimed {
    fn next(&mut self) -> Option<u16> {
        self.unused.next().or_else(|| self.claim_block())
    }

    fn claim_block(&mut self) -> Option<u16> {
        let after = self.unused.end.checked_sub(PORTS.start).map(|end| end / BLOCK);
        let first = after.unwrap_or((std::process::id() % u32::from(BLOCKS)) as u16);
        let mut starts = (first..first + BLOCKS).map(|block| PORTS.start + block % BLOCKS * BLOCK);
        let (start, claim) = starts.find_map(|at| Some((at, UdpSocket::bind(("127.0.0.1", at)).ok()?)))?;
        if self.claims.len() == CLAIMS_MAX {
            self.claims.pop_front();
        }
        self.claims.push_back(claim);
        self.unused = start + 1..start + BLOCK;
        Some(start)
    }
}

/// A port on which no process listens, and which no other test is given meanwhile.
///
/// The port is tested by connecting, not by listening. If another thread started a process at that moment,
/// the process would inherit the listening socket. Clients of the later server could then reach that socket.
pub fn free_port() -> u16 {
    static CLAIMED: Mutex<Claimed> = Mutex::new(Claimed { unused: 0..0, claims: VecDeque::new() });
    let candidates = std::iter::from_fn(|| CLAIMED.lock().ok()?.next());
    let is_free = |port: &u16| TcpStream::connect(("127.0.0.1", *port)).is_err();
    candidates.take(PORTS.len()).find(is_free).expect("a free port")
}
