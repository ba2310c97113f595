//! Replies to a client.

use std::ffi::{c_int, c_long};

use seawall_base::protocol::reply::{Reply, Version};
use seawall_engine::Failure;

use crate::context::Context;
use crate::ffi::{Array, CText, ERR, OK, Status, Variadic, functions};
use crate::text::Text;

const ARRAY: u8 = b'*';
const MAP: u8 = b'%';
const SET: u8 = b'~';
const ATTRIBUTE: u8 = b'|';

functions! {
    WrongArity => wrong_arity,
    ReplyWithLongLong => integer,
    ReplyWithDouble => double,
    ReplyWithBool => boolean,
    ReplyWithBigNumber => big_number,
    ReplyWithError => error,
    ReplyWithSimpleString => simple,
    ReplyWithString => string,
    ReplyWithCString => c_string,
    ReplyWithStringBuffer => buffer,
    ReplyWithEmptyString => empty_string,
    ReplyWithVerbatimString => verbatim_text,
    ReplyWithVerbatimStringType => verbatim,
    ReplyWithNull => null,
    ReplyWithNullArray => null_array,
    ReplyWithEmptyArray => empty_array,
    ReplyWithArray => begin::<ARRAY>,
    ReplyWithMap => begin::<MAP>,
    ReplyWithSet => begin::<SET>,
    ReplyWithAttribute => begin::<ATTRIBUTE>,
    ReplySetArrayLength => complete::<ARRAY>,
    ReplySetMapLength => complete::<MAP>,
    ReplySetSetLength => complete::<SET>,
    ReplySetAttributeLength => complete::<ATTRIBUTE>,
    ; in C
    ReplyWithErrorFormat => seawall_c_reply_error,
    ReplyWithCustomErrorFormat => seawall_c_reply_custom_error,
    ReplyWithLongDouble => seawall_c_reply_long_double,
}

#[inline]
pub fn reply(context: &Context, write: impl FnOnce(&mut Reply<'_>)) -> Status {
    context.with_output(|output| output.write(write));
    OK
}

extern "C" fn wrong_arity(context: &Context) -> Status {
    reply(context, |it| it.error(Failure::arity(&context.command_name.string()).text()))
}

extern "C" fn integer(context: &Context, number: i64) -> Status {
    reply(context, |it| it.integer(number))
}

extern "C" fn double(context: &Context, number: f64) -> Status {
    reply(context, |it| it.double(number))
}

#[unsafe(no_mangle)]
extern "C" fn seawall_reply_decimal(context: &Context, digits: CText) -> Status {
    reply(context, |it| it.decimal(digits.bytes()))
}

extern "C" fn boolean(context: &Context, value: c_int) -> Status {
    reply(context, |it| it.boolean(value != 0))
}

extern "C" fn big_number(context: &Context, digits: Array<u8>, length: usize) -> Status {
    reply(context, |it| it.big_number(&String::from_utf8_lossy(digits.slice(length))))
}

extern "C" fn error(context: &Context, text: CText) -> Status {
    error_line(context, text.bytes())
}

fn error_line(context: &Context, text: &[u8]) -> Status {
    let length = text.iter().rposition(|byte| !b"\r\n".contains(byte)).map_or(0, |last| last + 1);
    reply(context, |it| it.error(&text[..length]))
}

#[unsafe(no_mangle)]
extern "C" fn seawall_reply_error(context: &Context, format: CText, rest: Variadic) -> Status {
    error_line(context, &rest.format(format))
}

#[unsafe(no_mangle)]
extern "C" fn seawall_reply_custom_error(
    context: &Context,
    _: c_int,
    format: CText,
    rest: Variadic,
) -> Status {
    seawall_reply_error(context, format, rest)
}

extern "C" fn simple(context: &Context, text: CText) -> Status {
    reply(context, |it| it.simple_bytes(text.bytes()))
}

extern "C" fn string(context: &Context, text: &Text) -> Status {
    reply(context, |it| it.bulk(text.bytes()))
}

extern "C" fn c_string(context: &Context, text: CText) -> Status {
    text.get().map_or_else(|| null(context), |bytes| reply(context, |it| it.bulk(bytes)))
}

extern "C" fn buffer(context: &Context, bytes: Array<u8>, length: usize) -> Status {
    reply(context, |it| it.bulk(bytes.slice(length)))
}

extern "C" fn empty_string(context: &Context) -> Status {
    reply(context, |it| it.bulk(b""))
}

extern "C" fn verbatim_text(context: &Context, bytes: Array<u8>, length: usize) -> Status {
    reply(context, |it| it.verbatim("txt", bytes.slice(length)))
}

/// The format has three letters, or ends earlier with a zero.
extern "C" fn verbatim(context: &Context, bytes: Array<u8>, length: usize, format: Array<u8>) -> Status {
    let letters = (0..3).map(|at| format.slice(at + 1).get(at).copied().filter(u8::is_ascii_graphic));
    let format = format!("{:3}", String::from_iter(letters.map_while(|letter| letter.map(char::from))));
    reply(context, |it| it.verbatim(&format, bytes.slice(length)))
}

extern "C" fn null(context: &Context) -> Status {
    reply(context, |it| it.null())
}

extern "C" fn null_array(context: &Context) -> Status {
    reply(context, |it| it.null_array())
}

extern "C" fn empty_array(context: &Context) -> Status {
    reply(context, |it| it.array(0))
}

/// A negative length is given later.
extern "C" fn begin<const KIND: u8>(context: &Context, length: c_long) -> Status {
    if KIND == ATTRIBUTE && context.version() == Version::Resp2 {
        return ERR;
    }
    context.with_output(|output| {
        if length < 0 { output.postpone() } else { output.write(|it| header(it, KIND, length)) }
    });
    OK
}

extern "C" fn complete<const KIND: u8>(context: &Context, length: c_long) {
    if KIND != ATTRIBUTE || context.version() != Version::Resp2 {
        context.with_output(|output| output.complete(|it| header(it, KIND, length.max(0))));
    }
}

#[inline]
fn header(reply: &mut Reply<'_>, kind: u8, length: c_long) {
    match kind {
        MAP => reply.map(length as usize),
        SET => reply.set(length as usize),
        ATTRIBUTE => _ = reply.attribute(length as usize),
        _ => reply.array(length as usize),
    }
}
