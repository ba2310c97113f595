//! Stands in for Linux's asynchronous I/O on other systems.

use std::os::fd::RawFd;
use std::task::Context;

use super::file::AlignedRead;

pub(super) enum Aio {}

impl Aio {
    pub fn new(_: RawFd) -> Option<Aio> {
        None
    }

    pub fn room(&self) -> usize {
        match *self {}
    }

    pub fn submit(&mut self, _: &mut Vec<(u64, AlignedRead)>) {}

    pub fn take_ended(&mut self, _: &mut Context<'_>, _: impl FnMut(u64, AlignedRead, bool)) {}
}
