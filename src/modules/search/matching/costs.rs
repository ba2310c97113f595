//! FT.PROFILE: what one node has spent on a query, and how a reply shows it. Costs are units of `Work`.

use seawall_search_aggregate::StepCost;
use seawall_search_index::{Clause, Profile, Profiling};
use seawall_search_query::error::shown;

use super::matches::vector_queries;
use super::plan::Plan;
use super::report::{Entries, Report};
use super::selection::Detail;

/// What units were spent on.
#[derive(Clone, Copy, Debug)]
pub enum Activity {
    /// A position in [`vector_queries`].
    Vectors(usize),
    Search,
    Sorting,
    Explaining,
}

#[derive(Debug)]
pub struct Costs {
    detail: Detail,
    /// The query, or the filter of KNN.
    clause: Option<Clause>,
    /// For each of [`vector_queries`].
    vector_units: Vec<usize>,
    /// Of searches in the segments, with their scoring and ranking.
    search_units: usize,
    scoring_units: usize,
    ranking_units: usize,
    sorting_units: usize,
    explaining_units: usize,
    loader: StepCost,
    /// Of `clause`.
    pub held_bytes: usize,
}

impl Costs {
    pub fn new(plan: &Plan, detail: Detail) -> Costs {
        Costs {
            detail,
            clause: None,
            vector_units: vector_queries(&plan.query).map(|_| 0).collect(),
            search_units: 0,
            scoring_units: 0,
            ranking_units: 0,
            sorting_units: 0,
            explaining_units: 0,
            loader: StepCost { name: "Loader", rows: 0, units: 0 },
            held_bytes: 0,
        }
    }

    pub fn add(&mut self, activity: Activity, units: usize) {
        match activity {
            Activity::Vectors(at) => self.vector_units.get_mut(at).into_iter().for_each(|it| *it += units),
            Activity::Search => self.search_units += units,
            Activity::Sorting => self.sorting_units += units,
            Activity::Explaining => self.explaining_units += units,
        }
    }

    pub fn add_row(&mut self, units: usize) {
        self.loader.rows += 1;
        self.loader.units += units;
    }

    /// For a search that begins when the ranges of vectors have ended.
    pub fn profiling(&self, plan: &Plan) -> Profiling {
        let ranges = plan.query.ranges.iter().map(|it| it.field).zip(self.vector_units.iter().copied());
        Profiling { names_terms: self.detail == Detail::Full, ranges: ranges.collect() }
    }

    /// KNN searches its filter a second time for the scores. The first search has the clauses.
    pub fn add_search(&mut self, profile: Profile) {
        self.scoring_units += profile.scoring_units;
        self.ranking_units += profile.ranking_units;
        self.held_bytes = clause_bytes(self.clause.get_or_insert(profile.root));
    }

    /// `total` is the number of matches, and `hits` that of those that were kept.
    /// `later` are the steps that have taken its rows.
    pub fn entries(&self, plan: &Plan, total: usize, hits: usize, later: &[StepCost]) -> Entries {
        let root = self.nearest(plan, total).or_else(|| self.clause.clone());
        let clauses = root.map(|it| ("Iterators profile", self.clause_report(&it)));
        clauses.into_iter().chain([steps_entry(&[&self.steps(plan, total, hits), later].concat())]).collect()
    }

    fn nearest(&self, plan: &Plan, total: usize) -> Option<Clause> {
        let field = shown(&plan.definition.fields[plan.query.knn.as_ref()?.field].name);
        let units = self.vector_units.last()? + self.clause.as_ref().map_or(0, |it| it.units);
        let children = self.clause.iter().cloned().collect();
        Some(Clause { matches: total, units, children, ..Clause::new("VECTOR", [("Field", field)]) })
    }

    fn steps(&self, plan: &Plan, total: usize, hits: usize) -> Vec<StepCost> {
        let step = |name, rows, units| StepCost { name, rows, units };
        let matching_units = self.search_units.saturating_sub(self.scoring_units + self.ranking_units);
        let all = [
            (true, step("Index", total, matching_units + self.vector_units.iter().sum::<usize>())),
            (
                plan.selection.needs_scores(),
                step("Scorer", total, self.scoring_units + self.explaining_units),
            ),
            (true, step("Sorter", hits, self.ranking_units + self.sorting_units)),
            (true, self.loader),
        ];
        all.into_iter().filter_map(|(applies, step)| applies.then_some(step)).collect()
    }

    fn clause_report(&self, clause: &Clause) -> Report {
        let mut entries = vec![("Type", Report::text(clause.kind))];
        entries.extend(clause.labels.iter().map(|(name, text)| (*name, Report::text(text))));
        let figures = [
            ("Cost", Some(clause.units)),
            ("Counter", Some(clause.matches)),
            ("Size", clause.size),
            ("Terms", clause.term_count),
        ];
        entries.extend(figures.into_iter().filter_map(|(name, it)| Some((name, Report::integer(it?)))));
        entries.extend(self.children_entry(clause));
        Report::map(entries)
    }

    fn children_entry(&self, clause: &Clause) -> Option<(&'static str, Report)> {
        let children = match (clause.term_count, &clause.children[..]) {
            (None, []) => return None,
            (None, [only]) if clause.kind != "INTERSECT" => {
                return Some(("Child iterator", self.clause_report(only)));
            }
            (None, all) => Report::array(all.iter().map(|it| self.clause_report(it))),
            (Some(count), _) if self.detail == Detail::Limited => {
                Report::text(&format!("The number of iterators in the union is {count}"))
            }
            (Some(_), _) => terms_report(clause),
        };
        Some(("Child iterators", children))
    }
}

fn terms_report(clause: &Clause) -> Report {
    let kind =
        if clause.labels.iter().any(|it| it.0 == "Query type" && it.1 == "TAG") { "TAG" } else { "TEXT" };
    Report::array(clause.terms.iter().map(|(term, size)| {
        Report::map(vec![
            ("Type", Report::text(kind)),
            ("Term", Report::text(term)),
            ("Size", Report::integer(*size)),
        ])
    }))
}

fn clause_bytes(clause: &Clause) -> usize {
    let texts = clause.labels.iter().map(|it| &it.1).chain(clause.terms.iter().map(|it| &it.0));
    let text_bytes: usize = texts.map(|it| 2 * size_of::<String>() + it.len()).sum();
    size_of::<Clause>() + text_bytes + clause.children.iter().map(clause_bytes).sum::<usize>()
}

pub fn steps_entry(steps: &[StepCost]) -> (&'static str, Report) {
    let report = |it: &StepCost| {
        Report::map(vec![
            ("Type", Report::text(it.name)),
            ("Cost", Report::integer(it.units)),
            ("Counter", Report::integer(it.rows)),
        ])
    };
    ("Result processors profile", Report::array(steps.iter().map(report)))
}
