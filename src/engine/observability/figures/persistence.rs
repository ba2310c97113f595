//! Figures about saving and loading.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_data::persistence::aof::AofPolicy;

use super::Unit::{Bytes, Count, Percent, Seconds};
use super::row::{Row, counter, flag, gauge, never, own, state};
use super::{Value, View};
use crate::durability::persistence::{Loading, Purpose};

pub(super) const ROWS: &[Row] = &[
    flag("loading", |view| {
        let is_catching_up = crate::regions::Figures::of(view.engine).is_catching_up();
        (loading(view).is_some() && !view.engine.is_async_loading() || is_catching_up).into()
    }),
    flag("async_loading", |view| view.engine.is_async_loading().into()),
    gauge("current_cow_peak", Bytes, never),
    gauge("current_cow_size_age", Seconds, never),
    gauge("current_cow_size", Bytes, |view| view.saves().held_bytes.into()),
    gauge("current_fork_perc", Percent, |view| {
        let (shown, keys) = keys_saved(view);
        Value::Decimal(100.0 * shown as f64 / keys.max(1) as f64, 2)
    }),
    gauge("current_save_keys_processed", Count, |view| keys_saved(view).0.into()),
    gauge("current_save_keys_total", Count, |view| keys_saved(view).1.into()),
    gauge("rdb_changes_since_last_save", Count, |view| view.saves().changes.into()),
    flag("rdb_bgsave_in_progress", |view| is_saving_rdb(view).into()),
    gauge("rdb_last_save_time", Seconds, |view| view.saves().last_save.into()),
    state("rdb_last_bgsave_status", |view| status(!view.saves().last_ok)),
    gauge("rdb_last_bgsave_time_sec", Seconds, |view| seconds_or_none(view.saves().last_took)),
    gauge("rdb_current_bgsave_time_sec", Seconds, |view| {
        let begun = view.saves().under_way.filter(|_| is_saving_rdb(view));
        seconds_or_none(begun.map(|(begun, ..)| since(view, begun)))
    }),
    counter("rdb_saves", Count, |view| view.saves().saves.into()),
    gauge("rdb_saves_consecutive_failures", Count, |view| view.engine.failed_saves().into()),
    // No process is forked, so no memory is copied on write.
    gauge("rdb_last_cow_size", Bytes, never),
    gauge("rdb_last_load_keys_expired", Count, |view| view.engine.persistence.loaded.expired.into()),
    gauge("rdb_last_load_keys_loaded", Count, |view| view.engine.persistence.loaded.keys.into()),
    flag("aof_enabled", |view| view.config.appendonly.into()),
    flag("aof_rewrite_in_progress", |view| view.engine.aof.rewriting().is_some().into()),
    flag("aof_rewrite_scheduled", |view| is_rewrite_scheduled(view).into()),
    gauge("aof_last_rewrite_time_sec", Seconds, |view| seconds_or_none(view.engine.aof.last_rewrite().took)),
    gauge("aof_current_rewrite_time_sec", Seconds, |view| {
        seconds_or_none(view.engine.aof.rewriting().map(|begun| since(view, begun)))
    }),
    state("aof_last_bgrewrite_status", |view| status(view.engine.aof.last_rewrite().failed)),
    counter("aof_rewrites", Count, |view| view.engine.aof.last_rewrite().begun.into()),
    gauge("aof_rewrites_consecutive_failures", Count, |view| view.engine.aof.last_rewrite().failures.into()),
    state("aof_last_write_status", |view| status(view.engine.aof.policy.refusal().is_some())),
    gauge("aof_last_cow_size", Bytes, never),
    flag("module_fork_in_progress", never),
    gauge("module_fork_last_cow_size", Bytes, never),
    gauge("aof_current_size", Bytes, |view| aof(view).map(|aof| aof.sizes().0).into()),
    gauge("aof_base_size", Bytes, |view| {
        aof(view).map(|aof| if aof.is_beginning() { 0 } else { aof.sizes().1 }).into()
    }),
    flag("aof_pending_rewrite", |view| aof(view).map(|_| is_rewrite_scheduled(view)).into()),
    gauge("aof_buffer_length", Bytes, |view| aof(view).map(AofPolicy::held).into()),
    gauge("aof_pending_bio_fsync", Count, |view| aof(view).map(AofPolicy::is_syncing).into()),
    counter("aof_delayed_fsync", Count, |view| aof(view).map(AofPolicy::delayed_syncs).into()),
    own(
        "Whether files of the open AOF were removed or replaced, and no rewrite has mended that yet. \
         Shown once that has happened.",
        flag("aof_files_lost", |view| (view.engine.aof.losses > 0).then_some(view.engine.aof.is_lost).into()),
    ),
    own(
        "How often files of the open AOF were removed or replaced. Shown once that has happened.",
        counter("aof_file_losses", Count, |view| Some(view.engine.aof.losses).filter(|it| *it > 0).into()),
    ),
    own(
        "When BACKUP SEAL or `seawall backup` last succeeded, in Unix seconds. After a restart it is known only \
         if a sealed backup is still there.",
        gauge("last_backup_time", Seconds, |view| view.engine.backup.last_time().into()),
    ),
    gauge("loading_start_time", Seconds, |view| loading(view).map(|load| load.since.wall.seconds()).into()),
    gauge("loading_total_bytes", Bytes, |view| loading(view).map(|load| load.total_bytes).into()),
    gauge("loading_loaded_bytes", Bytes, |view| loading(view).map(|load| load.loaded_bytes).into()),
    gauge("loading_loaded_perc", Percent, |view| {
        view.engine.loaded_part().map(|part| Value::Decimal(100.0 * part, 2)).into()
    }),
    gauge("loading_eta_seconds", Seconds, |view| {
        loading(view)
            .zip(view.engine.loaded_part())
            .map(|(load, part)| seconds_left(part, since(view, load.since)))
            .into()
    }),
];

/// The load under way. Figures about it exist only meanwhile.
fn loading(view: &View<'_>) -> Option<Loading> {
    view.engine.persistence.loading()
}

/// The AOF, if there is one. Its sizes and syncs are shown only then.
fn aof<'a>(view: &View<'a>) -> Option<&'a AofPolicy> {
    view.config.appendonly.then_some(&view.engine.aof.policy)
}

fn status(failed: bool) -> Value<'static> {
    if failed { "err" } else { "ok" }.into()
}

/// A duration in whole seconds, or -1 if there is none.
fn seconds_or_none(time: Option<Duration>) -> Value<'static> {
    time.map_or(-1, |time| time.as_secs() as i64).into()
}

fn since(view: &View<'_>, begun: Now) -> Duration {
    view.now.mono - begun.mono
}

/// How many keys the save under way has saved, and how many it has to save.
fn keys_saved(view: &View<'_>) -> (u64, u64) {
    view.saves().under_way.map_or((0, 0), |(_, shown, keys)| (shown, keys))
}

fn is_saving_rdb(view: &View<'_>) -> bool {
    matches!(view.engine.persistence.saving_for(), Some(Purpose::Dump | Purpose::Sync))
}

fn is_rewrite_scheduled(view: &View<'_>) -> bool {
    let aof = &view.engine.aof;
    (aof.scheduled || aof.policy.is_pending()) && aof.rewriting().is_none()
}

/// An estimate of the remaining time.
fn seconds_left(part: f64, elapsed: Duration) -> u64 {
    if part == 0.0 { 1 } else { (elapsed.as_secs_f64() * (1.0 - part) / part) as u64 }
}
