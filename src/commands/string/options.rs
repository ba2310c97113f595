//! The options of SET, GETEX and MSETEX.

use std::mem::discriminant;

use seawall_data::keyspace::{Expiry, Value};
use seawall_engine::{Call, Failure};

use super::digest::has_digest;
use super::value::equals;
use crate::expiry::Term;

/// The condition under which SET stores the value.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Condition<'a> {
    /// Always.
    #[default]
    Always,
    /// NX: the key does not exist.
    Absent,
    /// XX: the key exists.
    Present,
    /// IFEQ: the key exists and has this value.
    Equal(&'a [u8]),
    /// IFNE: the key does not exist or has another value.
    Unequal(&'a [u8]),
    /// IFDEQ: the key exists and its value has this digest.
    EqualDigest(&'a [u8]),
    /// IFDNE: the key does not exist or its value has another digest.
    UnequalDigest(&'a [u8]),
}

impl<'a> Condition<'a> {
    /// Parses arguments `i` and `i + 1` as a condition on the old value. `None` if they are something else.
    pub(super) fn of_value(call: &Call<'a>, i: usize) -> Option<Condition<'a>> {
        let given = call.request.get(i + 1)?;
        let words = [
            ("ifeq", Condition::Equal(given)),
            ("ifne", Condition::Unequal(given)),
            ("ifdeq", Condition::EqualDigest(given)),
            ("ifdne", Condition::UnequalDigest(given)),
        ];
        words.into_iter().find(|(word, _)| call.arg_is(i, word)).map(|(_, condition)| condition)
    }

    /// Whether the condition depends on the old value. Older servers do not know such conditions, so they are
    /// not propagated.
    #[inline]
    pub(super) fn is_of_value(self) -> bool {
        !matches!(self, Condition::Always | Condition::Absent | Condition::Present)
    }

    /// Whether the condition allows to replace `old`. `None` stands for a missing key.
    #[inline(always)]
    pub(super) fn admits(self, old: Option<Value<'_>>) -> Result<bool, Failure> {
        if matches!(self, Condition::Always) { Ok(true) } else { self.is_met_by(old) }
    }

    fn is_met_by(self, old: Option<Value<'_>>) -> Result<bool, Failure> {
        match (self, old) {
            (Condition::Always, _) | (Condition::Absent, None) | (Condition::Present, Some(_)) => Ok(true),
            (Condition::Equal(wanted), Some(old)) => equals(old, wanted),
            (Condition::Unequal(wanted), Some(old)) => Ok(!equals(old, wanted)?),
            (Condition::EqualDigest(wanted), Some(old)) => has_digest(old, wanted),
            (Condition::UnequalDigest(wanted), Some(old)) => Ok(!has_digest(old, wanted)?),
            (Condition::Unequal(_) | Condition::UnequalDigest(_), None) => Ok(true),
            _ => Ok(false),
        }
    }
}

/// What happens to the key's expiry.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Lifetime {
    /// No option was given.
    #[default]
    Unsaid,
    /// KEEPTTL: the expiry stays.
    Keep,
    /// PERSIST: the expiry is removed.
    Persist,
    /// EX, PX, EXAT or PXAT, and the index of the argument with the amount.
    Until(Term, usize),
}

const TERMS: [(&str, Term); 4] =
    [("ex", Term::Seconds), ("px", Term::Millis), ("exat", Term::SecondsAt), ("pxat", Term::MillisAt)];

impl Lifetime {
    /// Parses the options of GETEX from argument `i` on.
    pub(super) fn parse(call: &Call<'_>, mut i: usize) -> Result<Lifetime, Failure> {
        let mut lifetime = Lifetime::Unsaid;
        while i < call.len() {
            i += match lifetime.take_term(call, i) {
                0 if call.arg_is(i, "persist") && lifetime.agree(Lifetime::Persist) => 1,
                0 => return Err(Failure::SYNTAX),
                taken => taken,
            };
        }
        Ok(lifetime)
    }

    /// Parses EX, PX, EXAT or PXAT at argument `i`, with its amount. Returns the number of arguments that it
    /// takes. This is 0 if there is no such option, or if it contradicts an earlier one. The same option may
    /// be repeated; the last one counts.
    pub(super) fn take_term(&mut self, call: &Call<'_>, i: usize) -> usize {
        let Some((_, term)) = TERMS.iter().find(|(word, _)| call.arg_is(i, word)) else { return 0 };
        let agrees = match self {
            Lifetime::Unsaid => true,
            Lifetime::Until(said, _) => said == term,
            Lifetime::Keep | Lifetime::Persist => false,
        };
        if !agrees || i + 1 == call.len() {
            return 0;
        }
        *self = Lifetime::Until(*term, i + 1);
        2
    }

    /// Stores KEEPTTL or PERSIST. Returns `false` if it contradicts an earlier option.
    fn agree(&mut self, word: Lifetime) -> bool {
        let agrees = *self == Lifetime::Unsaid || *self == word;
        if agrees {
            *self = word;
        }
        agrees
    }

    /// The new expiry in Unix milliseconds, if the options contain one. `command` is named in the error.
    #[inline(always)]
    pub(super) fn expiry_ms(self, call: &Call<'_>, command: &'static str) -> Result<Option<i64>, Failure> {
        let Lifetime::Until(term, argument) = self else { return Ok(None) };
        let amount = call.integer(argument)?;
        let expiry_ms = term.expiry_ms(amount, call.stamp_ms()).filter(|_| amount > 0);
        expiry_ms.map(Some).ok_or_else(|| Failure::expire_time(command))
    }

    /// What happens to the expiry of an existing key whose value is replaced.
    #[inline]
    pub(super) fn expiry(self, expiry_ms: Option<i64>) -> Expiry {
        match (expiry_ms, self) {
            (Some(at_ms), _) => Expiry::At(at_ms),
            (None, Lifetime::Keep) => Expiry::Keep,
            (None, _) => Expiry::Clear,
        }
    }
}

/// The options of SET.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Options<'a> {
    pub(super) condition: Condition<'a>,
    /// NX or XX after a condition on the old value. Both conditions must be met.
    pub(super) presence: Condition<'a>,
    pub(super) lifetime: Lifetime,
    /// GET: reply with the old value.
    pub(super) get: bool,
}

impl<'a> Options<'a> {
    /// Whether the old value does not matter.
    #[inline]
    pub(super) fn is_unconditional(&self) -> bool {
        // There is no `presence` without a `condition`.
        !self.get && matches!(self.condition, Condition::Always)
    }

    /// Whether the conditions allow to replace `old`. `None` stands for a missing key.
    #[inline(always)]
    pub(super) fn admit(&self, old: Option<Value<'_>>) -> Result<bool, Failure> {
        Ok(self.condition.admits(old)? && self.presence.admits(old)?)
    }

    /// Parses the options of SET from argument `i` on.
    #[inline(always)]
    pub(super) fn parse_from(&mut self, call: &Call<'a>, mut i: usize) -> Result<(), Failure> {
        while i < call.len() {
            i += self.take(call, i)?;
        }
        Ok(())
    }

    /// Parses the option at argument `i`. Returns the number of arguments that it takes.
    fn take(&mut self, call: &Call<'a>, i: usize) -> Result<usize, Failure> {
        let taken = if let taken @ 1.. = self.lifetime.take_term(call, i) {
            taken
        } else if call.arg_is(i, "nx") {
            self.demand_presence(Condition::Absent)
        } else if call.arg_is(i, "xx") {
            self.demand_presence(Condition::Present)
        } else if call.arg_is(i, "get") {
            self.get = true;
            1
        } else if call.arg_is(i, "keepttl") {
            usize::from(self.lifetime.agree(Lifetime::Keep))
        } else {
            Condition::of_value(call, i).map_or(0, |condition| 2 * demand(&mut self.condition, condition))
        };
        if taken == 0 { Err(Failure::SYNTAX) } else { Ok(taken) }
    }

    /// Stores NX or XX. As in Redis 8.4, it may follow a condition on the old value but not precede one.
    fn demand_presence(&mut self, condition: Condition<'a>) -> usize {
        let is_second = self.condition.is_of_value();
        demand(if is_second { &mut self.presence } else { &mut self.condition }, condition)
    }
}

/// Stores a condition in `place`. Returns 1, or 0 if it contradicts an earlier one.
fn demand<'a>(place: &mut Condition<'a>, condition: Condition<'a>) -> usize {
    let agrees = *place == Condition::Always || discriminant(place) == discriminant(&condition);
    if agrees {
        *place = condition;
    }
    usize::from(agrees)
}
