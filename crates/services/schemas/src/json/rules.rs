//! The compatibility rules for one pair of subschemas.
//!
//! They give the results of Confluent's registry, which compares keywords and proves nothing. It does not look at `format`,
//! `propertyNames`, `contains`, the schemas of `if`, `then`, `else` and `patternProperties`, or required names that are no property.

use std::{collections::BTreeSet, sync::LazyLock};

use super::{
    budget::Stop,
    compare::{Cause, Pair, Step, Verdicts},
    finding::Change,
    graph::{Array, Graph, Node, NodeId, Object, Rest, Type},
    matching,
    resolve::Draft,
    shape::{Combiner, Part, Shape},
};
use crate::Policy;

type Result<T = ()> = std::result::Result<T, Stop>;

/// A keyword that sets a limit, and its name in error types. Those that contain `MAX` are upper limits.
type Limit = (&'static str, &'static str);

const STRING_LIMITS: &[Limit] = &[("maxLength", "MAX_LENGTH"), ("minLength", "MIN_LENGTH")];
const RANGE: &[Limit] = &[("maximum", "MAXIMUM"), ("minimum", "MINIMUM")];
const EXCLUSIVE_RANGE: &[Limit] = &[
    ("exclusiveMaximum", "EXCLUSIVE_MAXIMUM"),
    ("exclusiveMinimum", "EXCLUSIVE_MINIMUM"),
];
const ARRAY_LIMITS: &[Limit] = &[("maxItems", "MAX_ITEMS"), ("minItems", "MIN_ITEMS")];
const OBJECT_LIMITS: &[Limit] = &[
    ("maxProperties", "MAX_PROPERTIES"),
    ("minProperties", "MIN_PROPERTIES"),
];

static ANY_OBJECT: LazyLock<Object> = LazyLock::new(Object::default);
static ANY_ARRAY: LazyLock<Array> = LazyLock::new(Array::default);

/// What an object or a tuple says about a member or an item that it does not list.
#[derive(Clone, Copy)]
enum Content {
    Open,
    Covered(NodeId),
    Closed,
}

impl Content {
    fn of(graph: &Graph, additional: Rest, unevaluated: Rest) -> Self {
        match (additional, simplified(graph, unevaluated)) {
            (Rest::Schema(id), _) => Self::Covered(id),
            (Rest::Forbidden, _) | (_, Rest::Forbidden) => Self::Closed,
            (_, Rest::Schema(id)) => Self::Covered(id),
            _ => Self::Open,
        }
    }

    fn of_member(
        graph: &Graph,
        object: &Object,
        name: &str,
        verdicts: &mut Verdicts,
    ) -> Result<Self> {
        for &(pattern, id) in &object.patterns {
            if graph.patterns[pattern].is_match(
                name,
                &mut verdicts.automata,
                &mut verdicts.budget,
            )? {
                return Ok(Self::Covered(id));
            }
        }
        Ok(
            match Self::of(graph, object.additional, object.unevaluated) {
                Self::Open if !object.patterns.is_empty() => Self::Closed,
                content => content,
            },
        )
    }
}

/// `rest` with an empty schema as `true`. Confluent does this for the `unevaluated` keywords only.
fn simplified(graph: &Graph, rest: Rest) -> Rest {
    match rest {
        Rest::Schema(id) if Shape::of(graph, id).part == Part::Empty => Rest::Allowed,
        rest => rest,
    }
}

pub(super) struct Rules<'a, 'v> {
    old_graph: &'a Graph,
    new_graph: &'a Graph,
    old: &'a Node,
    new: &'a Node,
    swapped: bool,
    policy: Policy,
    verdicts: &'v mut Verdicts,
    causes: Vec<(Step<'a>, Cause)>,
}

impl<'a, 'v> Rules<'a, 'v> {
    /// The reasons why `pair` fails, given the current verdicts on other pairs.
    pub(super) fn apply(
        graphs: [&'a Graph; 2],
        pair: Pair,
        policy: Policy,
        verdicts: &'v mut Verdicts,
    ) -> Result<Vec<(Step<'a>, Cause)>> {
        let old_graph = graphs[usize::from(pair.swapped)];
        let new_graph = graphs[usize::from(!pair.swapped)];
        let mut rules = Self {
            old_graph,
            new_graph,
            old: &old_graph.nodes[pair.old.node],
            new: &new_graph.nodes[pair.new.node],
            swapped: pair.swapped,
            policy,
            verdicts,
            causes: Vec::new(),
        };
        rules.shapes(pair.old, pair.new)?;
        Ok(rules.causes)
    }

    fn report(&mut self, step: Step<'a>, change: Change) {
        if !change.is_allowed(self.policy) {
            self.causes.push((step, Cause::Change(change)));
        }
    }

    fn holds(&mut self, old: Shape, new: Shape) -> Result<bool> {
        let swapped = self.swapped;
        self.verdicts.holds(Pair { old, new, swapped })
    }

    /// Requires that two subschemas are compatible, and tells whether they are.
    fn nested(&mut self, step: Step<'a>, old: NodeId, new: NodeId) -> Result<bool> {
        let pair = Pair {
            old: Shape::of(self.old_graph, old),
            new: Shape::of(self.new_graph, new),
            swapped: self.swapped,
        };
        let holds = self.verdicts.holds(pair)?;
        if !holds {
            self.causes.push((step, Cause::Pair(pair)));
        }
        Ok(holds)
    }

    fn shapes(&mut self, old: Shape, new: Shape) -> Result {
        if old.part == Part::Never || new.part == Part::Empty {
            return Ok(());
        }
        let branches = [old.branches(self.old_graph), new.branches(self.new_graph)];
        let count = branches.iter().flatten().map(|(_, all)| all.len());
        self.verdicts.budget.bytes(count.sum())?;
        let mut fits = false;
        match branches {
            [Some(old), Some(new)] => return self.combined(&old, &new),
            [None, None] if self.plain(old.part, new.part)? => return Ok(()),
            [None, Some((combiner, all))] if combiner != Combiner::All || all.len() == 1 => {
                for branch in all {
                    fits |= self.holds(old, branch)?;
                }
            }
            [Some((combiner, all)), None] if combiner == Combiner::All || all.len() == 1 => {
                for branch in all {
                    fits |= self.holds(branch, new)?;
                }
            }
            _ => {}
        }
        if !(fits || self.old.connect_bytes && self.new.connect_bytes) {
            self.report(Step::Here, Change::TypeChanged);
        }
        Ok(())
    }

    /// Compares two schemas without branches. Returns false if their kinds differ.
    fn plain(&mut self, old: Part, new: Part) -> Result<bool> {
        use Type::{Integer, Number};
        match (old, new) {
            (Part::Type(old @ (Integer | Number)), Part::Type(new @ (Integer | Number))) => {
                self.numbers()?;
                if (old, new) == (Number, Integer) {
                    self.report(Step::Here, Change::TypeNarrowed);
                }
            }
            _ if old != new => return Ok(false),
            (Part::Type(Type::String), _) => self.strings()?,
            (Part::Type(Type::Object), _) => self.objects()?,
            (Part::Type(Type::Array), _) => self.arrays()?,
            (Part::Const, _) => {
                let constant = self.old.constant.as_deref();
                self.verdicts.budget.name(constant.unwrap_or(""))?;
                if self.old.constant != self.new.constant {
                    self.report(Step::Keyword("const"), Change::Changed("ENUM_ARRAY"));
                }
            }
            (Part::Enum, _) => self.enums()?,
            (Part::Not, _) => self.negations()?,
            _ => {}
        }
        Ok(true)
    }

    fn combined(
        &mut self,
        (old_combiner, old): &(Combiner, Vec<Shape>),
        (new_combiner, new): &(Combiner, Vec<Shape>),
    ) -> Result {
        let comparable = old_combiner == new_combiner
            || *new_combiner == Combiner::Any
            || (old.len() == 1 && (new.len() == 1 || *new_combiner == Combiner::One))
            || (new.len() == 1 && *old_combiner == Combiner::All);
        if !comparable {
            self.report(Step::Here, Change::Changed("COMBINED_TYPE"));
            return Ok(());
        }
        if old.len() < new.len() && *new_combiner == Combiner::All {
            self.report(Step::Here, Change::Extended("PRODUCT_TYPE"));
        }
        if old.len() > new.len() && *old_combiner != Combiner::All {
            self.report(Step::Here, Change::Narrowed("SUM_TYPE"));
        }
        let paired = if old.len() <= new.len() {
            matching::is_complete(old.len(), new.len(), |a, b| self.holds(old[a], new[b]))?
        } else {
            matching::is_complete(new.len(), old.len(), |b, a| self.holds(old[a], new[b]))?
        };
        if !paired {
            self.report(Step::Here, Change::Changed("COMBINED_TYPE_SUBSCHEMAS"));
        }
        Ok(())
    }

    fn negations(&mut self) -> Result {
        let negated = |node: &Node| node.logic.as_ref()?.not;
        let (Some(old), Some(new)) = (negated(self.old), negated(self.new)) else {
            return Ok(());
        };
        let reversed = Pair {
            old: Shape::of(self.new_graph, new),
            new: Shape::of(self.old_graph, old),
            swapped: !self.swapped,
        };
        if !self.verdicts.holds(reversed)? {
            self.report(Step::Keyword("not"), Change::Extended("NOT_TYPE"));
        }
        Ok(())
    }

    fn is_subset(&mut self, part: &BTreeSet<String>, whole: &BTreeSet<String>) -> Result<bool> {
        for entry in part {
            self.verdicts.budget.name(entry)?;
            if !whole.contains(entry) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn enums(&mut self) -> Result {
        if let (Some(old), Some(new)) = (&self.old.choices, &self.new.choices)
            && !self.is_subset(old, new)?
        {
            let change = match self.is_subset(new, old)? {
                true => Change::Narrowed("ENUM_ARRAY"),
                false => Change::Changed("ENUM_ARRAY"),
            };
            self.report(Step::Keyword("enum"), change);
        }
        Ok(())
    }

    fn limits(&mut self, limits: &[Limit]) {
        for &limit in limits {
            let value = |node: &Node| node.assertions.as_ref()?.get(limit.0)?.as_f64();
            self.limit(limit, value(self.old), value(self.new));
        }
    }

    fn limit<T: PartialOrd>(&mut self, (keyword, name): Limit, old: Option<T>, new: Option<T>) {
        let change = match (old, new) {
            (None, Some(_)) => Change::Added(name),
            (Some(old), Some(new)) if new < old && name.contains("MAX") => Change::Decreased(name),
            (Some(old), Some(new)) if new > old && !name.contains("MAX") => Change::Increased(name),
            _ => return,
        };
        self.report(Step::Keyword(keyword), change);
    }

    fn strings(&mut self) -> Result {
        self.limits(STRING_LIMITS);
        let Some(new) = self.new.pattern else {
            return Ok(());
        };
        let new = self.new_graph.patterns[new].source();
        self.verdicts.budget.name(new)?;
        let old = self.old.pattern;
        match old.map(|old| self.old_graph.patterns[old].source()) {
            None => self.report(Step::Keyword("pattern"), Change::Added("PATTERN")),
            Some(old) if old == new => {}
            Some(_) => self.report(Step::Keyword("pattern"), Change::Changed("PATTERN")),
        }
        Ok(())
    }

    fn numbers(&mut self) -> Result {
        self.limits(RANGE);
        // In draft 4 these keywords are flags, which Confluent does not compare.
        if self.new.draft > Draft::V4 {
            self.limits(EXCLUSIVE_RANGE);
        }
        let multiple = |node: &'a Node| node.assertions.as_ref()?.multiple_of.as_ref();
        let change = match (multiple(self.old), multiple(self.new)) {
            (_, None) => return Ok(()),
            (None, Some(_)) => Change::Added("MULTIPLE_OF"),
            (Some(old), Some(new)) => {
                self.verdicts.budget.steps(old.len() + new.len())?;
                match (old.is_multiple_of(new), new.is_multiple_of(old)) {
                    (true, _) => return Ok(()),
                    (false, true) => Change::MultipleExpanded,
                    (false, false) => Change::Changed("MULTIPLE_OF"),
                }
            }
        };
        self.report(Step::Keyword("multipleOf"), change);
        Ok(())
    }

    fn additional(&mut self, (keyword, name): Limit, old: Rest, new: Rest) -> Result {
        let step = Step::Keyword(keyword);
        match (old, new) {
            (Rest::Forbidden, _) | (_, Rest::Absent | Rest::Allowed) => {}
            (_, Rest::Forbidden) => self.report(step, Change::Closed(name)),
            (Rest::Schema(old), Rest::Schema(new)) => {
                self.nested(step, old, new)?;
            }
            (_, Rest::Schema(_)) => self.report(step, Change::Narrowed(name)),
        }
        Ok(())
    }

    fn unevaluated(&mut self, names: Limit, old: Rest, new: Rest) -> Result {
        let old = simplified(self.old_graph, old);
        self.additional(names, old, simplified(self.new_graph, new))
    }

    /// The rule for a property or an item that only the old schema has. `content` is the new schema's.
    fn removed(
        &mut self,
        step: Step<'a>,
        noun: &'static str,
        old: NodeId,
        content: Content,
    ) -> Result {
        match content {
            Content::Covered(cover) if !self.nested(step, old, cover)? => {
                self.report(step, Change::RemovedNotCovered(noun));
            }
            Content::Closed if Shape::of(self.old_graph, old).part != Part::Never => {
                self.report(step, Change::RemovedFromClosed(noun));
            }
            _ => {}
        }
        Ok(())
    }

    /// The rule for a property or an item that only the new schema has. `content` is the old schema's.
    fn added(
        &mut self,
        step: Step<'a>,
        (noun, qualified): (&'static str, &'static str),
        new: NodeId,
        content: Content,
    ) -> Result {
        match content {
            Content::Covered(cover) if !self.nested(step, cover, new)? => {
                self.report(step, Change::AddedNotCovered(noun));
            }
            Content::Open if Shape::of(self.new_graph, new).part != Part::Empty => {
                self.report(step, Change::AddedToOpen(qualified));
            }
            _ => {}
        }
        Ok(())
    }

    fn objects(&mut self) -> Result {
        let old = self.old.object.as_deref().unwrap_or(&ANY_OBJECT);
        let new = self.new.object.as_deref().unwrap_or(&ANY_OBJECT);
        for name in &new.required {
            self.verdicts.budget.name(name)?;
            if let Some(&id) = new.properties.get(name)
                && old.properties.contains_key(name)
                && !old.required.contains(name)
                && !self.new_graph.nodes[id].has_default
            {
                let step = Step::Member("required", name);
                self.report(step, Change::Added("REQUIRED_ATTRIBUTE"));
            }
        }
        self.old_properties(old, new)?;
        self.new_properties(old, new)?;
        self.dependencies(old, new)?;
        let names = ("additionalProperties", "ADDITIONAL_PROPERTIES");
        self.additional(names, old.additional, new.additional)?;
        let names = ("unevaluatedProperties", "UNEVALUATED_PROPERTIES");
        self.unevaluated(names, old.unevaluated, new.unevaluated)?;
        self.limits(OBJECT_LIMITS);
        Ok(())
    }

    fn old_properties(&mut self, old: &'a Object, new: &'a Object) -> Result {
        for (name, &id) in &old.properties {
            self.verdicts.budget.name(name)?;
            let step = Step::Member("properties", name);
            if let Some(&kept) = new.properties.get(name) {
                self.nested(step, id, kept)?;
            } else {
                let content = Content::of_member(self.new_graph, new, name, self.verdicts)?;
                self.removed(step, "PROPERTY", id, content)?;
            }
        }
        Ok(())
    }

    fn new_properties(&mut self, old: &'a Object, new: &'a Object) -> Result {
        for (name, &id) in &new.properties {
            self.verdicts.budget.name(name)?;
            if old.properties.contains_key(name) {
                continue;
            }
            let step = Step::Member("properties", name);
            let required = new.required.contains(name);
            let has_default = self.new_graph.nodes[id].has_default;
            let qualified = match (required, has_default) {
                (false, _) => "OPTIONAL_PROPERTY",
                (true, false) => "REQUIRED_PROPERTY",
                (true, true) => "REQUIRED_PROPERTY_WITH_DEFAULT",
            };
            let content = Content::of_member(self.old_graph, old, name, self.verdicts)?;
            self.added(step, ("PROPERTY", qualified), id, content)?;
            if required && !has_default && !matches!(content, Content::Open) {
                self.report(step, Change::RequiredAddedToUnopen);
            }
        }
        Ok(())
    }

    fn dependencies(&mut self, old: &'a Object, new: &'a Object) -> Result {
        for (name, needed) in &new.dependent_names {
            self.verdicts.budget.name(name)?;
            let change = match old.dependent_names.get(name) {
                None => Change::Added("DEPENDENCY_ARRAY"),
                Some(before) if self.is_subset(needed, before)? => continue,
                Some(before) if self.is_subset(before, needed)? => {
                    Change::Extended("DEPENDENCY_ARRAY")
                }
                Some(_) => Change::Changed("DEPENDENCY_ARRAY"),
            };
            self.report(Step::Member("dependencies", name), change);
        }
        for (name, &id) in &new.dependent_schemas {
            self.verdicts.budget.name(name)?;
            let step = Step::Member("dependencies", name);
            match old.dependent_schemas.get(name) {
                None => self.report(step, Change::Added("DEPENDENCY_SCHEMA")),
                Some(&before) => {
                    self.nested(step, before, id)?;
                }
            }
        }
        Ok(())
    }

    fn arrays(&mut self) -> Result {
        let old = self.old.array.as_deref().unwrap_or(&ANY_ARRAY);
        let new = self.new.array.as_deref().unwrap_or(&ANY_ARRAY);
        match (old.items, new.items) {
            (_, None) => {}
            (None, Some(_)) => self.report(Step::Keyword("items"), Change::SchemaAdded),
            (Some(old), Some(new)) => {
                self.nested(Step::Keyword("items"), old, new)?;
            }
        }
        self.tuples(old, new)?;
        let names = ("additionalItems", "ADDITIONAL_ITEMS");
        self.additional(names, old.additional, new.additional)?;
        let names = ("unevaluatedItems", "UNEVALUATED_ITEMS");
        self.unevaluated(names, old.unevaluated, new.unevaluated)?;
        self.limits(ARRAY_LIMITS);
        if new.unique && !old.unique {
            self.report(Step::Keyword("uniqueItems"), Change::Added("UNIQUE_ITEMS"));
        }
        let names = ("maxContains", "MAX_CONTAINS");
        self.limit(names, old.max_contains, new.max_contains);
        let names = ("minContains", "MIN_CONTAINS");
        self.limit(names, old.min_contains, new.min_contains);
        Ok(())
    }

    fn tuples(&mut self, old: &Array, new: &Array) -> Result {
        let old_content = Content::of(self.old_graph, old.additional, old.unevaluated);
        let new_content = Content::of(self.new_graph, new.additional, new.unevaluated);
        let old = old.tuple.as_deref().unwrap_or(&[]);
        let new = new.tuple.as_deref().unwrap_or(&[]);
        for index in 0..old.len().max(new.len()) {
            self.verdicts.budget.steps(1)?;
            let step = Step::Item(index);
            match (old.get(index), new.get(index)) {
                (Some(&old), Some(&new)) => {
                    self.nested(step, old, new)?;
                }
                (Some(&old), None) => self.removed(step, "ITEM", old, new_content)?,
                (None, Some(&new)) => self.added(step, ("ITEM", "ITEM"), new, old_content)?,
                (None, None) => {}
            }
        }
        Ok(())
    }
}
