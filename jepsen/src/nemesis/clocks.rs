//! Faults of nodes' wall clocks.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use seawall_random::Random;
use seawall_scenario::{Harm, clock_error};

use super::applied::{AppliedFault, names};
use crate::client::refuse;
use crate::deployment::{Deployment, PORT};
use crate::network::MachineId;

/// How long a request for the time may take, in milliseconds.
const TOLERANCE_MS: i64 = 500;

/// Makes a node's wall clock jump forward or back.
pub fn shift<'a>(
    deployment: &'a Deployment,
    node: MachineId,
    random: &mut Random,
) -> Result<AppliedFault<'a>, String> {
    let clock = deployment.nodes.all[node].clock.as_ref().ok_or("its clock is the machine's")?;
    let seconds = clock_error(random);
    let size = seconds.unsigned_abs();
    clock.shift(Duration::from_secs(size), seconds < 0).map_err(|e| e.to_string())?;
    // The fault counts only if the server really uses the shifted clock.
    let ahead = ahead_ms(deployment, node);
    let undo = move || {
        clock.shift(Duration::ZERO, false).map_err(|e| e.to_string())?;
        let is_wrong = ahead.as_ref().is_ok_and(|ahead| (ahead - 1000 * seconds).abs() < TOLERANCE_MS);
        let way = if seconds > 0 { "fast" } else { "slow" };
        match ahead {
            Ok(_) if is_wrong => Ok(format!("was {size} s {way}")),
            Ok(ahead) => Err(format!("the server's time was off by {ahead} ms, not {seconds} s")),
            Err(why) => Err(why),
        }
    };
    Ok(AppliedFault {
        name: format!("{} {}", Harm::Clock.name(), names(&[node])),
        nodes: vec![node],
        undo: Box::new(undo),
    })
}

/// How far the server's clock is ahead of the harness's, in milliseconds.
fn ahead_ms(deployment: &Deployment, node: MachineId) -> Result<i64, String> {
    let time = deployment.nodes.look(node, PORT, |connection| refuse(connection.ask(&["TIME"])?));
    let time = time.map_err(|e| format!("TIME: {e}"))?;
    let number = |value: &seawall_base::protocol::client::Value| {
        std::str::from_utf8(value.as_bytes()?).ok()?.parse::<i64>().ok()
    };
    let parts: Vec<i64> = time.as_values().unwrap_or_default().iter().filter_map(number).collect();
    let [seconds, micros] = parts[..] else { return Err("TIME says no time".into()) };
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Ok(1000 * seconds + micros / 1000 - now.as_millis() as i64)
}
