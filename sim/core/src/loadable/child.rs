//! The child of a snapshot. Its work is done at once, and its output arrives in random pieces.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use seawall_engine::host::Child;
use seawall_runtime::Runtime;

use crate::random::Random;
use crate::runtime::SimRuntime;

/// One is drawn as the limit for each piece, and for the time before it.
const PIECE_BYTES: [u64; 4] = [16, 1 << 10, 64 << 10, 64 << 10];
const SILENCE_MICROS: [u64; 6] = [1, 1, 100, 100, 2_000, 30_000];

pub(super) struct Pipe {
    rest: VecDeque<u8>,
    random: Random,
    silence: Pin<Box<dyn Future<Output = ()>>>,
}

impl Pipe {
    /// A child that `dies` leaves out at least its last byte.
    pub fn new(mut output: Vec<u8>, dies: bool, mut random: Random) -> Pipe {
        if dies {
            let anywhere = random.below(output.len() as u64) as usize;
            output.truncate(random.pick(&[0, anywhere, anywhere, output.len().saturating_sub(1)]));
        }
        Pipe { rest: output.into(), silence: silence(&mut random), random }
    }
}

fn silence(random: &mut Random) -> Pin<Box<dyn Future<Output = ()>>> {
    let limit = random.pick(&SILENCE_MICROS);
    Box::pin(SimRuntime::sleep_until(SimRuntime::now() + Duration::from_micros(random.below(limit))))
}

impl Child for Pipe {
    fn poll_read(&mut self, cx: &mut Context<'_>, to: &mut Vec<u8>) -> Poll<io::Result<usize>> {
        ready!(self.silence.as_mut().poll(cx));
        self.silence = silence(&mut self.random);
        let limit = self.random.pick(&PIECE_BYTES);
        let bytes = self.rest.len().min(1 + self.random.below(limit) as usize);
        to.extend(self.rest.drain(..bytes));
        Poll::Ready(Ok(bytes))
    }
}
