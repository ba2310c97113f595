//! The keys of a request. Key specifications describe most of them. What they cannot express stands here.

use seawall_base::protocol::request::Request;

use super::key_flags::{ACCESS, FOUND_BY_MODULE, KeyFlags, LOADED, OW, RO, RW, UPDATE, VARIABLE_FLAGS};
use super::key_spec::{Begin, KeySpec, Positions};

/// The keys of a request for this command, with their flags.
pub(crate) fn find<'a>(
    command: &'static str,
    specs: &'static [KeySpec],
    request: Request<'a>,
) -> impl Iterator<Item = (&'a [u8], KeyFlags)> {
    let (specs, found) = match specs {
        [first, ..] if first.flags.contains(FOUND_BY_MODULE) => (&[][..], found_by_module(command, request)),
        _ => (specs, Vec::new()),
    };
    let declared = specs.iter().flat_map(move |spec| {
        let flags = flags(command, spec, request);
        let positions = positions(command, spec, request).into_iter().flatten();
        positions.map(move |at| (request.arg(at), flags))
    });
    declared.chain(found)
}

/// Asks the module of the command with this name for the positions of the keys in a request.
type KeyFinder = fn(&str, Request<'_>) -> Vec<(usize, KeyFlags)>;

/// Modules belong to the process, so this does too.
pub static KEY_FINDER: std::sync::OnceLock<KeyFinder> = std::sync::OnceLock::new();

#[cold]
fn found_by_module<'a>(command: &str, request: Request<'a>) -> Vec<(&'a [u8], KeyFlags)> {
    let found = KEY_FINDER.get().into_iter().flat_map(|find| find(command, request));
    found.filter_map(|(at, flags)| Some((request.get(at)?, flags))).collect()
}

fn positions(command: &str, spec: &KeySpec, request: Request<'_>) -> Option<Positions> {
    let is_hidden = spec.begin == Begin::Unknown;
    if is_hidden && spec.flags.contains(OW) && command == "sort" {
        return sort_destination(request).map(|at| (at..=at).step_by(1));
    }
    if command == "migrate" {
        return match (spec.begin, migrate_options(request).find(|(_, name)| *name == "keys")) {
            (Begin::Index(_), None) => spec.positions(request),
            (Begin::Keyword(..), Some((at, _))) if request.arg(3).is_empty() => {
                Some((at + 1..=request.len() - 1).step_by(1))
            }
            _ => None,
        };
    }
    match spec.begin {
        Begin::Keyword(..) if spec.flags.contains(LOADED) => spec.positions(request),
        Begin::Keyword("STREAMS", _) => KeySpec { begin: first_stream(request)?, ..*spec }.positions(request),
        Begin::Keyword(option, from) => {
            geo_destination(option, from as usize, request).map(|at| (at..=at).step_by(1))
        }
        _ => spec.positions(request),
    }
}

/// Where the keys of XREAD and XREADGROUP begin. A group or consumer may be called STREAMS.
fn first_stream(request: Request<'_>) -> Option<Begin> {
    let mut at = 1;
    while !request.get(at)?.eq_ignore_ascii_case(b"streams") {
        at += if request.arg(at).eq_ignore_ascii_case(b"group") { 3 } else { 1 };
    }
    Some(Begin::Index(at as i32 + 1))
}

/// The key after the last STORE or STOREDIST of GEORADIUS. A key may be called like these options.
fn geo_destination(option: &str, mut at: usize, request: Request<'_>) -> Option<usize> {
    let mut destination = None;
    while at + 1 < request.len() {
        let is = |name: &str| request.arg(at).eq_ignore_ascii_case(name.as_bytes());
        destination = is(option).then_some(at + 1).or(destination);
        at += if is("store") || is("storedist") { 2 } else { 1 };
    }
    destination
}

/// The options of MIGRATE that have arguments, with their positions. A password or key may look like an option.
pub(crate) fn migrate_options(request: Request<'_>) -> impl Iterator<Item = (usize, &'static str)> {
    let options = [("auth", 1), ("auth2", 2), ("keys", request.len())];
    let mut next = 6;
    (next..request.len()).filter_map(move |at| {
        let (name, arguments) = options
            .iter()
            .find(|(name, _)| at >= next && request.arg(at).eq_ignore_ascii_case(name.as_bytes()))?;
        next = at + 1 + arguments;
        Some((at, *name))
    })
}

/// The position of SORT's destination, which follows its last STORE.
fn sort_destination(request: Request<'_>) -> Option<usize> {
    let (mut at, mut destination) = (2, None);
    while let Some(word) = request.get(at) {
        let is = |option: &[u8]| word.eq_ignore_ascii_case(option);
        if is(b"store") && at + 1 < request.len() {
            destination = Some(at + 1);
        }
        at += match is(b"get") || is(b"by") || is(b"store") {
            true => 2,
            false if is(b"limit") => 3,
            false => 1,
        };
    }
    destination
}

/// The flags of the keys that a specification describes. For some commands they depend on the other
/// arguments: SET reads the key only with GET, and BITFIELD writes it only with SET or INCRBY.
fn flags(command: &str, spec: &KeySpec, request: Request<'_>) -> KeyFlags {
    if !spec.flags.contains(VARIABLE_FLAGS) {
        return spec.flags;
    }
    // The options of SET follow its value, those of BITFIELD its key.
    let options = if command == "set" { 3 } else { 2 };
    let says = |word: &[u8]| request.iter_from(options).any(|other| other.eq_ignore_ascii_case(word));
    match command {
        "set" if says(b"get") => KeyFlags::of(&[RW, ACCESS, UPDATE]),
        "set" => KeyFlags::of(&[OW, UPDATE]),
        "bitfield" if says(b"set") || says(b"incrby") => KeyFlags::of(&[RW, ACCESS, UPDATE]),
        "bitfield" => KeyFlags::of(&[RO, ACCESS]),
        _ => spec.flags,
    }
}
