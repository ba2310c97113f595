//! `redis.call` and `redis.pcall`: from Lua to the driver and back.
//!
//! Arguments go straight from Lua's [stack](super::stack) into the request, and the reply goes straight back. Large
//! ones count against the script's budget, and are freed after the call.
#![allow(unsafe_code)]

use std::ffi::c_int;

use seawall_base::protocol::request::OwnedRequest;
use seawall_base::text::DoubleText;

use super::convert;
use super::exchange::{KEPT_BYTES_MAX, Pause};
use super::frame::{Frame, error_table};
use super::stack::Seen;

/// No number is longer as an argument.
const NUMBER_BYTES_MAX: usize = 32;
/// The error for a call without arguments.
const NO_WORDS: &str = "ERR Please specify at least one argument for this redis lib call";
/// The error for an argument that is neither a string nor a number.
const NO_WORD: &str = "ERR Lua redis lib command arguments must be strings or integers";
/// The smallest integer. Redis writes it as a double.
const LEAST_INTEGER_TEXT: &[u8] = b"-9223372036854776000";

/// Sends a command to the driver, and returns the reply to Lua. With `IS_PROTECTED` an error is returned too.
pub(super) fn call<const IS_PROTECTED: bool>(frame: Frame<'_>) -> c_int {
    let has_failed = match send(frame, Pause::Call) {
        Ok(()) => leave_reply(frame),
        Err(text) => {
            // SAFETY: the arguments are not needed any more.
            unsafe { frame.stack().leave(|slot| error_table(slot, text.as_bytes(), false)) };
            true
        }
    };
    if has_failed && !IS_PROTECTED {
        // SAFETY: the error is on top of the stack.
        unsafe { mlua::ffi::lua_error(frame.state()) }
    }
    1
}

/// `redis.acl_check_cmd`.
pub(super) fn may_call(frame: Frame<'_>) -> c_int {
    send(frame, Pause::Ask).unwrap_or_else(|text| frame.refuse(text));
    match frame.exchange.answer.get() {
        Some(allowed) => frame.push(|slot| slot.boolean(allowed)),
        None => frame.refuse("ERR Invalid command passed to redis.acl_check_cmd()"),
    }
}

/// Replaces the arguments by the driver's reply. True if that is an error.
#[inline(always)]
fn leave_reply(frame: Frame<'_>) -> bool {
    // SAFETY: nothing changes the reply while it is read. A guard would stay borrowed for good if Lua raised.
    let reply: &Vec<u8> = unsafe { &*frame.exchange.reply.as_ptr() };
    let (is_error, is_large) = (reply.starts_with(b"-"), reply.capacity() > KEPT_BYTES_MAX);
    if is_large && !frame.try_hold(reply.len()) {
        frame.stop();
    }
    // SAFETY: the arguments are not needed any more.
    unsafe { frame.stack().leave(|slot| convert::read_reply(frame, slot, reply)) };
    if is_large {
        frame.exchange.heap.release(frame.exchange.reply.take().len());
    }
    is_error
}

/// Passes the arguments to the driver as a request, and waits for it.
#[inline(always)]
fn send(frame: Frame<'_>, pause: Pause) -> Result<(), &'static str> {
    if !write_request(frame, KEPT_BYTES_MAX)? {
        return send_large(frame, pause);
    }
    if frame.suspend(pause) { Ok(()) } else { frame.stop() }
}

#[cold]
fn send_large(frame: Frame<'_>, pause: Pause) -> Result<(), &'static str> {
    let bytes = frame.stack().values().map(|word| word.text_bytes().max(NUMBER_BYTES_MAX)).sum();
    reserve_request(frame, bytes);
    let sent = write_request(frame, usize::MAX).map(|_| frame.suspend(pause));
    frame.exchange.request.take();
    frame.exchange.heap.release(bytes);
    if sent == Ok(false) {
        frame.stop();
    }
    frame.spend_much();
    sent.map(drop)
}

fn reserve_request(frame: Frame<'_>, bytes: usize) {
    if !frame.try_hold(bytes) {
        frame.stop();
    }
    // A request cannot report a failed allocation, so one of the same size is tried first.
    let mut trial = Vec::<u8>::new();
    let has_failed = trial.try_reserve_exact(bytes).is_err();
    drop(std::hint::black_box(trial));
    if has_failed {
        frame.exchange.heap.note_no_memory();
        frame.stop();
    }
    frame.exchange.request.replace(OwnedRequest::with_capacity(frame.count() as usize, bytes));
}

/// Writes the arguments as a request. False if they have too many bytes.
#[inline(always)]
fn write_request(frame: Frame<'_>, bytes_max: usize) -> Result<bool, &'static str> {
    let mut request = frame.exchange.request.borrow_mut();
    request.clear();
    for word in frame.stack().values() {
        match word {
            Seen::Text(text) if request.buffer().len() + text.len() > bytes_max => return Ok(false),
            Seen::Text(text) => request.push(text),
            Seen::Number(number) => push_number(&mut request, number),
            _ => return Err(NO_WORD),
        }
    }
    if request.is_empty() { Err(NO_WORDS) } else { Ok(true) }
}

/// Adds a number as an argument of a command, in Redis's format. It is that of other doubles, but zero has no
/// sign.
fn push_number(request: &mut OwnedRequest, number: f64) {
    let integer = number as i64;
    if number == i64::MIN as f64 {
        request.push(LEAST_INTEGER_TEXT);
    } else if integer as f64 == number && integer != i64::MAX {
        request.push(itoa::Buffer::new().format(integer).as_bytes());
    } else {
        request.push(&DoubleText::of(number));
    }
}
