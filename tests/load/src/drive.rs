//! When requests are sent: after the replies to the last ones, or at times of their own.

use std::io;
use std::time::{Duration, Instant};

use crate::connection::{Connection, PATIENCE, wait};
use crate::resp::ReplyType;
use crate::window::Window;

/// Each connection sends `pipeline` requests, and waits for their replies before it sends more.
///
/// `write` gets the number of requests that are left after this one.
pub fn closed_loop(
    connections: &mut [Connection],
    requests: u64,
    pipeline: u64,
    mut write: impl FnMut(u64, &mut Vec<u8>) -> ReplyType,
) -> io::Result<()> {
    let mut left = (0..requests).rev();
    loop {
        let now = Instant::now();
        for connection in connections.iter_mut().filter(|connection| connection.is_idle()) {
            for number in left.by_ref().take(pipeline as usize) {
                connection.push(now, |out| write(number, out));
            }
            connection.send()?;
        }
        if connections.iter().all(Connection::is_idle) {
            return Ok(());
        }
        if !exchange(connections, PATIENCE, |_| {})? {
            return Err(silence());
        }
    }
}

/// Two times for each request of the window, both from the moment at which it was due.
pub struct Times {
    /// Until its reply was read.
    pub latencies: Vec<Duration>,
    /// Until this program came to send it. This part of a latency is not the server's.
    pub send_delays: Vec<Duration>,
}

/// The connections take turns to send a request after each `gap`, whether or not replies have come.
///
/// So a server that pauses delays all requests that are due meanwhile, as it does with independent users.
pub fn open_loop(
    connections: &mut [Connection],
    requests: u64,
    window: &Window,
    mut gap: impl FnMut() -> Duration,
    mut write: impl FnMut(&mut Vec<u8>) -> ReplyType,
) -> io::Result<Times> {
    let is_left = |sent: usize, due| (sent as u64) < requests && !window.has_ended(due);
    let is_busy = |connections: &[Connection]| !connections.iter().all(Connection::is_idle);
    let since = |due: Instant| window.has_begun(due).then(|| due.elapsed());
    let (mut latencies, mut send_delays) = (Vec::new(), Vec::new());
    let (mut sent, mut due, mut last_progress) = (0, Instant::now(), Instant::now());
    while is_left(sent, due) || is_busy(connections) {
        while is_left(sent, due) && due <= Instant::now() {
            let connection = &mut connections[sent % connections.len()];
            connection.push(due, &mut write);
            send_delays.extend(since(due));
            connection.send()?;
            (sent, due) = (sent + 1, due + gap());
        }
        let is_waiting = is_busy(connections);
        let is_draining = is_waiting && !is_left(sent, due);
        let timeout = if is_draining { PATIENCE } else { due.saturating_duration_since(Instant::now()) };
        if exchange(connections, timeout, |due| latencies.extend(since(due)))? || !is_waiting {
            last_progress = Instant::now();
        } else if last_progress.elapsed() >= PATIENCE {
            return Err(silence());
        }
    }
    Ok(Times { latencies, send_delays })
}

/// Reads and writes on the connections that become ready within `timeout`. Returns whether any did.
fn exchange(
    connections: &mut [Connection],
    timeout: Duration,
    mut on_reply: impl FnMut(Instant),
) -> io::Result<bool> {
    let ready = wait(connections, timeout)?;
    for &index in &ready {
        connections[index].receive(&mut on_reply)?;
        connections[index].send()?;
    }
    Ok(!ready.is_empty())
}

fn silence() -> io::Error {
    io::Error::other(format!("the server has been silent for {} s", PATIENCE.as_secs()))
}
