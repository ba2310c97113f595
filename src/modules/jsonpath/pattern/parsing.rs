//! Reads a pattern. The library does that in one go, so a client's pattern is refused if its classes would take too long.

use regex_syntax::ast::{
    self, Ast, ClassPerlKind, ClassSetBinaryOp, ClassSetItem, ClassUnicode, ClassUnicodeKind, Flag, Visitor,
};
use regex_syntax::hir::translate::TranslatorBuilder;
use regex_syntax::hir::{Hir, Look};

use crate::error::SelectError;
use crate::limits::{Budget, PATTERN_MAX_BYTES};
use crate::syntax::Dialect;

const STEPS_PER_SOURCE_BYTE: usize = 16;
const STEPS_PER_PATTERN: usize = 500;
/// To copy a table of Unicode, or to add to a class of that size.
const TABLE_STEPS: usize = 400;
/// To ignore case, the library goes through the characters of a class: the letters, or a million.
const LETTERS_STEPS: usize = 16_000;
const ALL_CHARACTERS_STEPS: usize = 250_000;
const CHARACTERS_PER_STEP: usize = 4;
const CLASSES_STEPS_MAX: usize = 1_100_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Usage {
    /// `match()`: the whole text.
    Match,
    /// `search()`: a part of it.
    Search,
    /// `=~`: a part of the text, always by Redis's rules.
    Operator,
}

/// `None` for a faulty pattern.
pub(super) fn parse(
    source: &[u8],
    usage: Usage,
    dialect: Dialect,
    budget: &mut Budget,
) -> Result<Option<Hir>, SelectError> {
    let is_clients = dialect == Dialect::Standard;
    let admit = |fits: bool| (fits || !is_clients).then_some(()).ok_or(SelectError::PatternTooLarge);
    admit(source.len() <= PATTERN_MAX_BYTES)?;
    budget.spend(STEPS_PER_PATTERN + source.len() * STEPS_PER_SOURCE_BYTE);
    let source = String::from_utf8_lossy(source);
    let Ok(syntax) = ast::parse::Parser::new().parse(&source) else { return Ok(None) };
    let steps = ast::visit(&syntax, Classes::default()).unwrap_or_default();
    admit(steps <= CLASSES_STEPS_MAX).map(|()| budget.spend(steps))?;
    // By RFC 9485 a dot matches neither a line feed nor a carriage return.
    let mut translator =
        TranslatorBuilder::new().utf8(false).crlf(is_clients && usage != Usage::Operator).build();
    let whole = |tree| Hir::concat(vec![Hir::look(Look::Start), tree, Hir::look(Look::End)]);
    Ok(translator
        .translate(&source, &syntax)
        .ok()
        .map(|tree| if usage == Usage::Match { whole(tree) } else { tree }))
}

/// Estimates the work for the classes of a pattern.
#[derive(Default)]
struct Classes {
    steps: usize,
    may_ignore_case: bool,
}

impl Classes {
    fn add(&mut self, (steps, folding_steps): (usize, usize)) -> Result<(), ()> {
        self.steps += steps + if self.may_ignore_case { folding_steps } else { 0 };
        Ok(())
    }
}

fn steps_of_property(class: &ClassUnicode) -> (usize, usize) {
    match &class.kind {
        ClassUnicodeKind::NamedValue { .. } => (2 * LETTERS_STEPS, ALL_CHARACTERS_STEPS),
        ClassUnicodeKind::Named(name) if name.len() > 2 => (2 * TABLE_STEPS, ALL_CHARACTERS_STEPS),
        _ => (2 * TABLE_STEPS, if class.negated { ALL_CHARACTERS_STEPS } else { LETTERS_STEPS }),
    }
}

impl Visitor for Classes {
    type Output = usize;
    type Err = ();

    fn finish(self) -> Result<usize, ()> {
        Ok(self.steps)
    }

    fn visit_pre(&mut self, syntax: &Ast) -> Result<(), ()> {
        let flags = match syntax {
            Ast::ClassPerl(_) => return self.add((TABLE_STEPS, 0)),
            Ast::ClassUnicode(class) => return self.add(steps_of_property(class)),
            Ast::Flags(it) => Some(&it.flags),
            Ast::Group(group) => group.flags(),
            _ => None,
        };
        self.may_ignore_case |= flags.and_then(|it| it.flag_state(Flag::CaseInsensitive)) == Some(true);
        Ok(())
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), ()> {
        self.add(match item {
            ClassSetItem::Unicode(class) => steps_of_property(class),
            ClassSetItem::Perl(it) if it.negated => (2 * TABLE_STEPS, ALL_CHARACTERS_STEPS),
            ClassSetItem::Perl(it) if it.kind == ClassPerlKind::Word => (2 * TABLE_STEPS, LETTERS_STEPS),
            ClassSetItem::Range(it) => {
                (TABLE_STEPS, (it.end.c as usize).abs_diff(it.start.c as usize) / CHARACTERS_PER_STEP)
            }
            ClassSetItem::Ascii(ast::ClassAscii { negated: true, .. }) | ClassSetItem::Bracketed(_) => {
                (TABLE_STEPS, ALL_CHARACTERS_STEPS)
            }
            ClassSetItem::Union(_) => (0, 0),
            _ => (TABLE_STEPS, 0),
        })
    }

    fn visit_class_set_binary_op_pre(&mut self, _: &ClassSetBinaryOp) -> Result<(), ()> {
        self.add((TABLE_STEPS, ALL_CHARACTERS_STEPS))
    }
}
