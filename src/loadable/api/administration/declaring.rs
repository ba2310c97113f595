//! A module declares its parameters while it is loaded.

use std::ffi::{c_int, c_uint};

use super::parameter::{
    self, Apply, BIT_FLAGS, DENY_LOADING, Form, Getter, HIDDEN, IMMUTABLE, MEMORY, PROTECTED, Parameter,
    SENSITIVE, Setter, TextGetter, TextSetter, Value,
};
use crate::api::commands::mistake;
use crate::context::Context;
use crate::ffi::{Array, CText, Data, Errno, Status, c_string, functions, locked};
use crate::module::Module;

functions! {
    RegisterBoolConfig => boolean,
    RegisterNumericConfig => number::<false>,
    RegisterUnsignedNumericConfig => number::<true>,
    RegisterStringConfig => text,
    RegisterEnumConfig => choice,
}

/// Redis and Valkey give this bit different meanings.
const UNPREFIXED: c_uint = 1 << 9;
const UNSIGNED: c_uint = UNPREFIXED;

extern "C" fn boolean(
    context: &Context,
    name: CText,
    default: c_int,
    flags: c_uint,
    get: Getter<c_int>,
    set: Setter<c_int>,
    apply: Option<Apply>,
    data: Data,
) -> Status {
    register(
        context,
        (name, flags),
        Form::Bool(get, set),
        Value::Number((default != 0).into()),
        (apply, data),
    )
    .into()
}

extern "C" fn number<const IS_UNSIGNED: bool>(
    context: &Context,
    name: CText,
    default: i64,
    flags: c_uint,
    min: i64,
    max: i64,
    get: Getter<i64>,
    set: Setter<i64>,
    apply: Option<Apply>,
    data: Data,
) -> Status {
    let is_unsigned =
        IS_UNSIGNED || flags & UNSIGNED != 0 && context.module.is_some_and(|it| it.is_for_valkey);
    let range = [min, max].map(|it| if is_unsigned { i128::from(it as u64) } else { it.into() });
    let flags = if is_unsigned { flags & !UNSIGNED } else { flags };
    register(context, (name, flags), Form::Number(get, set, range), Value::Number(default), (apply, data))
        .into()
}

extern "C" fn text(
    context: &Context,
    name: CText,
    default: CText,
    flags: c_uint,
    get: TextGetter,
    set: TextSetter,
    apply: Option<Apply>,
    data: Data,
) -> Status {
    register(
        context,
        (name, flags),
        Form::Text(get, set),
        Value::Text(default.bytes().to_vec()),
        (apply, data),
    )
    .into()
}

extern "C" fn choice(
    context: &Context,
    name: CText,
    default: c_int,
    flags: c_uint,
    names: Array<CText>,
    values: Array<c_int>,
    count: c_int,
    get: Getter<c_int>,
    set: Setter<c_int>,
    apply: Option<Apply>,
    data: Data,
) -> Status {
    let choices =
        names.slice(count).iter().map(|it| it.string()).zip(values.slice(count).iter().copied()).collect();
    register(
        context,
        (name, flags),
        Form::Enum(get, set, choices),
        Value::Number(default.into()),
        (apply, data),
    )
    .into()
}

fn register(
    context: &Context,
    (name, flags): (CText, c_uint),
    form: Form,
    default: Value,
    (apply, data): (Option<Apply>, Data),
) -> Result<(), Errno> {
    let (module, name) = (context.loading_module().ok_or(Errno::EBUSY)?, name.string());
    let names = whole_names(module, &name, flags).filter(|_| flags & !allowed_flags(&form) == 0);
    let names = names
        .or_else(|| mistake(format!("The parameter {name} has a wrong name or flag")))
        .ok_or(Errno::EINVAL)?;
    if names
        .iter()
        .map(String::as_bytes)
        .any(|it| parameter::named(it).is_some() || seawall_config::is_directive(it))
    {
        return mistake(format!("The parameter {name} exists already")).ok_or(Errno::EALREADY);
    }
    let own_name = c_string(name.split('|').next().unwrap_or_default());
    let parameter = Parameter { module, names, own_name, flags, form, default, apply, data };
    locked(&parameter::REGISTERED).push(Box::leak(parameter.into()));
    Ok(())
}

fn allowed_flags(form: &Form) -> c_uint {
    let of_form = match form {
        Form::Number(..) => MEMORY,
        Form::Enum(..) => BIT_FLAGS,
        Form::Bool(..) | Form::Text(..) => 0,
    };
    of_form | IMMUTABLE | SENSITIVE | HIDDEN | PROTECTED | DENY_LOADING | UNPREFIXED
}

/// A name without the module's prefix may have dots, and an alias after `|`.
fn whole_names(module: &Module, name: &str, flags: c_uint) -> Option<Vec<String>> {
    let is_word = |word: &str| {
        !word.is_empty() && word.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-".contains(&it))
    };
    match flags & UNPREFIXED {
        0 => is_word(name).then(|| vec![format!("{}.{name}", module.name())]),
        _ => name.splitn(2, '|').map(|it| it.split('.').all(is_word).then(|| it.to_owned())).collect(),
    }
}
