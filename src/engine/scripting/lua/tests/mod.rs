//! Tests of the machine alone. `ci/sanitize --lua` runs them under AddressSanitizer.

mod budget;
mod properties;
mod stopping;

use super::{CodeId, Limits, Machine, Outcome, Step};

const BUDGET_BYTES: usize = 4 << 20;

/// Drives a machine. Each command has the same reply.
struct Driver {
    machine: Machine,
    /// A script is killed after this many slices.
    slices_max: usize,
    reply: Vec<u8>,
}

impl Driver {
    fn new(slices_max: usize) -> Driver {
        let mut machine = Machine::new(Limits::simulated()).unwrap();
        machine.set_budget(BUDGET_BYTES);
        Driver { machine, slices_max, reply: b"+OK\r\n".to_vec() }
    }

    fn compile(&mut self, source: &str) -> CodeId {
        match self.machine.compile(source.as_bytes()) {
            Outcome::Compiled(code) => code,
            other => panic!("{source}: {other:?}"),
        }
    }

    fn eval(&mut self, source: &str) -> String {
        let code = self.compile(source);
        self.run(code, &[])
    }

    /// The reply, or the text of the error.
    fn run(&mut self, code: CodeId, words: &[&[u8]]) -> String {
        let step = self.machine.start(|run| (run.code, run.words) = (code, words.iter().collect()));
        match self.finish(step) {
            Outcome::Thrown(thrown) => String::from_utf8_lossy(&thrown.text).into_owned(),
            _ => self.machine.with_result(|reply| String::from_utf8_lossy(reply).into_owned()),
        }
    }

    fn finish(&mut self, mut step: Step) -> Outcome {
        let mut slices = 0;
        loop {
            match step {
                Step::Done(outcome) => return outcome,
                _ if slices > self.slices_max => panic!("a killed script goes on"),
                Step::Slice => slices += 1,
                Step::Call => self.machine.with_call(|_, reply, _| reply.extend_from_slice(&self.reply)),
                Step::Ask => self.machine.answer(Some(true)),
            }
            step = if slices > self.slices_max { self.machine.kill() } else { self.machine.go_on() };
        }
    }
}
