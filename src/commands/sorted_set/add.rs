//! ZADD, ZINCRBY and ZREM.

use seawall_base::text::parse_f64;
use seawall_data::keyspace::SortedSet;
use seawall_data::types::sorted_set::{Limits, Update};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RW, UPDATE};
use seawall_engine::regions::Role;
use seawall_engine::{Around, Call, Class, Failure};

use super::changes::record_written;
use super::changes::removed;
use super::limits::limits;

const BASE: Command = Command {
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    complexity: "O(log N) for each element",
    ..Command::DEFAULT
};

pub(super) const ZADD: Command = Command {
    name: "zadd",
    arity: -4,
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    since: "1.2.0",
    element: -1,
    summary: "Adds members with scores to a sorted set, or updates their scores.",
    syntax: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
    handler: zadd,
    ..BASE
};

pub(super) const ZINCRBY: Command = Command {
    name: "zincrby",
    arity: 4,
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    since: "1.2.0",
    element: 3,
    summary: "Increments the score of a member, starting at 0 if the member is missing.",
    syntax: "key increment member",
    handler: |call| raise(call, 2, Options::default()),
    ..BASE
};

const NOT_A_NUMBER: Failure = Failure::fixed("ERR resulting score is not a number (NaN)");

/// The options of ZADD.
#[derive(Clone, Copy, Default)]
struct Options {
    nx: bool,
    xx: bool,
    gt: bool,
    lt: bool,
    ch: bool,
    incr: bool,
}

impl Options {
    /// Parses the options from argument 2 on. Returns them and the index of the first argument after them.
    #[inline]
    fn parse(call: &Call<'_>) -> (Options, usize) {
        let (mut options, mut i) = (Options::default(), 2);
        while i < call.len() && options.take(call.arg(i)) {
            i += 1;
        }
        (options, i)
    }

    /// Stores an option. Returns `false` if the word is not an option.
    #[inline]
    fn take(&mut self, word: &[u8]) -> bool {
        // A fast path for the usual case: the word is a score.
        if !word.first().is_some_and(u8::is_ascii_alphabetic) {
            return false;
        }
        let option = match word.to_ascii_lowercase().as_slice() {
            b"nx" => &mut self.nx,
            b"xx" => &mut self.xx,
            b"gt" => &mut self.gt,
            b"lt" => &mut self.lt,
            b"ch" => &mut self.ch,
            b"incr" => &mut self.incr,
            _ => return false,
        };
        *option = true;
        true
    }

    fn check(self, pairs: usize) -> Result<(), Failure> {
        if self.nx && self.xx {
            return Err(Failure::fixed("ERR XX and NX options at the same time are not compatible"));
        }
        if (self.nx && (self.gt || self.lt)) || (self.gt && self.lt) {
            return Err(Failure::fixed("ERR GT, LT, and/or NX options at the same time are not compatible"));
        }
        if self.incr && pairs > 1 {
            return Err(Failure::fixed("ERR INCR option supports a single increment-element pair"));
        }
        Ok(())
    }

    /// How the scores meet concurrent ones of another region.
    fn role(self) -> Role {
        match (self.gt, self.lt) {
            (true, _) => Role::Highest,
            (_, true) => Role::Lowest,
            _ => Role::Plain,
        }
    }

    /// The member's new score, or `None` if the options forbid the change. `old` is `None` for a new member.
    #[inline]
    fn decide(self, old: Option<f64>, given: f64) -> Option<f64> {
        let Some(old) = old else { return (!self.xx).then_some(given) };
        let new = if self.incr { old + given } else { given };
        let refused = self.nx || (self.gt && new <= old) || (self.lt && new >= old);
        (!refused).then_some(new)
    }
}

fn zadd(call: &mut Call<'_>) -> Result<(), Failure> {
    let (options, first) = Options::parse(call);
    let arguments = call.len() - first;
    if arguments == 0 || !arguments.is_multiple_of(2) {
        return Err(Failure::SYNTAX);
    }
    options.check(arguments / 2)?;
    if options.incr {
        return raise(call, first, options);
    }
    // Check all scores first, so that a request with an invalid one changes nothing.
    let first_score = score(call.arg(first))?;
    for i in (first + 2..call.len()).step_by(2) {
        score(call.arg(i))?;
    }
    add(call, (first, first_score), options)
}

fn score(text: &[u8]) -> Result<f64, Failure> {
    parse_f64(text).ok_or(Failure::NOT_FLOAT)
}

/// Sets the scores of the pairs that begin at argument `first`, which is `first_score`.
fn add(call: &mut Call<'_>, (first, first_score): (usize, f64), options: Options) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (mut counts, mut refused, is_in_region) = (Counts::default(), Vec::new(), call.is_in_region());
    call.edit_or_create::<SortedSet, _>(&key, |set, around| {
        let limits = limits(around);
        set.expect((request.len() - first) / 2, &limits);
        for i in (first..request.len()).step_by(2) {
            // The caller has checked that this succeeds.
            let given = if i == first { first_score } else { score(request.arg(i)).unwrap_or_default() };
            let update = set.update(request.arg(i + 1), &limits, |old| options.decide(old, given));
            if update.new.is_none() && is_in_region {
                refused.push(i + 1);
            }
            counts.count(update);
        }
    })?;
    if is_in_region {
        record_written(call, &key, (first + 1..request.len()).step_by(2), &refused, options.role());
    }
    if counts.added + counts.rescored > 0 {
        call.changed(Class::SortedSet, "zadd", &key);
        call.count_elements((counts.added + counts.rescored) as usize);
    }
    let told = if options.ch { counts.added + counts.rescored } else { counts.added };
    call.reply.integer(told);
    Ok(())
}

#[derive(Default)]
struct Counts {
    added: i64,
    rescored: i64,
}

impl Counts {
    #[inline]
    fn count(&mut self, update: Update) {
        self.added += i64::from(update.added());
        self.rescored += i64::from(update.rescored());
    }
}

/// Adds the number in argument `i` to the score of the member in argument `i + 1`, and replies with the sum.
fn raise(call: &mut Call<'_>, i: usize, options: Options) -> Result<(), Failure> {
    let (key, by, member) = (call.key(1), score(call.arg(i))?, call.arg(i + 1));
    let options = Options { incr: true, ..options };
    let edited = call.edit_or_create::<SortedSet, _>(&key, |set, around| {
        let update = update_raised(set, member, by, options, &limits(around))?;
        answer(around, update);
        Ok::<_, Failure>(update)
    })?;
    let update = edited.result?;
    if call.is_in_region() && update.new.is_some() {
        call.record_increment(
            &key,
            member,
            update.old.map(f64::to_le_bytes).as_ref().map(|it| &it[..]),
            by.into(),
        );
    }
    if update.added() || update.rescored() {
        call.changed(Class::SortedSet, "zincr", &key);
    }
    debug_assert!(!edited.removed, "nothing is taken out");
    Ok(())
}

fn update_raised(
    set: &mut SortedSet,
    member: &[u8],
    by: f64,
    options: Options,
    limits: &Limits,
) -> Result<Update, Failure> {
    let mut is_number = true;
    let update = set.update(member, limits, |old| {
        // As in Redis, a sum that is not a number is an error even if a condition such as GT is not met.
        is_number = options.nx || !(old.unwrap_or_default() + by).is_nan();
        options.decide(old, by).filter(|_| is_number)
    });
    if is_number { Ok(update) } else { Err(NOT_A_NUMBER) }
}

fn answer(around: &mut Around<'_, '_>, update: Update) {
    match update.new {
        Some(score) => around.reply.double(score),
        None => around.reply.null(),
    }
}

pub(super) const ZREM: Command = Command {
    name: "zrem",
    arity: -3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    since: "1.2.0",
    element: 2,
    summary: "Removes members from a sorted set.",
    syntax: "key member [member ...]",
    handler: zrem,
    ..BASE
};

fn zrem(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let edited = call.edit::<SortedSet, _>(&key, |set, _| {
        request.iter_from(2).filter(|member| set.remove(member).is_some()).count()
    })?;
    let count = edited.map_or(0, |edited| edited.result);
    if count > 0 {
        call.record_elements(&key, request.iter_from(2));
    }
    removed(call, &key, "zrem", edited);
    call.reply.integer(count as i64);
    Ok(())
}
