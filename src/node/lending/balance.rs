//! Decides from the load how many lanes are used, and how many connections the engine's thread serves itself.

/// Another lane starts when the present threads are busier than this, in percent, and as much of a core is idle.
const BUSY: u32 = 70;
/// A lane is emptied when the others could do its work at this load.
const EASY: u32 = 50;
/// With all lanes as busy as this, the engine's thread helps if it can.
const FULL: u32 = 75;
/// The load must have been low for this many periods.
const CALM_PERIODS: u32 = 10;
/// With fewer reads and writes in a second, sockets are not what keeps a thread busy.
const CALLS_MIN: u64 = 10_000;
/// The share of the engine's thread changes by this many percent in a period.
const STEP: u32 = 5;

/// The load in one period.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub engine_percent: u32,
    /// The sum over all lanes.
    pub lanes_percent: u32,
    /// The sum over the cores that the node may use.
    pub idle_percent: u32,
    /// Reads from sockets and writes to them.
    pub calls_per_second: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Plan {
    /// The number of lanes that get connections.
    pub lanes: usize,
    /// The share of busy connections that are not lent.
    kept_percent: u32,
    calm_periods: u32,
}

impl Plan {
    pub fn with(lanes: usize) -> Plan {
        Plan { lanes, ..Plan::default() }
    }

    /// Whether another lane would help, if it had a core.
    pub fn is_strained(self, load: Load, lanes_max: usize) -> bool {
        self.mean(load) > BUSY && self.lanes < lanes_max && load.calls_per_second >= CALLS_MIN
    }

    fn mean(self, load: Load) -> u32 {
        load.lanes_percent.checked_div(self.lanes as u32).unwrap_or(load.engine_percent)
    }

    pub fn next(self, load: Load, lanes_max: usize) -> Plan {
        if self.is_strained(load, lanes_max) && load.idle_percent > BUSY {
            return Plan::with(self.lanes + 1);
        }
        match if self.has_too_many(load) { self.calm_periods + 1 } else { 0 } {
            CALM_PERIODS.. => Plan::with(self.lanes - 1),
            calm_periods => Plan {
                kept_percent: self.next_share(load.engine_percent, self.mean(load)),
                calm_periods,
                ..self
            },
        }
    }

    fn has_too_many(self, load: Load) -> bool {
        match self.lanes {
            0 => false,
            1 => load.engine_percent + load.lanes_percent < EASY || load.calls_per_second < CALLS_MIN / 2,
            lanes => load.lanes_percent < EASY * (lanes as u32 - 1),
        }
    }

    fn next_share(self, engine: u32, lanes: u32) -> u32 {
        match lanes {
            FULL.. if engine < BUSY => (self.kept_percent + STEP).min(100 / (self.lanes as u32 + 1)),
            _ if engine > lanes => self.kept_percent.saturating_sub(STEP),
            _ => self.kept_percent,
        }
    }

    /// Whether the connection with this index is not to be lent. The golden ratio spreads neighbours evenly.
    pub fn keeps(self, index: usize) -> bool {
        self.lanes == 0 || index * 618 % 1000 < self.kept_percent as usize * 10
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The plans of 30 s in which clients want this much work on sockets, in percent of a core. Commands take a
    /// twentieth of that.
    fn plans(first: Plan, wanted: u32, lanes_max: usize) -> Vec<Plan> {
        let next = |plan: &Plan| {
            let kept = if plan.lanes == 0 { wanted } else { wanted * plan.kept_percent / 100 };
            let (engine_percent, lanes_percent) =
                (100.min(kept + wanted / 20), (wanted - kept).min(100 * plan.lanes as u32));
            Some(plan.next(
                Load {
                    engine_percent,
                    lanes_percent,
                    idle_percent: 100,
                    calls_per_second: u64::from(wanted) * 3000,
                },
                lanes_max,
            ))
        };
        std::iter::successors(Some(first), next).take(300).collect()
    }

    #[test]
    fn any_steady_load_gets_enough_lanes_and_keeps_their_number() {
        for (wanted, first) in (0..1000).step_by(7).flat_map(|wanted| [(wanted, 0), (wanted, 15)]) {
            let settled = &plans(Plan::with(first), wanted, 15)[200..];
            let lanes = settled[0].lanes as u32;
            assert!(settled.iter().all(|plan| plan.lanes == settled[0].lanes), "{wanted}");
            assert!(
                wanted < 75 * lanes.max(1) && lanes <= wanted / 45 + u32::from(wanted > 45),
                "{wanted}: {lanes}"
            );
        }
    }

    #[test]
    fn with_two_threads_both_serve_sockets() {
        let plan = plans(Plan::default(), 170, 1)[299];
        assert!((15..=25).contains(&(0..50).filter(|index| plan.keeps(*index)).count()), "{plan:?}");
    }

    #[test]
    fn a_lane_starts_only_for_work_on_sockets_and_with_an_idle_core() {
        for (calls_per_second, idle_percent, lanes) in [(300_000, 100, 1), (50, 100, 0), (300_000, 20, 0)] {
            let load = Load { engine_percent: 100, lanes_percent: 0, idle_percent, calls_per_second };
            assert_eq!(Plan::default().next(load, 7).lanes, lanes, "{load:?}");
        }
    }
}
