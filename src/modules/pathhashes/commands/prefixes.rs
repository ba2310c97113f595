//! PHPREFIXES: the paths that are prefixes of a query, from the longest to the shortest.

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READING, at_least, field_list};
use super::reading::{Walk, answer, clone_value, spend, write_map, write_value};
use crate::paths::{PathHash, Record};

pub const PHPREFIXES: Command = Command {
    name: "phprefixes",
    arity: -3,
    summary: "Returns the paths of a path hash that are prefixes of a query, the longest first.",
    complexity: "O(log N) for each path that is a prefix of the query or branches off it",
    syntax: "key query [LENGTHS] [WITHVALUES | FIELDS numfields field [field ...]] [COUNT count] \
             [MAXPATHLEN max-path-bytes:integer] [EXCLUDESELF]",
    handler: phprefixes,
    ..READING
};

/// The fields that come with each path.
#[derive(Debug)]
enum Wanted {
    All,
    Named(Vec<Box<[u8]>>),
}

#[derive(Debug, Default)]
struct Options {
    shows_lengths: bool,
    excludes_query: bool,
    wanted: Option<Wanted>,
    count: Option<usize>,
    path_bytes_max: Option<usize>,
}

impl Options {
    fn parse(call: &Call<'_>) -> Result<Options, Failure> {
        let (mut options, mut i) = (Options::default(), 3);
        while i < call.len() {
            i = options.parse_one(call, i)?;
        }
        Ok(options)
    }

    /// Returns the place of the next option. None may come twice.
    fn parse_one(&mut self, call: &Call<'_>, i: usize) -> Result<usize, Failure> {
        let is = |word| call.arg_is(i, word);
        if is("count") && self.count.is_none() {
            self.count = Some(at_least(call, i + 1, 1)?);
            return Ok(i + 2);
        } else if is("maxpathlen") && self.path_bytes_max.is_none() {
            self.path_bytes_max = Some(at_least(call, i + 1, 0)?);
            return Ok(i + 2);
        } else if is("fields") && self.wanted.is_none() {
            let names = field_list(call, i, 1)?;
            self.wanted = Some(Wanted::Named(names.clone().map(|i| call.arg(i).into()).collect()));
            return Ok(names.end);
        } else if is("withvalues") && self.wanted.is_none() {
            self.wanted = Some(Wanted::All);
        } else if is("lengths") && !self.shows_lengths {
            self.shows_lengths = true;
        } else if is("excludeself") && !self.excludes_query {
            self.excludes_query = true;
        } else {
            return Err(Failure::SYNTAX);
        }
        Ok(i + 1)
    }
}

fn phprefixes(call: &mut Call<'_>) -> Result<(), Failure> {
    let (options, query) = (Options::parse(call)?, call.arg(2));
    let hash = clone_value(call)?;
    let longest = query.len().checked_sub(options.excludes_query.into());
    let query = longest.map(|bytes| query[..bytes.min(options.path_bytes_max.unwrap_or(bytes))].to_vec());
    let argument_bytes = (2..call.len()).map(|i| call.arg(i).len()).sum();
    answer(call, hash, Prefixes { options, query, argument_bytes, ..Prefixes::default() });
    Ok(())
}

/// First finds the ranks of all paths, and then writes them.
#[derive(Debug, Default)]
struct Prefixes {
    options: Options,
    argument_bytes: usize,
    /// The part of the query whose prefixes are still to be found.
    query: Option<Vec<u8>>,
    ranks: Vec<usize>,
    /// The number of paths that are written; `None` before the head of the reply.
    written: Option<usize>,
    /// The number of fields that are written of the next path.
    next_field: usize,
}

impl Prefixes {
    /// True if all paths are found.
    fn search(&mut self, hash: &PathHash, work: &mut Work) -> bool {
        while let Some(query) = &mut self.query {
            let (rank, rest) = hash.step_to_prefix(query);
            self.ranks.extend(rank);
            let may_go_on = spend(work, query.len());
            match rest.filter(|_| Some(self.ranks.len()) != self.options.count) {
                Some(bytes) => query.truncate(bytes),
                None => self.query = None,
            }
            if !may_go_on {
                break;
            }
        }
        self.query.is_none()
    }

    /// Writes a path and at least one of its wanted fields, or goes on with these. True if it is complete.
    fn write(&mut self, record: &Record, work: &mut Work, reply: &mut Reply<'_>) -> bool {
        if self.next_field == 0 {
            self.options.wanted.iter().for_each(|_| reply.array(2));
            match self.options.shows_lengths {
                true => reply.integer(record.path.len() as i64),
                false => reply.bulk(&record.path),
            }
            spend(work, record.path.len());
        }
        match &self.options.wanted {
            None => true,
            Some(Wanted::All) => write_map(&record.fields, &mut self.next_field, work, reply),
            Some(Wanted::Named(names)) => write_named(record, names, &mut self.next_field, work, reply),
        }
    }
}

/// [`write_map`] for the values of some fields.
fn write_named(
    record: &Record,
    names: &[Box<[u8]>],
    next: &mut usize,
    work: &mut Work,
    reply: &mut Reply<'_>,
) -> bool {
    if *next == 0 {
        reply.array(names.len());
    }
    for name in names.iter().skip(*next) {
        *next += 1;
        if !spend(work, name.len() + write_value(Some(&record.fields), name, reply)) {
            break;
        }
    }
    *next == names.len()
}

impl Walk for Prefixes {
    fn step(&mut self, hash: &PathHash, work: &mut Work, reply: &mut Reply<'_>) -> bool {
        if !self.search(hash, work) {
            return false;
        }
        let mut written = self.written.unwrap_or_else(|| {
            reply.array(self.ranks.len());
            0
        });
        while let Some(record) = self.ranks.get(written).and_then(|rank| hash.records.get(*rank)) {
            if self.write(record, work, reply) {
                (written, self.next_field) = (written + 1, 0);
            }
            if work.is_spent() {
                break;
            }
        }
        self.written = Some(written);
        written == self.ranks.len()
    }

    fn held_bytes(&self) -> usize {
        self.argument_bytes + size_of_val(&self.ranks[..])
    }
}
