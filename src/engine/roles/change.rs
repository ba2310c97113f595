//! The one place at which a node becomes a primary or a replica, whether REPLICAOF, FAILOVER, Cluster or a group
//! has decided it. A feature that must hear of that has a row in [`LISTENERS`].

use seawall_base::time::Now;

use crate::Engine;
use crate::host::contract::Event;
use crate::host::events::at_end_of_batch;
use crate::roles::regions::lifecycle;
use crate::state::Change;

/// The role that a node takes.
#[derive(Clone, Copy)]
pub(crate) enum Role<'a> {
    /// A primary with a replication stream of its own.
    Primary,
    /// A replica of the server at this host and port.
    Replica(&'a str, u16),
    /// The primary of a group. It continues the group's stream.
    GroupPrimary,
    /// A member of a group that applies its log.
    GroupFollower,
}

/// A feature that hears of each change of role.
struct Listener {
    /// Runs while the node still has its old role.
    before: fn(&mut Engine),
    /// Runs when the node has its new role.
    after: fn(&mut Engine, Now),
}

impl Listener {
    const fn after(after: fn(&mut Engine, Now)) -> Listener {
        Listener { before: |_| {}, after }
    }
}

/// The listeners in the order in which they hear. Those that may write come after `effects`, which directs their writes to
/// the new stream. Clients come last, so that their commands find every feature in its new role.
const LISTENERS: [Listener; 7] = [
    Listener::after(slot_export),
    Listener::after(effects),
    Listener::after(|engine, _| engine.feed.on_role_change()),
    Listener::after(module_states),
    Listener { before: lifecycle::before_role_change, after: lifecycle::on_role_change },
    Listener::after(loaded_modules),
    Listener::after(waiting_clients),
];

/// The target of an export must not take slots from a node whose last writes a new primary may lack.
fn slot_export(engine: &mut Engine, _: Now) {
    engine.fail_export("The source has changed its role");
}

fn effects(engine: &mut Engine, _: Now) {
    engine.update_readers();
    if !engine.replication.is_replica() {
        // The last SELECT in the stream was the old primary's.
        engine.effects.select_again();
    }
}

fn module_states(engine: &mut Engine, _: Now) {
    engine.states.tell_all(Change::Role);
}

fn loaded_modules(engine: &mut Engine, _: Now) {
    engine.hosting.on_primary_link(&engine.replication);
    engine.hosting.notify(Event::Role { is_primary: !engine.replication.is_replica() });
    if engine.hosting.is_on() {
        at_end_of_batch(engine);
    }
}

/// A new primary can run the requests that had to wait at a replica.
fn waiting_clients(engine: &mut Engine, now: Now) {
    if !engine.replication.is_replica() {
        engine.serve_waiting(now);
        engine.wake_held_back();
    }
}

impl Engine {
    /// Takes a role. Effects belong to the stream of the old role, so they must have been handed over.
    pub(crate) fn change_role(&mut self, role: Role<'_>, now: Now) {
        LISTENERS.iter().for_each(|listener| (listener.before)(self));
        self.replication.upstream = match role {
            Role::Primary => {
                self.begin_own_stream(now);
                None
            }
            Role::Replica(host, port) => Some(self.turn_to_primary(host, port, now)),
            Role::GroupPrimary => None,
            Role::GroupFollower => Some(self.upstream_in_group(now)),
        };
        LISTENERS.iter().for_each(|listener| (listener.after)(self, now));
    }
}
