//! LATENCY DOCTOR: explains the slow events in plain text and gives advice.

use std::fmt::Write;

use seawall_engine::Engine;
use seawall_engine::stats::Series;

/// Writes the report on all events.
pub(super) fn write(engine: &Engine) -> String {
    if engine.config.latency_monitor_threshold_ms == 0 {
        return "Latency monitoring is off. Turn it on with CONFIG SET latency-monitor-threshold <milliseconds>.\n"
            .to_owned();
    }
    if engine.latency.events().len() == 0 {
        return "No latency spikes since monitoring was turned on, or since the last LATENCY RESET.\n"
            .to_owned();
    }
    let mut text = String::from("Latency spikes:\n\n");
    for (number, (event, series)) in engine.latency.events().enumerate() {
        let _ = write_event(&mut text, number + 1, event, series);
    }
    text.push_str("\nAdvice:\n\n");
    for (event, _) in engine.latency.events() {
        let _ = writeln!(text, "- {event}: {}", advice(event));
    }
    text
}

fn write_event(text: &mut String, number: usize, event: &str, series: &Series) -> std::fmt::Result {
    let count = series.samples().len() as u64;
    let sum: u64 = series.samples().map(|(_, ms)| ms).sum();
    let mean = sum / count.max(1);
    let deviation = series.samples().map(|(_, ms)| ms.abs_diff(mean)).sum::<u64>() / count.max(1);
    writeln!(
        text,
        "{number}. {event}: {count} latency spikes, average {mean} ms, mean deviation {deviation} ms, worst {} ms.",
        series.max_ms
    )
}

fn advice(event: &str) -> &'static str {
    match event {
        "command" => {
            "Find the slow commands with SLOWLOG GET. KEYS, SORT and large ranges are common causes. Use SCAN instead of KEYS."
        }
        "fast-command" => {
            "A normally fast command was slow. The machine may be short of CPU time, or may be swapping."
        }
        "expire-cycle" => {
            "Many keys expire at the same time. Add a random part to their TTLs, or lower active-expire-effort."
        }
        "active-defrag-cycle" => "A slice of active defragmentation was long. Lower active-defrag-cycle-us.",
        "eviction-cycle" => {
            "Many keys are evicted at once. Raise maxmemory, or delete large values in smaller steps."
        }
        _ => "Check what else was running on the machine at these times (see LATENCY HISTORY).",
    }
}
