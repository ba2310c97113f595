//! A running program. It has no effect but what the scenario's function does.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::Sleep;
use crate::world::World;
use seawall_runtime::{Ended, Program};

struct SimProgram {
    process: u32,
    end: Sleep,
    ended: Ended,
    is_killed: bool,
}

pub(super) fn start(words: &[String]) -> io::Result<Box<dyn Program>> {
    let world = World::current();
    let (process, lasts, ended) = world.programs.call(words).ok_or(io::ErrorKind::NotFound)?;
    let end = Sleep::for_nanos(world, lasts.as_nanos() as u64);
    Ok(Box::new(SimProgram { process, end, ended, is_killed: false }))
}

impl Program for SimProgram {
    fn id(&self) -> u32 {
        self.process
    }

    fn kill(&mut self) {
        self.is_killed = true;
    }

    fn poll_ended(&mut self, cx: &mut Context<'_>) -> Poll<Ended> {
        if self.is_killed {
            return Poll::Ready(Ended::Signal(9));
        }
        Pin::new(&mut self.end).poll(cx).map(|()| self.ended)
    }
}
