//! One parameter of a module: the text of its values, and the callbacks that read and change it.

use std::ffi::{CString, c_int, c_uint};
use std::sync::Mutex;

use seawall_base::text::number::{parse_i64, parse_u64};
use seawall_base::text::size::parse_size;
use seawall_config::Secret;
use seawall_config::kinds::{Kind, Origin};
use seawall_config::loadable::ModuleParameter;
use seawall_config::row::Mutability;

use crate::context::{Context, Owner};
use crate::ffi::{CText, Data, OK, Status, locked};
use crate::module::Module;
use crate::text::{Held, Text};

pub const IMMUTABLE: c_uint = 1;
pub const SENSITIVE: c_uint = 1 << 1;
pub const HIDDEN: c_uint = 1 << 4;
pub const PROTECTED: c_uint = 1 << 5;
pub const DENY_LOADING: c_uint = 1 << 6;
pub const MEMORY: c_uint = 1 << 7;
pub const BIT_FLAGS: c_uint = 1 << 8;

pub type Getter<T> = extern "C" fn(CText, Data) -> T;
pub type Setter<T> = extern "C" fn(CText, T, Data, &mut Option<Held>) -> Status;
pub type TextGetter = extern "C" fn(CText<'_>, Data) -> Option<&Text>;
pub type TextSetter = extern "C" fn(CText, &Text, Data, &mut Option<Held>) -> Status;
pub type Apply = extern "C" fn(&Context, Data, &mut Option<Held>) -> Status;

pub static REGISTERED: Mutex<Vec<&Parameter>> = Mutex::new(Vec::new());

pub struct Parameter {
    pub module: &'static Module,
    /// Its whole name, and perhaps an alias.
    pub names: Vec<String>,
    /// The name that its callbacks get.
    pub own_name: CString,
    pub flags: c_uint,
    pub form: Form,
    pub default: Value,
    pub apply: Option<Apply>,
    pub data: Data,
}

pub enum Form {
    Bool(Getter<c_int>, Setter<c_int>),
    Enum(Getter<c_int>, Setter<c_int>, Vec<(String, c_int)>),
    /// With the least and the greatest value. An unsigned number is passed as the signed one with its bits.
    Number(Getter<i64>, Setter<i64>, [i128; 2]),
    Text(TextGetter, TextSetter),
}

#[derive(PartialEq)]
pub enum Value {
    Number(i64),
    Text(Vec<u8>),
}

pub fn all() -> Vec<&'static Parameter> {
    locked(&REGISTERED).iter().copied().filter(|it| !it.module.has_failed()).collect()
}

pub fn named(name: &[u8]) -> Option<&'static Parameter> {
    all().into_iter().find(|it| it.is_named(name))
}

/// Runs a callback that may say why it fails.
pub fn attempt(
    context: Option<&Context>,
    callback: impl FnOnce(&mut Option<Held>) -> Status,
) -> Result<(), String> {
    let mut reason = None;
    let status = callback(&mut reason);
    reason.iter().for_each(|it| _ = Owner::of(context).take_back::<Text>(it));
    match (status, reason) {
        (OK, _) => Ok(()),
        (_, Some(reason)) => Err(String::from_utf8_lossy(reason.bytes()).replace(char::is_control, " ")),
        (_, None) => Err("the module has refused the value".into()),
    }
}

impl Parameter {
    pub fn is_named(&self, name: &[u8]) -> bool {
        self.names.iter().any(|known| known.as_bytes().eq_ignore_ascii_case(name))
    }

    fn has(&self, flag: c_uint) -> bool {
        self.flags & flag != 0
    }

    pub fn get(&self) -> Value {
        let (name, data) = (self.own_name.as_c_str().into(), self.data);
        match self.form {
            Form::Bool(get, _) => Value::Number((get(name, data) != 0).into()),
            Form::Enum(get, ..) => Value::Number(get(name, data).into()),
            Form::Number(get, ..) => Value::Number(get(name, data)),
            Form::Text(get, _) => Value::Text(get(name, data).map(Text::bytes).unwrap_or_default().to_vec()),
        }
    }

    pub fn set(&self, value: &Value) -> Result<(), String> {
        let (name, data) = (self.own_name.as_c_str().into(), self.data);
        attempt(None, |reason| match (&self.form, value) {
            (Form::Bool(_, set) | Form::Enum(_, set, _), Value::Number(it)) => {
                set(name, *it as c_int, data, reason)
            }
            (Form::Number(_, set, _), Value::Number(it)) => set(name, *it, data, reason),
            (Form::Text(_, set), Value::Text(it)) => set(name, &Held::new(it), data, reason),
            _ => unreachable!("a parameter gets only values that it has made"),
        })
    }

    pub fn parse(&self, text: &[u8]) -> Result<Value, String> {
        Ok(Value::Number(match &self.form {
            Form::Bool(..) => (Kind::Bool.parse(&[text], b"", Origin::Set)? == b"yes").into(),
            Form::Enum(.., choices) if self.has(BIT_FLAGS) => text
                .split(|byte| *byte == b' ')
                .try_fold(0, |bits, word| chosen(choices, word).map(|it| bits | it))?,
            Form::Enum(.., choices) => chosen(choices, text)?,
            Form::Number(.., range) => self.parse_number(text, *range)?,
            Form::Text(..) => return Ok(Value::Text(text.to_vec())),
        }))
    }

    fn parse_number(&self, text: &[u8], [min, max]: [i128; 2]) -> Result<i64, String> {
        let number = match self.has(MEMORY) {
            true => parse_size(text).map(i128::from).ok_or("argument must be a memory value")?,
            false if max > i64::MAX.into() => {
                parse_u64(text).ok_or("argument couldn't be parsed as an unsigned number")?.into()
            }
            false => parse_i64(text).ok_or("argument couldn't be parsed into an integer")?.into(),
        };
        (min..=max)
            .contains(&number)
            .then_some(number as i64)
            .ok_or(format!("argument must be between {min} and {max} inclusive"))
    }

    fn show(&self, value: Value) -> Vec<u8> {
        match (value, &self.form) {
            (Value::Text(text), _) => text,
            (Value::Number(it), Form::Bool(..)) => if it == 0 { "no" } else { "yes" }.into(),
            (Value::Number(it), Form::Enum(.., choices)) => {
                names_of(choices, it as c_int, self.has(BIT_FLAGS)).into()
            }
            (Value::Number(it), Form::Number(.., [_, max])) if *max > i64::MAX.into() => {
                (it as u64).to_string().into()
            }
            (Value::Number(it), _) => it.to_string().into(),
        }
    }

    pub fn describe(&'static self) -> ModuleParameter {
        let (value, limits) =
            (self.get(), [(IMMUTABLE, Mutability::Immutable), (PROTECTED, Mutability::Protected)]);
        ModuleParameter {
            names: &self.names,
            is_default: value == self.default,
            value: Secret(self.show(value)),
            mutability: limits.iter().find(|it| self.has(it.0)).map_or(Mutability::Mutable, |it| it.1),
            is_fixed_in_loads: self.has(DENY_LOADING),
            is_listed: !self.has(HIDDEN),
            is_secret: self.has(SENSITIVE),
        }
    }
}

fn chosen(choices: &[(String, c_int)], word: &[u8]) -> Result<i64, String> {
    let found = choices.iter().find(|(name, _)| name.as_bytes().eq_ignore_ascii_case(word));
    let names = || Vec::from_iter(choices.iter().map(|(name, _)| name.as_str())).join(", ");
    found
        .map(|it| it.1.into())
        .ok_or_else(|| format!("argument(s) must be one of the following: {}", names()))
}

/// A choice may stand for several bits. Earlier ones are preferred.
fn names_of(choices: &[(String, c_int)], mut value: c_int, are_bits: bool) -> String {
    if let Some((name, _)) = choices.iter().find(|it| it.1 == value) {
        return name.clone();
    }
    let mut names = Vec::new();
    while let Some((name, bits)) = choices.iter().find(|it| are_bits && it.1 != 0 && value & it.1 == it.1) {
        names.push(name.as_str());
        value &= !bits;
    }
    if value != 0 || names.is_empty() { "unknown".into() } else { names.join(" ") }
}
