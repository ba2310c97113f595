//! Replicating commands that older servers do not know. A replica refuses a whole transaction if it contains
//! an unknown command. It then loses the other writes in it too, and its primary does not notice.

use seawall_data::keyspace::Key;
use seawall_engine::Call;
pub(crate) use seawall_engine::effects::IF_KNOWN;

/// Propagates a command on this key to the AOF and the replicas. A server that does not know the command
/// ignores it.
pub(super) fn propagate_if_known(call: &mut Call<'_>, key: &Key<'_>, command: &[&[u8]]) {
    let script: [&[u8]; 4] = [b"EVAL", IF_KNOWN, b"1", key.bytes];
    call.propagate(&[&script, command].concat());
}

/// Propagates a command on this key. Replicas that do not know it ignore it. The AOF gets the plain command,
/// so that a server that does not know it refuses the file instead of loading half of the data.
pub(super) fn propagate_to_replicas_if_known(call: &mut Call<'_>, key: &Key<'_>, command: &[&[u8]]) {
    call.propagate_to_log(command);
    tell_replicas_if_known(call, key, command);
}

/// Propagates a command on this key to the replicas only. A replica that does not know it ignores it.
pub(super) fn tell_replicas_if_known(call: &mut Call<'_>, key: &Key<'_>, command: &[&[u8]]) {
    let script: [&[u8]; 4] = [b"EVAL", IF_KNOWN, b"1", key.bytes];
    call.propagate_to_replicas(&[&script, command].concat());
}

/// Follows effects that delete a key and build it again. The command has only replaced the value, and so kept a blessing.
pub(super) fn propagate_blessing(call: &mut Call<'_>, key: &Key<'_>) {
    if call.database().is_blessed(key.bytes) {
        propagate_to_replicas_if_known(call, key, &[b"BLESS", b"SET", key.bytes, b"NO-EVICT"]);
    }
}
