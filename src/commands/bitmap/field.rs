//! BITFIELD: reads, sets and increments integers of any width at any bit offset of a string.
//!
//! All steps are parsed before the first one runs, so a request with an error changes nothing.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::number::parse_i64;
use seawall_bitmaps::Bitmap;
use seawall_data::keyspace::bitmap::{self, Field, Overflow};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE, VARIABLE_FLAGS};
use seawall_engine::regions::{BitEdit, TextEdit};
use seawall_engine::{Call, Class, Failure};

use super::roaring;
use super::value::{Edit, bits, edit, offset};

const BASE: Command = Command {
    arity: -2,
    group: Group::Bitmap,
    categories: &[Category::Bitmap],
    complexity: "O(1) for each operation",
    ..Command::DEFAULT
};

pub(super) const BITFIELD: Command = Command {
    name: "bitfield",
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[
        KeySpec::one(1, &[RW, ACCESS, UPDATE, VARIABLE_FLAGS]).noted("read-only if all operations are GET")
    ],
    since: "3.2.0",
    summary: "Reads, sets and increments integers of any width inside a string.",
    syntax: "key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value:integer | \
             INCRBY encoding offset increment> ...]",
    handler: |call| bitfield(call, false),
    ..BASE
};

pub(super) const BITFIELD_RO: Command = Command {
    name: "bitfield_ro",
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "6.0.0",
    summary: "Reads integers of any width inside a string.",
    syntax: "key [GET encoding offset [GET encoding offset ...]]",
    handler: |call| bitfield(call, true),
    ..BASE
};

#[derive(Clone, Copy)]
enum Act {
    Get,
    Set(i64, Overflow),
    Add(i64, Overflow),
}

#[derive(Clone, Copy)]
struct Step {
    act: Act,
    field: Field,
    offset: u64,
}

impl Step {
    /// The last bit that the step reads or writes. The string must be at least that long.
    fn last_bit(&self) -> u64 {
        self.offset + u64::from(self.field.bits) - 1
    }

    /// Runs the step and writes its reply. Returns whether it wrote to the string.
    fn run(&self, bytes: &mut [u8], reply: &mut Reply<'_>) -> bool {
        let old = self.field.read(bytes, self.offset);
        let (new, answer) = match self.act {
            Act::Get => (None, Some(old)),
            Act::Set(number, overflow) => {
                let new = self.field.fit(number, overflow);
                (new, new.map(|_| old))
            }
            Act::Add(number, overflow) => {
                let new = self.field.add(old, number, overflow);
                (new, new)
            }
        };
        match answer {
            Some(number) => reply.integer(number),
            None => reply.null(),
        }
        let Some(new) = new else { return false };
        self.field.write(bytes, self.offset, new);
        new != old
    }

    /// [`Step::run`] that adds what has become of its bit to `bits`, if there is such a list.
    #[inline]
    fn run_and_note(
        &self,
        bytes: &mut [u8],
        reply: &mut Reply<'_>,
        bits: Option<&mut Vec<(u64, BitEdit)>>,
    ) -> bool {
        let has_changed = self.run(bytes, reply);
        if let Some(bits) = bits.filter(|_| !matches!(self.act, Act::Get)) {
            let edit = if bitmap::get(bytes, self.offset) { BitEdit::Written } else { BitEdit::Cleared };
            bits.push((self.offset, if has_changed { edit } else { BitEdit::Kept }));
        }
        has_changed
    }

    /// What the step has done to a field that was `old`. `None` if it has written nothing.
    fn edit(&self, old: i64, bytes: &[u8]) -> Option<TextEdit> {
        let (Step { offset, field, .. }, new) = (*self, self.field.read(bytes, self.offset));
        match self.act {
            Act::Set(number, overflow) if field.fit(number, overflow).is_some() => {
                Some(TextEdit::Written(offset..self.last_bit() + 1))
            }
            Act::Add(_, overflow) if new != old => {
                let (by, wraps) = (i128::from(new) - i128::from(old), overflow == Overflow::Wrap);
                Some(TextEdit::Added { offset, field, by, wraps })
            }
            _ => None,
        }
    }

    /// [`Step::run`] on a Roaring bitmap, through a copy of the bytes that the field touches.
    fn run_on_bitmap(&self, bitmap: &mut Bitmap, reply: &mut Reply<'_>) -> bool {
        let (mut bytes, start) = (bitmap.window(self.offset / 8), self.offset / 8 * 8);
        let has_changed = Step { offset: self.offset - start, ..*self }.run(&mut bytes, reply);
        if has_changed {
            (self.offset..=self.last_bit())
                .for_each(|bit| _ = bitmap.set(bit, bitmap::get(&bytes, bit - start)));
        }
        has_changed
    }
}

fn bitfield(call: &mut Call<'_>, is_read_only: bool) -> Result<(), Failure> {
    let steps = parse(call)?;
    let key = call.key(1);
    let writes = steps.iter().filter(|step| !matches!(step.act, Act::Get));
    let Some(last_bit) = writes.map(Step::last_bit).max() else { return read(call, &steps) };
    if is_read_only {
        return Err(Failure::fixed("ERR BITFIELD_RO only supports the GET subcommand"));
    }
    let mut answers = Vec::new();
    let reply = &mut Reply::new(&mut answers, call.reply.version());
    // A region merges single bits, or else whole fields. Parts of two numbers would give a third that nobody has written.
    let is_single = |step: &Step| step.field.bits == 1 || matches!(step.act, Act::Get);
    let mut bits = (call.has_region_format_2() && steps.iter().all(is_single)).then(Vec::new);
    let mut edits = (bits.is_none() && call.has_region_format_3()).then(Vec::new);
    let run = |bytes: &mut [u8]| {
        let run_step = |step: &&Step| {
            let old = edits.as_ref().map(|_| step.field.read(bytes, step.offset));
            let has_changed = step.run_and_note(bytes, reply, bits.as_mut());
            edits.iter_mut().for_each(|edits| edits.extend(old.and_then(|old| step.edit(old, bytes))));
            has_changed
        };
        steps.iter().filter(run_step).count()
    };
    match edit(call, &key, last_bit, run)? {
        Edit::Done(0, false) => {}
        Edit::Done(changed, has_grown) => {
            if let Some(mut bits) = bits {
                bits.extend(has_grown.then_some((last_bit, BitEdit::Written)));
                call.record_bits(&key, &bits);
            }
            edits.iter().for_each(|edits| call.record_text(&key, edits));
            call.changed(Class::String, "setbit", &key);
            call.count_elements(changed);
        }
        Edit::NoString { converts } => roaring::edit(call, &key, (last_bit, converts), &mut |bitmap| {
            steps.iter().filter(|step| step.run_on_bitmap(bitmap, reply)).count()
        })?,
    }
    call.reply.array(steps.len());
    call.reply.raw(&answers);
    Ok(())
}

/// Runs steps that are all GET. A missing key reads as zeros and is not created.
fn read(call: &mut Call<'_>, steps: &[Step]) -> Result<(), Failure> {
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let mut digits = itoa::Buffer::new();
    let source = bits(entry, &mut digits)?;
    reply.array(steps.len());
    steps.iter().for_each(|step| reply.integer(source.read(step.field, step.offset)));
    Ok(())
}

fn parse(call: &Call<'_>) -> Result<Vec<Step>, Failure> {
    let (mut steps, mut overflow, mut i) = (Vec::new(), Overflow::Wrap, 2);
    while i < call.len() {
        let left = call.len() - i;
        if call.arg_is(i, "overflow") && left >= 2 {
            overflow = parse_overflow(call, i + 1)?;
            i += 2;
            continue;
        }
        let takes_number = !call.arg_is(i, "get");
        let is_step = !takes_number || call.arg_is(i, "set") || call.arg_is(i, "incrby");
        if !is_step || left < 3 + usize::from(takes_number) {
            return Err(Failure::SYNTAX);
        }
        let field = parse_field(call.arg(i + 1))?;
        let offset = offset(call, i + 2, Some(field.bits))?;
        let act = if !takes_number {
            Act::Get
        } else if call.arg_is(i, "set") {
            Act::Set(call.integer(i + 3)?, overflow)
        } else {
            Act::Add(call.integer(i + 3)?, overflow)
        };
        steps.push(Step { act, field, offset });
        i += 3 + usize::from(takes_number);
    }
    Ok(steps)
}

fn parse_overflow(call: &Call<'_>, i: usize) -> Result<Overflow, Failure> {
    const NAMES: [(&str, Overflow); 3] =
        [("wrap", Overflow::Wrap), ("sat", Overflow::Saturate), ("fail", Overflow::Fail)];
    let named = NAMES.iter().find(|(name, _)| call.arg_is(i, name));
    named.map(|(_, overflow)| *overflow).ok_or(Failure::fixed("ERR Invalid OVERFLOW type specified"))
}

/// Parses a field type: `i` or `u`, then the width in bits.
fn parse_field(text: &[u8]) -> Result<Field, Failure> {
    const BAD: Failure = Failure::fixed(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
    );
    let (signed, digits, most) = match text {
        [b'i', digits @ ..] => (true, digits, 64),
        [b'u', digits @ ..] => (false, digits, 63),
        _ => return Err(BAD),
    };
    let bits = parse_i64(digits).filter(|bits| (1..=most).contains(bits)).ok_or(BAD)?;
    Ok(Field { signed, bits: bits as u32 })
}
