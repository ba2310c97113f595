//! FT._SHARDTERMS, by which a node asks another shard for its tags or words.

use seawall_base::protocol::reply::{Mark, Reply};
use seawall_engine::command::Command;
use seawall_engine::state::{Data, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use super::common::{READ, failure, open};
use super::databases::choose_for_name;
use super::shard_query::LACKS_INDEX;
use crate::catalog::Catalog;
use crate::index::Handle;
use crate::vocabulary::{COMMAND_NAME, Listing, Question};
use crate::wire::Writer;

pub const SHARD_TERMS: Command = Command {
    name: COMMAND_NAME,
    arity: 4,
    summary: "An internal command that returns one shard's part of FT.TAGVALS or FT.SPELLCHECK.",
    complexity: "O(N) where N is the number of terms of the index",
    syntax: "index <TAGS field | SIMILAR question>",
    handler: shard_terms,
    ..READ
};

fn shard_terms(call: &mut Call<'_>) -> Result<(), Failure> {
    let (name, kind, argument) = (call.arg(1), call.arg(2), call.arg(3));
    choose_for_name(call, name);
    call.state::<Catalog>().0.find(name).map_err(|_| LACKS_INDEX)?;
    let (index, ..) = open(call, name)?;
    let listing = Listing::new(Question::decode(kind, argument, index.definition()).map_err(failure)?);
    let answer = Answer { listing, handle: index.handle().clone(), array: None, chunks: 0 };
    call.read_state(answer);
    Ok(())
}

#[derive(Debug)]
struct Answer {
    listing: Listing,
    handle: Handle,
    array: Option<Mark>,
    chunks: usize,
}

impl StateRead for Answer {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        let (index, mut chunk) = (catalog.find_again(&self.handle).map_err(failure)?, Writer::default());
        let stepped =
            self.listing.step(index, data, &mut Work::slice(), &mut |record, _| record.encode(&mut chunk));
        let is_done = stepped.map_err(failure)?;
        self.array.get_or_insert_with(|| reply.deferred_array());
        if !chunk.0.is_empty() {
            reply.bulk(&chunk.0);
            self.chunks += 1;
        }
        Ok(self.array.take_if(|_| is_done).map(|array| reply.close(array, self.chunks)).is_some())
    }

    fn held_bytes(&self) -> usize {
        self.listing.held_bytes()
    }
}
