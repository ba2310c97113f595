//! What each command does in a region. A write command that no rule names is refused, since its changes would reach no
//! peer.

use seawall_base::protocol::request::Request;
use seawall_base::text::parse_u64;

use super::figures::Figures;
use crate::command::failure::Failure;
use crate::command::{Command, Flag, Group};
use crate::feed::NAME;

/// How a region runs a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    /// It runs as on a plain server. If it writes, it changes no key, and stays in its region.
    Plain,
    /// It reads keys, which the peers may have to know (`passing.rs`).
    Read,
    /// Its changes are recorded.
    Write,
    /// It writes a stream, which needs the second format.
    Stream,
    /// It writes a part of a value that is sent whole, so the size of that value is limited.
    Edit,
    /// Its batch is as large as the values that it names, so it must fit into the request's budget.
    Copy,
    /// WATCH: it only needs its keys up to date.
    Watch,
    /// FLUSHDB and FLUSHALL: they delete key by key, in slices.
    Flush,
    /// It changes function libraries or search indexes, which regions share (`definitions.rs`).
    Define,
    /// It uses keys that it does not name, so none may be pending.
    AllKeys,
    /// [`refusal`] decides by its arguments.
    Restricted,
    /// It writes what regions cannot merge.
    Refused,
}

/// The subcommands of DEBUG that change the data or the replication stream without a record, or let writes in that other
/// servers refuse.
pub(crate) const DEBUG_REFUSED: [&str; 6] =
    ["change-repl-id", "loadaof", "populate", "reload", "replicate", "set-skip-checksum-validation"];

impl Rule {
    /// The first arm that fits decides, so single commands stand before their groups.
    pub fn of(command: &Command) -> Rule {
        use Group::*;
        match (command.name, command.module_name(), command.group) {
            ("flushdb" | "flushall", ..) => Rule::Flush,
            ("watch", ..) => Rule::Watch,
            ("debug" | "migrate", ..) => Rule::Restricted,
            ("group|skip" | "ft.add" | "ft.sugadd" | "ft.sugdel", ..) => Rule::Refused,
            ("saddex" | "sexpire" | "sexpireat" | "spexpire" | "spexpireat" | "spersist", ..) => {
                Rule::Refused
            }
            ("bless|set" | "bless|clear", ..) => Rule::Refused,
            ("function|load" | "function|delete" | "function|flush" | "function|restore", ..) => Rule::Define,
            ("ft.dictadd" | "ft.dictdel" | "ft.del", ..) => Rule::AllKeys,
            (_, Some("search"), _) if command.has(Flag::Write) => Rule::Define,
            ("scan" | "keys" | "dbsize" | "randomkey", ..) | (_, Some("search"), _) => Rule::AllKeys,
            ("xnack" | "xcfgset" | "xidmprecord", ..) => Rule::Refused,
            _ if command.has(Flag::ReadOnly)
                && !command.keys.is_empty()
                && !command.has(Flag::RunsScript) =>
            {
                Rule::Read
            }
            _ if !command.has(Flag::Write) => Rule::Plain,
            (_, None, Stream) => Rule::Stream,
            ("region|apply", ..) | (_, _, Scripting | Cluster) => Rule::Plain,
            ("append" | "setrange" | "setbit" | "bitfield", ..) | (_, Some("ReJSON"), _) => Rule::Edit,
            ("rename" | "renamenx" | "copy" | "move" | "sunionstore" | "zunionstore", ..) => Rule::Copy,
            _ if command.module.is_some() => Rule::Refused,
            ("restore-asking", ..) => Rule::Write,
            (_, _, Generic | String | Hash | List | Set | SortedSet | Geo | Bitmap | HyperLogLog) => {
                Rule::Write
            }
            _ => Rule::Refused,
        }
    }
}

pub(crate) fn unsupported(what: &str) -> Failure {
    Failure::new(format!("ERR {what} is not supported in an active-active region"))
}

/// The name of a command as a client writes it, such as `GROUP SKIP`.
fn shown(command: &Command) -> String {
    command.name.replace('|', " ").to_ascii_uppercase()
}

/// The error for a stream in the first format.
pub(super) const NO_STREAMS_YET: Failure = Failure::fixed(
    "ERR Streams are not supported in an active-active region until all servers of all regions are upgraded and linked",
);

/// The error for a request that cannot run in a region, whatever the keys hold.
pub(crate) fn refusal(
    (figures, has_feed): (Figures<'_>, bool),
    rule: Rule,
    (command, request): (&Command, Request<'_>),
    is_nested: bool,
) -> Option<Failure> {
    let what = match (rule, command.name) {
        (Rule::Refused, _) => shown(command),
        (Rule::Stream, _) if figures.store().is_some_and(|it| !it.vector.has_format_2()) => {
            return Some(NO_STREAMS_YET);
        }
        // The feed's groups stay in their region, and a record could not have their changes.
        (Rule::Stream, _) if has_feed && command.keys_of(request).any(|(key, _)| key == NAME) => {
            format!("{} of the change feed together with other streams", shown(command))
        }
        // A flush takes many slices, and a nested request has to end in one.
        (Rule::Flush, _) if is_nested => format!("{} in a transaction or script", shown(command)),
        // The node removes the migrated keys later, outside any handler, so no record would have that.
        (Rule::Restricted, "migrate") if !copies(request) => "MIGRATE without COPY".to_owned(),
        (Rule::Restricted, "debug") => {
            let word =
                DEBUG_REFUSED.iter().find(|word| request.arg(1).eq_ignore_ascii_case(word.as_bytes()))?;
            format!("DEBUG {}", word.to_ascii_uppercase())
        }
        _ => return None,
    };
    Some(unsupported(&what))
}

/// Whether MIGRATE has the option COPY. It steps over the other options, since a password or a key may be the same word.
fn copies(request: Request<'_>) -> bool {
    // The options follow the name, the host, the port, the key, the database and the timeout.
    let mut at = 6;
    loop {
        at += match request.get(at).map(<[u8]>::to_ascii_lowercase).as_deref() {
            Some(b"replace") => 1,
            Some(b"auth") => 2,
            Some(b"auth2") => 3,
            other => return other == Some(b"copy"),
        };
    }
}

/// The indexes of the arguments that are keys whose values a request of the rule [`Rule::Edit`] changes in part.
pub(super) fn edited_keys<'a>(command: &'a Command, request: Request<'a>) -> impl Iterator<Item = usize> {
    // JSON.MSET has a key, a path and a value several times. The other commands have one key, as their first argument.
    let end = if command.name == "json.mset" { request.len() } else { request.len().min(2) };
    (1..end).step_by(3).filter(move |at| edits_in_part(command, request, *at))
}

/// Whether a command of the rule [`Rule::Edit`] writes only single bits, which the second format sends by themselves.
pub(super) fn writes_single_bits(command: &Command, request: Request<'_>) -> bool {
    let is_wider =
        |at: usize| is_writing_step(request.arg(at)) && !matches!(request.get(at + 1), Some(b"u1" | b"i1"));
    command.name == "setbit" || command.name == "bitfield" && !(2..request.len()).any(is_wider)
}

fn is_writing_step(word: &[u8]) -> bool {
    word.eq_ignore_ascii_case(b"set") || word.eq_ignore_ascii_case(b"incrby")
}

/// False if a request replaces or deletes the whole value of the key at this index, or only reads it.
fn edits_in_part(command: &Command, request: Request<'_>, at: usize) -> bool {
    match command.name {
        "json.set" | "json.mset" | "json.del" | "json.forget" => {
            let is_root = matches!(request.get(at + 1), None | Some(b"$" | b"."));
            !is_root
        }
        "bitfield" => request.iter_from(2).any(is_writing_step),
        _ => true,
    }
}

/// Whether a request writes only values that exist, so that it has to lose against their concurrent deletion.
#[inline]
pub(super) fn is_update(command: &Command, request: Request<'_>) -> bool {
    let is_any = |word: &[u8], all: &[&str]| all.iter().any(|it| word.eq_ignore_ascii_case(it.as_bytes()));
    // The first of these words decides, since data may follow it.
    let has = |from: usize, wanted: &[&str], others: &[&str]| {
        let mut words = (from..request.len()).map(|at| request.arg(at));
        words.find(|it| is_any(it, wanted) || is_any(it, others)).is_some_and(|it| is_any(it, wanted))
    };
    match command.name {
        "set" => request.len() > 3 && has(3, &["xx", "ifeq", "ifdeq"], &["ifne", "ifdne"]),
        "msetex" => parse_u64(request.arg(1)).is_some_and(|pairs| has(2 + 2 * pairs as usize, &["xx"], &[])),
        "hsetex" => has(2, &["fxx"], &["fields"]),
        "zadd" | "geoadd" => {
            let mut options = request.iter_from(2).take_while(|it| it.len() == 2);
            options.find(|it| !is_any(it, &["gt", "lt", "ch"])).is_some_and(|it| is_any(it, &["xx"]))
        }
        "json.set" => has(4, &["xx"], &[]),
        "json.mset" | "json.merge" => false,
        name => name.starts_with("json."),
    }
}
