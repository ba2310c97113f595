//! Compares DUMP payloads by value, and encodes them for a target of another version. Pure.

use std::borrow::Cow;
use std::hash::RandomState;

use seawall_data::dump::{self, Form, Limits, Loaded, VERSION_7_4, VERSION_VALKEY_9, footer};
use seawall_data::types::Object;

use super::status::Status;
use crate::modules;
use crate::restore::checksum::{self, Coverage};
use crate::restore::data::view;
use crate::restore::to_servers::dialect;

/// By this much the clocks of the two sides may differ. What expires sooner is copied, but may be gone at either.
pub const CLOCK_TOLERANCE_MS: i64 = 2000;
/// How a payload of the module type `TSDB-TYPE` begins.
const TIME_SERIES: &[u8] = b"\x07\x81\x4D\x20\xC1\xF9\x36\x0F";

pub type Key = Vec<u8>;

/// What a server has under a key.
#[derive(Clone, Debug)]
pub struct Stored {
    pub payload: Vec<u8>,
    /// In Unix milliseconds.
    pub expiry_ms: Option<i64>,
    /// The expiry was computed from PTTL, because the server refuses PEXPIRETIME.
    pub is_estimated: bool,
}

impl Stored {
    fn body(&self) -> &[u8] {
        &self.payload[..self.payload.len().saturating_sub(footer::FOOTER_BYTES)]
    }

    pub fn expires_with(&self, other: &Stored) -> bool {
        match self.expiry_ms.zip(other.expiry_ms).filter(|_| self.is_estimated || other.is_estimated) {
            Some((own, others)) => own.abs_diff(others) <= CLOCK_TOLERANCE_MS as u64,
            None => self.expiry_ms == other.expiry_ms,
        }
    }

    pub fn is_time_series(&self) -> bool {
        self.payload.starts_with(TIME_SERIES)
    }
}

/// How the target's key relates to the source's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    Equal,
    /// They differ only in what a correct copy can differ in: see [`Coverage::Lasting`].
    Equivalent,
    /// They are values of this type of a loadable module, and it is not known whether they are equal.
    Unknown(&'static str),
    Different,
    Missing,
    OnlyInTarget,
}

impl Comparison {
    /// Whether no difference was found.
    pub fn is_match(self) -> bool {
        matches!(self, Comparison::Equal | Comparison::Equivalent | Comparison::Unknown(_))
    }
}

pub struct Codec {
    limits: Limits,
    pub secret: RandomState,
}

impl Codec {
    pub fn new(limits: Limits, secret: RandomState) -> Codec {
        Codec { limits, secret }
    }

    /// `now_ms` is the source's time.
    pub fn compare(&self, source: Option<&Stored>, target: Option<&Stored>, now_ms: i64) -> Comparison {
        let lasting = |stored| self.lasting_checksum(stored, now_ms.saturating_add(CLOCK_TOLERANCE_MS));
        match (source, target) {
            (None, None) => Comparison::Equal,
            (Some(only), None) | (None, Some(only)) if lasting(only).is_none() => Comparison::Equivalent,
            (Some(_), None) => Comparison::Missing,
            (None, Some(_)) => Comparison::OnlyInTarget,
            (Some(source), Some(target)) if self.are_equal(source, target) => Comparison::Equal,
            (Some(source), Some(target)) => match (lasting(source), lasting(target)) {
                (None, None) => Comparison::Equivalent,
                (one, other) if one == other && source.expires_with(target) => Comparison::Equivalent,
                _ => Comparison::Different,
            },
        }
    }

    fn are_equal(&self, one: &Stored, other: &Stored) -> bool {
        let checksum = |stored| self.checksum(stored, Coverage::All);
        one.expires_with(other) && (one.body() == other.body() || checksum(one) == checksum(other))
    }

    fn lasting_checksum(&self, stored: &Stored, horizon_ms: i64) -> Option<u64> {
        let lasts = stored.expiry_ms.is_none_or(|expiry_ms| expiry_ms > horizon_ms);
        lasts.then(|| self.checksum(stored, Coverage::Lasting { horizon_ms }))?
    }

    /// A value of an unknown type counts by its bytes.
    fn checksum(&self, stored: &Stored, coverage: Coverage) -> Option<u64> {
        let value = self.decode(stored).unwrap_or(Loaded::Text(stored.body().into()));
        checksum::of(view(&value), coverage, &self.secret)
    }

    fn decode<'a>(&self, stored: &'a Stored) -> Option<Loaded<'a>> {
        dump::value_of_payload(&stored.payload, &self.limits)
    }

    /// A server refuses the footer of a newer one, even if it knows the value's form. A value that cannot be decoded
    /// is left to the target's judgement.
    pub fn payload_for<'a>(&self, stored: &'a Stored, format: Format) -> Cow<'a, [u8]> {
        let is_refused = !format.accepts(footer::version(&stored.payload));
        // Redis and Valkey accept some listpacks of other releases that they then cannot read.
        let may_be_misread = !format.is_seawall && dump::has_listpacks(&stored.payload);
        let decoded = (is_refused || may_be_misread).then(|| self.decode(stored)).flatten();
        match decoded.filter(|value| is_refused || dump::has_ambiguous(view(value))) {
            Some(value) => dump::payload(view(&value), format.dialect, false).into(),
            None => stored.payload.as_slice().into(),
        }
    }

    /// Whether equal values can have payloads that compare as different: one of them cannot be decoded, or the target
    /// has got a stream by plain commands, which cannot set exact delivery times.
    pub fn cannot_compare(&self, source: &Stored, target: &Stored, format: Format) -> bool {
        match self.decode(target).and(self.decode(source)) {
            Some(Loaded::Object(Object::Stream(_))) => {
                !format.accepts(footer::version(&self.payload_for(source, format)))
            }
            decoded => decoded.is_none(),
        }
    }

    /// The type of a value that only a loadable module can read.
    pub fn opaque_type(&self, stored: &Stored) -> Option<&'static str> {
        modules::opaque_type_of_payload(&stored.payload, &self.limits)
    }

    /// The type of two opaque values, if nothing but their contents can tell them apart.
    pub fn common_opaque_type(&self, one: &Stored, other: &Stored) -> Option<&'static str> {
        self.opaque_type(one).filter(|name| self.opaque_type(other) == Some(name) && one.expires_with(other))
    }

    /// Whether two opaque values have the same fields, in any order.
    pub fn have_same_fields(&self, one: &Stored, other: &Stored) -> bool {
        let checksum = |stored| modules::unordered_checksum(view(&self.decode(stored)?), &self.secret);
        checksum(one).is_some_and(|it| checksum(other) == Some(it))
    }

    /// Whether this is a stream with idempotent producers, for which the target has no form.
    pub fn loses_producers(&self, stored: &Stored, format: Format) -> bool {
        let form = stored.payload.first().and_then(|code| Form::of_code(*code));
        format.dialect.version == VERSION_VALKEY_9
            && matches!(form, Some(Form::StreamIdempotent | Form::StreamNacked))
            && matches!(self.decode(stored), Some(Loaded::Object(Object::Stream(it))) if it.producers().is_used())
    }
}

/// The payloads that a server reads.
#[derive(Clone, Copy)]
pub struct Format {
    dialect: dump::Dialect,
    pub is_seawall: bool,
}

impl Format {
    pub fn of(status: &Status) -> Format {
        Format { dialect: dialect(&status.0), is_seawall: status.0.get("seawall_version").is_some() }
    }

    /// Whether values can be encoded for it.
    pub fn is_supported(self) -> bool {
        self.dialect.version >= dump::VERSION_MIN
    }

    fn accepts(self, version: dump::Version) -> bool {
        match self.dialect.version {
            _ if self.is_seawall => true,
            VERSION_VALKEY_9 => version < VERSION_7_4 || version == VERSION_VALKEY_9,
            own => version <= own,
        }
    }
}
