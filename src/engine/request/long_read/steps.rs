//! One form for reads of values and reads of a module's state.

use std::fmt::Debug;

use seawall_base::protocol::reply::Reply;

use super::LongRead;
use crate::command::failure::Failure;
use crate::roles::shards::rounds::Rounds;
use crate::state::contract::StateRead;
use crate::state::data::Data;
use crate::state::holder::States;

/// What a step may use.
pub(crate) type Context<'a> = (&'a mut States, Data<'a>);

/// A [`LongRead`] or a [`StateRead`].
pub(crate) trait Steps: Debug {
    fn step(&mut self, context: Context<'_>, reply: &mut Reply<'_>) -> Result<bool, Failure>;
    fn held_bytes(&self) -> usize;
    fn dismantle(&mut self) -> bool;

    /// The generation of the state that it reads, if it reads one.
    fn generation(&self) -> Option<u64> {
        None
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        None
    }
}

impl<R: LongRead> Steps for R {
    fn step(&mut self, _: Context<'_>, reply: &mut Reply<'_>) -> Result<bool, Failure> {
        Ok(LongRead::step(self, reply))
    }

    fn held_bytes(&self) -> usize {
        LongRead::held_bytes(self)
    }

    fn dismantle(&mut self) -> bool {
        LongRead::dismantle(self)
    }
}

#[derive(Debug)]
pub(super) struct OfState<R> {
    pub read: R,
    pub db: usize,
    pub generation: u64,
}

impl<R: StateRead> Steps for OfState<R> {
    fn step(&mut self, (states, data): Context<'_>, reply: &mut Reply<'_>) -> Result<bool, Failure> {
        self.read.step(states.typed(self.db), data.of_database(self.db), reply)
    }

    fn held_bytes(&self) -> usize {
        self.read.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.read.dismantle()
    }

    fn generation(&self) -> Option<u64> {
        Some(self.generation)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.read.rounds()
    }
}

impl LongRead for Box<dyn LongRead> {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        (**self).step(reply)
    }

    fn held_bytes(&self) -> usize {
        (**self).held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        (**self).dismantle()
    }
}
