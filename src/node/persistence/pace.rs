//! `rdb-key-save-delay` and `key-load-delay`: slow down saves and loads, so that tests can observe a node
//! meanwhile.

use std::time::Duration;

use seawall_engine::Engine;
use seawall_runtime::Runtime;

use crate::shared::Shared;

/// How often a wait checks whether the parameter has changed, or the save was aborted.
const STEP: Duration = Duration::from_millis(50);

/// A save or load that may be slowed down, with the number of keys processed so far.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Pace {
    Save(u64),
    Load(u64),
}

impl Pace {
    /// Waits for the keys that were processed since the last call.
    pub async fn keep<R: Runtime>(&mut self, shared: &Shared<R>) {
        let mut left = self.advance(&shared.engine.borrow()) as f64;
        while left > 0.0 {
            let Some(key_us) = self.key_us(&shared.engine.borrow()) else { return };
            let wait = Duration::from_secs_f64((left * key_us / 1e6).min(STEP.as_secs_f64()));
            if wait.is_zero() {
                // The rest is less than a nanosecond.
                return;
            }
            R::sleep(wait).await;
            left -= wait.as_secs_f64() * 1e6 / key_us;
        }
    }

    fn advance(&mut self, engine: &Engine) -> u64 {
        let (before, keys) = match self {
            Pace::Save(before) => (before, engine.persistence.shown()),
            Pace::Load(before) => (before, engine.persistence.loaded.keys),
        };
        keys.saturating_sub(std::mem::replace(before, keys))
    }

    /// Delay for each key in microseconds; `None` for no delay. As in Redis, a negative parameter is the
    /// number of keys for each microsecond.
    fn key_us(&self, engine: &Engine) -> Option<f64> {
        let delay = match self {
            Pace::Save(_) if engine.persistence.is_aborted() => 0,
            Pace::Save(_) => engine.config.rdb_key_save_delay_us,
            Pace::Load(_) => engine.config.key_load_delay_us,
        };
        match delay {
            0 => None,
            1.. => Some(f64::from(delay)),
            _ => Some(-1.0 / f64::from(delay)),
        }
    }
}
