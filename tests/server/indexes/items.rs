//! The items of a module in an RDB file, written without Seawall's encoder.

/// Each item follows its tag.
#[derive(Default)]
pub struct Items(pub Vec<u8>);

impl Items {
    /// Each is below 64.
    pub fn numbers(&mut self, numbers: &[u8]) -> &mut Items {
        self.0.extend(numbers.iter().flat_map(|number| [2, *number]));
        self
    }

    pub fn large(&mut self, number: u64) -> &mut Items {
        self.0.extend([2, 0x81].into_iter().chain(number.to_be_bytes()));
        self
    }

    pub fn double(&mut self, number: f64) -> &mut Items {
        self.0.extend([4].into_iter().chain(number.to_le_bytes()));
        self
    }

    pub fn string(&mut self, text: &str) -> &mut Items {
        self.0.extend([&[5, text.len() as u8], text.as_bytes()].concat());
        self
    }

    pub fn name(&mut self, name: &str) -> &mut Items {
        self.string(&format!("{name}\0"))
    }

    pub fn names(&mut self, names: &[&str]) -> &mut Items {
        names.iter().fold(self.numbers(&[names.len() as u8]), |items, name| items.name(name))
    }
}
