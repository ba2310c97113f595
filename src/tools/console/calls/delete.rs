//! Deletes the keys that a preview has listed. It takes names and no pattern, so it deletes nothing that was not found.

use std::cell::RefCell;
use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::wire::Bytes;
use super::write_log;
use crate::console::client::link::{Link, words};
use crate::console::client::policy::{self, Effect};
use crate::console::client::problem::{Kind, Problem, check_no_error};
use crate::console::client::view::Route;
use crate::console::client::{Client, Purpose, VIEW_AGE_MAX};

const KEYS_MAX: usize = 5000;
/// Pipelines begin with one key and double up to this, so that a user who may not delete is denied once.
const WINDOW_MAX: usize = 128;

#[derive(Deserialize)]
pub struct Deletion {
    db: u32,
    keys: Vec<Bytes>,
}

struct Progress<'a> {
    client: &'a Client,
    db: u32,
    /// The keys that are left at the current node. The last one chooses that node.
    keys: Vec<&'a [u8]>,
    /// Keys that the current node has redirected.
    elsewhere: Vec<&'a [u8]>,
    deleted: i64,
}

/// It ends at the first problem, and then tells how many keys were deleted before.
pub fn run(client: &Client, deletion: &Deletion) -> Result<Json, Problem> {
    if deletion.keys.len() > KEYS_MAX {
        return Err(Kind::Refused.because(format!("A call may delete {KEYS_MAX} keys.")));
    }
    let progress = RefCell::new(Progress {
        client,
        db: deletion.db,
        keys: Vec::new(),
        elsewhere: Vec::new(),
        deleted: 0,
    });
    let ended = by_node(client, deletion).into_values().try_for_each(|keys| delete_all(&progress, keys));
    match (ended, progress.into_inner().deleted) {
        (Err(problem), 0) => Err(problem),
        (ended, deleted) => Ok(json!({ "deleted": deleted, "problem": ended.err().map(|it| it.text) })),
    }
}

fn by_node<'a>(client: &Client, deletion: &'a Deletion) -> BTreeMap<Option<String>, Vec<&'a [u8]>> {
    let (view, mut all) = (client.view(VIEW_AGE_MAX), BTreeMap::<_, Vec<_>>::new());
    for Bytes(key) in &deletion.keys {
        let owner = view.target(Route::Key(key), false).ok().map(|it| it.address().to_owned());
        all.entry(owner).or_default().push(&key[..]);
    }
    all
}

/// Each round deletes at least its last key, or fails.
fn delete_all<'a>(progress: &RefCell<Progress<'a>>, mut keys: Vec<&'a [u8]>) -> Result<(), Problem> {
    let (client, db) = (progress.borrow().client, progress.borrow().db);
    while let Some(&last) = keys.last() {
        progress.borrow_mut().keys = keys;
        client.at(Route::Key(last), db, Purpose::Write, |link| progress.borrow_mut().delete_at(link))?;
        let mut progress = progress.borrow_mut();
        keys = [std::mem::take(&mut progress.keys), std::mem::take(&mut progress.elsewhere)].concat();
    }
    Ok(())
}

impl Progress<'_> {
    /// The first key goes alone, and its redirect is followed. ASK holds only for that key.
    fn delete_at(&mut self, link: &mut Link) -> Result<(), Problem> {
        let first = self.send(link, 1)?;
        check_no_error(&first)?;
        self.count(&first)?;
        let mut window = 1;
        while !self.keys.is_empty() && !link.is_asking {
            window = WINDOW_MAX.min(2 * window);
            let replies = self.send(link, window)?;
            self.count(&replies)?;
        }
        Ok(())
    }

    /// Each key has a command of its own, since the keys of a cluster have different slots.
    fn send(&self, link: &mut Link, count: usize) -> Result<Vec<Value>, Problem> {
        let commands = Vec::from_iter(self.keys.iter().rev().take(count).map(|key| words(&[b"UNLINK", key])));
        for command in &commands {
            write_log::record(self.client, link, self.db, &policy::expect(command, Effect::Writes)?);
        }
        link.ask_all(&commands).map_err(Problem::after_write)
    }

    /// An error counts as a refusal, after which [`Client::at`] does not try again.
    fn count(&mut self, replies: &[Value]) -> Result<(), Problem> {
        let mut refusal = None;
        for reply in replies {
            match (self.keys.pop(), Problem::of_reply(reply)) {
                (key, Some(Problem { kind: Kind::Redirected, .. })) => self.elsewhere.extend(key),
                (_, Some(problem)) => refusal = refusal.or(Some(Kind::Refused.because(problem.text))),
                (_, None) => self.deleted += reply.as_integer().unwrap_or(0),
            }
        }
        refusal.map_or(Ok(()), Err)
    }
}
