//! The subcommands that describe nodes, shards and links.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_config::EndpointType;
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{Cluster, Link, Member, NodeId};

use super::access::{DISABLED, enabled, routes, show};

pub(super) fn myid(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |cluster, reply| reply.bulk(cluster.myself().id.as_bytes()))
}

pub(super) fn myshardid(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |cluster, reply| reply.bulk(cluster.my_head().shard.as_bytes()))
}

pub(super) fn nodes(call: &mut Call<'_>) -> Result<(), Failure> {
    let uses_tls = call.session().is_encrypted;
    show(call, |cluster, reply| {
        let text: String =
            cluster.members().map(|member| cluster.describe(member, uses_tls) + "\n").collect();
        reply.verbatim("txt", text.as_bytes());
    })
}

pub(super) fn replicas(call: &mut Call<'_>) -> Result<(), Failure> {
    let uses_tls = call.session().is_encrypted;
    let primary = enabled(call)?.named(call.arg(2)).map_err(Failure::new)?;
    let id = primary
        .is_primary()
        .then_some(primary.id)
        .ok_or(Failure::fixed("ERR The specified node is not a master"))?;
    show(call, |cluster, reply| {
        list(reply, cluster.replicas_of(id), |reply, replica| {
            reply.bulk(cluster.describe(replica, uses_tls).as_bytes())
        })
    })
}

pub(super) fn count_failure_reports(call: &mut Call<'_>) -> Result<(), Failure> {
    let cluster = enabled(call)?;
    let count = cluster.failure_reports(cluster.named(call.arg(2)).map_err(Failure::new)?);
    call.reply.integer(count as i64);
    Ok(())
}

pub(super) fn slots(call: &mut Call<'_>) -> Result<(), Failure> {
    let (uses_tls, version) = (call.session().is_encrypted, call.reply.version());
    let preferred = call.engine.config.cluster.preferred_endpoint_type;
    let form = u8::from(uses_tls) << 1 | u8::from(version == Version::Resp3);
    call.engine.refresh_cluster(call.now);
    let cluster = call.engine.cluster.as_mut().ok_or(DISABLED)?;
    call.reply.raw(cluster.slots_reply(form, |cluster| {
        let mut bytes = Vec::new();
        write_slots(cluster, preferred, uses_tls, &mut Reply::new(&mut bytes, version));
        bytes
    }));
    Ok(())
}

fn write_slots(cluster: &Cluster, preferred: EndpointType, uses_tls: bool, reply: &mut Reply<'_>) {
    let mut ranges: Vec<_> =
        cluster.voters().flat_map(|owner| owner.slots.ranges().map(move |range| (range, owner))).collect();
    ranges.sort_unstable_by_key(|(range, _)| *range.start());
    list(reply, ranges, |reply, (range, owner)| {
        let replicas = || cluster.replicas_of(owner.id).filter(|replica| health(replica) == "online");
        reply.array(3 + replicas().count());
        [range.start(), range.end()].into_iter().for_each(|slot| reply.integer((*slot).into()));
        [owner]
            .into_iter()
            .chain(replicas())
            .for_each(|member| write_server(cluster, member, preferred, uses_tls, reply));
    });
}

pub(super) fn local(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    let slots = call.begin_shard_query()?;
    let ends = slots.ranges().flat_map(|range| [*range.start(), *range.end()]);
    list(&mut call.reply, ends, |reply, slot| reply.integer(slot.into()));
    Ok(())
}

fn write_server(
    cluster: &Cluster,
    member: &Member,
    preferred: EndpointType,
    uses_tls: bool,
    reply: &mut Reply<'_>,
) {
    reply.array(4);
    match preferred {
        EndpointType::Unknown => reply.null(),
        _ => reply.bulk(cluster.endpoint(member).as_bytes()),
    }
    reply.integer(cluster.port_for(member, uses_tls).into());
    reply.bulk(member.id.as_bytes());
    let ip = (preferred != EndpointType::Ip).then_some(("ip", &member.address.host));
    let name = (preferred != EndpointType::Hostname && !member.hostname.is_empty())
        .then_some(("hostname", &member.hostname));
    reply.map(ip.iter().chain(&name).count());
    ip.into_iter().chain(name).for_each(|(name, value)| reply.text_field(name, value));
}

pub(super) fn shards(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |cluster, reply| {
        list(reply, cluster.members().filter(|member| member.is_primary()), |reply, primary| {
            reply.map(2);
            reply.bulk(b"slots");
            let ends = primary.slots.ranges().flat_map(|range| [*range.start(), *range.end()]);
            list(reply, ends, |reply, slot| reply.integer(slot.into()));
            reply.bulk(b"nodes");
            let members = [primary].into_iter().chain(cluster.replicas_of(primary.id));
            list(reply, members, |reply, member| write_shard_member(cluster, member, reply));
        });
    })
}

fn write_shard_member(cluster: &Cluster, member: &Member, reply: &mut Reply<'_>) {
    let ports =
        [("port", false), ("tls-port", true)].map(|(name, tls)| Some(name).zip(cluster.port_of(member, tls)));
    reply.map(6 + ports.iter().flatten().count() + usize::from(!member.hostname.is_empty()));
    reply.text_field("id", member.id.as_bytes());
    ports.into_iter().flatten().for_each(|(name, port)| reply.integer_field(name, port.into()));
    reply.text_field("ip", &member.address.host);
    reply.text_field("endpoint", cluster.endpoint(member));
    if !member.hostname.is_empty() {
        reply.text_field("hostname", &member.hostname);
    }
    reply.text_field("role", if member.is_primary() { "master" } else { "replica" });
    reply.integer_field("replication-offset", member.offset as i64);
    reply.text_field("health", health(member));
}

fn health(member: &Member) -> &'static str {
    match member.is_primary() || member.offset > 0 {
        _ if member.has_failed() => "fail",
        true => "online",
        false => "loading",
    }
}

pub(super) fn links(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |cluster, reply| {
        let mut known: Vec<_> =
            cluster.links.values().filter_map(|link| Some((link.member?, link))).collect();
        known.sort_by_key(|(id, link)| (*id, link.dialled.is_none()));
        list(reply, known, |reply, (id, link)| write_link(id, link, reply));
    })
}

fn write_link(member: NodeId, link: &Link, reply: &mut Reply<'_>) {
    reply.map(6);
    reply.text_field("direction", if link.dialled.is_some() { "to" } else { "from" });
    reply.text_field("node", member.as_bytes());
    reply.integer_field("create-time", link.created_at.wall.millis());
    reply.text_field("events", if link.unsent_bytes() > 0 { "rw" } else { "r" });
    reply.integer_field("send-buffer-allocated", link.unsent_bytes() as i64);
    reply.integer_field("send-buffer-used", link.unsent_bytes() as i64);
}

fn list<T>(reply: &mut Reply<'_>, items: impl IntoIterator<Item = T>, write: impl Fn(&mut Reply<'_>, T)) {
    let items: Vec<T> = items.into_iter().collect();
    reply.array(items.len());
    items.into_iter().for_each(|item| write(reply, item));
}
