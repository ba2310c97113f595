//! INCREX: increments a number within bounds, and changes the key's expiry in the same step.
//!
//! It is propagated as SET or DEL, which every server knows.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::LongDouble;
use seawall_base::text::number::{parse_i64, write_i64};
use seawall_data::keyspace::{Entry, Expiry, Key, NewValue, Value};
use seawall_engine::command::Command;
use seawall_engine::{Call, Class, Failure};

use super::counter::{BASE, integer};
use super::counter::{record_float, text_for_region};
use super::options::Lifetime;
use super::value::text;
use crate::expiry;

pub(super) const INCREX: Command = Command {
    name: "increx",
    arity: -2,
    since: "8.8.0",
    summary: "Increments the number at a key within bounds, and sets or removes its expiry.",
    syntax: "key [BYFLOAT float:double | BYINT integer:integer] [SATURATE] [LBOUND lowerbound:string] \
             [UBOUND upperbound:string] [EX seconds | PX milliseconds | EXAT unix-time-seconds | \
             PXAT unix-time-milliseconds | PERSIST] [ENX]",
    handler: increx,
    ..BASE
};

fn increx(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call)?;
    match options.by {
        Some(By::Float(by)) => increment(call, by, &options),
        Some(By::Int(by)) => increment(call, by, &options),
        None => increment(call, 1_i64, &options),
    }
}

fn increment<N: Number>(call: &mut Call<'_>, by: N, options: &Options<'_>) -> Result<(), Failure> {
    let bounds = options.bounds::<N>()?;
    let expiry_ms = options.expiry_ms(call)?;
    let key = call.key(1);
    let (old, had_expiry) = match call.entry(&key) {
        Entry::Occupied(found) => (N::of(found.entry().value())?, found.entry().expiry().is_some()),
        Entry::Vacant(_) => (N::ZERO, false),
    };
    let Some(new) = bounded_sum(old, by, bounds, options.saturate) else {
        answer(&mut call.reply, old, N::ZERO);
        return Ok(());
    };
    let applied = new.minus(old).ok_or(N::TOO_FAR)?;
    match options.expiry(expiry_ms, had_expiry) {
        Expiry::At(at_ms) if at_ms <= call.now.wall.millis() => remove(call, &key),
        expiry => {
            let old = text_for_region(call, &key);
            store(call, &key, new, expiry, had_expiry);
            record(call, &key, (old, applied), expiry);
        }
    }
    answer(&mut call.reply, new, applied);
    Ok(())
}

/// The sum if it is within the bounds. Otherwise the nearer bound if `saturate` is true, or `None`.
fn bounded_sum<N: Number>(old: N, by: N, (lower, upper): (N, N), saturate: bool) -> Option<N> {
    let bound = match old.plus(by) {
        Some(sum) if sum < lower => lower,
        Some(sum) if sum > upper => upper,
        Some(sum) => return Some(sum),
        None if by < N::ZERO => lower,
        None => upper,
    };
    saturate.then_some(bound)
}

fn answer<N: Number>(reply: &mut Reply<'_>, value: N, applied: N) {
    reply.array(2);
    value.reply(reply);
    applied.reply(reply);
}

fn record<N: Number>(call: &mut Call<'_>, key: &Key<'_>, (old, by): (Option<Vec<u8>>, N), expiry: Expiry) {
    if call.is_in_region() {
        by.record(call, key, old);
    }
    if expiry != Expiry::Keep {
        call.record_ttl(key);
    }
}

fn remove(call: &mut Call<'_>, key: &Key<'_>) {
    call.engine.stats.expired_keys += 1;
    // The value is a number, so there is nothing to free in slices.
    if call.remove(key).is_some() {
        expiry::was_past(call, key);
    }
}

fn store<N: Number>(call: &mut Call<'_>, key: &Key<'_>, number: N, expiry: Expiry, had_expiry: bool) {
    let (clock, digits) = (call.new_clock(), number.digits());
    let expiry_ms = if let Expiry::At(at_ms) = expiry { Some(at_ms) } else { None };
    let entry = call.entry(key);
    let created = matches!(entry, Entry::Vacant(_));
    match entry {
        Entry::Occupied(mut occupied) => drop(occupied.set(number.stored(&digits), expiry)),
        Entry::Vacant(vacant) => vacant.insert(number.stored(&digits), expiry_ms, clock),
    }
    call.written(created, Class::String, N::EVENT, key);
    propagate(call, key, &digits, expiry, had_expiry);
}

/// Propagates the new value, and reports what became of the expiry.
fn propagate(call: &mut Call<'_>, key: &Key<'_>, digits: &[u8], expiry: Expiry, had_expiry: bool) {
    match expiry {
        Expiry::Keep => call.propagate(&[b"SET", key.bytes, digits, b"KEEPTTL"]),
        Expiry::At(at_ms) => {
            call.event(Class::Generic, "expire", key);
            call.propagate(&[
                b"SET",
                key.bytes,
                digits,
                b"PXAT",
                itoa::Buffer::new().format(at_ms).as_bytes(),
            ]);
        }
        Expiry::Clear => {
            if had_expiry {
                call.event(Class::Generic, "persist", key);
            }
            call.propagate(&[b"SET", key.bytes, digits]);
        }
    }
}

#[derive(Clone, Copy)]
enum By {
    Int(i64),
    Float(LongDouble),
}

#[derive(Default)]
struct Options<'a> {
    by: Option<By>,
    /// The bounds stay text until the kind of number is known: BYFLOAT may follow them.
    lower: Option<&'a [u8]>,
    upper: Option<&'a [u8]>,
    saturate: bool,
    lifetime: Lifetime,
    /// ENX: an expiry that the key has already stays.
    keeps_expiry: bool,
}

impl<'a> Options<'a> {
    fn parse(call: &Call<'a>) -> Result<Options<'a>, Failure> {
        let (mut options, mut i) = (Options::default(), 2);
        while i < call.len() {
            i += if options.take_flag(call, i) { 1 } else { options.take_pair(call, i).map(|()| 2)? };
        }
        Ok(options)
    }

    /// Parses an option without a value. Returns false if there is none, or if it contradicts an earlier one.
    fn take_flag(&mut self, call: &Call<'_>, i: usize) -> bool {
        let is = |word| call.arg_is(i, word);
        match self.lifetime {
            _ if is("saturate") && !self.saturate => self.saturate = true,
            Lifetime::Unsaid if is("persist") && !self.keeps_expiry => self.lifetime = Lifetime::Persist,
            Lifetime::Unsaid | Lifetime::Until(..) if is("enx") && !self.keeps_expiry => {
                self.keeps_expiry = true
            }
            _ => return false,
        }
        true
    }

    /// Parses an option with its value. No option may be repeated.
    fn take_pair(&mut self, call: &Call<'a>, i: usize) -> Result<(), Failure> {
        let (is, value) = (|word| call.arg_is(i, word), call.request.get(i + 1).ok_or(Failure::SYNTAX)?);
        match self.by {
            None if is("byint") => self.by = Some(By::Int(i64::argument(value, "Increment")?)),
            None if is("byfloat") => self.by = Some(By::Float(float_increment(value)?)),
            _ if is("lbound") && self.lower.is_none() => self.lower = Some(value),
            _ if is("ubound") && self.upper.is_none() => self.upper = Some(value),
            _ if self.lifetime == Lifetime::Unsaid && self.lifetime.take_term(call, i) > 0 => {}
            _ => return Err(Failure::SYNTAX),
        }
        Ok(())
    }

    fn bounds<N: Number>(&self) -> Result<(N, N), Failure> {
        let lower = self.lower.map_or(Ok(N::range().0), |text| N::argument(text, "LBOUND"))?;
        let upper = self.upper.map_or(Ok(N::range().1), |text| N::argument(text, "UBOUND"))?;
        if lower > upper {
            return Err(Failure::fixed("ERR LBOUND can't be greater than UBOUND"));
        }
        Ok((lower, upper))
    }

    fn expiry_ms(&self, call: &Call<'_>) -> Result<Option<i64>, Failure> {
        if self.keeps_expiry && self.lifetime == Lifetime::Unsaid {
            return Err(Failure::fixed("ERR ENX flag requires an expiration"));
        }
        self.lifetime.expiry_ms(call, "increx")
    }

    fn expiry(&self, expiry_ms: Option<i64>, had_expiry: bool) -> Expiry {
        match expiry_ms {
            Some(at_ms) if !(self.keeps_expiry && had_expiry) => Expiry::At(at_ms),
            None if self.lifetime == Lifetime::Persist => Expiry::Clear,
            _ => Expiry::Keep,
        }
    }
}

fn float_increment(text: &[u8]) -> Result<LongDouble, Failure> {
    let by = Some(LongDouble::argument(text, "Increment")?).filter(|by| by.is_finite());
    by.ok_or(Failure::fixed("ERR BYFLOAT increment cannot be Infinity"))
}

/// The kinds of number that INCREX computes with.
trait Number: Copy + PartialOrd {
    const ZERO: Self;
    /// The keyspace event of an increment.
    const EVENT: &'static str;
    /// The error if the distance from the old value to a bound is no such number.
    const TOO_FAR: Failure;

    /// Tells a region of an increment by this.
    fn record(self, call: &mut Call<'_>, key: &Key<'_>, old: Option<Vec<u8>>) {
        record_float(call, key, b"", old, &self.digits());
    }

    /// The smallest and the largest number.
    fn range() -> (Self, Self);
    /// Parses an argument. `name` is for the error.
    fn argument(text: &[u8], name: &str) -> Result<Self, Failure>;
    fn of(value: Value<'_>) -> Result<Self, Failure>;
    fn plus(self, other: Self) -> Option<Self>;
    fn minus(self, other: Self) -> Option<Self>;
    fn digits(self) -> Vec<u8>;
    fn stored(self, digits: &[u8]) -> NewValue<'_>;
    fn reply(self, reply: &mut Reply<'_>);
}

impl Number for i64 {
    const ZERO: i64 = 0;
    const EVENT: &'static str = "incrby";
    const TOO_FAR: Failure = Failure::fixed("ERR applied increment would overflow");

    fn record(self, call: &mut Call<'_>, key: &Key<'_>, old: Option<Vec<u8>>) {
        call.record_increment(key, b"", old.as_deref(), self.into());
    }

    fn range() -> (i64, i64) {
        (i64::MIN, i64::MAX)
    }

    fn argument(text: &[u8], name: &str) -> Result<i64, Failure> {
        parse_i64(text).ok_or_else(|| Failure::new(format!("ERR {name} is not an integer or out of range")))
    }

    fn of(value: Value<'_>) -> Result<i64, Failure> {
        integer(value)
    }

    fn plus(self, other: i64) -> Option<i64> {
        self.checked_add(other)
    }

    fn minus(self, other: i64) -> Option<i64> {
        self.checked_sub(other)
    }

    fn digits(self) -> Vec<u8> {
        let mut digits = Vec::new();
        write_i64(&mut digits, self);
        digits
    }

    fn stored(self, _: &[u8]) -> NewValue<'_> {
        NewValue::Int(self)
    }

    fn reply(self, reply: &mut Reply<'_>) {
        reply.integer(self);
    }
}

impl Number for LongDouble {
    const ZERO: LongDouble = LongDouble::ZERO;
    const EVENT: &'static str = "incrbyfloat";
    const TOO_FAR: Failure = Failure::fixed("ERR applied increment would be Infinity");

    fn range() -> (LongDouble, LongDouble) {
        (-LongDouble::largest(), LongDouble::largest())
    }

    fn argument(text: &[u8], name: &str) -> Result<LongDouble, Failure> {
        LongDouble::parse(text).ok_or_else(|| Failure::new(format!("ERR {name} is not a valid float")))
    }

    fn of(value: Value<'_>) -> Result<LongDouble, Failure> {
        let number = LongDouble::parse(text(value, &mut itoa::Buffer::new())?).ok_or(Failure::NOT_FLOAT)?;
        number.is_finite().then_some(number).ok_or(Failure::fixed("ERR value cannot be Infinity"))
    }

    fn plus(self, other: LongDouble) -> Option<LongDouble> {
        Some(self + other).filter(|sum| sum.is_finite())
    }

    fn minus(self, other: LongDouble) -> Option<LongDouble> {
        self.plus(-other)
    }

    fn digits(self) -> Vec<u8> {
        let mut digits = Vec::new();
        self.write(&mut digits);
        digits
    }

    fn stored(self, digits: &[u8]) -> NewValue<'_> {
        NewValue::Bytes(digits)
    }

    fn reply(self, reply: &mut Reply<'_>) {
        reply.decimal(&self.digits());
    }
}
