//! INFO flex, with the names and units that Prometheus expects.

use super::Metrics;
use super::names::OF_FLEX;
use super::text::Page;
use crate::observability::figures::{Value, View};

impl Metrics {
    pub(super) fn flex(&self, page: &mut Page, view: &View<'_>) {
        let Value::Text(status) = self.read("flex_status", view) else { return };
        page.metric(["seawall_", "flex_status"], "gauge", &["1 for the status of the file of cold values."]);
        for name in ["ok", "full", "failing"] {
            page.sample(&[("status", name)], status == name);
        }
        self.write_named(page, ("seawall_", OF_FLEX), &[], view);
        ["p50", "p99", "p999"].into_iter().for_each(|percentile| self.read_time(page, percentile, view));
    }

    fn read_time(&self, page: &mut Page, percentile: &str, view: &View<'_>) {
        let Value::Whole(micros) = self.read(&format!("flex_read_{percentile}_usec"), view) else { return };
        let help = ["A percentile of the time of a fetch, since the start or CONFIG RESETSTAT."];
        page.metric(["seawall_", &format!("flex_read_{percentile}_seconds")], "gauge", &help);
        page.sample(&[], Value::Decimal(micros as f64 / 1e6, 6));
    }
}
