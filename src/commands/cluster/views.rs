//! The subcommands that describe nodes, shards and links.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_config::EndpointType;
use seawall_engine::routes::{NodeHealth, NodeView, ShardView};
use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{Link, NodeId};

use super::access::{enabled, routes, show};

pub(super) fn myid(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |engine, reply| reply.bulk(engine.node_id().as_bytes()))
}

pub(super) fn myshardid(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |engine, reply| reply.bulk(engine.shard_id().as_bytes()))
}

pub(super) fn nodes(call: &mut Call<'_>) -> Result<(), Failure> {
    let uses_tls = call.session().is_encrypted;
    show(call, |engine, reply| {
        let text: String = match &engine.cluster {
            Some(cluster) => {
                cluster.members().map(|member| cluster.describe(member, uses_tls) + "\n").collect()
            }
            None => engine
                .shard_views()
                .iter()
                .flat_map(|shard| shard.nodes().map(|node| describe(shard, node, uses_tls) + "\n"))
                .collect(),
        };
        reply.verbatim("txt", text.as_bytes());
    })
}

/// A line of CLUSTER NODES in a strong cluster. The bus port and the times of its messages are 0.
fn describe(shard: &ShardView<'_>, node: &NodeView<'_>, uses_tls: bool) -> String {
    let (role, primary, slots) = match node.id == shard.primary.id {
        true => ("master", "-".into(), shard.slot_words().iter().map(|word| format!(" {word}")).collect()),
        false => ("slave", shard.primary.id.to_string(), String::new()),
    };
    let (flags, link) = match node.health {
        _ if node.is_self => (format!("myself,{role}"), "connected"),
        NodeHealth::Failed => (format!("{role},fail"), "disconnected"),
        NodeHealth::Suspected => (format!("{role},fail?"), "disconnected"),
        NodeHealth::Online | NodeHealth::Loading => (role.into(), "connected"),
    };
    format!(
        "{} {}:{}@0 {flags} {primary} 0 0 {} {link}{slots}",
        node.id,
        node.host,
        node.port_for(uses_tls),
        shard.epoch
    )
}

pub(super) fn replicas(call: &mut Call<'_>) -> Result<(), Failure> {
    let uses_tls = call.session().is_encrypted;
    call.engine.refresh_cluster(call.now);
    let lines = match routes(call)?.bus() {
        Some(cluster) => {
            let primary = cluster.named(call.arg(2)).map_err(Failure::new)?;
            let lines = cluster.replicas_of(primary.id).map(|replica| cluster.describe(replica, uses_tls));
            primary.is_primary().then(|| lines.collect())
        }
        None => describe_followers(&call.engine.shard_views(), call.arg(2), uses_tls)?,
    };
    let lines = lines.ok_or(Failure::fixed("ERR The specified node is not a master"))?;
    list(&mut call.reply, lines, |reply, line| reply.bulk(line.as_bytes()));
    Ok(())
}

/// `None` if the node with this ID is a follower itself.
fn describe_followers(
    shards: &[ShardView<'_>],
    id: &[u8],
    uses_tls: bool,
) -> Result<Option<Vec<String>>, Failure> {
    let shard = shards.iter().find(|shard| shard.nodes().any(|node| node.id.as_bytes() == id));
    let shard =
        shard.ok_or_else(|| Failure::new([b"ERR Unknown node ", &id[..id.len().min(128)]].concat()))?;
    Ok((shard.primary.id.as_bytes() == id)
        .then(|| shard.replicas.iter().map(|it| describe(shard, it, uses_tls)).collect()))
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
    let Some(cluster) = &mut call.engine.cluster else {
        return show(call, |engine, reply| {
            write_slots(&engine.shard_views(), EndpointType::Ip, uses_tls, reply)
        });
    };
    call.reply.raw(cluster.slots_reply(form, |cluster| {
        let mut bytes = Vec::new();
        write_slots(
            &ShardView::all_of_bus(cluster),
            preferred,
            uses_tls,
            &mut Reply::new(&mut bytes, version),
        );
        bytes
    }));
    Ok(())
}

fn write_slots(shards: &[ShardView<'_>], preferred: EndpointType, uses_tls: bool, reply: &mut Reply<'_>) {
    let mut ranges: Vec<_> =
        shards.iter().flat_map(|owner| owner.ranges.iter().map(move |range| (range, owner))).collect();
    ranges.sort_unstable_by_key(|(range, _)| *range.start());
    list(reply, ranges, |reply, (range, owner)| {
        let nodes = || owner.nodes().filter(|node| node.id == owner.primary.id || health(node) == "online");
        reply.array(2 + nodes().count());
        [range.start(), range.end()].into_iter().for_each(|slot| reply.integer((*slot).into()));
        nodes().for_each(|node| write_server(node, preferred, uses_tls, reply));
    });
}

pub(super) fn local(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    let slots = call.begin_shard_query()?;
    let ends = slots.ranges().flat_map(|range| [*range.start(), *range.end()]);
    list(&mut call.reply, ends, |reply, slot| reply.integer(slot.into()));
    Ok(())
}

fn write_server(member: &NodeView<'_>, preferred: EndpointType, uses_tls: bool, reply: &mut Reply<'_>) {
    reply.array(4);
    match preferred {
        EndpointType::Unknown => reply.null(),
        _ => reply.bulk(member.endpoint.as_bytes()),
    }
    reply.integer(member.port_for(uses_tls).into());
    reply.bulk(member.id.as_bytes());
    let ip = (preferred != EndpointType::Ip).then_some(("ip", member.host));
    let name = (preferred != EndpointType::Hostname && !member.hostname.is_empty())
        .then_some(("hostname", member.hostname));
    reply.map(ip.iter().chain(&name).count());
    ip.into_iter().chain(name).for_each(|(name, value)| reply.text_field(name, value));
}

pub(super) fn shards(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |engine, reply| {
        list(reply, engine.shard_views(), |reply, shard| {
            reply.map(2);
            reply.bulk(b"slots");
            let ends = shard.ranges.iter().flat_map(|range| [*range.start(), *range.end()]);
            list(reply, ends, |reply, slot| reply.integer(slot.into()));
            reply.bulk(b"nodes");
            list(reply, shard.nodes(), |reply, node| {
                write_shard_member(node, node.id == shard.primary.id, reply)
            });
        });
    })
}

fn write_shard_member(member: &NodeView<'_>, is_primary: bool, reply: &mut Reply<'_>) {
    let ports = [Some("port").zip(member.ports[0]), Some("tls-port").zip(member.ports[1])];
    reply.map(6 + ports.iter().flatten().count() + usize::from(!member.hostname.is_empty()));
    reply.text_field("id", member.id.as_bytes());
    ports.into_iter().flatten().for_each(|(name, port)| reply.integer_field(name, port.into()));
    reply.text_field("ip", member.host);
    reply.text_field("endpoint", member.endpoint);
    if !member.hostname.is_empty() {
        reply.text_field("hostname", member.hostname);
    }
    reply.text_field("role", if is_primary { "master" } else { "replica" });
    reply.integer_field("replication-offset", member.offset as i64);
    reply.text_field("health", health(member));
}

fn health(member: &NodeView<'_>) -> &'static str {
    match member.health {
        NodeHealth::Online | NodeHealth::Suspected => "online",
        NodeHealth::Loading => "loading",
        NodeHealth::Failed => "fail",
    }
}

pub(super) fn links(call: &mut Call<'_>) -> Result<(), Failure> {
    show(call, |engine, reply| {
        let all = engine.cluster.iter().flat_map(|cluster| cluster.links.values());
        let mut known: Vec<_> = all.filter_map(|link| Some((link.member?, link))).collect();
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
