//! CLIENT LIST and CLIENT INFO: one line of text for each connection.

use seawall_base::text::number;
use seawall_config::ClientClass;
use seawall_engine::command::{Command, Flag};
use seawall_engine::session::{ClientRole, Session, SessionHandle};
use seawall_engine::{Call, Failure};

use super::filter::Filter;
use super::subcommand::{ADMINISTRATIVE, SUBCOMMAND};

pub(super) const LIST: Command = Command {
    name: "client|list",
    arity: -2,
    summary: "Returns one line of details for each client connection.",
    complexity: "O(N) where N is the number of connections",
    syntax: "[TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [ID client-id [client-id ...]]",
    tips: &["nondeterministic_output"],
    since: "2.4.0",
    handler: list,
    ..ADMINISTRATIVE
};

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let clients = match call.len() {
        3 => return Err(Failure::SYNTAX),
        4.. if call.arg_is(2, "id") => listed(call)?,
        _ => Filter::parse(call, 2)?.select(call, false),
    };
    let mut text = Vec::new();
    for client in clients {
        let request_bytes = if client == call.client { call.request.bytes() } else { 0 };
        text.extend(call.engine.client_line(client, request_bytes, call.now));
        text.push(b'\n');
    }
    call.reply.verbatim("txt", &text);
    Ok(())
}

/// The connections that CLIENT LIST ID names, in the order of the request. If more options follow the IDs,
/// all of them are parsed as a filter.
fn listed(call: &Call<'_>) -> Result<Vec<SessionHandle>, Failure> {
    const NOT_AN_ID: Failure = Failure::fixed("ERR Invalid client ID");
    if number::parse_i64(call.arg(3)).is_none() {
        return Err(NOT_AN_ID);
    }
    let ids: Option<Vec<i64>> = call.request.iter_from(3).map(number::parse_i64).collect();
    match ids {
        Some(ids) => Ok(ids.into_iter().filter_map(|id| call.engine.sessions.find(id as u64)).collect()),
        None => Ok(Filter::parse(call, 2).map_err(|_| NOT_AN_ID)?.select(call, false)),
    }
}

pub(super) const INFO: Command = Command {
    name: "client|info",
    arity: 2,
    flags: &[Flag::NoScript, Flag::Loading, Flag::Stale],
    since: "6.2.0",
    summary: "Returns the CLIENT LIST line of this connection.",
    tips: &["nondeterministic_output"],
    handler: info,
    ..SUBCOMMAND
};

fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut text = call.engine.client_line(call.client, call.request.bytes(), call.now);
    text.push(b'\n');
    call.reply.verbatim("txt", &text);
    Ok(())
}

/// The client types that the option TYPE distinguishes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Normal,
    Primary,
    Replica,
    PubSub,
}

impl Kind {
    pub(super) fn of(session: &Session) -> Kind {
        if session.role == ClientRole::Primary {
            return Kind::Primary;
        }
        match session.class() {
            ClientClass::Normal => Kind::Normal,
            ClientClass::Replica => Kind::Replica,
            ClientClass::PubSub => Kind::PubSub,
        }
    }

    pub(super) fn parse(word: &[u8]) -> Result<Kind, Failure> {
        match word.to_ascii_lowercase().as_slice() {
            b"normal" => Ok(Kind::Normal),
            b"master" => Ok(Kind::Primary),
            b"slave" | b"replica" => Ok(Kind::Replica),
            b"pubsub" => Ok(Kind::PubSub),
            _ => Err(Failure::new(format!("ERR Unknown client type '{}'", String::from_utf8_lossy(word)))),
        }
    }
}
