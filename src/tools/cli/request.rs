//! Makes a request from the command line, the standard input and a script's file.

use std::ffi::OsStr;
use std::io::{self, Read};
use std::path::Path;

use seawall_base::text::quote::split_args;

use super::options::Arguments;
use super::outcome::{Outcome, failed, reason, unreadable};
use super::state::Words;
use crate::replies::printable;

pub fn of(options: &Arguments) -> Outcome<Words> {
    let words = options.command.iter().map(|word| argument(word, options.quoted_input));
    let words = with_input(words.collect::<Outcome<Words>>()?, options)?;
    match &options.eval {
        Some(path) => Ok(eval(read_script(path)?, words)),
        None => Ok(words),
    }
}

pub fn argument(word: &OsStr, is_quoted: bool) -> Outcome<Vec<u8>> {
    if !is_quoted {
        return Ok(word.as_encoded_bytes().into());
    }
    match split_args(word.as_encoded_bytes()).as_deref() {
        Ok([only]) => Ok(only.clone()),
        _ => failed("Invalid quoted string"),
    }
}

fn with_input(mut words: Words, options: &Arguments) -> Outcome<Words> {
    if options.appends_input {
        words.push(read_input()?);
    } else if let Some(tag) = &options.tag {
        match words.iter_mut().find(|word| *word == tag.as_encoded_bytes()) {
            Some(word) => *word = read_input()?,
            None => return failed("No argument of the command is the tag that -X names."),
        }
    }
    Ok(words)
}

fn read_input() -> Outcome<Vec<u8>> {
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes).map_err(unreadable).map(|_| bytes)
}

/// Lua refuses a byte order mark.
fn read_script(path: &Path) -> Outcome<Vec<u8>> {
    let name = printable(path.as_os_str().as_encoded_bytes());
    let script =
        std::fs::read(path).or_else(|e| failed(format!("Can't open file '{name}': {}", reason(&e))))?;
    Ok(script.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&script).into())
}

fn eval(script: Vec<u8>, words: Words) -> Words {
    let mut parts = words.splitn(2, |word| word == b",");
    let (keys, arguments) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    [&["EVAL".into(), script, keys.len().to_string().into()], keys, arguments].concat()
}
