//! Strings, and their conversions.

use std::ffi::c_int;

use seawall_base::text::float::{DoubleText, parse_f64};
use seawall_base::text::number::parse_i64;

use crate::context::{Context, Owner};
use crate::ffi::{Array, CText, Out, Status, Variadic, functions};
use crate::text::{Held, Text};

functions! {
    CreateString => seawall_create_string,
    CreateStringFromLongLong => of_integer::<i64>,
    CreateStringFromULongLong => of_integer::<u64>,
    CreateStringFromDouble => of_double,
    CreateStringFromString => copy,
    FreeString => seawall_free_string,
    RetainString => retain,
    HoldString => hold,
    StringPtrLen => seawall_string_bytes,
    StringToLongLong => to_signed,
    StringToULongLong => to_unsigned,
    StringToDouble => to_double,
    StringCompare => compare,
    StringAppendBuffer => append,
    TrimStringAllocation => trim,
    MallocSizeString => memory_bytes,
    ; in C
    CreateStringPrintf => seawall_c_string_printf,
    CreateStringFromLongDouble => seawall_c_string_of_long_double,
    StringToLongDouble => seawall_c_string_to_long_double,
}

/// Without bytes, it has zeros.
#[unsafe(no_mangle)]
extern "C" fn seawall_create_string(context: Option<&Context>, bytes: Array<u8>, length: usize) -> Held {
    match bytes.slice(length) {
        [] => Owner::of(context).string(vec![0; length]),
        bytes => Owner::of(context).string(bytes),
    }
}

#[unsafe(no_mangle)]
extern "C" fn seawall_string_printf(context: Option<&Context>, format: CText, rest: Variadic) -> Held {
    Owner::of(context).string(rest.format(format))
}

extern "C" fn of_integer<T: itoa::Integer>(context: Option<&Context>, number: T) -> Held {
    Owner::of(context).string(itoa::Buffer::new().format(number))
}

extern "C" fn of_double(context: Option<&Context>, number: f64) -> Held {
    Owner::of(context).string(&*DoubleText::of(number))
}

extern "C" fn copy(context: Option<&Context>, text: &Text) -> Held {
    Owner::of(context).string(text.bytes())
}

#[unsafe(no_mangle)]
extern "C" fn seawall_free_string(context: Option<&Context>, text: Option<Held>) {
    text.into_iter().for_each(|text| _ = Owner::of(context).take_back(&*text));
}

extern "C" fn retain(context: Option<&Context>, text: &Text) {
    if !Owner::of(context).take_back(text) {
        std::mem::forget(text.hold());
    }
}

extern "C" fn hold(context: Option<&Context>, text: &Text) -> Held {
    Owner::of(context).give(text.hold())
}

#[unsafe(no_mangle)]
extern "C" fn seawall_string_bytes(text: Option<&Text>, length: Out<usize>) -> *const u8 {
    let bytes = text.map_or(c"(NULL string reply referenced in module)".to_bytes(), Text::bytes);
    length.set(bytes.len());
    bytes.as_ptr()
}

extern "C" fn to_signed(text: &Text, number: Out<i64>) -> Status {
    number.set_some(parse_i64(text.bytes()))
}

extern "C" fn to_unsigned(text: &Text, number: Out<u64>) -> Status {
    number.set_some(str::from_utf8(text.bytes().trim_ascii_start()).ok().and_then(|text| text.parse().ok()))
}

extern "C" fn to_double(text: &Text, number: Out<f64>) -> Status {
    number.set_some(parse_f64(text.bytes()))
}

extern "C" fn compare(one: &Text, other: &Text) -> c_int {
    one.bytes().cmp(other.bytes()) as c_int
}

extern "C" fn append(_: Option<&Context>, text: &Text, bytes: Array<u8>, length: usize) -> Status {
    text.append(bytes.slice(length)).into()
}

extern "C" fn trim(text: Option<&Text>) {
    text.into_iter().for_each(Text::trim);
}

extern "C" fn memory_bytes(text: &Text) -> usize {
    text.memory_bytes()
}
