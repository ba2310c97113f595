//! Charts below each other that share one time axis. Each has a name at the left and a drawing that fills the
//! width of the screen.
//!
//! Shapes are stretched to that width, text is not. So text is placed at a percentage of the width, and is
//! left out where it does not fit.

use std::fmt::Write as _;

use crate::markup::escape;
use crate::span::{Span, WIDTH};

/// Width of a drawing in letters: on a large screen or paper, and on a phone.
const LETTERS: (u32, u32) = (100, 38);

/// One row. Coordinates in `shapes` are units of [`WIDTH`] horizontally and pixels vertically. `texts` come
/// from [`text`].
pub fn row(name: &str, class: &str, height: u32, shapes: &str, texts: &str) -> String {
    format!(
        "<div class=\"name\">{name}</div>\n<svg class=\"plot {class}\" height=\"{height}\">\
         <svg viewBox=\"0 0 {WIDTH} {height}\" width=\"100%\" height=\"{height}\" preserveAspectRatio=\"none\">\n{shapes}</svg>\n{texts}</svg>\n"
    )
}

/// Horizontal lines across a chart, and their labels for the margin.
pub fn scale(lines: impl Iterator<Item = (u32, String)>) -> (String, String) {
    let (mut shapes, mut names) = (String::new(), String::new());
    for (y, name) in lines {
        let _ = writeln!(shapes, "<path class=\"line\" d=\"M0 {y}H{WIDTH}\"/>");
        let _ = write!(names, "<span style=\"top:{y}px\">{name}</span>");
    }
    (shapes, names)
}

/// A box that shows `title` when the mouse is over it.
pub fn bar(class: &str, (from, until): (u32, u32), (top, height): (u32, u32), title: &str) -> String {
    // A box that is too narrow to see is widened.
    let width = until.saturating_sub(from).max(15);
    let title = if title.is_empty() { String::new() } else { format!("<title>{}</title>", escape(title)) };
    format!(
        "<rect class=\"{class}\" x=\"{from}\" y=\"{top}\" width=\"{width}\" height=\"{height}\">{title}</rect>\n"
    )
}

/// Text from `x` on, if it fits before `until`. If it fits only on a large screen, it is hidden on phones.
pub fn text(x: u32, until: u32, y: u32, text: &str) -> String {
    let letters = text.chars().count() as u32 + 1;
    let room = until.saturating_sub(x);
    let class = match (room * LETTERS.0 >= letters * WIDTH, room * LETTERS.1 >= letters * WIDTH) {
        (false, _) => return String::new(),
        (true, false) => " class=\"wide\"",
        (true, true) => "",
    };
    format!("<text{class} x=\"{}%\" dx=\"4\" y=\"{y}\">{}</text>\n", percent(x), escape(text))
}

fn percent(x: u32) -> f64 {
    f64::from(x) * 100.0 / f64::from(WIDTH)
}

/// The time axis.
pub fn axis(span: &Span) -> String {
    let (mut shapes, mut texts) = (String::new(), String::new());
    for (x, label) in span.ticks() {
        let anchor = match x {
            x if x < WIDTH / 20 => "start",
            x if x > WIDTH - WIDTH / 20 => "end",
            _ => "middle",
        };
        let _ = writeln!(shapes, "<path class=\"line\" d=\"M{x} 0V4\"/>");
        let _ =
            writeln!(texts, "<text x=\"{}%\" y=\"16\" text-anchor=\"{anchor}\">{label}</text>", percent(x));
    }
    row("", "axis", 20, &shapes, &texts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_without_room_is_left_out() {
        assert_eq!(text(0, 500, 10, "a long name"), "");
        assert!(text(0, 2000, 10, "a long name").contains("class=\"wide\""));
        assert_eq!(text(5000, WIDTH, 10, "<b>"), "<text x=\"50%\" dx=\"4\" y=\"10\">&lt;b&gt;</text>\n");
    }
}
