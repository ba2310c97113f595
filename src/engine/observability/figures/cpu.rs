//! The CPU times of the process. Those of child processes are 0, because there are none.

use std::time::Duration;

use super::Unit::Seconds;
use super::row::{Row, counter};
use super::{Family, Field, Kind, Member, Value, View};

pub(super) const ROWS: &[Row] = &[
    counter("used_cpu_sys", Seconds, |view| precise(view.engine.process_cpu.system)),
    counter("used_cpu_user", Seconds, |view| precise(view.engine.process_cpu.user)),
    counter("used_cpu_sys_children", Seconds, |_| precise(Duration::ZERO)),
    counter("used_cpu_user_children", Seconds, |_| precise(Duration::ZERO)),
    counter("used_cpu_sys_main_thread", Seconds, |view| precise(view.engine.process_cpu.thread_system)),
    counter("used_cpu_user_main_thread", Seconds, |view| precise(view.engine.process_cpu.thread_user)),
    // This thread never waits awake, so all its CPU time is work.
    counter("used_active_time_main_thread", Seconds, |view| {
        precise(view.engine.process_cpu.thread_system + view.engine.process_cpu.thread_user)
    }),
    Row::Each(Family {
        prefix: "used_active_time_io_thread_",
        label: "thread",
        fields: &[Field { name: "", kind: Kind::Counter, unit: Seconds }],
        read: io_threads,
    }),
];

fn io_threads<'a>(view: &View<'a>) -> Vec<Member<'a>> {
    let numbered = (1..).zip(&view.engine.io_threads.worked);
    numbered
        .map(|(number, worked)| Member { label: format!("{number}").into(), values: vec![precise(*worked)] })
        .collect()
}

fn precise(time: Duration) -> Value<'static> {
    Value::Decimal(time.as_secs_f64(), 6)
}
