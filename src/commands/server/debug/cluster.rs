//! DEBUG subcommands that disturb the cluster bus.

use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{Cluster, Link};

pub(super) fn drop_messages(call: &mut Call<'_>) -> Result<(), Failure> {
    cluster(call)?.dropped_kind = u16::try_from(call.integer(2)?).ok();
    call.reply.ok();
    Ok(())
}

pub(super) fn kill_links(call: &mut Call<'_>) -> Result<(), Failure> {
    let [to, from] = ["to", "from"].map(|direction| call.arg_is(3, direction) || call.arg_is(3, "all"));
    if !call.arg_is(2, "kill") || !(to || from) {
        return Err(Failure::SYNTAX);
    }
    let (name, cluster) = (call.arg(4), cluster(call)?);
    let id = cluster.named(name).map_err(Failure::new)?.id;
    let is_meant = |link: &Link| link.member == Some(id) && if link.dialled.is_some() { to } else { from };
    let links: Vec<_> =
        cluster.links.iter().filter(|(_, link)| is_meant(link)).map(|(link, _)| *link).collect();
    links.into_iter().for_each(|link| cluster.close(link));
    call.reply.ok();
    Ok(())
}

pub(super) fn hold_migrations(call: &mut Call<'_>) -> Result<(), Failure> {
    let is_on = call.integer(3)? != 0;
    match &call.arg(2).to_ascii_lowercase()[..] {
        b"prevent-pause" => call.engine.handoff.prevents_pause = is_on,
        b"prevent-failover" => call.engine.handoff.prevents_claim = is_on,
        _ => return Err(Failure::SYNTAX),
    }
    call.reply.ok();
    Ok(())
}

fn cluster<'a>(call: &'a mut Call<'_>) -> Result<&'a mut Cluster, Failure> {
    call.engine
        .cluster
        .as_deref_mut()
        .ok_or(Failure::fixed("ERR Debug option only available for cluster mode enabled setup!"))
}
