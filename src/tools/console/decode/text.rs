//! Writes a graph as indented text, of bounded size and depth.
//!
//! A group or a long string that is used twice is written once, after a label such as `&1`. Its other places have `*1`.

use super::budget::{BYTES_MAX, DEPTH_MAX};
use super::graph::{Brackets, Graph, Group, Id, Item};
use super::outcome::Decoded;

/// A shorter string is repeated wherever it is used.
const SHARED_BYTES_MIN: usize = 256;
/// A group of a few strings and numbers with at most this size takes one line.
const LINE_BYTES_MAX: usize = 60;
const LINE_ENTRIES_MAX: usize = 8;

/// Decodes a string within the graph, if it is encoded too.
type Inner<'a> = &'a mut dyn FnMut(&[u8]) -> Option<Decoded>;

/// The text, and why it is not whole.
pub fn of(graph: &Graph, root: Id, inner: Inner) -> (Vec<u8>, Option<String>) {
    let labels = vec![0; graph.items.len()];
    let mut writer = Writer {
        graph,
        inner,
        uses: uses(graph, root),
        labels,
        last_label: 0,
        text: Vec::new(),
        problem: None,
    };
    writer.value(root, 0);
    if writer.text.len() > BYTES_MAX {
        writer.text.truncate(BYTES_MAX);
        writer.problem = Some(format!("Only the first {} MB of the text are shown.", BYTES_MAX >> 20));
    }
    (writer.text, writer.problem)
}

/// For each item, how many of those that the root leads to refer to it.
fn uses(graph: &Graph, root: Id) -> Vec<u32> {
    let (mut uses, mut open) = (vec![0; graph.items.len()], vec![root]);
    while let Some(id) = open.pop() {
        uses[id] += 1;
        if let (1, Item::Group(group)) = (uses[id], &graph.items[id]) {
            open.extend(
                group
                    .name
                    .into_iter()
                    .chain(group.entries.iter().flat_map(|it| it.0.into_iter().chain([it.1]))),
            );
        }
    }
    uses
}

struct Writer<'a> {
    graph: &'a Graph,
    inner: Inner<'a>,
    uses: Vec<u32>,
    /// Zero for an item without one.
    labels: Vec<u32>,
    last_label: u32,
    text: Vec<u8>,
    problem: Option<String>,
}

impl Writer<'_> {
    fn value(&mut self, id: Id, depth: usize) {
        if self.text.len() > BYTES_MAX || self.write_label(id) {
            return;
        }
        match &self.graph.items[id] {
            Item::Word(word) => self.escaped(word, b""),
            Item::Text(bytes) => self.string("\"", bytes, depth),
            Item::Bytes(bytes) => self.string("b\"", bytes, depth),
            Item::Group(group) if depth < DEPTH_MAX => self.group(group, depth),
            Item::Group(_) => {
                self.problem = Some(format!("What is deeper than {DEPTH_MAX} levels is not shown."));
                self.put("…");
            }
        }
    }

    /// Returns whether the item has been written before.
    fn write_label(&mut self, id: Id) -> bool {
        let is_large = match &self.graph.items[id] {
            Item::Group(group) => group.name.is_some() || !group.entries.is_empty(),
            item => item.bytes().len() >= SHARED_BYTES_MIN,
        };
        let is_written = self.labels[id] > 0;
        if is_written {
            self.put(&format!("*{}", self.labels[id]));
        } else if is_large && self.uses[id] > 1 {
            self.last_label += 1;
            self.labels[id] = self.last_label;
            self.put(&format!("&{} ", self.last_label));
        }
        is_written
    }

    fn group(&mut self, group: &Group, depth: usize) {
        group.name.into_iter().for_each(|name| self.value(name, depth + 1));
        let (open, close) = match group.brackets {
            Brackets::Square => ("[", "]"),
            Brackets::Curly => ("{", "}"),
            Brackets::Round => ("(", ")"),
        };
        self.put(if group.name.is_some() && group.brackets != Brackets::Round { " " } else { "" });
        self.put(open);
        self.entries(group, depth);
        self.put(close);
    }

    fn entries(&mut self, group: &Group, depth: usize) {
        let is_short = self.is_short(group);
        for (at, (key, value)) in group.entries.iter().enumerate() {
            self.put(if at == 0 {
                ""
            } else if is_short {
                ", "
            } else {
                ","
            });
            self.new_line((!is_short).then_some(depth + 1));
            if let Some(key) = key {
                self.value(*key, depth + 1);
                self.put(": ");
            }
            self.value(*value, depth + 1);
        }
        self.new_line((!is_short).then_some(depth));
    }

    fn is_short(&self, group: &Group) -> bool {
        let width = |id: Id| match &self.graph.items[id] {
            Item::Group(_) => LINE_BYTES_MAX + 1,
            item => item.bytes().len(),
        };
        group.entries.len() <= LINE_ENTRIES_MAX
            && group.entries.iter().map(|it| it.0.map_or(0, width) + width(it.1)).sum::<usize>()
                <= LINE_BYTES_MAX
    }

    fn string(&mut self, open: &str, bytes: &[u8], depth: usize) {
        let Some(Decoded { formats, content, problem }) = (self.inner)(bytes) else {
            self.put(open);
            self.escaped(bytes, b"\"\\");
            return self.put("\"");
        };
        self.put(&format!("{}(", formats.join(" → ")));
        for (at, line) in content.unwrap_or_default().split(|it| *it == b'\n').enumerate() {
            self.new_line((at > 0).then_some(depth));
            self.escaped(line, b"");
        }
        self.put(")");
        self.problem = self.problem.take().or(problem);
    }

    /// The page shows other bytes that are not text as escapes.
    fn escaped(&mut self, bytes: &[u8], special: &[u8]) {
        for byte in bytes.iter().take((BYTES_MAX + 1).saturating_sub(self.text.len())) {
            match byte {
                b'\n' => self.text.extend(b"\\n"),
                _ if special.contains(byte) => self.text.extend([b'\\', *byte]),
                _ => self.text.push(*byte),
            }
        }
    }

    fn new_line(&mut self, depth: Option<usize>) {
        if let Some(depth) = depth.filter(|_| self.text.len() <= BYTES_MAX) {
            self.text.push(b'\n');
            self.text.resize(self.text.len() + 2 * depth, b' ');
        }
    }

    fn put(&mut self, text: &str) {
        if self.text.len() <= BYTES_MAX {
            self.text.extend(text.as_bytes());
        }
    }
}
