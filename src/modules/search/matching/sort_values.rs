//! The values by which hits are sorted. Texts lie in pages, so that growing copies little and dropping frees few blocks.

use seawall_base::tuned;
use seawall_search_query::document::ColumnValue;
use seawall_search_query::work::Work;

const PAGE_BYTES: usize = 256 * 1024;
const FREED_BYTES_PER_UNIT: usize = 128;

/// Stands for a value. It owns a space for a text, which passes to the value that replaces it.
#[derive(Clone, Copy, Default, Debug)]
pub struct Kept {
    content: Content,
    space: Space,
}

#[derive(Clone, Copy, Default, Debug)]
enum Content {
    #[default]
    Missing,
    Number(f64),
    /// The space has the double, and then the digits.
    Long {
        len: usize,
    },
    EmptyText,
    Text {
        len: usize,
    },
}

#[derive(Clone, Copy, Default, Debug)]
struct Space {
    page: u32,
    start: u32,
    len: usize,
}

#[derive(Default, Debug)]
pub struct SortValues {
    pages: Vec<Vec<u8>>,
    bytes: usize,
}

impl SortValues {
    pub fn add(&mut self, value: Option<ColumnValue<'_>>) -> Kept {
        self.replace(Kept::default(), value)
    }

    pub fn replace(&mut self, Kept { mut space, .. }: Kept, value: Option<ColumnValue<'_>>) -> Kept {
        let content = match value {
            None => Content::Missing,
            Some(ColumnValue::Number(number)) => Content::Number(number),
            Some(ColumnValue::Long(number, digits)) => {
                Content::Long { len: self.write(&mut space, &[&number.to_ne_bytes(), digits].concat()) }
            }
            Some(ColumnValue::Text([])) => Content::EmptyText,
            Some(ColumnValue::Text(text)) => Content::Text { len: self.write(&mut space, text) },
        };
        Kept { content, space }
    }

    /// A space at least doubles, so all that were given up are smaller than those in use. Returns the length.
    fn write(&mut self, space: &mut Space, text: &[u8]) -> usize {
        if text.len() > space.len {
            *space = self.allocate(text.len().max(2 * space.len));
        }
        self.pages[space.page as usize][space.start as usize..][..text.len()].copy_from_slice(text);
        text.len()
    }

    fn allocate(&mut self, len: usize) -> Space {
        if self.pages.last().is_none_or(|last| last.len() + len > last.capacity()) {
            let capacity = self.bytes.min(tuned!(PAGE_BYTES, 1..=64)).max(len);
            self.pages.push(Vec::with_capacity(capacity));
            self.bytes += capacity;
        }
        let page = self.pages.len() - 1;
        let start = self.pages[page].len();
        self.pages[page].resize(start + len, 0);
        Space { page: page as u32, start: start as u32, len }
    }

    pub fn get(&self, Kept { content, space }: Kept) -> Option<ColumnValue<'_>> {
        let bytes = |len: usize| &self.pages[space.page as usize][space.start as usize..][..len];
        Some(match content {
            Content::Missing => return None,
            Content::Number(number) => ColumnValue::Number(number),
            Content::EmptyText => ColumnValue::Text(&[]),
            Content::Text { len } => ColumnValue::Text(bytes(len)),
            Content::Long { len } => {
                let (number, digits) = bytes(len).split_first_chunk()?;
                ColumnValue::Long(f64::from_ne_bytes(*number), digits)
            }
        })
    }

    /// False if no page was left.
    pub fn free_page(&mut self, work: &mut Work) -> bool {
        let Some(page) = self.pages.pop() else { return false };
        self.bytes -= page.capacity();
        work.spend(page.capacity() / FREED_BYTES_PER_UNIT);
        true
    }

    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replaced_texts_leave_the_others_intact_and_take_bounded_memory() {
        let mut values = SortValues::default();
        let mut all = vec![(values.add(None), None); 5];
        for round in 0..3000 {
            let text = (round % 11 != 0).then(|| vec![round as u8; round / (3 + round % 7)]);
            all[round % 5] = (values.replace(all[round % 5].0, text.as_deref().map(ColumnValue::Text)), text);
            assert!(
                all.iter().all(|(kept, text)| values.get(*kept) == text.as_deref().map(ColumnValue::Text))
            );
        }
        assert!(values.memory_bytes() < 8 * 5 * 1000, "{}", values.memory_bytes());
    }
}
