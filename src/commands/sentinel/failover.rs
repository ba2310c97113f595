//! SENTINEL FAILOVER: promotes a replica at an operator's request.

use seawall_base::text::number::parse_i64;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_ha::sentinel::{Address, NO_CHANGE, Request};

use super::asked::sentinel;
use super::changed::confirm;
use super::shared::{NO_SUCH_GROUP, SUBCOMMAND};

pub(super) const FAILOVER: Command = Command {
    name: "sentinel|failover",
    arity: -3,
    summary: "Promotes a replica of a primary that need not have failed.",
    syntax: "master-name [COORDINATED | TO ip port]",
    handler: failover,
    ..SUBCOMMAND
};

/// The replica that the request names, or how one is chosen.
enum Wish {
    Chosen(Request),
    Named(Address),
}

fn failover(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let wish = parse(call)?;
    let at = call.now.mono;
    let sentinel = sentinel(call)?;
    let group = sentinel.group(&name).ok_or(NO_SUCH_GROUP)?;
    let request = match wish {
        Wish::Chosen(request) => request,
        Wish::Named(address) => Request::Given(
            group.find(&address).ok_or(Failure::fixed("ERR No such replica with that address"))?,
        ),
    };
    sentinel.request_failover(&name, request, at).ok_or(NO_SUCH_GROUP)?.map_err(Failure::fixed)?;
    confirm(call, NO_CHANGE);
    Ok(())
}

fn parse(call: &Call<'_>) -> Result<Wish, Failure> {
    match call.len() {
        3 => Ok(Wish::Chosen(Request::Best)),
        4 if call.arg_is(3, "coordinated") => Ok(Wish::Chosen(Request::Coordinated)),
        6 if call.arg_is(3, "to") => {
            let port = parse_i64(call.arg(5)).ok_or(Failure::NOT_INTEGER)?;
            let port = u16::try_from(port).map_err(|_| Failure::fixed("ERR Invalid port number"))?;
            Ok(Wish::Named(Address::new(&String::from_utf8_lossy(call.arg(4)), port)))
        }
        4 => Err(Failure::fixed("ERR Unknown failover option specified")),
        _ => Err(Failure::arity("sentinel|failover")),
    }
}
