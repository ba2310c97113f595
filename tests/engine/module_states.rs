//! A second module with a state works beside search.

use seawall::commands;
use seawall::config::Config;
use seawall::engine::command::Command;
use seawall::engine::state::{Change, ModuleState, Status};
use seawall::engine::{Call, Failure};

use crate::test_engine::{NOW, TestEngine};

/// Counts the changes of keys in its database.
#[derive(Default)]
struct Counter(i64);

impl ModuleState for Counter {
    fn sibling(&self) -> Box<dyn ModuleState> {
        Box::<Counter>::default()
    }

    fn status(&self) -> Option<Status> {
        Some(Status::default())
    }

    fn on_change(&mut self, change: Change<'_>) -> bool {
        self.0 += i64::from(matches!(change, Change::Key(_)));
        true
    }
}

fn changes(call: &mut Call<'_>) -> Result<(), Failure> {
    call.choose_state(call.db_index());
    let (counter, _, reply) = call.state::<Counter>();
    reply.integer(counter.0);
    Ok(())
}

#[test]
fn each_module_hears_of_the_changes_in_its_own_database() {
    const OWN: &[Command] = &[Command { name: "changes", arity: 1, handler: changes, ..Command::DEFAULT }];
    let table = commands::table_of(&[commands::GROUPS, &[OWN]].concat()).with_state::<Counter>();
    let mut test = TestEngine::with(Config::default(), table, 1, NOW);
    for request in ["FT.CREATE i SCHEMA t TEXT", "HSET doc t word", "SELECT 3", "CHANGES", "MSET a 1 b 2"] {
        test.run(request);
    }
    assert_eq!(test.run("CHANGES"), ":2\r\n");
    test.run("SELECT 0");
    assert_eq!(test.run("CHANGES"), ":1\r\n");
    assert_eq!(test.run("FT.SEARCH i word NOCONTENT"), "*2\r\n:1\r\n$3\r\ndoc\r\n");
}
