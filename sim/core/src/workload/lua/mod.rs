//! A user's own client, in Lua. Each client has a Lua state of its own, and runs the script's function `run`. When
//! the deployment has healed, a further state runs `check` with the notes of all. docs/your-code.md is the manual.
//!
//! | file | what it does |
//! |---|---|
//! | `machine.rs`, `prelude.lua` | the sandbox, its limits, and messages with file and line |
//! | `requests.rs` | `call` and `transaction` |
//! | `journal.rs` | what the scripts leave behind |

mod journal;
mod machine;
mod requests;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use mlua::{IntoLuaMulti, Lua, MultiValue, Value};
use seawall_runtime::Runtime;
use seawall_scenario::Scenario;
use seawall_scenario::work::Script;

#[doc(hidden)]
pub use journal::{Journal, Stop};

use super::caller::Caller;
use super::replicated::Shared;
use crate::runtime::SimRuntime;
use crate::session::{Session, Way};
use journal::printable;
use machine::{Machine, Pause};
use requests::{Ending, Requests};

/// The timeout for a connection and for each reply, unless the script sets `timeout`.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Time has to pass in each wait, or a loop would keep the world still.
const WAIT_MIN: Duration = Duration::from_millis(1);
/// `run` has to return within this time after the work and the faults, and `check` after its start.
const OVERTIME_MAX: Duration = Duration::from_secs(120);

/// The scripts of one run. Cheap to clone.
#[derive(Clone)]
#[doc(hidden)]
pub struct Scripts {
    script: Script,
    shared: Shared,
    clients: usize,
    /// When the clients began.
    began: Duration,
    /// For this time `running()` is true.
    lasting: Duration,
    /// When the last fault ends, counted from `began`.
    faults_until: Duration,
    pub journal: Rc<RefCell<Journal>>,
}

/// A function of a script while it runs.
struct Execution<'a> {
    scripts: &'a Scripts,
    machine: Machine,
    requests: Requests,
    name: &'static str,
    deadline: Duration,
}

impl Scripts {
    /// The scripts of a scenario whose clients begin now. `None` if it has none.
    pub fn of(scenario: &Scenario, shared: &Shared) -> Option<Scripts> {
        let ends = scenario.faults.iter().map(|strike| strike.at + strike.lasting);
        Some(Scripts {
            script: scenario.work.client.clone()?,
            shared: shared.clone(),
            clients: scenario.clients,
            began: shared.now(),
            lasting: scenario.lasting(),
            faults_until: ends.max().unwrap_or_default(),
            journal: Rc::default(),
        })
    }

    /// Runs `run` as the client with this number, counted from 1.
    pub async fn run(&self, client: usize, way: Way) {
        let outcome = async {
            let mut execution = self.prepare(client, way, "run", self.lasting.max(self.faults_until))?;
            let missing = || Stop::Mistake(format!("{}: there is no function run(client)", self.script.path));
            execution.execute(client).await?.ok_or_else(missing)
        };
        if let Err(stop) = outcome.await {
            self.journal.borrow_mut().stop.get_or_insert(stop);
        }
    }

    /// Runs `check`, and returns what it says beside its verdict. `None` if the script has no such function.
    pub async fn check(&self, way: Way) -> Result<Option<String>, Stop> {
        self.journal.borrow().stop.clone().map_or(Ok(()), Err)?;
        let mut execution = self.prepare(0, way, "check", self.now())?;
        let notes = execution.machine.checked(self.journal.borrow().notes(&execution.machine.lua))?;
        let Some(results) = execution.execute(notes).await? else { return Ok(None) };
        let text = results.iter().find_map(Value::as_string).map(|text| printable(&text.as_bytes()));
        match (results.front(), &text) {
            (Some(Value::Boolean(false)), _) | (Some(Value::Nil), Some(_)) => {
                let why = text.map(|text| format!(": {text}")).unwrap_or_default();
                Err(Stop::Failed(format!("{}: check has failed{why}", self.script.path)))
            }
            _ => Ok(Some(text.unwrap_or_else(|| "passed".into()))),
        }
    }

    fn now(&self) -> Duration {
        self.shared.now() - self.began
    }

    fn prepare(
        &self,
        client: usize,
        way: Way,
        name: &'static str,
        due: Duration,
    ) -> Result<Execution<'_>, Stop> {
        let (random, scripts) = (self.shared.deployment.sim().random("script", client as u64), self.clone());
        let print = move |text: &[u8]| scripts.journal.borrow_mut().print(client, scripts.now(), text);
        let machine = Machine::load(&self.script, random, print, |lua| self.define(lua, client))?;
        let session = Session::new(way, self.timeout(&machine)?);
        let requests = Requests::new(Caller::new(session, &self.shared, self.began));
        Ok(Execution { scripts: self, machine, requests, name, deadline: due + OVERTIME_MAX })
    }

    fn timeout(&self, machine: &Machine) -> Result<Duration, Stop> {
        let wrong = || {
            Stop::Mistake(format!("{}: timeout must be a number of seconds, at most 100", self.script.path))
        };
        match machine.global("timeout") {
            Value::Nil => Ok(TIMEOUT),
            given => seconds(&given).filter(|time| *time <= Duration::from_secs(100)).ok_or_else(wrong),
        }
    }

    /// Adds the globals that do not wait.
    fn define(&self, lua: &Lua, client: usize) -> mlua::Result<()> {
        let (globals, [timed, running, noted]) = (lua.globals(), [self.clone(), self.clone(), self.clone()]);
        let note =
            move |_: &Lua, values: MultiValue| noted.journal.borrow_mut().note(client, noted.now(), &values);
        globals.set("clients", self.clients)?;
        globals.set("now", lua.create_function(move |_, ()| Ok(timed.now().as_secs_f64()))?)?;
        globals.set("running", lua.create_function(move |_, ()| Ok(running.now() < running.lasting))?)?;
        globals.set("keep_note", lua.create_function(note)?)
    }
}

impl Execution<'_> {
    /// Calls the function, and returns its results. `None` if the script has no such function.
    async fn execute(&mut self, argument: impl IntoLuaMulti) -> Result<Option<MultiValue>, Stop> {
        let Some(thread) = self.machine.thread(self.name)? else { return Ok(None) };
        let mut pause = self.machine.resume(&thread, argument)?;
        loop {
            let results = match pause {
                Pause::Returned(results) => return Ok(Some(results)),
                Pause::Waits(what, arguments) => self.wait(&what, arguments).await?,
            };
            pause = self.machine.resume(&thread, results)?;
        }
    }

    async fn wait(&mut self, what: &str, arguments: MultiValue) -> Result<MultiValue, Stop> {
        self.scripts.journal.borrow().stop.clone().map_or(Ok(()), Err)?;
        let (mistake, from) = (|why: String| self.machine.mistake(&why), self.scripts.now());
        let ending = match what {
            "call" => self.requests.call(requests::command_of(arguments).map_err(mistake)?).await,
            "transaction" => self.requests.transact(requests::commands_of(arguments).map_err(mistake)?).await,
            _ => {
                let lasting = arguments.front().and_then(seconds);
                self.sleep(
                    lasting.ok_or_else(|| mistake("sleep takes a number of seconds, 0 or more".into()))?,
                )
                .await?;
                return Ok(MultiValue::new());
            }
        };
        self.sleep((from + WAIT_MIN).saturating_sub(self.scripts.now())).await?;
        self.count(&ending);
        self.machine.checked(ending.into_values(&self.machine.lua))
    }

    async fn sleep(&self, lasting: Duration) -> Result<(), Stop> {
        if self.scripts.now().saturating_add(lasting) > self.deadline {
            let (name, by) = (self.name, self.deadline.as_secs());
            let hint = if name == "run" { ": it has to end when running() is false" } else { "" };
            return Err(self
                .machine
                .mistake(&format!("{name} does not return within {by} simulated seconds{hint}")));
        }
        if !lasting.is_zero() {
            SimRuntime::sleep(lasting).await;
        }
        Ok(())
    }

    fn count(&self, ending: &Ending) {
        let mut journal = self.scripts.journal.borrow_mut();
        match ending.failure() {
            _ if self.name == "check" => {}
            Some(failure) => *journal.failures.entry(failure).or_default() += 1,
            None => journal.done += 1,
        }
    }
}

fn seconds(value: &Value) -> Option<Duration> {
    let number = value.as_number().or(value.as_integer().map(|whole| whole as f64))?;
    Some(Duration::try_from_secs_f64(number).ok()?.max(WAIT_MIN))
}
