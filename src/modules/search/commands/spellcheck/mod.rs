//! FT.SPELLCHECK.

mod answer;
mod correction;
mod request;

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use self::answer::Answer;
use self::request::Request;
use super::common::{READ, failure, open, words};
use crate::catalog::Catalog;
use crate::vocabulary::{Gathering, Question};

pub const SPELLCHECK: Command = Command {
    name: "ft.spellcheck",
    arity: -3,
    since: "1.4.0",
    summary: "Suggests corrections for the words of a query that no document has.",
    complexity: "O(N*M) for N words of the query and M words of the index and the dictionaries",
    syntax: "index query [DISTANCE distance] [TERMS <INCLUDE | EXCLUDE> dictionary] [DIALECT dialect]",
    handler: spellcheck,
    ..READ
};

fn spellcheck(call: &mut Call<'_>) -> Result<(), Failure> {
    let (text, options, (index, ..)) = (call.arg(2), words(call, 3)?, open(call, call.arg(1))?);
    let (definition, handle) = (index.definition().clone(), index.handle().clone());
    let mut request = Request::parse(text, &options, &definition, call.config()).map_err(failure)?;
    if call.state::<Catalog>().0.has_only_notes {
        let shared = Catalog::of(call.states(), 0);
        request
            .dictionaries
            .iter_mut()
            .for_each(|it| it.held = shared.and_then(|all| it.find(all).ok().cloned()));
    }
    let (catalog, ..) = call.state::<Catalog>();
    request.dictionaries.iter().try_for_each(|it| it.find(catalog).map(drop)).map_err(failure)?;
    let gathering = Gathering::new(handle, Question::Similar(request.words.clone(), request.edits), call)?;
    call.read_state(Answer::new(request, gathering));
    Ok(())
}
