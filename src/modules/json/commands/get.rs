//! JSON.GET, JSON.MGET and JSON.RESP.

use std::collections::BTreeSet;

use seawall_base::protocol::reply::Version;
use seawall_engine::command::{Command, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};
use seawall_jsonpath::{Dialect, Path};

use super::arguments::{self, dialect, value_of};
use super::base::READ;
use super::errors::{FORMAT_IN_RESP2, NOT_UTF8, WRONG_REPLY_FORMAT, failure};
use super::native::Mapping;
use super::reading::{Form, Instead, Question, Request, Subject, answer, answer_for_keys};
use crate::formats::printer::Style;

pub const GET: Command = Command {
    name: "json.get",
    summary: "Returns the values at one or more paths as JSON.",
    syntax: "key [INDENT indent] [NEWLINE newline] [SPACE space] [FORMAT <STRING | EXPAND1 | EXPAND>] [path [path ...]]",
    handler: get,
    ..READ
};

pub const MGET: Command = Command {
    name: "json.mget",
    arity: -3,
    keys: &[KeySpec::range(1, -2, 1, &[RO, ACCESS])],
    summary: "Returns the values at a path in several documents.",
    syntax: "key [key ...] path",
    handler: mget,
    ..READ
};

pub const RESP: Command = Command {
    name: "json.resp",
    summary: "Returns the values at a path in the types of RESP.",
    handler: resp,
    ..READ
};

/// The arguments of JSON.GET. Options and paths may come in any order.
struct Options<'a> {
    form: Form,
    style: Option<Style>,
    paths: Vec<&'a [u8]>,
}

impl<'a> Options<'a> {
    fn read(call: &Call<'a>) -> Result<Options<'a>, Failure> {
        let (mut options, mut at) = (Options { form: Form::Text, style: None, paths: Vec::new() }, 2);
        while at < call.len() {
            at += options.read_one(call, at)?;
        }
        if options.paths.is_empty() {
            options.paths.push(b".");
        }
        options.style.iter_mut().for_each(|style| style.added_bytes_max = call.string_bytes_max());
        Ok(options)
    }

    /// Returns the number of arguments that it has read.
    fn read_one(&mut self, call: &Call<'a>, at: usize) -> Result<usize, Failure> {
        let text =
            || value_of(call, at, GET.name).and_then(|it| std::str::from_utf8(it).map_err(|_| NOT_UTF8));
        match ["indent", "newline", "space", "format", "noescape"].into_iter().find(|it| call.arg_is(at, it))
        {
            Some("indent") => self.style.get_or_insert_default().indent = text()?.into(),
            Some("newline") => self.style.get_or_insert_default().newline = text()?.into(),
            Some("space") => self.style.get_or_insert_default().space = text()?.into(),
            Some("format") => self.read_form(call, at)?,
            Some(_) => return Ok(1),
            None => {
                self.paths.push(call.arg(at));
                return Ok(1);
            }
        }
        Ok(2)
    }

    /// In RESP2, RedisJSON refuses FORMAT before the first path, and ignores it later.
    fn read_form(&mut self, call: &Call<'a>, at: usize) -> Result<(), Failure> {
        let is_resp3 = call.reply.version() == Version::Resp3;
        if !is_resp3 && self.paths.is_empty() {
            return Err(FORMAT_IN_RESP2);
        }
        let form = Form::named(value_of(call, at, GET.name)?, b"STRING").ok_or(WRONG_REPLY_FORMAT)?;
        self.form = if is_resp3 { form } else { Form::Text };
        Ok(())
    }
}

/// Parses the path only if its letters do not tell.
fn is_legacy(path: &[u8], dialect: Dialect) -> bool {
    path.iter().all(|byte| byte.is_ascii_alphanumeric() || b"._[]".contains(byte))
        || Path::parse(path, dialect).is_ok_and(|it| it.is_legacy())
}

/// A wrong path is an error only if the key exists.
fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let (Options { form, style, mut paths }, dialect) = (Options::read(call)?, dialect(call));
    let question = match form {
        Form::Text if paths.len() == 1 => Question::Text,
        Form::Text => {
            let mut seen = BTreeSet::new();
            paths.retain(|path| seen.insert(*path));
            Question::TextByPath
        }
        _ => Question::Value(form),
    };
    let first = Path::parse(paths[0], dialect).map_err(failure);
    let is_legacy = form == Form::Text
        && first.as_ref().is_ok_and(Path::is_legacy)
        && paths[1..].iter().all(|it| is_legacy(it, dialect));
    let subject =
        Subject { others: &paths[1..], is_listed: form != Form::Text, ..Subject::new(call, &first) };
    answer(call, subject, Request { style, ..Request::new(question, is_legacy) })
}

/// A key has null if it holds no document, or a legacy path has no match in it. So have all if the path is wrong.
fn mget(call: &mut Call<'_>) -> Result<(), Failure> {
    let keys = 1..call.len() - 1;
    let Ok(path) = arguments::path(call, keys.end) else {
        call.reply.array(keys.len());
        keys.for_each(|at| call.read(&call.key(at)).1.null());
        return Ok(());
    };
    let request =
        Request { legacy_no_match: Instead::Null, ..Request::new(Question::Text, path.is_legacy()) };
    answer_for_keys(call, keys, &path, request)
}

fn resp(call: &mut Call<'_>) -> Result<(), Failure> {
    let path = arguments::path(call, 2);
    let request =
        Request::new(Question::Value(Form::Native(Mapping::Resp)), path.as_ref().is_ok_and(Path::is_legacy));
    answer(call, Subject::new(call, &path), request)
}
