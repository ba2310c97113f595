//! A script's `call` and `transaction`: from Lua values to a request, and from its outcome to Lua values.

use mlua::{IntoLuaMulti, Lua, MultiValue, Value};
use seawall_base::protocol::client::Value as Reply;
use seawall_scenario::{Work, error_code, is_refusal};

use crate::deployment::Number;
use crate::session::{Outcome, Words, words};
use crate::workload::caller::Caller;

/// The most bytes in the arguments of one call or transaction. Each argument counts with `ARGUMENT_BYTES` more.
const REQUEST_BYTES_MAX: usize = 16 << 20;
const ARGUMENT_BYTES: usize = 16;

/// Commands that change a connection. A new connection would silently lack the change.
const STATEFUL: &[&str] = &[
    "SELECT",
    "HELLO",
    "AUTH",
    "RESET",
    "QUIT",
    "SUBSCRIBE",
    "PSUBSCRIBE",
    "SSUBSCRIBE",
    "UNSUBSCRIBE",
    "PUNSUBSCRIBE",
    "SUNSUBSCRIBE",
    "MONITOR",
    "SYNC",
    "PSYNC",
];

/// How a request has ended, for the script.
pub(super) enum Ending {
    Done(Reply),
    /// The outcome, `refused` or `unknown`, and the reason.
    Failed(&'static str, Vec<u8>),
}

/// The state of WATCH.
#[derive(Clone, Copy, PartialEq)]
enum Watch {
    None,
    At(Number),
    /// Its connection may be gone, so the next transaction must not be executed.
    Lost,
}

/// Sends the requests of one script.
pub(super) struct Requests {
    pub caller: Caller,
    watch: Watch,
}

impl Requests {
    pub fn new(caller: Caller) -> Requests {
        Requests { caller, watch: Watch::None }
    }

    pub async fn call(&mut self, command: Words) -> Ending {
        let name = name_of(&command);
        let outcome = match (name.as_str(), self.watch) {
            ("WAIT" | "WAITAOF", _) => self.caller.follow_up(command).await,
            ("UNWATCH", Watch::At(node)) => self.caller.request_at(node, &[command]).await,
            _ => self.caller.request(&key_of(&command), &[command]).await,
        };
        self.watch = self.watch.after(&name, &outcome);
        Ending::of(outcome, if is_script(&name) { Work::Steps } else { Work::Whole })
    }

    pub async fn transact(&mut self, commands: Vec<Words>) -> Ending {
        let key = key_of(&commands[0]);
        let all = [vec![words(&["MULTI"])], commands, vec![words(&["EXEC"])]].concat();
        let outcome = match std::mem::replace(&mut self.watch, Watch::None) {
            Watch::None => self.caller.request(&key, &all).await,
            Watch::At(node) => self.caller.request_at(node, &all).await,
            Watch::Lost => return Ending::Failed("refused", "the connection of WATCH was lost".into()),
        };
        Ending::of(outcome, Work::Steps)
    }
}

impl Watch {
    fn after(self, name: &str, outcome: &Outcome) -> Watch {
        let answered = match outcome {
            Outcome::Answered { node, replies } => Some((*node, replies[0].is_ok())),
            Outcome::NotSent | Outcome::Unknown(_) => None,
        };
        match (name, self, answered) {
            ("UNWATCH", ..) => Watch::None,
            ("WATCH", Watch::At(old), Some((node, true))) if old != node => Watch::Lost,
            ("WATCH", _, Some((node, true))) => Watch::At(node),
            ("WATCH", ..) | (_, Watch::At(_), None) => Watch::Lost,
            _ => self,
        }
    }
}

impl Ending {
    /// The last reply decides. The first error says why.
    fn of(outcome: Outcome, work: Work) -> Ending {
        let mut replies = match outcome {
            Outcome::Answered { replies, .. } => replies,
            Outcome::NotSent => return Ending::Failed("refused", "no connection".into()),
            Outcome::Unknown(_) => return Ending::Failed("unknown", "no reply".into()),
        };
        match replies.pop().unwrap_or(Reply::Null) {
            Reply::Error(error) => {
                let first = replies.iter().find_map(Reply::as_error).unwrap_or(&error);
                Ending::Failed(if is_refusal(&error, work) { "refused" } else { "unknown" }, first.to_vec())
            }
            reply => Ending::Done(reply),
        }
    }

    /// What is counted for a failure: `refused (READONLY)`.
    pub fn failure(&self) -> Option<String> {
        let Ending::Failed(outcome, why) = self else { return None };
        let why = match why.first().is_some_and(u8::is_ascii_uppercase) {
            // This code says nothing. Behind a comma or a colon come arguments, which differ from call to call.
            true if why.starts_with(b"ERR ") => {
                why.split(|byte| b",:".contains(byte)).next().unwrap_or(why).to_vec()
            }
            true => error_code(why).into_bytes(),
            false => why.clone(),
        };
        Some(format!("{outcome} ({})", super::journal::printable(&why)))
    }

    pub fn into_values(self, lua: &Lua) -> mlua::Result<MultiValue> {
        match self {
            Ending::Done(reply) => value_of(lua, &reply)?.into_lua_multi(lua),
            Ending::Failed(outcome, why) => {
                (Value::Nil, outcome, lua.create_string(why)?).into_lua_multi(lua)
            }
        }
    }
}

/// As in the server's scripts, null is `false`, and an error within an array is a table with the field `err`.
fn value_of(lua: &Lua, reply: &Reply) -> mlua::Result<Value> {
    Ok(match (reply, reply.as_bytes(), reply.as_values()) {
        (Reply::Integer(number), ..) => Value::Number(*number as f64),
        (Reply::Error(text), ..) => Value::Table(lua.create_table_from([("err", lua.create_string(text)?)])?),
        (_, Some(text), _) => Value::String(lua.create_string(text)?),
        (_, _, Some(all)) => {
            let table = lua.create_table()?;
            all.iter().try_for_each(|element| table.raw_push(value_of(lua, element)?))?;
            Value::Table(table)
        }
        _ => Value::Boolean(false),
    })
}

fn name_of(command: &Words) -> String {
    String::from_utf8_lossy(&command[0]).to_ascii_uppercase()
}

fn is_script(name: &str) -> bool {
    name.starts_with("EVAL") || name.starts_with("FCALL")
}

/// The usual place of the first key. In a cluster a wrong guess only costs a redirection.
fn key_of(command: &Words) -> Vec<u8> {
    command.get(if is_script(&name_of(command)) { 3 } else { 1 }).cloned().unwrap_or_default()
}

/// The command that the arguments of `call` stand for.
pub(super) fn command_of(arguments: MultiValue) -> Result<Words, String> {
    read_command(arguments.into_iter(), &mut 0)
}

/// The commands that the arguments of `transaction` stand for.
pub(super) fn commands_of(arguments: MultiValue) -> Result<Vec<Words>, String> {
    const FORM: &str = "transaction takes a table for each command: transaction({'INCR', 'a'}, {'GET', 'a'})";
    let mut bytes = 0;
    let command = |argument: &Value| {
        let values = argument.as_table().ok_or(FORM)?.sequence_values().map_while(Result::ok);
        read_command(values, &mut bytes)
    };
    if arguments.is_empty() { Err(FORM.into()) } else { arguments.iter().map(command).collect() }
}

fn read_command(values: impl Iterator<Item = Value>, bytes: &mut usize) -> Result<Words, String> {
    let mut command = Words::new();
    for value in values {
        let word = word_of(&value, command.len() + 1)?;
        *bytes += ARGUMENT_BYTES + word.len();
        if *bytes > REQUEST_BYTES_MAX {
            return Err(format!("a request may have {} MiB at most", REQUEST_BYTES_MAX >> 20));
        }
        command.push(word);
    }
    check_command(&command).map(|()| command)
}

fn word_of(value: &Value, place: usize) -> Result<Vec<u8>, String> {
    match value {
        Value::String(text) => Ok(text.as_bytes().to_vec()),
        Value::Integer(number) => Ok(number.to_string().into_bytes()),
        Value::Number(number) => Ok(number.to_string().into_bytes()),
        other => Err(format!(
            "word {place} of the command must be a string or a number, not {}",
            other.type_name()
        )),
    }
}

fn check_command(command: &Words) -> Result<(), String> {
    if command.is_empty() {
        return Err("a command needs a name".into());
    }
    match name_of(command).as_str() {
        name @ ("MULTI" | "EXEC" | "DISCARD") => Err(format!("use transaction instead of {name}")),
        name if STATEFUL.contains(&name) => {
            Err(format!("a script cannot use {name}: it has no connection of its own"))
        }
        _ => Ok(()),
    }
}
