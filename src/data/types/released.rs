//! Names of earlier versions. Programs that were written against them still compile.

use super::Payload;
use super::table::Occupied;
use super::value::{Expiry, NewValue};

impl<V: Payload> Occupied<'_, V> {
    /// Overwrites the value with an integer. The expiry stays.
    #[deprecated(note = "use `set` with `NewValue::Int` and `Expiry::Keep`")]
    pub fn set_int(&mut self, number: i64) {
        drop(self.set(NewValue::Int(number), Expiry::Keep));
    }
}
