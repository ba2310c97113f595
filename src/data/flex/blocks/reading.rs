//! Reads cold blocks. A command cannot wait in the middle of a value, so the whole node waits for a block that was not read
//! ahead.

use std::io;
use std::rc::Rc;

use seawall_base::disk::{Operation, Outcome};
use seawall_base::sometimes;

use super::cache::ReadAhead;
use super::writing::block_owner;
use crate::flex::extent::Extent;
use crate::flex::segments::Hold;
use crate::flex::store::{Store, checked, malformed};

impl Store {
    pub(super) fn read_cold_block(&self, id: u64, stand_in: &dyn Fn() -> Vec<u8>) -> Rc<[u8]> {
        let read = || self.read_block_blocking(id).unwrap_or_else(|| stand_in().into());
        // A test that looks at the data must not change what the server does next.
        if self.disk.is_inspected() {
            return read();
        }
        let cached = self.blocks.borrow_mut().cache.get(id);
        cached.unwrap_or_else(|| {
            sometimes!("flex: block is read blocking");
            self.make_room_for_block();
            let bytes = read();
            self.blocks.borrow_mut().cache.insert(id, bytes.clone(), false);
            bytes
        })
    }

    fn read_block_blocking(&self, id: u64) -> Option<Rc<[u8]>> {
        let extent = *self.blocks.borrow().cold.get(&id)?;
        self.read_or_give_up(extent, || self.try_block(id, extent))
    }

    fn try_block(&self, id: u64, extent: Extent) -> io::Result<Rc<[u8]>> {
        let hold = self.segments.borrow().hold(extent);
        self.count_blocking(block_in(self.disk.read(extent), id, extent, &hold))
    }

    pub(super) fn read_block_ahead(&self, id: u64) {
        let table = &mut *self.blocks.borrow_mut();
        let is_wanted = |extent: &Extent| table.cache.wants(id, *extent) && !self.disk.is_inspected();
        let Some(extent) = table.cold.get(&id).copied().filter(is_wanted) else { return };
        sometimes!("flex: block is read ahead");
        let hold = self.segments.borrow().hold(extent);
        let read = Operation::Read { offset: extent.offset(), length: extent.bytes(), is_urgent: true };
        table.cache.reads.push(ReadAhead { id, extent, order: self.order(read, &hold), hold });
    }

    /// Puts the blocks that were read ahead into the cache. After a failure, the read that needs the block tries again.
    pub(crate) fn end_block_reads(&self) {
        let mut reads = std::mem::take(&mut self.blocks.borrow_mut().cache.reads);
        reads.retain(|read| read.order.take().map(|outcome| self.on_read_ahead(read, outcome)).is_none());
        self.blocks.borrow_mut().cache.reads = reads;
    }

    fn on_read_ahead(&self, ReadAhead { id, extent, hold, .. }: &ReadAhead, outcome: Outcome) {
        let (mut table, mut counters) = (self.blocks.borrow_mut(), self.counters.borrow_mut());
        counters.reads += 1;
        match block_in(outcome, *id, *extent, hold) {
            Ok(bytes) if table.cold.contains_key(id) && !table.cache.has(*id) => {
                table.cache.insert(*id, bytes, true)
            }
            Ok(_) => {}
            Err(_) => counters.errors += 1,
        }
    }

    /// Reads all cold blocks, and returns their records. For tests.
    pub(crate) fn check_blocks(&self) -> Result<Vec<Extent>, String> {
        let check = |(&id, &extent): (&u64, &Extent)| match self.try_block(id, extent) {
            Ok(_) => Ok(extent),
            Err(error) => Err(format!("the record of block {id} at {}: {error}", extent.offset())),
        };
        self.blocks.borrow().cold.iter().map(check).collect()
    }
}

fn block_in(outcome: Outcome, id: u64, extent: Extent, hold: &Hold) -> io::Result<Rc<[u8]>> {
    let bytes = outcome?;
    let record = checked(&bytes, extent, hold)?;
    block_owner(record).filter(|it| it.hash == id).map(|_| record.value().into()).ok_or_else(malformed)
}
