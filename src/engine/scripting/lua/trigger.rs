//! `redis.register_trigger`, and the arguments of a trigger's callback.

use std::ffi::c_int;

use super::exchange::{LibraryFunction, LibraryTrigger, OldForm, Run, Task};
use super::frame::Frame;
use super::register::{flag_names, is_name};
use super::stack::{Filled, Seen, Slot};

const TEXT_BYTES_MAX: usize = 1024;
const USAGE: &str = "redis.register_trigger takes one table with name, event and callback, and optionally flags and description";

/// `redis.register_trigger`, except that `prelude.lua` keeps the callback.
pub(super) fn register(frame: Frame<'_>) -> c_int {
    if frame.exchange.task.get() != Task::Load {
        frame.refuse("ERR redis.register_trigger can only be called on FUNCTION LOAD command");
    }
    add(frame).unwrap_or_else(|text| frame.refuse(format_args!("ERR {text}")));
    if frame.try_hold(size_of::<LibraryTrigger>() + 3 * TEXT_BYTES_MAX) { 0 } else { frame.stop() }
}

/// It makes no Lua value, so nothing is raised.
fn add(frame: Frame<'_>) -> Result<(), &'static str> {
    let (1, Seen::Table(named)) = (frame.count(), frame.argument(1)) else { return Err(USAGE) };
    let mut described = Description::default();
    named.try_each_pair(|field, value| described.set(&field, &value))?;
    let (trigger, mut registered) = (described.checked()?, frame.exchange.registered_triggers.borrow_mut());
    if registered.iter().any(|known| known.callback.name == trigger.callback.name) {
        return Err("Trigger already exists in the library");
    }
    registered.push(trigger);
    Ok(())
}

/// The fields of the table that `redis.register_trigger` gets.
#[derive(Default)]
struct Description {
    name: Option<Vec<u8>>,
    event: Option<Vec<u8>>,
    description: Option<Vec<u8>>,
    flags: Vec<Vec<u8>>,
    has_callback: bool,
}

impl Description {
    fn set(&mut self, field: &Seen<'_>, value: &Seen<'_>) -> Result<(), &'static str> {
        match (field, value) {
            (_, Seen::Text(text)) if text.len() > TEXT_BYTES_MAX => {
                return Err("The name, event and description of a trigger can't be longer than 1 KB");
            }
            (Seen::Text(b"name"), Seen::Text(text)) => self.name = Some(text.to_vec()),
            (Seen::Text(b"event"), Seen::Text(text)) => self.event = Some(text.to_vec()),
            (Seen::Text(b"description"), Seen::Text(text)) => self.description = Some(text.to_vec()),
            (Seen::Text(b"callback"), Seen::Other("function")) => self.has_callback = true,
            (Seen::Text(b"flags"), Seen::Table(flags)) => self.flags = flag_names(flags, &["old-value"])?,
            _ => return Err(USAGE),
        }
        Ok(())
    }

    fn checked(self) -> Result<LibraryTrigger, &'static str> {
        let Description { name: Some(name), event: Some(event), description, flags, has_callback: true } =
            self
        else {
            return Err(USAGE);
        };
        if !is_name(&name) {
            return Err(
                "Trigger names can only contain letters, numbers, or underscores(_) and must be at least one character long",
            );
        }
        Ok(LibraryTrigger { callback: LibraryFunction { name, description, flags, code: 0 }, event })
    }
}

/// One of the callback's arguments: the key, the event, the database, the old value, and the expired fields.
pub(super) fn argument<'s>(
    at: u8,
    slot: Slot<'s>,
    run: &Run,
    (db, old): (usize, Option<OldForm>),
) -> Filled<'s> {
    let words = run.words.request();
    match (at, old) {
        (0 | 1, _) => slot.text(words.arg(at.into())),
        (2, _) => slot.number(db as f64),
        (_, None) | (3, Some(OldForm::Fields)) => slot.nil(),
        (_, Some(OldForm::Fields)) => slot.table((words.len() - 2, 0), |table| {
            (2..words.len()).for_each(|at| table.element(at - 1, |slot| slot.text(words.arg(at))));
        }),
        (_, Some(OldForm::String)) => slot.text(words.arg(2)),
        (_, Some(OldForm::Hash)) => slot.table((0, 0), |table| {
            for at in (2..words.len()).step_by(2) {
                table.pair(|slot| slot.text(words.arg(at)), |slot| slot.text(words.arg(at + 1)));
            }
        }),
    }
}
