//! A client that writes one request after the other, and knows what the data are after each.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use seawall_base::protocol::client::Value;

use crate::client::Client;
use crate::random::Random;

const DATABASES: u64 = 2;
const KEYS: u64 = 12;
/// Computes for several time slices between its two writes, so that a backup can meet it half done.
const SCRIPT: &str = "redis.call('append', KEYS[1], ARGV[1]) for i = 1, tonumber(ARGV[2]) do end \
                      redis.call('append', KEYS[2], ARGV[1])";

/// The value of each key, by database and name.
pub(super) type State = BTreeMap<(u64, String), String>;

/// What the writer has done. No write leaves the data as they were before an earlier one, except a removal.
#[derive(Default)]
pub(super) struct Writes {
    /// The data before the first request, and after each that was sent.
    pub states: RefCell<Vec<State>>,
    /// The number of requests that were answered.
    pub answered: Cell<usize>,
    /// The error with which one was answered. No fault of a backup may cause one.
    pub refusal: RefCell<Option<String>>,
}

impl Writes {
    /// The number of requests that were sent.
    pub fn sent(&self) -> usize {
        self.states.borrow().len().saturating_sub(1)
    }
}

/// Writes to a node without keys, until its connection breaks.
pub(super) async fn write(mut client: Client, mut random: Random, writes: Rc<Writes>) -> io::Result<()> {
    let (mut state, mut db) = (State::new(), 0);
    writes.states.borrow_mut().push(state.clone());
    loop {
        let commands = draw(&mut random, &mut state, &mut db, writes.sent());
        writes.states.borrow_mut().push(state.clone());
        client.send(&commands).await?;
        for _ in &commands {
            if let Value::Error(text) = client.receive().await? {
                writes.refusal.replace(Some(String::from_utf8_lossy(&text).into_owned()));
                return Ok(());
            }
        }
        writes.answered.update(|count| count + 1);
    }
}

/// Chooses the commands of one atomic write, and applies them to `state`.
fn draw(random: &mut Random, state: &mut State, db: &mut u64, number: usize) -> Vec<Vec<Vec<u8>>> {
    let ([one, two], text) = ([(); 2].map(|()| format!("k{}", random.below(KEYS))), format!("{number},"));
    let mut append = |key: &String| state.entry((*db, key.clone())).or_default().push_str(&text);
    let words = |words: &[&str]| words.iter().map(|word| word.as_bytes().to_vec()).collect();
    match random.below(40) {
        0 => {
            state.clear();
            vec![words(&["FLUSHALL"])]
        }
        1..4 => {
            state.remove(&(*db, one.clone()));
            vec![words(&["DEL", &one])]
        }
        4..8 => {
            *db = random.below(DATABASES);
            vec![words(&["SELECT", &db.to_string()])]
        }
        8..12 => {
            [&one, &two].into_iter().for_each(append);
            vec![words(&["EVAL", SCRIPT, "2", &one, &two, &text, random.pick(&["0", "0", "3000"])])]
        }
        12..20 => {
            [&one, &two].into_iter().for_each(append);
            let all: [&[&str]; 4] =
                [&["MULTI"], &["APPEND", &one, &text], &["APPEND", &two, &text], &["EXEC"]];
            all.map(words).into()
        }
        _ => {
            append(&one);
            vec![words(&["APPEND", &one, &text])]
        }
    }
}

/// Reads all data of a node.
pub(super) async fn read(client: &mut Client) -> io::Result<State> {
    let text = |value: &Value| String::from_utf8_lossy(value.as_bytes().unwrap_or_default()).into_owned();
    let mut state = State::new();
    for db in 0..DATABASES {
        client.call(&["SELECT", &db.to_string()]).await?;
        let keys: Vec<String> =
            client.call(&["KEYS", "*"]).await?.as_values().unwrap_or_default().iter().map(text).collect();
        let request: Vec<&str> = ["MGET"].into_iter().chain(keys.iter().map(String::as_str)).collect();
        let values = client.call(&request).await?;
        let pairs = keys.iter().zip(values.as_values().unwrap_or_default());
        state.extend(pairs.map(|(key, value)| ((db, key.clone()), text(value))));
    }
    Ok(state)
}
