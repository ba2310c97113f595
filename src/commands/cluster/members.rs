//! The subcommands that change nodes, roles and epochs.

use std::net::IpAddr;

use seawall_engine::{Call, Failure};
use seawall_ha::cluster::{Address, BUS_PORT_OFFSET, FailoverMode};

use super::access::{at_most, change, change_and_reply, enabled};

pub(super) fn meet(call: &mut Call<'_>) -> Result<(), Failure> {
    at_most(call, 5)?;
    let address = address(call)?;
    change(call, |cluster| {
        cluster.meet(address);
        Ok(())
    })
}

fn address(call: &Call<'_>) -> Result<Address, Failure> {
    let text = |at| String::from_utf8_lossy(call.arg(at));
    let number = |at, kind| {
        call.integer(at).map_err(|_| Failure::new(format!("ERR Invalid {kind} port specified: {}", text(at))))
    };
    let port = number(3, "base")?;
    let bus_port =
        if call.len() == 5 { number(4, "bus")? } else { port.saturating_add(BUS_PORT_OFFSET.into()) };
    match (text(2).parse::<IpAddr>(), u16::try_from(port), u16::try_from(bus_port)) {
        (Ok(ip), Ok(port @ 1..), Ok(bus_port @ 1..)) => {
            Ok(Address { host: ip.to_string(), port, other_port: 0, bus_port })
        }
        _ => Err(Failure::new(format!("ERR Invalid node address specified: {}:{}", text(2), text(3)))),
    }
}

pub(super) fn forget(call: &mut Call<'_>) -> Result<(), Failure> {
    let id = call.arg(2);
    change(call, |cluster| cluster.forget(id))
}

pub(super) fn replicate(call: &mut Call<'_>) -> Result<(), Failure> {
    at_most(call, 3)?;
    let id = call.arg(2);
    let has_keys = !call.engine.keyspace.is_empty();
    change(call, |cluster| cluster.replicate(id, has_keys))
}

pub(super) fn failover(call: &mut Call<'_>) -> Result<(), Failure> {
    // A primary that shuts down names its successor in the replication stream.
    let is_named = call.len() == 5 && call.arg(4) == enabled(call)?.myself().id.as_bytes();
    at_most(call, if is_named && call.engine.is_applying() { 5 } else { 3 })?;
    let mode = match call.request.get(2).map(<[u8]>::to_ascii_lowercase).as_deref() {
        None => FailoverMode::Coordinated,
        Some(b"force") if call.engine.is_applying() => enabled(call)?.mode_of_order(),
        Some(b"force") => FailoverMode::Force,
        Some(b"takeover") => call.engine.may_be_promoted().map(|()| FailoverMode::Takeover)?,
        Some(_) => return Err(Failure::SYNTAX),
    };
    change(call, |cluster| cluster.fail_over(mode))
}

pub(super) fn reset(call: &mut Call<'_>) -> Result<(), Failure> {
    at_most(call, 3)?;
    let is_hard = call.len() == 3 && call.arg_is(2, "hard");
    if call.len() == 3 && !is_hard && !call.arg_is(2, "soft") {
        return Err(Failure::SYNTAX);
    }
    if !enabled(call)?.myself().is_primary() {
        call.engine.forget_all(call.now);
        call.engine.imports = Default::default();
        call.propagate_to_log(&[b"FLUSHALL"]);
        call.propagate_to_log(&[b"FUNCTION", b"FLUSH"]);
    } else if !call.engine.keyspace.is_empty() {
        return Err(Failure::fixed("ERR CLUSTER RESET can't be called with master nodes containing keys"));
    } else if call.engine.state().save().is_some() {
        // Its search indexes, and what it knows of dropped ones, would spread in the next cluster that it joins.
        call.engine.clear_database(0, call.now);
        call.propagate(&[if call.db_index() == 0 { b"FLUSHDB" } else { b"FLUSHALL" }]);
    }
    call.reset_shared_users();
    change(call, |cluster| {
        cluster.reset(is_hard);
        Ok(())
    })
}

pub(super) fn set_config_epoch(call: &mut Call<'_>) -> Result<(), Failure> {
    enabled(call)?;
    let epoch = call.integer(2)?;
    let epoch = u64::try_from(epoch)
        .map_err(|_| Failure::new(format!("ERR Invalid config epoch specified: {epoch}")))?;
    change(call, |cluster| cluster.set_first_epoch(epoch))
}

pub(super) fn bumpepoch(call: &mut Call<'_>) -> Result<(), Failure> {
    change_and_reply(call, |cluster| {
        let outcome = if cluster.bump_epoch() { "BUMPED" } else { "STILL" };
        Ok(format!("{outcome} {}", cluster.myself().config_epoch))
    })
}

pub(super) fn saveconfig(call: &mut Call<'_>) -> Result<(), Failure> {
    change(call, |cluster| {
        cluster.saves.note();
        Ok(())
    })
}
