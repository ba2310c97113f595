//! The first line of a script or library, such as `#!lua name=mylib flags=no-writes,allow-oom`. It is split
//! like a line of redis.conf, so its words may be quoted.

use seawall_base::text::quote::split_args;

use crate::Failure;
use crate::command::Flag;
use crate::scripting::lua::LibraryFunction;

/// The names of the flags, in the order of the fields of `Shebang`.
pub const FLAG_NAMES: [&str; 5] =
    ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

/// The flags that a script or function declares.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Shebang {
    /// It does not write.
    pub no_writes: bool,
    /// It may run when `maxmemory` is exceeded.
    pub allow_oom: bool,
    /// It may run on a replica without a link to its primary.
    pub allow_stale: bool,
    /// It may not run in a cluster.
    pub no_cluster: bool,
    /// Its keys may be in different hash slots.
    pub allow_cross_slot_keys: bool,
}

impl Shebang {
    /// Adds a flag by name. False if there is no such flag.
    pub fn add(&mut self, name: &[u8]) -> bool {
        let flag = match name {
            b"no-writes" => &mut self.no_writes,
            b"allow-oom" => &mut self.allow_oom,
            b"allow-stale" => &mut self.allow_stale,
            b"no-cluster" => &mut self.no_cluster,
            b"allow-cross-slot-keys" => &mut self.allow_cross_slot_keys,
            _ => return false,
        };
        *flag = true;
        true
    }

    /// The flags with which a function was registered.
    pub(super) fn of_function(function: &LibraryFunction) -> Shebang {
        let mut shebang = Shebang::default();
        function.flags.iter().for_each(|flag| {
            shebang.add(flag);
        });
        shebang
    }

    /// Replaces the flags that every command running scripts has by those that this script declares.
    pub(crate) fn refine(self, flags: u32) -> u32 {
        let assumed = [Flag::Write, Flag::MayReplicate, Flag::DenyOom, Flag::Stale];
        let flags = assumed.into_iter().fold(flags, |flags, flag| flags & !flag.bit());
        let said = [
            (Flag::Write, !self.no_writes),
            (Flag::DenyOom, !self.no_writes && !self.allow_oom),
            (Flag::Stale, self.allow_stale),
        ];
        said.into_iter().filter(|(_, is_said)| *is_said).fold(flags, |flags, (flag, _)| flags | flag.bit())
    }

    /// Parses the first line of a script. `None` if it is no shebang. Such a script behaves like all scripts
    /// before Redis 7.
    pub(super) fn of_script(text: &[u8]) -> Result<Option<Shebang>, Failure> {
        let Some(line) = first_line(text)? else { return Ok(None) };
        let words = split_args(line).map_err(|_| Failure::fixed("ERR Invalid engine in script shebang"))?;
        let (engine, words) = words.split_first().ok_or(Failure::fixed("ERR Invalid script shebang"))?;
        if engine != b"#!lua" {
            return Err(quoted("ERR Unexpected engine in script shebang: ", engine));
        }
        let mut shebang = Shebang::default();
        for word in words {
            let Some(names) = word.strip_prefix(b"flags=") else {
                return Err(quoted("ERR Unknown lua shebang option: ", word));
            };
            if names.is_empty() {
                continue;
            }
            for name in names.split(|byte| *byte == b',') {
                if !shebang.add(name) {
                    return Err(quoted("ERR Unexpected flag in script shebang: ", name));
                }
            }
        }
        Ok(Some(shebang))
    }
}

/// The name of a library, from its first line.
pub(super) fn library_name(text: &[u8]) -> Result<Vec<u8>, Failure> {
    if !text.starts_with(b"#!") {
        return Err(Failure::fixed("ERR Missing library metadata"));
    }
    let Some(end) = memchr::memchr(b'\n', text) else {
        return Err(Failure::fixed("ERR Invalid library metadata"));
    };
    let invalid = Failure::fixed("ERR Invalid library metadata");
    let words = split_args(&text[..end]).map_err(|_| invalid.clone())?;
    let (engine, words) = words.split_first().ok_or(invalid)?;
    let engine = engine.strip_prefix(b"#!").unwrap_or(engine);
    let mut name = None;
    for word in words {
        let Some(given) = strip_prefix_any_case(word, b"name=") else {
            return Err(quoted("ERR Invalid metadata value given: ", word));
        };
        if name.replace(given.to_vec()).is_some() {
            return Err(Failure::fixed("ERR Invalid metadata value, name argument was given multiple times"));
        }
    }
    let Some(name) = name else { return Err(Failure::fixed("ERR Library name was not given")) };
    if name.is_empty() || !name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_') {
        return Err(Failure::fixed(
            "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character \
             long",
        ));
    }
    if !engine.eq_ignore_ascii_case(b"lua") {
        let engine = String::from_utf8_lossy(engine);
        return Err(Failure::new(format!("ERR Engine '{engine}' not found")));
    }
    Ok(name)
}

fn strip_prefix_any_case<'a>(word: &'a [u8], prefix: &[u8]) -> Option<&'a [u8]> {
    let (start, rest) = word.split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix).then_some(rest)
}

fn first_line(text: &[u8]) -> Result<Option<&[u8]>, Failure> {
    if !text.starts_with(b"#!") {
        return Ok(None);
    }
    let end = memchr::memchr(b'\n', text).ok_or(Failure::fixed("ERR Invalid script shebang"))?;
    Ok(Some(&text[..end]))
}

fn quoted(text: &str, word: &[u8]) -> Failure {
    Failure::new([text.as_bytes(), word].concat())
}
