//! Reads that look up each of their items in a sketch. They begin on the key's value, and go on in slices if they are long.

use std::fmt::Debug;

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::work::Work;
use seawall_data::types::module::ModuleValue;
use seawall_engine::{Call, Failure, LongRead};

use super::common::{free_step, read};
use crate::hash::cell_units;
use crate::work::slices;

const FIRST_ITEM: usize = 2;
/// Cloning a large sketch takes about as long as this many steps.
const STEPS_WITHOUT_CLONE: usize = 4;

/// Goes on with the lookup of an item, whose state begins as the default. `None` if the work is spent before its end.
type Search<T, S> = fn(&T, &[u8], &mut S, &mut Work) -> Option<u64>;

/// The question of a command, and how far it has been answered.
#[derive(Debug)]
pub struct Query<T, S> {
    search: Search<T, S>,
    answer: fn(&mut Reply<'_>, u64),
    /// The position of the current item among the arguments.
    at: usize,
    state: S,
}

impl<T: ModuleValue, S: Default + Debug + 'static> Query<T, S> {
    pub fn number(search: Search<T, S>) -> Self {
        Query {
            search,
            answer: |reply, number| reply.integer(number as i64),
            at: FIRST_ITEM,
            state: S::default(),
        }
    }

    pub fn boolean(search: Search<T, S>) -> Self {
        Query { answer: |reply, number| reply.boolean(number > 0), ..Query::number(search) }
    }

    /// `Some` when all items have their answers.
    #[inline]
    fn go_on(
        &mut self,
        sketch: &T,
        request: Request<'_>,
        mut work: Work,
        reply: &mut Reply<'_>,
    ) -> Option<()> {
        for item in request.iter_from(self.at) {
            (self.answer)(reply, (self.search)(sketch, item, &mut self.state, &mut work)?);
            (self.at, self.state) = (self.at + 1, S::default());
            work.spend_step(cell_units(item.len()));
        }
        Some(())
    }

    /// Returns the rest of the read, if there is one. That takes over the reply from `start` on.
    #[inline]
    fn begin(
        mut self,
        sketch: &T,
        request: Request<'_>,
        start: usize,
        reply: &mut Reply<'_>,
    ) -> Option<Lookups<T, S>> {
        self.go_on(sketch, request, slices(STEPS_WITHOUT_CLONE), reply).is_none().then(|| {
            let first_answers = reply.out()[start..].to_vec();
            reply.rewind(start);
            let sketch = sketch.clone();
            Lookups {
                query: self,
                tables_bytes: sketch.unshared_bytes(),
                sketch,
                request: request.to_owned(),
                first_answers,
            }
        })
    }
}

#[derive(Debug)]
struct Lookups<T, S> {
    query: Query<T, S>,
    sketch: T,
    /// What the clone has not shared from the start.
    tables_bytes: usize,
    request: OwnedRequest,
    first_answers: Vec<u8>,
}

impl<T: ModuleValue, S: Default + Debug + 'static> LongRead for Lookups<T, S> {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        reply.raw(&std::mem::take(&mut self.first_answers));
        self.query.go_on(&self.sketch, self.request.request(), slices(1), reply).is_some()
    }

    fn held_bytes(&self) -> usize {
        self.request.heap_bytes() + self.tables_bytes
    }

    fn dismantle(&mut self) -> bool {
        free_step(&mut self.sketch)
    }
}

/// Answers with an array.
pub fn answer_each<T: ModuleValue, S: Default + Debug + 'static>(
    call: &mut Call<'_>,
    query: Query<T, S>,
    missing: Failure,
) -> Result<(), Failure> {
    let (request, start) = (call.request, call.reply.position());
    let (sketch, reply) = read(call, missing)?;
    reply.array(request.len() - FIRST_ITEM);
    if let Some(rest) = query.begin(sketch, request, start, reply) {
        call.read_in_slices(rest);
    }
    Ok(())
}

/// Answers for a filter. A key that is missing or has another type has no item.
pub fn look_up<T: ModuleValue, S: Default + Debug + 'static>(
    call: &mut Call<'_>,
    query: Query<T, S>,
    is_array: bool,
) -> Result<(), Failure> {
    let (request, start) = (call.request, call.reply.position());
    if is_array {
        call.reply.array(request.len() - FIRST_ITEM);
    }
    let Ok((Some(filter), reply)) = call.read_as::<T>(&call.key(1)) else {
        (FIRST_ITEM..request.len()).for_each(|_| (query.answer)(&mut call.reply, 0));
        return Ok(());
    };
    if let Some(rest) = query.begin(filter, request, start, reply) {
        call.read_in_slices(rest);
    }
    Ok(())
}
