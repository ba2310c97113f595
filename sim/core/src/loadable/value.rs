//! The data type of `mock-typed`: a list of texts.

use std::cell::RefCell;
use std::rc::Rc;

use seawall_data::dump::{Field, Opaque};
use seawall_data::types::module::{Fields, ModuleRef, ModuleValue, ValueType};

pub(super) const TYPE_NAME: &str = "mock-list";
pub(super) static TYPE: ValueType = ValueType::of_module(TYPE_NAME);

/// Like the value of a real module, it changes without the keyspace, and a clone is no snapshot.
#[derive(Clone, Debug, Default)]
pub(super) struct Elements(Rc<RefCell<Vec<Vec<u8>>>>);

/// `None` for a value of another type.
pub(crate) fn elements_of(value: ModuleRef<'_>) -> Option<Vec<Vec<u8>>> {
    Some(value.whole::<Elements>()?.0.borrow().clone())
}

impl Elements {
    pub fn read(saved: &Opaque) -> Option<Elements> {
        let text = |field| if let Field::String(text) = field { Some(text.to_vec()) } else { None };
        Some(Elements(Rc::new(RefCell::new(saved.fields.iter().map(text).collect::<Option<_>>()?))))
    }

    pub fn push(&self, element: &[u8]) {
        self.0.borrow_mut().push(element.to_vec());
    }
}

impl ModuleValue for Elements {
    type Progress = ();

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        1
    }

    fn len(&self) -> usize {
        1
    }

    fn memory_bytes(&self) -> usize {
        0
    }

    fn save(&self, (): &mut (), out: &mut Fields<'_>) -> bool {
        self.0.borrow().iter().for_each(|element| out.string(element));
        true
    }
}
