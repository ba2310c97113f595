//! Text for HTML, SVG and XML. Everything that comes from servers must go through [`escape`].

use std::fmt::Display;

/// Escapes text for an element or a quoted attribute.
pub fn escape(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            '\n' | '\t' => escaped.push(character),
            // HTML and XML cannot represent these characters.
            '\u{fffe}' | '\u{ffff}' => escaped.push('\u{fffd}'),
            control if control.is_control() => escaped.push('\u{fffd}'),
            other => escaped.push(other),
        }
    }
    escaped
}

/// A number with separators, such as `1,995`.
pub fn count(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A percentage with enough digits to tell a small value from zero.
pub fn percent(percent: f64) -> String {
    match percent {
        0.0 => "0 %".into(),
        little if little < 0.01 => "under 0.01 %".into(),
        small if small < 1.0 => format!("{small:.2} %"),
        _ => format!("{percent:.1} %"),
    }
}

/// A number with its noun, such as `1 write` or `2 writes`.
pub fn counted(number: u64, what: &str) -> String {
    format!("{} {what}{}", count(number), if number == 1 { "" } else { "s" })
}

/// A table whose cells are markup. Columns whose heading begins with `#` hold numbers.
pub fn table(headings: &[&str], rows: &[Vec<String>]) -> String {
    let class = |column: usize| if headings[column].starts_with('#') { " class=n" } else { "" };
    let row = |tag: &str, cells: &[String]| {
        let cell = |(column, cell): (usize, &String)| format!("<{tag}{}>{cell}</{tag}>", class(column));
        format!("<tr>{}</tr>\n", cells.iter().enumerate().map(cell).collect::<String>())
    };
    let names: Vec<String> = headings.iter().map(|name| name.trim_start_matches('#').to_owned()).collect();
    let body: String = rows.iter().map(|cells| row("td", cells)).collect();
    format!(
        "<div class=scroll><table>\n<thead>{}</thead>\n<tbody>{body}</tbody></table></div>\n",
        row("th", &names)
    )
}

/// A heading with its content. Empty if there is no content.
pub fn part(heading: impl Display, content: &str) -> String {
    if content.is_empty() { String::new() } else { format!("<h3>{heading}</h3>\n{content}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_server_says_stays_text() {
        assert_eq!(
            escape("<b title=\"x\">'&'\u{1b}[0m"),
            "&lt;b title=&quot;x&quot;&gt;&#39;&amp;&#39;\u{fffd}[0m"
        );
    }

    #[test]
    fn figures_are_grouped() {
        let counts = [0, 999, 1000, 1_234_567].map(count);
        assert_eq!(counts, ["0", "999", "1,000", "1,234,567"]);
        assert_eq!([0.0, 0.001, 0.028, 46.27].map(percent), ["0 %", "under 0.01 %", "0.03 %", "46.3 %"]);
        assert_eq!([counted(1, "write"), counted(2, "write")], ["1 write", "2 writes"]);
    }
}
