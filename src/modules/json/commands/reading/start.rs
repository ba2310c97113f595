//! What a handler does of a read: the attempt at once, and else the clones.

use std::ops::Range;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Budget, Dialect, Found, Path};

use super::clones::Clones;
use super::long::{Paths, Reading, parse};
use super::output::{Output, Part, Progress, Stop};
use super::request::{Form, Instead, Request};
use super::task::{Parts, Task, write_all};
use super::values::Element;
use crate::commands::arguments::{dialect, read};
use crate::commands::work::{end_slice, slice};
use crate::stored::Node;

/// The engine checks a read's memory after each slice. The search's own limit is for what it allocates at once, and must
/// not end a read that only has to wait for others.
const SEARCH_BYTES_MIN: usize = 64 << 20;

fn budget(call: &Call<'_>) -> Budget {
    slice().with_bytes(call.budget_bytes().max(SEARCH_BYTES_MIN))
}

/// The key and the paths of a read.
pub struct Subject<'s> {
    pub key_at: usize,
    pub no_key: Instead,
    /// A wrong path counts only if the key exists.
    pub first: Result<&'s Path<'s>, Instead>,
    pub others: &'s [&'s [u8]],
    /// The reply is an array with an element for each path.
    pub is_listed: bool,
    /// Where the reply begins.
    pub start: usize,
}

impl<'s> Subject<'s> {
    /// One path in the request's first key.
    pub fn new(call: &Call<'_>, path: &'s Result<Path<'s>, Failure>) -> Subject<'s> {
        let first = path.as_ref().map_err(|failure| Instead::Error(failure.clone()));
        Subject {
            key_at: 1,
            no_key: Instead::Null,
            first,
            others: &[],
            is_listed: false,
            start: call.reply.position(),
        }
    }
}

/// Answers for paths in the document of a key.
pub fn answer(call: &mut Call<'_>, subject: Subject<'_>, request: Request) -> Result<(), Failure> {
    let Subject { key_at, no_key, first, others, is_listed, start } = subject;
    let (key, dialect, mut budget) = (call.key(key_at), dialect(call), budget(call));
    let (root, reply) = read(call, &key)?;
    let (root, first) = match root.ok_or(no_key).and_then(|root| Ok((root, first?))) {
        Ok(both) => both,
        Err(instead) => return instead.write(reply),
    };
    if is_listed {
        reply.array(1 + others.len());
    }
    let all = |out: &mut Output<'_>| try_paths(&request, first, others, dialect, root, out);
    if !attempt(reply, &mut budget, all).inspect_err(|_| reply.rewind(start))? {
        let clones = Clones::of(root);
        go_on(
            call,
            start,
            Reading::new(request, Paths::new(&[&[first.text()], others].concat(), dialect), clones, budget),
        );
    }
    Ok(())
}

/// Answers for one path with an array that has an element for each key.
pub fn answer_for_keys(
    call: &mut Call<'_>,
    keys: Range<usize>,
    path: &Path<'_>,
    request: Request,
) -> Result<(), Failure> {
    let (start, mut budget) = (call.reply.position(), budget(call));
    call.reply.array(keys.len());
    for at in keys.clone() {
        let Ok((Some(root), reply)) = read(call, &call.key(at)) else {
            call.reply.null();
            continue;
        };
        if !attempt(reply, &mut budget, |out| try_path(&request, path, root, true, out))
            .inspect_err(|_| reply.rewind(start))?
        {
            let mut clones = Clones::of(root);
            clones.add(call, at + 1..keys.end).inspect_err(|_| call.reply.rewind(start))?;
            go_on(
                call,
                start,
                Reading::new(request, Paths::new(&[path.text()], dialect(call)), clones, budget),
            );
            break;
        }
    }
    Ok(())
}

/// False if the work is too much. Nothing is written then.
#[inline]
fn attempt(
    reply: &mut Reply<'_>,
    budget: &mut Budget,
    work: impl FnOnce(&mut Output<'_>) -> Progress,
) -> Result<bool, Failure> {
    let start = reply.position();
    let progress =
        work(&mut Output { version: reply.version(), bytes: reply.out(), budget, is_attempt: true });
    end_slice(budget);
    match progress.inspect_err(|_| reply.rewind(start)) {
        Err(Stop::Failed(failure)) => Err(failure),
        progress => Ok(progress.is_ok()),
    }
}

fn try_paths(
    request: &Request,
    first: &Path<'_>,
    others: &[&[u8]],
    dialect: Dialect,
    root: Node<'_>,
    out: &mut Output<'_>,
) -> Progress {
    write_all(request, &mut Part::default(), out, |out| {
        try_path(request, first, root, true, out)?;
        others
            .iter()
            .try_for_each(|text| try_path(request, &parse(text, dialect, out.budget)?, root, false, out))
    })
}

fn try_path(
    request: &Request,
    path: &Path<'_>,
    root: Node<'_>,
    is_first: bool,
    out: &mut Output<'_>,
) -> Progress {
    out.budget.step()?;
    // A large document is cheap to clone, and a search in it is often long.
    if matches!(root, Node::Linked(_)) && !path.is_plain() {
        return Err(Stop::Paused);
    }
    Task::begin(request, path, root, is_first, out).write(&mut Parts::default(), out)
}

fn go_on(call: &mut Call<'_>, start: usize, mut reading: Reading) {
    reading.written = call.reply.out()[start..].to_vec();
    call.reply.rewind(start);
    call.read_in_slices(reading);
}

/// A value as an element of a write's reply. `pay` gets the steps and the further bytes of each slice.
pub fn render(
    node: Node<'_>,
    form: Form,
    version: Version,
    pay: impl Fn(usize, usize) -> Result<(), Failure>,
) -> Result<Vec<u8>, Failure> {
    let (mut element, mut text, mut bytes) =
        (Element::new(Found::of(node), form, None), Part::default(), Vec::new());
    loop {
        let (mut budget, before) = (slice(), bytes.len() + text.held_bytes);
        let progress = element.write(
            &mut text,
            None,
            &mut Output { bytes: &mut bytes, version, budget: &mut budget, is_attempt: false },
        );
        end_slice(&budget);
        pay(budget.spent() as usize, bytes.len() + text.held_bytes - before)?;
        match progress {
            Ok(()) => return Ok(bytes),
            Err(Stop::Failed(failure)) => return Err(failure),
            Err(Stop::Paused) => {}
        }
    }
}
