//! SENTINEL REPORT: what was decided about the last failures of a primary, and why.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_ha::sentinel::{Detail, Details, Report};

use super::asked::sentinel;
use super::shared::{NO_SUCH_GROUP, SUBCOMMAND};

pub(super) const REPORT: Command = Command {
    name: "sentinel|report",
    arity: 3,
    since: "0.1.0",
    summary: "Explains the last failovers of a group, the latest first.",
    syntax: "master-name",
    handler: report,
    ..SUBCOMMAND
};

fn report(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = String::from_utf8_lossy(call.arg(2)).into_owned();
    let group = sentinel(call)?.group(&name);
    let group = group.ok_or(NO_SUCH_GROUP)?;
    let reports: Vec<Details> = group.reports().map(Report::fields).collect();
    write_all(&mut call.reply, &reports);
    Ok(())
}

fn write_all(reply: &mut Reply<'_>, list: &[Details]) {
    reply.array(list.len());
    for details in list {
        reply.map(details.len());
        for (name, detail) in details {
            reply.bulk(name.as_bytes());
            match detail {
                Detail::Text(text) => reply.bulk(text.as_bytes()),
                Detail::Number(number) => reply.integer((*number).try_into().unwrap_or(i64::MAX)),
                Detail::List(list) => write_all(reply, list),
            }
        }
    }
}
