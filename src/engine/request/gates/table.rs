//! The list of gates. It is in Redis's order, which decides which of several errors a client gets.
//!
//! Each gate applies when a request arrives. Its row has to say where else it does:
//!
//! | column | what it says |
//! |---|---|
//! | gate | a function that only reads. Or `if A => B`: A only reads, and if it holds, B decides and may change the engine |
//! | pipeline | `once`: plain requests of one kind get the same verdict. `each if A`: they may differ while A holds |
//! | EXEC | whether it applies to each queued command again. Such a gate cannot wait |
//! | unblocked | whether it applies again when a blocked client is served |
//! | script | for the commands of scripts: the place in their order, and the function with their errors. Empty if the script's own request is enough |

use super::admission::{Candidate, Place, Verdict};
use super::checks::*;
use crate::clients::access::gate::{deny, is_denied};
use crate::clients::session::SessionHandle;
use crate::durability::aof::gate::{disk_is_late, wait_for_disk};
use crate::feed::guards::{has_room, has_room_in_script, may_refuse};
use crate::flex::gate::{has_flex, may_be_cold, wait_for_values};
use crate::host::gate::{has_threads, wait_for_threads};
use crate::request::budget::waiting::{has_shortage, is_short, wait_for_budget};
use crate::roles::cluster::gate::served_here;
use crate::roles::group::gate::{is_member, member_runs_command, served_in_group};
use crate::roles::replication::stall::{wait_for_role, was_stalled};
use crate::roles::transfer::gate::{is_exporting, wait_for_export};
use crate::scripting::script::gates as script;
use crate::scripting::script::running::Running;
use crate::{Engine, Failure};

/// Makes the functions that pass a request through the gates. All gates are inlined into them.
macro_rules! gates {
    (@verdict [$check:ident] $admission:ident $($unused:ident)*) => { $check(&$admission) };
    (@verdict [if $holds:ident => $decide:ident] $admission:ident $engine:ident $candidate:ident $place:ident) => {
        if $holds(&$admission) {
            let verdict = $decide($engine, $candidate, $place);
            $admission = $candidate.at($engine);
            verdict
        } else {
            Verdict::Pass
        }
    };
    (@is_idle [$check:ident] $admission:ident) => { $check(&$admission).is_pass() };
    (@is_idle [if $holds:ident => $decide:ident] $admission:ident) => { !$holds(&$admission) };
    (@is_for_each [once]) => { false };
    (@is_for_each [each if $holds:ident]) => { true };
    (@has_work [once] $engine:ident $client:ident) => { false };
    (@has_work [each if $holds:ident] $engine:ident $client:ident) => { $holds($engine, $client) };

    ($($gate:tt $pipeline:tt $exec:literal $unblocked:literal [$($rank:literal $of_script:path)?];)*) => {
        impl Engine {
            /// The first verdict that is no pass, of the gates that apply at a place.
            #[inline(always)]
            #[allow(unused_assignments, reason = "no gate follows the last")]
            pub(crate) fn pass_gates(&mut self, candidate: Candidate<'_>, place: Place) -> Verdict {
                let mut admission = candidate.at(self);
                $(
                    let applies = match place {
                        Place::Arrival => true,
                        Place::Pipeline => gates!(@is_for_each $pipeline),
                        Place::Exec => $exec,
                        Place::Unblocked => $unblocked,
                    };
                    if applies {
                        match gates!(@verdict $gate admission self candidate place) {
                            Verdict::Pass => {}
                            verdict => return verdict,
                        }
                    }
                )*
                Verdict::Pass
            }

            /// Whether a gate of [`Place::Pipeline`] has work for this client's requests.
            pub(crate) fn has_gates_in_pipeline(&self, client: SessionHandle) -> bool {
                $(gates!(@has_work $pipeline self client))||*
            }

            /// Whether the gates that a request in a pipeline skips would let it pass.
            pub(crate) fn passes_skipped_gates(&self, candidate: Candidate<'_>) -> bool {
                let (admission, client) = (candidate.at(self), candidate.client);
                $((gates!(@has_work $pipeline self client) || gates!(@is_idle $gate admission)))&&*
            }

            /// Passes a command of a script through the gates, in the order of scripts.
            #[inline(always)]
            pub(crate) fn pass_gates_of_script(
                &mut self,
                running: &mut Running,
                candidate: Candidate<'_>,
            ) -> Result<(), Failure> {
                const COUNT: usize = [$($($rank,)?)*].len();
                const { assert!(0 $($(| 1 << $rank)?)* == (2 << COUNT) - 2, "the places are 1, 2, 3 and so on") };
                for rank in 1..COUNT + 1 {
                    $($(if rank == $rank { $of_script(self, running, candidate)?; })?)*
                }
                Ok(())
            }
        }
    };
}

gates! {
    // gate                                    pipeline               EXEC  unblocked script
    [protected]                                [once]                 true  false     [1 script::allowed];
    [authenticated]                            [once]                 false false     [];
    [allowed_in_transaction]                   [once]                 false false     [];
    [if is_denied => deny]                     [each if has_rules]    true  true      [3 script::permitted];
    [served_here]                              [each if in_cluster]   false true      [6 script::local];
    [if is_member => served_in_group]          [each if in_group]     false false     [7 member_runs_command];
    [unlocked]                                 [each if is_migrating] false false     [];
    [if has_threads => wait_for_threads]       [each if in_group]     false false     [];
    [if is_exporting => wait_for_export]       [each if has_export]   false true      [];
    [after_script]                             [once]                 false false     [];
    [if has_memory_limit => make_room]         [each if is_limited]   true  true      [5 script::has_memory];
    [writable]                                 [once]                 false true      [4 script::writable];
    [has_room]                                 [each if may_refuse]   false false     [9 has_room_in_script];
    [fit_for_subscriber]                       [once]                 false false     [];
    [fresh]                                    [once]                 false false     [2 script::fresh];
    [loaded]                                   [once]                 false false     [];
    [caught_up]                                [once]                 false false     [];
    [not_busy]                                 [once]                 false false     [];
    [not_a_monitor]                            [once]                 false false     [];
    [unpaused]                                 [once]                 false false     [];
    [if was_stalled => wait_for_role]          [once]                 false false     [];
    [if outruns_replicas => wait_for_replicas] [once]                 false false     [];
    [if disk_is_late => wait_for_disk]         [once]                 false false     [];
    [if is_short => wait_for_budget]           [each if has_shortage] false true      [];
    [if is_restore => decode_payload]          [once]                 false false     [];
    [if may_be_cold => wait_for_values]        [each if has_flex]     true  false     [8 script::has_values];
}

fn has_rules(engine: &Engine, client: SessionHandle) -> bool {
    !engine.accounts[engine.sessions[client].shown_user()].is_unrestricted
}

fn in_cluster(engine: &Engine, _: SessionHandle) -> bool {
    engine.cluster.is_some()
}

fn in_group(engine: &Engine, _: SessionHandle) -> bool {
    engine.group.is_some()
}

fn is_migrating(engine: &Engine, _: SessionHandle) -> bool {
    !engine.migrations.is_empty()
}

fn has_export(engine: &Engine, _: SessionHandle) -> bool {
    engine.transfer.is_exporting()
}

fn is_limited(engine: &Engine, _: SessionHandle) -> bool {
    engine.config.maxmemory_bytes != 0
}
