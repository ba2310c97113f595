//! Lets each batch cross each link once. A reader names the writers that it reads *directly*, on other links, and the
//! sender leaves their batches out.
//!
//! Batches must still be applied in causal order. So before anything else follows, the sender says which batches it has left
//! out, and the reader waits until it has these *needs*. That cannot wait in a circle: a needed batch was made before the
//! sender applied what follows it. If the other link fails or stalls, the reader *rewinds* this one, and gets all on it.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};
use smallvec::SmallVec;

use super::notice::Notice;
use crate::format::codec::{Dot, Input, Output};
use crate::vector::Vector;

/// How long a reader waits for another link that is still up.
const WAIT_MAX: Duration = Duration::from_secs(1);
/// How long it asks for all batches after it has waited in vain. A link that is silent has ended by then.
const RELAY_TIME: Duration = Duration::from_secs(10);

pub type Writers = SmallVec<u64, 4>;

/// The last need of each writer on this link. A need is the index here and the time since, which takes a few bytes.
#[derive(Default)]
struct Named(Vec<Dot>);

impl Named {
    fn write(&mut self, dot: Dot, out: &mut Vec<u8>) {
        let index = self.0.iter().position(|it| it.writer == dot.writer).unwrap_or(self.0.len());
        out.number(index as u64);
        if index == self.0.len() {
            out.word(dot.writer);
            self.0.push(Dot { time: 0, ..dot });
        }
        out.number(dot.time.wrapping_sub(std::mem::replace(&mut self.0[index], dot).time));
    }

    fn read(&mut self, input: &mut Input<'_>) -> Option<Dot> {
        let index = input.size()?;
        if index == self.0.len() && index < crate::WRITERS_MAX {
            self.0.push(Dot { time: 0, writer: input.word()? });
        }
        let dot = self.0.get_mut(index)?;
        dot.time = dot.time.wrapping_add(input.number()?);
        Some(*dot)
    }
}

/// The sender's side.
#[derive(Default)]
pub struct Omissions {
    pub direct: Vec<u64>,
    /// The last batch of each writer that was left out since the last notice.
    untold: SmallVec<Dot, 4>,
    named: Named,
}

impl Omissions {
    /// Leaves a batch out if the reader gets it directly.
    #[inline]
    pub fn omit(&mut self, dot: Dot) -> bool {
        let is_direct = self.direct.contains(&dot.writer);
        if is_direct {
            self.untold.retain(|it| it.writer != dot.writer);
            self.untold.push(dot);
        }
        is_direct
    }

    /// Appends the needs to the items of a frame. Must be called before anything else is sent.
    #[inline]
    pub fn tell(&mut self, items: &mut Vec<u8>) {
        if !self.untold.is_empty() {
            let mut needs = Vec::new();
            self.untold.drain(..).for_each(|dot| self.named.write(dot, &mut needs));
            items.text(&Notice::Needs(&needs).encode());
        }
    }

    pub fn rewind(&mut self) {
        *self = Omissions { direct: std::mem::take(&mut self.direct), ..Omissions::default() };
    }
}

/// The reader's side.
#[derive(Default)]
pub struct Needs {
    awaited: SmallVec<Dot, 4>,
    since: Monotonic,
    named: Named,
    /// The writers that the sender was last told.
    told: Writers,
    relays_until: Monotonic,
}

impl Needs {
    /// `None` if the notice is damaged.
    pub fn add(&mut self, needs: &[u8], now: Monotonic) -> Option<()> {
        self.awaited = Input(needs).items(|input| self.named.read(input)).collect::<Option<_>>()?;
        self.since = now;
        Some(())
    }

    #[inline]
    pub fn are_met(&self, vector: &Vector) -> bool {
        self.awaited.iter().all(|dot| vector.covers(*dot)) || injected!("region-ignores-needs")
    }

    /// Time does not count while the other links cannot apply anything either.
    pub fn note_pause(&mut self, now: Monotonic) {
        self.since = now;
    }

    /// Whether the link has to be rewound, because the other links will not bring what it waits for. It waits no longer then.
    pub fn give_up(&mut self, vector: &Vector, direct: &Writers, now: Monotonic) -> bool {
        let has_lost_link =
            self.awaited.iter().any(|dot| !vector.covers(*dot) && !direct.contains(&dot.writer));
        if self.are_met(vector) || !has_lost_link && now < self.since + WAIT_MAX {
            return false;
        }
        sometimes!("region: link is rewound");
        if !has_lost_link {
            self.relays_until = now + RELAY_TIME;
        }
        (self.awaited, self.named) = Default::default();
        true
    }

    /// Tells the sender which writers it may leave out, if that has changed.
    pub fn tell(&mut self, mut direct: Writers, now: Monotonic, out: &mut Vec<u8>) {
        direct.retain(|_| now >= self.relays_until);
        if direct != self.told {
            Notice::Direct(direct.to_vec()).send(out);
            self.told = direct;
        }
    }
}
