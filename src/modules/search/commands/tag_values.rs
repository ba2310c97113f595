//! FT.TAGVALS.

use seawall_base::protocol::reply::{Mark, Reply};
use seawall_engine::command::Command;
use seawall_engine::state::{Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use super::common::{READ, failure, open};
use crate::catalog::Catalog;
use crate::vocabulary::{Gathering, Question};

pub const TAGVALS: Command = Command {
    name: "ft.tagvals",
    arity: 3,
    summary: "Returns the distinct tags of a field.",
    complexity: "O(N log(N)) where N is the number of tags",
    syntax: "index field",
    handler: tag_values,
    ..READ
};

fn tag_values(call: &mut Call<'_>) -> Result<(), Failure> {
    let (field, (index, ..)) = (call.arg(2), open(call, call.arg(1))?);
    let question = Question::of_tags(field, index.definition()).map_err(failure)?;
    let gathering = Gathering::new(index.handle().clone(), question, call)?;
    call.read_state(Answer { gathering, set: None, written_tags: 0 });
    Ok(())
}

#[derive(Debug)]
struct Answer {
    gathering: Gathering,
    set: Option<Mark>,
    written_tags: usize,
}

impl Answer {
    /// True if the reply is complete.
    fn write(&mut self, reply: &mut Reply<'_>, work: &mut Work) -> bool {
        let set = self.set.take().unwrap_or_else(|| reply.deferred_set());
        while let Some((tag, _)) = self.gathering.counts.take_first(0, work) {
            reply.bulk(&tag);
            self.written_tags += 1;
            if work.is_spent() {
                self.set = Some(set);
                return false;
            }
        }
        reply.close(set, self.written_tags);
        true
    }
}

impl StateRead for Answer {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        let work = &mut Work::slice();
        Ok(self.gathering.step(catalog, data, work).map_err(failure)? && self.write(reply, work))
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.gathering.rounds.as_mut()
    }

    fn held_bytes(&self) -> usize {
        self.gathering.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        self.gathering.counts.free_step(&mut Work::slice())
    }
}
