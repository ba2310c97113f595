//! CLIENT KILL: closes the connections that a filter selects.

use seawall_engine::command::Command;
use seawall_engine::session::Closing;
use seawall_engine::{Call, Failure, Flow};

use super::filter::Filter;
use super::subcommand::ADMINISTRATIVE;

pub(super) const KILL: Command = Command {
    name: "client|kill",
    arity: -3,
    since: "2.4.0",
    summary: "Closes client connections, selected by address, ID or other filters.",
    complexity: "O(N) where N is the number of connections",
    syntax: "<ip:port | <[ID client-id [client-id ...]] | [TYPE <NORMAL | MASTER | SLAVE | REPLICA | PUBSUB>] | [USER username] | \
             [ADDR ip:port] | [LADDR ip:port] | [SKIPME <YES | NO>] | [MAXAGE maxage] ...>>",
    handler: kill,
    ..ADMINISTRATIVE
};

fn kill(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() == 3 {
        return match close_all(call, &Filter::address(call.arg(2))) {
            0 => Err(Failure::fixed("ERR No such client")),
            _ => {
                call.reply.ok();
                Ok(())
            }
        };
    }
    let filter = Filter::parse(call, 2)?;
    let closed = close_all(call, &filter);
    call.reply.integer(closed as i64);
    Ok(())
}

/// Closes the selected connections and returns their number. The client that runs the command still gets its
/// reply before it is closed.
fn close_all(call: &mut Call<'_>, filter: &Filter<'_>) -> usize {
    let mut found = filter.select(call, true);
    found.retain(|client| call.engine.sessions[*client].closing.is_none());
    for client in &found {
        if *client == call.client {
            call.then(Flow::Close);
        } else {
            call.engine.close_session(*client, Closing::Now);
        }
    }
    found.len()
}
