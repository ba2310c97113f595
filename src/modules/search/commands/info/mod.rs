//! FT.INFO. In a cluster its figures are those of all shards.

mod definition;
mod figures;
mod tree;

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::Command;
use seawall_engine::state::{Answer, Answers, Data, Rounds, StateRead};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use self::figures::Totals;
use self::tree::Tree;
use super::common::{READ, failure, open};
use crate::catalog::Catalog;
use crate::index::Handle;

pub const INFO: Command = Command {
    name: "ft.info",
    arity: 2,
    summary: "Returns the definition of an index, its size, and the documents that it has refused.",
    complexity: "O(K) where K is the number of fields",
    syntax: "index",
    handler: info,
    ..READ
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let handle = open(call, call.arg(1))?.0.handle().clone();
    let mut info =
        Info { handle, rounds: (!call.is_shard_query()).then(|| call.rounds()).transpose()?, shards: None };
    info.ask();
    call.read_state(info);
    Ok(())
}

#[derive(Debug)]
struct Info {
    handle: Handle,
    rounds: Option<Rounds>,
    shards: Option<Vec<Answer>>,
}

impl Info {
    fn ask(&mut self) {
        match &mut self.rounds {
            Some(rounds) => rounds.ask(vec![INFO.name.into(), self.handle.name().into()]),
            None => self.shards = Some(Vec::new()),
        }
    }

    fn take_answers(&mut self) -> Result<(), Failure> {
        match self.rounds.as_mut().filter(|_| self.shards.is_none()).map(Rounds::answers).unwrap_or_default()
        {
            Answers::Pending => {}
            Answers::Restart => self.ask(),
            Answers::Failed(failure) => return Err(failure),
            Answers::Complete(answers) => self.shards = Some(answers),
        }
        Ok(())
    }
}

impl StateRead for Info {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        self.take_answers()?;
        let Some(shards) = &self.shards else { return Ok(false) };
        let cursors = figures::cursors(&catalog.cursors, &self.handle, data);
        let index = catalog.find_again(&self.handle).map_err(failure)?;
        if !index.catch_up(data, &mut Work::slice()) {
            return Ok(false);
        }
        let totals = Totals { index, has_own_part: self.rounds.is_none() || data.has_own_part(), shards };
        let (first, last) =
            (definition::pairs(index.definition()), definition::own_pairs(index.definition()));
        Tree::Map([first, totals.pairs(data, cursors), last].concat()).write(reply);
        Ok(true)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.rounds.as_mut()
    }
}
