//! The arguments of the `loadmodule` line.

use std::path::PathBuf;

const USAGE: &str = "the arguments are MODEL name folder [TOKENS n] [MODEL ...] [THREADS n] [QUEUE n]";
const THREADS_MAX: usize = 256;
const QUEUE_MAX: usize = 65_536;
pub const TOKENS_MAX: usize = 8192;

pub struct Options {
    pub models: Vec<ModelOptions>,
    pub threads: usize,
    /// How many requests may wait for a thread.
    pub queue: usize,
}

pub struct ModelOptions {
    pub name: String,
    pub folder: PathBuf,
    /// Replaces the length at which tokenizer.json cuts a text.
    pub tokens: Option<usize>,
}

impl Options {
    pub fn parse(mut words: &[&str]) -> Result<Self, String> {
        let mut options = Self { models: Vec::new(), threads: 1, queue: 128 };
        while let [keyword, rest @ ..] = words {
            let keyword = keyword.to_ascii_uppercase();
            let (values, rest) = rest.split_at(rest.len().min(if keyword == "MODEL" { 2 } else { 1 }));
            options.set(&keyword, values)?;
            words = rest;
        }
        if options.models.is_empty() {
            return Err(format!("no model is named: {USAGE}"));
        }
        Ok(options)
    }

    fn set(&mut self, keyword: &str, values: &[&str]) -> Result<(), String> {
        match (keyword, values, self.models.last_mut()) {
            ("MODEL", [name, folder], _) => self.add_model(name, folder)?,
            ("TOKENS", [value], Some(model)) => model.tokens = Some(count(keyword, value, TOKENS_MAX)?),
            ("THREADS", [value], _) => self.threads = count(keyword, value, THREADS_MAX)?,
            ("QUEUE", [value], _) => self.queue = count(keyword, value, QUEUE_MAX)?,
            _ => return Err(format!("syntax error at {keyword}: {USAGE}")),
        }
        Ok(())
    }

    fn add_model(&mut self, name: &str, folder: &str) -> Result<(), String> {
        if self.models.iter().any(|model| model.name == name) {
            return Err(format!("two models have the name {name}"));
        }
        self.models.push(ModelOptions { name: name.to_owned(), folder: folder.into(), tokens: None });
        Ok(())
    }
}

fn count(keyword: &str, value: &str, max: usize) -> Result<usize, String> {
    let valid = value.parse().ok().filter(|count| (1..=max).contains(count));
    valid.ok_or_else(|| format!("{keyword} must be from 1 to {max}, not {value}"))
}
