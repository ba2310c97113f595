//! The expressions of VSIM's FILTER, such as `.year >= 1980 and "drama" in .genres`.
//!
//! An expression is compiled to steps for a stack, so nothing recurses. Attributes are not parsed as a whole: only the
//! named fields are looked for.

mod json;
mod stepwise;
#[cfg(test)]
mod tests;
mod tokens;
mod value;

pub(crate) use stepwise::StepwiseTest;
use tokens::{Token, Tokens};
use value::{Constant, Operator, Value};

/// The longest expression.
pub const BYTES_MAX: usize = 1024 * 1024;
/// The most operands, operators and parentheses of an expression. A list counts as one.
pub const TOKENS_MAX: usize = 16 * 1024;

/// Why an expression is refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invalid {
    /// It is malformed. The offset is that of a malformed token, or else 0.
    Syntax(usize),
    /// It exceeds [`BYTES_MAX`] or [`TOKENS_MAX`].
    TooLong,
}

const MISPLACED: Invalid = Invalid::Syntax(0);

#[derive(Debug)]
enum Step {
    Constant(Constant),
    /// By its place in [`Filter::fields`].
    Field(usize),
    Apply(Operator),
    /// A field, a constant and an operator, as in `.year > 1980`. Most expressions consist of these.
    Compare(usize, Operator, Constant),
}

impl Step {
    fn is_slow(&self) -> bool {
        let (Step::Apply(operator) | Step::Compare(_, operator, _)) = self else { return false };
        matches!(operator, Operator::Power | Operator::Remainder)
    }

    fn memory_bytes(&self) -> usize {
        let (Step::Constant(constant) | Step::Compare(.., constant)) = self else { return size_of::<Step>() };
        size_of::<Step>() + constant.value().bytes()
    }
}

/// A compiled expression.
#[derive(Debug, Default)]
pub struct Filter {
    steps: Vec<Step>,
    fields: Vec<Vec<u8>>,
    /// Each use of a field may read all of its value.
    field_uses: usize,
    text_bytes: usize,
    /// Its powers and remainders, which can take as long as reading many bytes.
    pub(crate) slow_operators: usize,
    /// About what it has allocated.
    pub(crate) memory_bytes: usize,
}

impl Filter {
    /// Compiles an expression.
    pub fn new(text: &[u8]) -> Result<Filter, Invalid> {
        let tokens: Vec<Token<'_>> = match text.len() {
            ..=BYTES_MAX => {
                Tokens::new(text).take(TOKENS_MAX + 1).collect::<Result<_, _>>().map_err(Invalid::Syntax)?
            }
            _ => return Err(Invalid::TooLong),
        };
        if tokens.len() > TOKENS_MAX {
            return Err(Invalid::TooLong);
        }
        let mut compiler = Compiler::new(&tokens);
        tokens.into_iter().try_for_each(|token| compiler.add(token))?;
        compiler.finish(text.len())
    }

    /// Prepares to test attributes.
    pub fn matcher(&self) -> Matcher<'_> {
        Matcher { filter: self, stack: Vec::new() }
    }

    /// About how many bytes a test of this attribute reads.
    pub fn work_bytes(&self, attribute: &[u8]) -> usize {
        self.text_bytes + self.field_uses * attribute.len()
    }
}

/// Dijkstra's shunting yard.
struct Compiler<'a> {
    steps: Vec<Step>,
    /// Sorted, and each once.
    fields: Vec<&'a [u8]>,
    /// Operators that wait for their right operand. `None` is an open parenthesis.
    waiting: Vec<Option<Operator>>,
    /// How many values the steps so far leave on the stack.
    depth: usize,
}

impl<'a> Compiler<'a> {
    fn new(tokens: &[Token<'a>]) -> Compiler<'a> {
        let name = |token: &Token<'a>| if let Token::Field(name) = token { Some(*name) } else { None };
        let mut fields: Vec<&[u8]> = tokens.iter().filter_map(name).collect();
        fields.sort_unstable();
        fields.dedup();
        Compiler { steps: Vec::new(), fields, waiting: Vec::new(), depth: 0 }
    }

    fn add(&mut self, token: Token<'_>) -> Result<(), Invalid> {
        match token {
            Token::Constant(constant) => self.operand(Step::Constant(constant)),
            Token::Field(name) => self.operand(Step::Field(self.fields.partition_point(|it| *it < name))),
            Token::Open => self.waiting.push(None),
            Token::Close => {
                self.apply_while(|_| true)?;
                self.waiting.pop().ok_or(MISPLACED)?;
            }
            Token::Operator(operator) => {
                self.apply_while(|waiting| waiting.comes_before(operator))?;
                self.waiting.push(Some(operator));
            }
        }
        Ok(())
    }

    fn operand(&mut self, step: Step) {
        self.steps.push(step);
        self.depth += 1;
    }

    /// Applies waiting operators, at most back to an open parenthesis.
    fn apply_while(&mut self, is_due: impl Fn(Operator) -> bool) -> Result<(), Invalid> {
        while let Some(Some(operator)) = self.waiting.pop_if(|it| it.is_some_and(&is_due)) {
            self.depth = self.depth.checked_sub(operator.operands()).ok_or(MISPLACED)?;
            let step = self.step_for(operator);
            self.operand(step);
        }
        Ok(())
    }

    /// Takes the last two steps into the operator's, if they are its field and its constant.
    fn step_for(&mut self, operator: Operator) -> Step {
        if let ([.., Step::Field(at), Step::Constant(constant)], 2) =
            (&mut self.steps[..], operator.operands())
        {
            let step = Step::Compare(*at, operator, std::mem::replace(constant, Constant::Null));
            self.steps.truncate(self.steps.len() - 2);
            return step;
        }
        Step::Apply(operator)
    }

    fn finish(mut self, text_bytes: usize) -> Result<Filter, Invalid> {
        self.apply_while(|_| true)?;
        if !self.waiting.is_empty() || self.depth != 1 {
            return Err(MISPLACED);
        }
        let field_uses =
            self.steps.iter().filter(|step| matches!(step, Step::Field(_) | Step::Compare(..))).count();
        let fields = self.fields.iter().map(|it| it.to_vec()).collect();
        let slow_operators = self.steps.iter().filter(|step| step.is_slow()).count();
        let memory_bytes = text_bytes + self.steps.iter().map(Step::memory_bytes).sum::<usize>();
        Ok(Filter { steps: self.steps, fields, field_uses, text_bytes, slow_operators, memory_bytes })
    }
}

/// Tests attributes with one filter. It allocates only for the first, and for strings with escapes.
#[derive(Debug)]
pub struct Matcher<'a> {
    filter: &'a Filter,
    /// The values of the fields, and above them the operands.
    stack: Vec<Value<'a>>,
}

impl<'a> Matcher<'a> {
    /// Whether the attribute has all named fields, and the expression is true for them. An empty one never passes.
    pub fn passes(&mut self, attribute: &'a [u8]) -> bool {
        !attribute.is_empty() && self.evaluate(attribute).is_some_and(Value::is_true)
    }

    fn evaluate(&mut self, attribute: &'a [u8]) -> Option<Value<'a>> {
        if let ([Step::Compare(_, operator, constant)], [name]) =
            (&self.filter.steps[..], &self.filter.fields[..])
        {
            return Some(operator.apply(Value::Json(json::field(attribute, name)?), constant.value()));
        }
        let stack = &mut self.stack;
        stack.clear();
        for name in &self.filter.fields {
            stack.push(Value::Json(json::field(attribute, name)?));
        }
        for step in &self.filter.steps {
            let value = match step {
                Step::Constant(constant) => constant.value(),
                Step::Field(at) => stack[*at],
                Step::Compare(at, operator, constant) => operator.apply(stack[*at], constant.value()),
                Step::Apply(operator) => {
                    let right = stack.pop()?;
                    operator.apply(if operator.operands() == 2 { stack.pop()? } else { right }, right)
                }
            };
            stack.push(value);
        }
        stack.pop()
    }
}
