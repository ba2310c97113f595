//! Writes the reply of FT.SEARCH in slices.

use seawall_base::protocol::reply::{Mark, Reply, Version};
use seawall_engine::Failure;
use seawall_engine::state::{Data, Rounds, StateRead};
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::layout::Layout;
use super::request::Request;
use crate::catalog::Catalog;
use crate::commands::common::failure;
use crate::index::Index;
use crate::matching::{Rows, Step};

const HIT_UNITS: usize = 15;
const WRITTEN_BYTES_PER_UNIT: usize = 16;

#[derive(Debug)]
pub struct Answer {
    pub rows: Rows,
    layout: Layout,
    /// The array of the hits, once it has begun. Its length is not known before, since hits may be left out.
    array: Option<Mark>,
    written_hits: usize,
}

impl Answer {
    pub fn new(request: Request<'_>, index: &Index, budget_bytes: usize) -> Result<Answer, Error> {
        let query = request.selection.options.query(&request.selection.text, index.definition())?;
        let (layout, selection) = Layout::new(request, &query, index.definition());
        Ok(Answer {
            rows: Rows::new(index, selection, query, budget_bytes)?,
            layout,
            array: None,
            written_hits: 0,
        })
    }

    fn write_head(&self, reply: &mut Reply<'_>) -> Mark {
        if reply.version() == Version::Resp2 {
            let array = reply.deferred_array();
            reply.integer(self.rows.total() as i64);
            return array;
        }
        reply.raw(b"%5\r\n+attributes\r\n*0\r\n+total_results\r\n");
        reply.integer(self.rows.total() as i64);
        reply.raw(b"+format\r\n+STRING\r\n+results\r\n");
        reply.deferred_array()
    }

    fn write_hit(&mut self, reply: &mut Reply<'_>, work: &mut Work) -> Result<(), Error> {
        if self.array.is_none() {
            self.array = Some(self.write_head(reply));
        }
        let start = reply.position();
        self.layout.write(&mut self.rows.row, reply, work)?;
        self.written_hits += 1;
        let units = HIT_UNITS + reply.position().saturating_sub(start) / WRITTEN_BYTES_PER_UNIT;
        if self.layout.explains {
            work.spend_step(units);
        } else {
            work.spend(units);
        }
        Ok(())
    }

    fn write_end(&mut self, reply: &mut Reply<'_>) {
        let array = self.array.take().unwrap_or_else(|| self.write_head(reply));
        if reply.version() == Version::Resp2 {
            return reply.close(array, 1 + self.written_hits * self.layout.width());
        }
        reply.close(array, self.written_hits);
        reply.simple("warning");
        reply.array(self.rows.warnings().count());
        self.rows.warnings().for_each(|it| reply.simple(it));
    }
}

impl StateRead for Answer {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        let (index, mut work) = (catalog.find_again(self.rows.handle()).map_err(failure)?, Work::slice());
        loop {
            let step = self.rows.next(index, data, &mut work).map_err(failure)?;
            match step {
                Step::Row => self.write_hit(reply, &mut work).map_err(failure)?,
                Step::End => self.write_end(reply),
                Step::Pending => {}
            }
            if step != Step::Row || work.is_spent() {
                return Ok(step == Step::End);
            }
        }
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.rows.rounds()
    }

    fn held_bytes(&self) -> usize {
        self.rows.held_bytes()
    }
}
