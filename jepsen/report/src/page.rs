//! The frame of a page: one HTML file without scripts, fonts or network access.

use crate::markup::escape;

/// Five sentences that explain a failure or a loss. All are plain text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Story {
    /// What had to hold.
    pub promise: String,
    /// What shows that it did not: nodes, keys and times.
    pub witness: String,
    /// Where the write was at each step, or what the nodes did before.
    pub steps: Vec<String>,
    /// The event that broke the promise. Empty if the witness says all that is known.
    pub cause: String,
    /// The faults that took part.
    pub faults: String,
}

impl Story {
    /// The sentences with their labels. Further steps have an empty label.
    pub fn lines(&self) -> Vec<(&'static str, &str)> {
        let label = |place: usize| if place == 0 { "steps" } else { "" };
        let mut lines = vec![("promise", &*self.promise), ("witness", &*self.witness)];
        lines.extend(self.steps.iter().enumerate().map(|(place, step)| (label(place), &**step)));
        lines.extend(
            [("cause", &*self.cause), ("faults", &*self.faults)]
                .into_iter()
                .filter(|(_, text)| !text.is_empty()),
        );
        lines
    }

    /// The sentences as the opening of a page.
    pub fn html(&self) -> String {
        let row = |(label, text): (&str, &str)| match label {
            "" => format!("<dd class=\"steps\">{}</dd>\n", escape(text)),
            label => format!("<dt>{label}</dt><dd class=\"{label}\">{}</dd>\n", escape(text)),
        };
        format!("<dl class=\"story\">\n{}</dl>\n", self.lines().into_iter().map(row).collect::<String>())
    }
}

/// How a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Every promise that was checked held.
    Held,
    /// A promise was broken.
    Broken,
    /// The run proves nothing.
    Inconclusive,
}

impl Ending {
    /// The ending as a badge.
    pub fn badge(self) -> String {
        let (class, word) = match self {
            Ending::Held => ("held", "✓ kept"),
            Ending::Broken => ("broken", "✗ broken"),
            Ending::Inconclusive => ("open", "? proves nothing"),
        };
        format!("<span class=\"badge {class}\">{word}</span>")
    }
}

/// The whole file. `body` is markup. The title and the rows of the footer are plain text.
pub fn document(title: &str, body: &str, footer: &[(&str, String)]) -> String {
    let row = |(name, value): &(&str, String)| {
        format!("<dt>{}</dt><dd><code>{}</code></dd>\n", escape(name), escape(value))
    };
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n<title>{title}</title>\n\
         <style>\n{style}</style>\n</head>\n<body>\n<h1>{title}</h1>\n{body}\
         <footer>\n<h2>How to repeat it</h2>\n<dl>\n{rows}</dl>\n</footer>\n</body>\n</html>\n",
        title = escape(title),
        style = include_str!("style.css"),
        rows = footer.iter().map(row).collect::<String>(),
    )
}

/// Text of several lines, unchanged.
pub fn preformatted(text: &str) -> String {
    format!("<pre>{}</pre>\n", escape(text))
}

/// Markup that is hidden until its heading is clicked.
pub fn folded(heading: &str, content: &str) -> String {
    format!("<details><summary>{}</summary>\n{content}</details>\n", escape(heading))
}

/// The legend of a chart: the class of each mark, and its meaning. An entry without a class has no mark.
pub fn legend<'a>(marks: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let mark = |(class, name): (&str, &str)| match class {
        "" => format!("<li>{}</li>\n", escape(name)),
        class => format!("<li><i class=\"{class}\"></i>{}</li>\n", escape(name)),
    };
    format!("<ul class=\"key\">\n{}</ul>\n", marks.map(mark).collect::<String>())
}

/// A command line, quoted so that it can be pasted into a shell. `program` is not quoted.
pub fn command(program: &str, words: &[String]) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_=.,:/+%@".contains(letter);
    let quote = |word: &String| match !word.is_empty() && word.chars().all(is_plain) {
        true => format!(" {word}"),
        false => format!(" '{}'", word.replace('\'', r"'\''")),
    };
    format!("{program}{}", words.iter().map(quote).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_can_be_typed_again() {
        let words = ["single", "--fault=kill 1 at 5 for 2", "--out=it's;$HOME", ""].map(str::to_owned);
        let expected = r"ci/jepsen single '--fault=kill 1 at 5 for 2' '--out=it'\''s;$HOME' ''";
        assert_eq!(command("ci/jepsen", &words), expected);
    }
}
