//! What a request may do. Every rule that refuses or delays requests uses this answer.
//!
//! For most commands it consists of the command's own flags. EXEC may do what the queued commands may do. A
//! script may do what its shebang declares, or anything if it has none.

use seawall_base::protocol::request::Request;

use super::gates::Admission;
use crate::clients::session::Session;
use crate::command::command_flags::{Flag, Intent};
use crate::command::table::Row;
use crate::{Engine, Queued};

/// With one of these flags, the intent depends on the request.
const VARIES: u32 = Flag::RunsQueue.bit() | Flag::RunsScript.bit();

impl Engine {
    /// What a request may do, including the commands that it runs.
    #[inline]
    pub(crate) fn intent(&self, &Admission { session, row, request, .. }: &Admission<'_>) -> Intent {
        if row.flags & VARIES == 0 {
            Intent::of(row.flags)
        } else {
            self.varying_intent(session, row, request)
        }
    }

    #[cold]
    fn varying_intent(&self, session: &Session, row: &Row, request: Request<'_>) -> Intent {
        if row.has(Flag::RunsScript) {
            return self.intent_of_script(row, request);
        }
        let Some(transaction) = &session.transaction else { return Intent::of(row.flags) };
        let queued = match transaction.intent() {
            // A function may have been replaced since the command was queued.
            intent if intent.has_any(Flag::RunsScript) => {
                let intents = transaction.queue.iter().map(|queued| self.intent_of_queued(queued));
                intents.fold(Intent::default(), Intent::and)
            }
            intent => intent,
        };
        Intent::of(row.flags).and(queued)
    }

    fn intent_of_queued(&self, Queued { request, prepared, .. }: &Queued) -> Intent {
        // A request without a command is never queued.
        let row = self.table.row(prepared.command.unwrap_or_default());
        match row.has(Flag::RunsScript) {
            true => self.intent_of_script(row, request.request()),
            false => Intent::of(row.flags),
        }
    }

    fn intent_of_script(&self, row: &Row, request: Request<'_>) -> Intent {
        let shebang = self.scripts.shebang(row.command.name, request.arg(1));
        Intent::of(shebang.map_or(row.flags, |shebang| shebang.refine(row.flags)))
    }
}
