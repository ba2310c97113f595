//! SHARD INFO.

use seawall_engine::{Call, Engine, Failure};
use seawall_ha::shard::{ShardState, slots_text};

pub(super) fn info(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.check_strong()?;
    let text: String =
        fields(call.engine).iter().map(|(name, value)| format!("shard_{name}:{value}\r\n")).collect();
    call.reply.verbatim("txt", text.as_bytes());
    Ok(())
}

fn fields(engine: &Engine) -> Vec<(&'static str, String)> {
    let state = engine.strong.known_state();
    let job = state.and_then(|state| state.job.as_ref());
    vec![
        ("state", condition(state, engine.strong.awaits_recognition()).into()),
        ("cluster", or_empty(state.map(|state| state.cluster))),
        ("id", or_empty(state.map(|state| state.id))),
        ("primary", or_empty(engine.group.as_ref().and_then(|member| member.group.primary_address()))),
        ("slots", or_empty(state.map(|state| slots_text(&state.owned)))),
        ("revision", state.map_or(0, |state| state.revision).to_string()),
        ("known_shards", engine.strong.hints().map_or(0, |hints| hints.map().shards.len()).to_string()),
        ("job", job.map_or("none".into(), |job| format!("{:?}", job.stage).to_lowercase())),
        ("job_partner", or_empty(job.map(|job| job.partner()))),
        ("job_slots", or_empty(job.map(|job| slots_text(&job.moved.slots)))),
        ("pending_drops", state.map_or(0, |state| state.aborted.len()).to_string()),
        ("members_version", state.map_or(0, |state| state.map.members_version(state.id)).to_string()),
    ]
}

fn condition(state: Option<&ShardState>, awaits_recognition: bool) -> &'static str {
    match state {
        None => "none",
        Some(state) if state.is_removed() => "removed",
        Some(state) if state.superseded_by.is_some() => "superseded",
        Some(state) if state.needs_repair => "needs-repair",
        Some(state) if awaits_recognition && !state.owned.is_empty() => "unconfirmed",
        Some(_) => "ok",
    }
}

fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}
