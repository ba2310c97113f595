//! `/metrics`: the table of [`figures`](super::figures) in Prometheus's text format.
//!
//! What redis_exporter has too begins with `redis_`, and has its names, labels and units. What only Seawall can
//! tell begins with `seawall_`. A value that is not known is absent, and no label holds a key or a client.

mod flex;
mod labelled;
mod names;
mod regions;
mod text;

use std::collections::BTreeMap;

use seawall_base::time::Now;

use super::figures::{Family, Figure, Kind, REGIONS, Row, SAFETY, SECTIONS, SENTINEL_SECTIONS, Value, View};
use crate::{Engine, SEAWALL_VERSION};
use text::{Labels, Page};

/// The figures of a node that are metrics. Finding them by name takes longer than reading them, so it is done once.
pub struct Metrics {
    figures: BTreeMap<&'static str, &'static Figure>,
    /// Those without labels, each with its metric.
    plain: Vec<(&'static Figure, &'static str)>,
}

impl Metrics {
    /// The metrics of a server, or of a sentinel.
    pub fn new(is_sentinel: bool) -> Metrics {
        let sections = if is_sentinel { SENTINEL_SECTIONS } else { SECTIONS };
        let single = sections.iter().flat_map(|section| section.rows).filter_map(|row| match row {
            Row::One(figure) => Some((figure.field.name, figure)),
            Row::Each(_) => None,
        });
        let figures: BTreeMap<_, _> = single.collect();
        let names = names::SAME.split(' ').map(|name| (name, name)).chain(names::RENAMED.iter().copied());
        let plain = names.filter_map(|(field, metric)| Some((*figures.get(field)?, metric))).collect();
        Metrics { figures, plain }
    }

    /// The page for a scrape.
    pub fn render(&self, engine: &Engine, now: Now) -> String {
        let (view, page) = (&View::new(engine, now), &mut Page::default());
        if engine.config.proxy.is_sidecar() {
            return self.render_sidecar(page, view);
        }
        page.text.reserve(32 << 10);
        self.instance(page, view);
        self.plain.iter().for_each(|(figure, name)| write(page, ["redis_", name], &[], figure, view));
        self.link(page, view);
        labelled::write_all(page, view);
        self.own(page, view);
        self.flex(page, view);
        if engine.config.value_compression.enabled {
            self.write_named(page, ("seawall_", names::OF_COMPRESSION), &[], view);
        }
        write_region(page, view);
        write_state(page, engine);
        std::mem::take(&mut page.text)
    }

    /// With the metrics of a server, dashboards and alerts would take a sidecar for an empty primary.
    fn render_sidecar(&self, page: &mut Page, view: &View<'_>) -> String {
        const OF_PROCESS: [&str; 5] =
            ["used_memory_rss", "used_cpu_sys", "used_cpu_user", "uptime_in_seconds", "rejected_connections"];
        let of_process = self.plain.iter().filter(|(figure, _)| OF_PROCESS.contains(&figure.field.name));
        of_process.for_each(|(figure, name)| write(page, ["redis_", name], &[], figure, view));
        let own = self.figures.iter().filter(|(name, _)| name.starts_with("proxy_") || **name == "ready");
        own.for_each(|(_, figure)| write_own(page, figure, view));
        std::mem::take(&mut page.text)
    }

    fn read<'a>(&self, field: &str, view: &View<'a>) -> Value<'a> {
        self.figures.get(field).map_or(Value::Absent, |figure| (figure.read)(view))
    }

    fn instance(&self, page: &mut Page, view: &View<'_>) {
        let values = names::OF_INSTANCE.map(|field| self.read(field, view).to_string());
        let labels: Vec<_> = names::OF_INSTANCE.into_iter().zip(values.iter().map(String::as_str)).collect();
        page.metric(["redis_", "up"], "gauge", &["Always 1."]).sample(&[], 1);
        page.metric(["redis_", "instance_info"], "gauge", &["What this node is."]).sample(&labels, 1);
        let started = view.engine.identity.started.wall.seconds();
        page.metric(["redis_", "start_time_seconds"], "gauge", &["When it started."]).sample(&[], started);
    }

    fn link(&self, page: &mut Page, view: &View<'_>) {
        let Some(upstream) = &view.engine.replication.upstream else { return };
        let (port, read_only) = (upstream.port.to_string(), self.read("slave_read_only", view).to_string());
        let labels = [("master_host", &*upstream.host), ("master_port", &port), ("read_only", &read_only)];
        page.metric(["redis_", "slave_info"], "gauge", &["The primary of this replica."]).sample(&labels, 1);
        self.write_named(page, ("redis_", names::OF_LINK), &labels[..2], view);
    }

    fn own(&self, page: &mut Page, view: &View<'_>) {
        let version = [("version", SEAWALL_VERSION)];
        page.metric(["seawall_", "build_info"], "gauge", &["Seawall's version."]).sample(&version, 1);
        self.write_named(page, ("seawall_", names::OWN), &[], view);
        for row in SAFETY.rows {
            match row {
                Row::One(figure) => write_own(page, figure, view),
                Row::Each(family) => write_family(page, family, view),
            }
        }
    }

    fn write_named(
        &self,
        page: &mut Page,
        (prefix, names): (&str, &[(&str, &str)]),
        labels: &Labels,
        view: &View,
    ) {
        let found = names.iter().filter_map(|(field, name)| Some((self.figures.get(field)?, name)));
        found.for_each(|(figure, name)| write(page, [prefix, name], labels, figure, view));
    }
}

/// A figure of the section `safety`. Prometheus wants `_total` at the end of a counter's name.
fn write_own(page: &mut Page, figure: &Figure, view: &View<'_>) {
    match (figure.field.kind, figure.field.name) {
        (Kind::Text, _) => {}
        (Kind::Counter, name) if !name.ends_with("_total") => {
            write(page, ["seawall_", &format!("{name}_total")], &[], figure, view)
        }
        (_, name) => write(page, ["seawall_", name], &[], figure, view),
    }
}

/// The figures of a module's state, once it is in use.
fn write_state(page: &mut Page, engine: &Engine) {
    for figure in engine.state().figures().into_iter().filter(|_| engine.has_state()) {
        let help = ["The field ", figure.name, " of INFO."];
        page.metric(["seawall_", figure.name], "gauge", &help).sample(&[], figure.value);
    }
}

fn write_region(page: &mut Page, view: &View<'_>) {
    for row in REGIONS.rows {
        match row {
            Row::One(figure) => write_own(page, figure, view),
            Row::Each(_) => regions::write_peers(page, view),
        }
    }
}

fn type_of(kind: Kind) -> &'static str {
    if kind == Kind::Counter { "counter" } else { "gauge" }
}

fn write(page: &mut Page, name: [&str; 2], labels: &Labels<'_>, figure: &Figure, view: &View<'_>) {
    let help = figure.own.map_or(["The field ", figure.field.name, " of INFO."], |own| [own, "", ""]);
    let value = match (figure.read)(view) {
        Value::Text(word) if figure.field.kind == Kind::State => matches!(&*word, "ok" | "up").into(),
        value => value,
    };
    page.metric(name, type_of(figure.field.kind), &help).sample(labels, value);
}

/// A family with one figure for each member.
fn write_family(page: &mut Page, family: &Family, view: &View<'_>) {
    let (name, help) =
        (family.prefix.trim_end_matches('_'), ["The fields ", family.prefix, "* of INFO safety."]);
    page.metric(["seawall_", name], type_of(family.fields[0].kind), &help);
    for mut member in (family.read)(view) {
        page.sample(&[(family.label, &member.label)], member.values.swap_remove(0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_with_a_metric_exists() {
        let (server, sentinel) = (Metrics::new(false), Metrics::new(true));
        let pairs = [names::RENAMED, names::OF_LINK, names::OWN, names::OF_FLEX].concat();
        let fields = names::SAME.split(' ').chain(names::OF_INSTANCE).chain(pairs.iter().map(|pair| pair.0));
        let is_missing = |it: &&str| !server.figures.contains_key(it) && !sentinel.figures.contains_key(it);
        assert_eq!(fields.filter(is_missing).collect::<Vec<_>>(), [""; 0]);
    }
}
