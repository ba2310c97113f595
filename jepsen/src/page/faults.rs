//! Faults in the charts: a row for each kind, and shades behind the other rows.

use seawall_report::plot::{bar, row, text};
use seawall_report::span::Span;

use crate::nemesis::Window;

/// Grey boxes behind a row, for the times when faults were in effect.
pub fn shades(faults: &[Window], span: &Span, height: u32) -> String {
    // Moves may last for the whole run, and would shade all of it.
    let struck = faults.iter().filter(|fault| fault.effect.is_ok() && fault.kind != "move-slots");
    struck.map(|fault| bar("shade", (span.x(fault.from), span.x(fault.until)), (0, height), "")).collect()
}

/// One row for each kind of fault.
pub fn faults(faults: &[Window], span: &Span) -> String {
    let mut kinds: Vec<&str> = Vec::new();
    for fault in faults {
        if !kinds.contains(&fault.kind) {
            kinds.push(fault.kind);
        }
    }
    kinds.into_iter().map(|kind| faults_of(kind, faults, span)).collect()
}

fn faults_of(kind: &str, faults: &[Window], span: &Span) -> String {
    let (mut shapes, mut texts) = (String::new(), String::new());
    for fault in faults.iter().filter(|fault| fault.kind == kind) {
        let (from, until) = (span.x(fault.from), span.x(fault.until));
        let (class, effect) = match &fault.effect {
            Ok(effect) => ("fault", effect.clone()),
            Err(why) => ("fault none", format!("NO EFFECT: {why}")),
        };
        let (from_s, until_s) = (fault.from.as_secs_f64(), fault.until.as_secs_f64());
        let title = format!("{}, {from_s:.1} to {until_s:.1} s: {effect}", fault.name);
        shapes += &bar(class, (from, until), (2, 18), &title);
        texts += &text(from, until, 15, label(fault));
    }
    row(kind, "faults", 22, &shapes, &texts)
}

/// The part of a fault's name that says which nodes it affected, such as `n1 | n2 n3`.
fn label(fault: &Window) -> &str {
    let parted = fault.name.split_once('(').and_then(|(_, parts)| parts.strip_suffix(')'));
    parted.unwrap_or_else(|| fault.name.strip_prefix(fault.kind).unwrap_or(&fault.name).trim())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const S: Duration = Duration::from_secs(1);

    fn fault(kind: &'static str, name: &str, seconds: (u32, u32), effect: Result<&str, &str>) -> Window {
        let effect = effect.map(str::to_owned).map_err(str::to_owned);
        Window { name: name.into(), kind, nodes: vec![0], from: seconds.0 * S, until: seconds.1 * S, effect }
    }

    #[test]
    fn each_kind_of_fault_has_a_row_and_only_those_that_struck_cast_a_shade() {
        let all = [
            fault("kill", "kill n1", (0, 10), Ok("gone")),
            fault("partition", "partition 1", (10, 20), Err("<nothing> stopped")),
            fault("kill", "kill n2", (20, 40), Ok("gone")),
        ];
        let span = Span::new(40 * S);
        let rows = faults(&all, &span);
        assert_eq!(rows.matches("<div class=\"name\">").count(), 2);
        assert_eq!(rows.matches("class=\"fault\"").count(), 2);
        assert!(rows.contains("NO EFFECT: &lt;nothing&gt; stopped"));
        assert_eq!(shades(&all, &span, 50).matches("<rect").count(), 2);
        assert!(shades(&all, &span, 50).contains("x=\"5000\" y=\"0\" width=\"5000\" height=\"50\""));
    }
}
