//! [`ModuleValue`] in a form that can stand behind `dyn`.

use std::any::Any;
use std::fmt::Debug;
use std::hash::Hasher;

use super::{DigestSum, Fields, Module, ModuleValue, Piece, ValueType};
use crate::types::Moves;

pub(super) trait Erased: Any + Debug {
    fn value_type(&self) -> &'static ValueType;
    fn encoding_version(&self) -> u16;
    fn len(&self) -> usize;
    fn memory_bytes(&self) -> usize;
    fn unshared_bytes(&self) -> usize;
    fn share(&self) -> Module;
    /// The progress for [`Erased::save`].
    fn begin_save(&self) -> Box<dyn Any>;
    fn save(&self, progress: &mut dyn Any, out: &mut Fields<'_>) -> bool;
    fn save_whole(&self, each: &mut dyn FnMut(Piece<'_>));
    fn dismantle(&mut self, pages: usize) -> bool;
    /// The value in a new allocation, which has to replace this one.
    fn moved(&mut self, moves: &mut Moves<'_>) -> Option<Module>;
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool;
    fn fingerprint(&self, hasher: &mut dyn Hasher);
    fn digest(&self, sum: &mut dyn DigestSum);
    fn terms(&self, each: &mut dyn FnMut(&[u8]));
    fn take_small(&mut self) -> Option<Vec<u8>>;
}

impl<T: ModuleValue> Erased for T {
    fn value_type(&self) -> &'static ValueType {
        ModuleValue::value_type(self)
    }

    fn encoding_version(&self) -> u16 {
        ModuleValue::encoding_version(self)
    }

    fn len(&self) -> usize {
        ModuleValue::len(self)
    }

    fn memory_bytes(&self) -> usize {
        ModuleValue::memory_bytes(self)
    }

    fn unshared_bytes(&self) -> usize {
        ModuleValue::unshared_bytes(self)
    }

    fn share(&self) -> Module {
        Module::new(self.clone())
    }

    fn begin_save(&self) -> Box<dyn Any> {
        Box::new(T::Progress::default())
    }

    fn save(&self, progress: &mut dyn Any, out: &mut Fields<'_>) -> bool {
        let progress = progress.downcast_mut().expect("the progress comes from `begin_save` of this value");
        ModuleValue::save(self, progress, out)
    }

    fn save_whole(&self, each: &mut dyn FnMut(Piece<'_>)) {
        let (mut progress, mut out) = (T::Progress::default(), Fields::new(each));
        while !ModuleValue::save(self, &mut progress, &mut out) {}
        out.end();
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        ModuleValue::dismantle(self, pages)
    }

    fn moved(&mut self, moves: &mut Moves<'_>) -> Option<Module> {
        moves.moved(self).map(|moved| Module(moved))
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        ModuleValue::defrag(self, moves)
    }

    fn fingerprint(&self, hasher: &mut dyn Hasher) {
        ModuleValue::fingerprint(self, hasher);
    }

    fn digest(&self, sum: &mut dyn DigestSum) {
        ModuleValue::digest(self, sum);
    }

    fn terms(&self, each: &mut dyn FnMut(&[u8])) {
        ModuleValue::terms(self, each);
    }

    fn take_small(&mut self) -> Option<Vec<u8>> {
        ModuleValue::take_small(self)
    }
}
