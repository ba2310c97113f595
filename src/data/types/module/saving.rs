//! Saves a clone of a value in slices.

use std::any::Any;

use super::compressing::Compressing;
use super::{Fields, Module, ModuleRef, Piece};

/// Counting unshared bytes looks at every page. So it is done after the value has written this share of its size.
const RECOUNTS: usize = 64;

/// A value as it was at one moment, and how much of it has been saved.
pub struct Saving {
    value: Module,
    progress: Box<dyn Any>,
    /// If it is present, it takes the place of `progress`.
    compressing: Option<Compressing>,
    value_bytes: usize,
    held_bytes: usize,
    uncounted_bytes: usize,
}

impl Saving {
    pub fn begin(value: &Module) -> Saving {
        Saving {
            value: value.clone(),
            progress: value.0.begin_save(),
            compressing: None,
            value_bytes: value.memory_bytes(),
            held_bytes: 0,
            uncounted_bytes: 0,
        }
    }

    /// Compresses long strings. It must be called before the first step.
    pub fn compress(&mut self) {
        self.compressing = Some(Compressing::default());
    }

    /// Does the work for about this many bytes. True when [`Piece::End`] has been passed on.
    pub fn step(&mut self, bytes: usize, each: &mut dyn FnMut(Piece<'_>)) -> bool {
        let mut done_bytes = 0;
        while done_bytes < bytes.max(1) {
            let Some(more_bytes) = self.save_next(each) else { return true };
            done_bytes += more_bytes;
        }
        self.count(done_bytes);
        false
    }

    /// Returns a measure of the work, unless the value is complete.
    fn save_next(&mut self, each: &mut dyn FnMut(Piece<'_>)) -> Option<usize> {
        if let Some(compressing) = &mut self.compressing {
            let bytes = compressing.step(&*self.value.0, each);
            return (!compressing.is_done()).then_some(bytes);
        }
        let mut out = Fields::new(each);
        if self.value.0.save(&mut *self.progress, &mut out) {
            out.end();
            return None;
        }
        Some(out.written_bytes)
    }

    fn count(&mut self, written_bytes: usize) {
        self.uncounted_bytes += written_bytes;
        if self.uncounted_bytes >= self.value_bytes / RECOUNTS {
            (self.held_bytes, self.uncounted_bytes) = (self.value.0.unshared_bytes(), 0);
        }
    }

    /// Bytes of pages that the key no longer has, when they were last counted.
    pub fn held_bytes(&self) -> usize {
        self.held_bytes.min(self.value.memory_bytes())
    }

    pub fn free(&mut self, pages: usize) -> bool {
        self.value.dismantle(pages)
    }
}

impl ModuleRef<'_> {
    /// [`ModuleRef::save`] that compresses the strings of [`Fields::begin_string`].
    pub(crate) fn save_compressed(self, each: &mut dyn FnMut(Piece<'_>)) {
        let ModuleRef::Whole(module) = self else { return self.save(each) };
        let mut compressing = Compressing::default();
        while !compressing.is_done() {
            compressing.step(&*module.0, each);
        }
    }
}
