//! The meaning of a write, and its limits. No limit applies to a command from the AOF or the primary.

use std::cell::Cell;

use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Budget, Dialect, Path, SelectError};

use super::errors::{ADDS_TOO_MUCH, NOT_UTF8, TOO_DEEP, TOO_LARGE, UNKNOWN_EFFECT, failure, search_failure};
use super::matches::{self, Matches, Purpose, outermost};
use super::origin::{Origin, Origins};
use super::work::steps_of;
use crate::formats::DEPTH_MAX;
use crate::formats::parser::{self, Floats, Options, Parsed};
use crate::stored::{Node, Secret};

/// To put a value into a container, which may move a page.
const STEPS_PER_VALUE: usize = 40;

pub struct Rules {
    pub origins: Origins,
    is_from_primary: bool,
    /// The write is applied although it may have had another effect.
    pub is_in_doubt: Cell<bool>,
    pub secret: Secret,
    depth_max: usize,
    document_bytes_max: u64,
    copies_bytes_max: u64,
    /// What is left for all parts of the command.
    room_bytes: Cell<usize>,
    budget: Cell<Budget>,
    /// What is propagated for each match, if the size of the document does not bound that.
    pub repeated_bytes: Cell<usize>,
}

/// What a write puts at each of its matches.
#[derive(Clone, Copy, Default)]
pub struct Addition {
    /// In the stored form.
    bytes: usize,
    /// As it came, and as it may be propagated for each match.
    text_bytes: usize,
    /// The levels that it adds below a match.
    depth: usize,
    /// The values that it stores one by one.
    pub values: usize,
    pub has_narrow_array: bool,
}

impl Addition {
    /// A value that takes the place of a match.
    pub fn of(parsed: &Parsed, text: &[u8]) -> Addition {
        let bytes = parsed.value.node().memory_bytes();
        Addition {
            bytes,
            text_bytes: text.len(),
            depth: parsed.depth,
            values: 0,
            has_narrow_array: parsed.has_narrow_array,
        }
    }

    /// With one more element for an array.
    pub fn and_element(self, element: Addition) -> Addition {
        let (bytes, text_bytes) = (self.bytes + element.bytes, self.text_bytes + element.text_bytes);
        Addition {
            bytes,
            text_bytes,
            depth: self.depth.max(1 + element.depth),
            values: self.values + 1,
            ..self
        }
    }

    /// With the name of a new member.
    pub fn and_name(self, name: &[u8]) -> Addition {
        Addition { bytes: self.bytes + name.len(), ..self }
    }
}

impl Rules {
    pub fn of(call: &Call<'_>) -> Rules {
        let (settings, is_applying) = (&call.config().modules, call.is_applying());
        let levels = (settings.json_depth_max as usize).saturating_sub(1);
        let has_size_limit = !is_applying && settings.json_document_bytes_max > 0;
        let steps = steps_of(call.budget_slices());
        Rules {
            origins: Origins::of(call),
            is_from_primary: call.is_from_primary(),
            is_in_doubt: Cell::new(false),
            secret: Secret(call.key_named(b"").hash),
            depth_max: if is_applying { DEPTH_MAX } else { levels.min(DEPTH_MAX) },
            document_bytes_max: if has_size_limit { settings.json_document_bytes_max } else { u64::MAX },
            copies_bytes_max: call.string_bytes_max(),
            room_bytes: Cell::new(call.room_bytes()),
            budget: Cell::new(Budget::new(steps).with_bytes(call.budget_bytes())),
            repeated_bytes: Cell::new(0),
        }
    }

    /// Reads a value to store.
    pub fn parse(&self, text: &[u8], floats: Option<Floats>) -> Result<Parsed, Failure> {
        self.parse_with_code(text, floats, "")
    }

    /// Reads a value to compute or compare with. RedisJSON gives the errors of these a code.
    pub fn parse_operand(&self, text: &[u8]) -> Result<Parsed, Failure> {
        self.parse_with_code(text, None, "ERR ")
    }

    fn parse_with_code(&self, text: &[u8], floats: Option<Floats>, code: &str) -> Result<Parsed, Failure> {
        let options = Options {
            depth_max: self.depth_max,
            floats,
            ignores_rest: self.origins.first().is_like_redis(),
            secret: self.secret,
        };
        let text = std::str::from_utf8(text).map_err(|_| NOT_UTF8)?;
        parser::parse(text, options).map_err(|error| failure(format_args!("{code}{error}")))
    }

    fn spend<T>(&self, work: impl FnOnce(&mut Budget) -> Result<T, SelectError>) -> Result<T, Failure> {
        let mut budget = self.budget.get();
        work(&mut budget).inspect(|_| self.budget.set(budget)).map_err(search_failure)
    }

    /// Takes work and memory from the command's budget.
    pub fn pay(&self, steps: usize, bytes: usize) -> Result<(), Failure> {
        self.spend(|budget| {
            budget.spend(steps);
            budget.step().and(budget.allocate(bytes))
        })
    }

    pub fn locate<'p: 'd, 'd>(
        &self,
        path: &'p Path<'_>,
        root: Node<'d>,
        purpose: Purpose,
    ) -> Result<Matches<'p, 'd>, Failure> {
        if self.is_foreign() && self.depends_on_origin(path)? {
            return self.locate_as_origin(path, root, purpose);
        }
        let all = self.spend(|budget| path.locate(root, budget))?;
        let all = match purpose {
            _ if all.len() < 2 => return Ok(all),
            Purpose::Replace | Purpose::Delete | Purpose::Clear => outermost(all, |it| &it.steps),
            Purpose::Change(_) | Purpose::Move | Purpose::Merge => all,
        };
        self.pay(0, all.len().saturating_mul(self.repeated_bytes.get())).map(|()| all)
    }

    /// Redis propagates a search only if it has found something. If it finds nothing here, the module there is not the
    /// one of its version. Only JSON.MSET is also propagated when it has missed its members.
    fn locate_as_origin<'d>(
        &self,
        path: &Path<'_>,
        root: Node<'d>,
        purpose: Purpose,
    ) -> Result<Matches<'static, 'd>, Failure> {
        let all = matches::agreed(self.origins, path, root, purpose)?;
        let may_miss = |it: Origin| {
            it == Origin::Valkey || it.dialect() == Dialect::Redis8_0 && matches!(purpose, Purpose::Replace)
        };
        if all.is_empty() && !path.is_plain() && !self.origins.any(may_miss) {
            self.doubt()?;
        }
        Ok(all)
    }

    /// Whether the path may be propagated as it came. To Redis an index before the start means the first element.
    pub fn is_portable(&self, path: &Path<'_>) -> bool {
        path.is_portable()
            && (self.origins.is(Origin::Client) || !path.text().windows(2).any(|it| it == b"[-"))
    }

    /// Whether the command may come from Redis or Valkey.
    pub fn is_foreign(&self) -> bool {
        !matches!(self.origins.first(), Origin::Client | Origin::Seawall)
    }

    /// Older versions of Redis misread escapes, each in its own way. Of plain paths, only those with a negative index or a
    /// space mean other things to Redis and to Valkey.
    fn depends_on_origin(&self, path: &Path<'_>) -> Result<bool, Failure> {
        let has_escape = || path.text().windows(2).any(|it| matches!(it, [b'\\', b'\\' | b'"' | b'\'']));
        if self.origins.any(|it| it < Origin::Redis8_8) && has_escape() {
            if path.is_plain() { self.doubt() } else { Err(UNKNOWN_EFFECT) }?;
        }
        Ok(!path.is_plain() || path.text().iter().any(|it| b"- ".contains(it)))
    }

    /// For a command that may have had another effect in Redis. A replica refuses it, and makes a full resync. An AOF
    /// must still load, since an earlier version of Seawall may have appended the command to a file of Redis.
    pub fn doubt(&self) -> Result<(), Failure> {
        self.is_in_doubt.set(true);
        if self.is_from_primary { Err(UNKNOWN_EFFECT) } else { Ok(()) }
    }

    pub fn check_size(&self, document_bytes: usize) -> Result<(), Failure> {
        (document_bytes as u64 <= self.document_bytes_max).then_some(()).ok_or(TOO_LARGE)
    }

    /// Checks an addition at places of these depths. `kept_bytes` is what stays of the document.
    pub fn admit(
        &self,
        addition: Addition,
        depths: &mut dyn Iterator<Item = usize>,
        kept_bytes: usize,
    ) -> Result<(), Failure> {
        let (count, depth) = depths.fold((0, 0), |(count, deepest), depth| (count + 1, depth.max(deepest)));
        let bytes = addition.bytes.saturating_mul(count);
        match count {
            _ if count == 0 || addition.bytes == 0 => Ok(()),
            _ if depth + addition.depth > self.depth_max => Err(TOO_DEEP),
            2.. if addition.text_bytes.saturating_mul(count).max(bytes) as u64 > self.copies_bytes_max => {
                Err(ADDS_TOO_MUCH)
            }
            1 => self.check_size(kept_bytes.saturating_add(bytes)),
            _ => self.pay_for_copies(addition, count).and(self.check_size(kept_bytes.saturating_add(bytes))),
        }
    }

    fn pay_for_copies(&self, addition: Addition, count: usize) -> Result<(), Failure> {
        let bytes = addition.bytes.saturating_mul(count);
        self.room_bytes.set(self.room_bytes.get().checked_sub(bytes).ok_or(Failure::OOM)?);
        self.spend(|budget| {
            budget.read(bytes);
            budget.spend(count.saturating_mul(addition.values * STEPS_PER_VALUE));
            budget.step()
        })
    }
}
