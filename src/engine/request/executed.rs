//! The result of a request: all that its caller has to know beside the reply.

use seawall_base::protocol::reply::{Gap, Gaps};

use super::given::WantedArgument;
use crate::command::flow::Flow;

/// When a request counts in the statistics and the logs of commands.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub enum Count {
    /// It has ended. `reply_bytes` is 0 if it was refused.
    Now {
        /// The size of its reply, with the gaps.
        reply_bytes: usize,
    },
    /// It was queued, or its client waits. It counts when it gets its reply.
    Later,
}

impl Count {
    /// That of a request which has not run.
    pub(crate) const REFUSED: Count = Count::Now { reply_bytes: 0 };
}

/// What a request leaves for its connection to do before any other request of that connection runs.
#[doc(hidden)]
#[derive(Debug)]
pub struct Rest {
    /// What the node has to do for it.
    pub flow: Flow,
    /// The places in the output at which the connection has to send large strings that were not copied into it.
    pub gaps: Gaps,
    /// The large argument that the connection has to hand over, before any other command runs.
    pub argument: Option<WantedArgument>,
}

impl Rest {
    /// Nothing but a flow.
    pub(crate) fn of(flow: Flow) -> Rest {
        Rest { flow, gaps: None, argument: None }
    }

    /// The number of bytes that the output lacks because of the gaps.
    pub fn gap_bytes(&self) -> usize {
        bytes_of(&self.gaps)
    }

    /// Takes the gaps, in their order.
    pub fn take_gaps(&mut self) -> Vec<Gap> {
        self.gaps.take().map_or_else(Vec::new, |gaps| *gaps)
    }

    /// Whether the connection may go on with its next request.
    pub fn is_nothing(&self) -> bool {
        matches!(self, Rest { flow: Flow::Continue, gaps: None, argument: None })
    }

    /// `None` if there is nothing to do.
    pub(crate) fn boxed(self) -> Option<Box<Rest>> {
        if self.is_nothing() { None } else { Some(Box::new(self)) }
    }
}

pub(crate) fn bytes_of(gaps: &Gaps) -> usize {
    gaps.iter().flat_map(|gaps| gaps.iter()).map(|gap| gap.part.len()).sum()
}

/// The result of a request that has run, was queued, has to wait or was refused.
pub(crate) struct Executed {
    pub count: Count,
    /// `None` for nearly all requests, which leave only their reply. So these cost one test, and no allocation.
    pub rest: Option<Box<Rest>>,
}

impl Executed {
    pub fn new(count: Count, flow: Flow) -> Executed {
        Executed { count, rest: Rest::of(flow).boxed() }
    }

    /// Takes what is left to do, which may be nothing.
    #[inline]
    pub fn take_rest(&mut self) -> Rest {
        self.rest.take().map_or(Rest::of(Flow::Continue), |rest| *rest)
    }

    /// The flow of a request that no connection has sent, and that therefore has no gaps and takes no argument.
    #[inline]
    pub fn into_flow(mut self) -> Flow {
        let Rest { flow, gaps, argument } = self.take_rest();
        debug_assert!(gaps.is_none() && argument.is_none(), "the reply or the value would stay incomplete");
        flow
    }
}

/// What the last request that ran through a method of `in_steps.rs` has left.
pub(crate) struct LastRequest {
    pub count: Count,
    pub gaps: Gaps,
    pub argument: Option<WantedArgument>,
}

impl Default for LastRequest {
    fn default() -> LastRequest {
        LastRequest { count: Count::REFUSED, gaps: None, argument: None }
    }
}

impl LastRequest {
    /// Keeps gaps and an argument until they are taken, and returns the flow.
    pub fn keep(&mut self, Rest { flow, gaps, argument }: Rest) -> Flow {
        self.gaps = gaps.or(self.gaps.take());
        self.argument = argument.or(self.argument.take());
        flow
    }
}
