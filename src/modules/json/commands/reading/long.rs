//! A read that goes on in slices: several paths in one document, or one path in several.

use std::fmt;
use std::rc::Rc;

use seawall_base::protocol::reply::Reply;
use seawall_engine::{Failure, LongRead};
use seawall_jsonpath::{Budget, Dialect, Path};
use self_cell::self_cell;

use super::clones::Clones;
use super::output::{Output, Part, Progress, Stop};
use super::request::Request;
use super::task::{Parts, Task, write_all};
use crate::commands::errors::failure;
use crate::commands::work::end_slice;
use crate::stored::Value;

const STEPS_PER_PATH_BYTE: usize = 3;

self_cell! {
    struct OwnedPath {
        owner: Vec<u8>,
        #[covariant]
        dependent: Path,
    }
}

self_cell! {
    struct OwnedTask {
        owner: (Rc<Request>, Rc<OwnedPath>, Rc<Value>),
        #[not_covariant]
        dependent: Task,
    }
}

pub fn parse<'t>(text: &'t [u8], dialect: Dialect, budget: &mut Budget) -> Result<Path<'t>, Failure> {
    budget.spend_at_once(text.len() * STEPS_PER_PATH_BYTE);
    Path::parse(text, dialect).map_err(failure)
}

/// The paths of a read. One at a time is parsed, since that form is many times larger.
pub struct Paths {
    texts: Vec<u8>,
    lens: std::vec::IntoIter<usize>,
    parsed_bytes: usize,
    dialect: Dialect,
    present: Option<Rc<OwnedPath>>,
}

impl Paths {
    pub fn new(texts: &[&[u8]], dialect: Dialect) -> Paths {
        let lens = Vec::from_iter(texts.iter().map(|it| it.len())).into_iter();
        Paths { texts: texts.concat(), lens, parsed_bytes: 0, dialect, present: None }
    }

    /// The last path is repeated.
    fn next(&mut self, budget: &mut Budget) -> Result<Option<Rc<OwnedPath>>, Failure> {
        if let Some(len) = self.lens.next() {
            let text = self.texts[self.parsed_bytes..][..len].to_vec();
            self.present = Some(Rc::new(OwnedPath::try_new(text, |text| parse(text, self.dialect, budget))?));
            self.parsed_bytes += len;
        }
        Ok(self.present.clone())
    }

    fn held_bytes(&self) -> usize {
        let parsed_bytes = self.present.as_ref().map_or(0, |it| it.borrow_dependent().memory_bytes());
        self.texts.len() + size_of_val(self.lens.as_slice()) + parsed_bytes
    }
}

struct Tasks {
    paths: Paths,
    clones: Clones,
    begun: usize,
    present: Option<OwnedTask>,
    parts: Parts,
}

impl Tasks {
    fn write(&mut self, request: &Rc<Request>, out: &mut Output<'_>) -> Progress {
        loop {
            if let Some(task) = &mut self.present {
                task.with_dependent_mut(|_, task| task.write(&mut self.parts, out))?;
                self.present = None;
                out.budget.release();
            }
            if self.paths.lens.as_slice().is_empty() && self.begun >= self.clones.count() {
                return Ok(());
            }
            self.begin_next(request, out)?;
            out.budget.step()?;
        }
    }

    fn begin_next(&mut self, request: &Rc<Request>, out: &mut Output<'_>) -> Result<(), Failure> {
        let (document, is_first) = (self.clones.document(self.begun, out.budget), self.begun == 0);
        self.present = self.paths.next(out.budget)?.zip(document).map(|(path, document)| {
            OwnedTask::new((request.clone(), path, document), |(request, path, document)| {
                Task::begin(request, path.borrow_dependent(), document.node(), is_first, out)
            })
        });
        if self.present.is_none() {
            out.reply().null();
        }
        self.begun += 1;
        Ok(())
    }
}

pub struct Reading {
    request: Rc<Request>,
    tasks: Tasks,
    object: Part,
    budget: Budget,
    /// The beginning of the reply, until the first step.
    pub written: Vec<u8>,
    /// Where the reply begins in the buffer of the steps.
    start: Option<usize>,
}

impl Reading {
    pub fn new(request: Request, paths: Paths, clones: Clones, mut budget: Budget) -> Reading {
        budget.release();
        let tasks = Tasks { paths, clones, begun: 0, present: None, parts: Parts::default() };
        Reading {
            request: Rc::new(request),
            tasks,
            object: Part::default(),
            budget,
            written: Vec::new(),
            start: None,
        }
    }
}

impl fmt::Debug for Reading {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Reading").field("begun", &self.tasks.begun).finish_non_exhaustive()
    }
}

impl LongRead for Reading {
    fn step(&mut self, reply: &mut Reply<'_>) -> bool {
        let start = *self.start.get_or_insert(reply.position());
        reply.out().append(&mut self.written);
        let out = &mut Output {
            version: reply.version(),
            bytes: reply.out(),
            budget: &mut self.budget,
            is_attempt: false,
        };
        let progress =
            write_all(&self.request, &mut self.object, out, |out| self.tasks.write(&self.request, out));
        if let Err(Stop::Failed(failure)) = &progress {
            reply.rewind(start);
            reply.error(failure.text());
        }
        end_slice(&self.budget);
        // The first step has only what the attempt has left of its slice.
        self.budget.renew();
        !matches!(progress, Err(Stop::Paused))
    }

    fn held_bytes(&self) -> usize {
        let Tasks { paths, clones, parts, .. } = &self.tasks;
        let reply_bytes = self.object.held_bytes + parts.results.held_bytes + parts.element.held_bytes;
        reply_bytes + self.budget.held_bytes() + paths.held_bytes() + clones.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        let Tasks { present, clones, parts, .. } = &mut self.tasks;
        *present = None;
        self.budget.release();
        [&mut self.object, &mut parts.results, &mut parts.element].into_iter().all(Part::free_step)
            && clones.free_step()
    }
}
