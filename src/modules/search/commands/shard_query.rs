//! FT._SHARDQUERY, by which a node asks another shard for its part of a query.

use seawall_base::protocol::reply::{Mark, Reply};
use seawall_engine::command::Command;
use seawall_engine::state::{Data, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use super::common::{READ, failure, open};
use super::databases::choose_for_name;
use crate::catalog::Catalog;
use crate::index::Handle;
use crate::matching::shards::{COMMAND_NAME, Part, Question};

/// Definitions reach all shards within about a second.
pub const LACKS_INDEX: Failure = Failure::fixed("TRYAGAIN A shard does not have the index");

pub const SHARD_QUERY: Command = Command {
    name: COMMAND_NAME,
    arity: 3,
    summary: "An internal command that returns one shard's part of a query.",
    complexity: "O(N) where N is the number of documents that have a term of the query",
    syntax: "index question",
    handler: shard_query,
    ..READ
};

fn shard_query(call: &mut Call<'_>) -> Result<(), Failure> {
    let (name, question, budget_bytes) = (call.arg(1), call.arg(2), call.budget_bytes());
    call.check_budget(question.len().saturating_mul(2))?;
    choose_for_name(call, name);
    call.state::<Catalog>().0.find(name).map_err(|_| LACKS_INDEX)?;
    let (index, ..) = open(call, name)?;
    let part =
        Question::decode(question, index.definition()).and_then(|it| Part::new(it, index, budget_bytes));
    let answer =
        Answer { part: part.map_err(failure)?, handle: index.handle().clone(), array: None, chunks: 0 };
    call.read_state(answer);
    Ok(())
}

#[derive(Debug)]
struct Answer {
    part: Part,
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
        let (index, mut chunks) = (catalog.find_again(&self.handle).map_err(failure)?, Vec::new());
        let is_done = self.part.step(index, data, &mut chunks, &mut Work::slice()).map_err(failure)?;
        self.array.get_or_insert_with(|| reply.deferred_array());
        chunks.iter().for_each(|chunk| reply.bulk(chunk));
        self.chunks += chunks.len();
        Ok(self.array.take_if(|_| is_done).map(|array| reply.close(array, self.chunks)).is_some())
    }

    fn held_bytes(&self) -> usize {
        self.part.held_bytes()
    }
}
