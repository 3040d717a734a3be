//! Checks a record against a [`Graph`].
//!
//! The `jsonschema` crate evaluates the [`Assertions`] of one subschema. It cannot be stopped or limited in depth, so this
//! module applies the subschemas, and pays for each from a [`Budget`] that grows with the size of the record, up to a limit.

use std::{cmp::Ordering, collections::BTreeSet};

use serde_json::Value;

use super::{
    budget::{Budget, Stop},
    data::{self, Data, Members, has_member},
    excerpt, formats,
    graph::{Array, Assertions, Graph, Logic, Node, NodeId, Object, Reference, Rest, Type},
    memo::Memo,
    pattern::Automata,
    resolve::Draft,
};
use crate::{DataError, limits};

/// Whether a value is valid, unless the check had to stop.
type Outcome = Result<bool, Stop>;

/// The entries of [`Checker::evaluated`]. Several subschemas may list the same member.
const MAX_EVALUATED: usize = 4 * limits::DATA_VALUES;

/// The steps from which a result is cheaper to remember than to compute again.
const MEMO_STEPS: usize = 32;

/// Checks `value`, whose text has `size` bytes.
pub(super) fn check(graph: &Graph, value: &Data<'_>, size: usize) -> Result<(), DataError> {
    let steps = limits::JSON_CHECK_STEPS_PER_BYTE
        .saturating_mul(size)
        .saturating_add(limits::JSON_CHECK_STEPS)
        .min(limits::CHECK_STEPS);
    let mut checker = Checker {
        graph,
        budget: Budget::new(steps),
        automata: Automata::new(),
        memo: Memo::default(),
        depth: 0,
        scopes: Vec::new(),
        evaluated: Vec::new(),
        trying: false,
        reason: String::new(),
        path: Vec::new(),
    };
    Err(DataError::new(match checker.apply(0, value) {
        Ok(true) => return Ok(()),
        Ok(false) => {
            let path: String = checker.path.into_iter().rev().collect();
            let path = if path.is_empty() { "/" } else { &path };
            format!("At #{}: {}", excerpt(path), checker.reason)
        }
        Err(Stop::Steps) => format!(
            "The check against the schema exceeds the limit of {steps} steps for a record of this size"
        ),
        Err(Stop::Depth) => format!(
            "The check against the schema exceeds the limit of {} nested subschemas",
            limits::JSON_CHECK_DEPTH
        ),
        Err(Stop::Keyword(reason)) => reason.into(),
    }))
}

/// The place of a value in its parent.
#[derive(Clone, Copy)]
enum Key<'v> {
    Name(&'v str),
    Index(usize),
}

struct Checker<'a> {
    graph: &'a Graph,
    budget: Budget,
    automata: Automata,
    memo: Memo,
    /// The number of subschemas that are being applied.
    depth: usize,
    /// The different resources with dynamic anchors to which those subschemas belong, outermost first.
    scopes: Vec<usize>,
    /// The positions of the members or items that passing subschemas have evaluated, if the schema needs them.
    evaluated: Vec<usize>,
    /// Whether a failure is only a branch not taken, and needs no message.
    trying: bool,
    reason: String,
    /// The path of the failure, innermost segment first.
    path: Vec<String>,
}

impl Checker<'_> {
    fn fail(&mut self, reason: impl FnOnce() -> String) -> Outcome {
        if !self.trying {
            self.reason = reason();
        }
        Ok(false)
    }

    fn apply(&mut self, id: NodeId, value: &Data<'_>) -> Outcome {
        self.budget.steps(1)?;
        if self.depth == limits::JSON_CHECK_DEPTH {
            return Err(Stop::Depth);
        }
        let node = &self.graph.nodes[id];
        let start = self.evaluated.len();
        let scopes = self.scopes.len();
        self.enter(node.resource)?;
        let valid = self.own(node, value)?
            && self.references(node, value)?
            && match &node.logic {
                Some(logic) => self.logic(logic, value)?,
                None => true,
            }
            && match (value, &node.object, &node.array) {
                (Data::Object(members), Some(object), _) => {
                    self.dependencies(object, members, value)?
                        && self.members(object, members)?
                        && self.unevaluated_members(object.unevaluated, members, start)?
                }
                (Data::Array(items), _, Some(array)) => {
                    self.items(array, items)?
                        && self.contains(array, items)?
                        && self.unevaluated_items(array.unevaluated, items, start)?
                }
                _ => true,
            };
        self.scopes.truncate(scopes);
        self.depth -= 1;
        if !valid {
            self.evaluated.truncate(start);
        }
        Ok(valid)
    }

    fn enter(&mut self, resource: usize) -> Result<(), Stop> {
        self.depth += 1;
        let anchors = &self.graph.dynamic_anchors;
        if !anchors.is_empty() {
            self.budget.bytes(16 + self.scopes.len())?;
            if !self.scopes.contains(&resource)
                && anchors
                    .range((resource, 0)..(resource + 1, 0))
                    .next()
                    .is_some()
            {
                self.scopes.push(resource);
            }
        }
        Ok(())
    }

    /// Applies a subschema whose failure is no error by itself.
    fn attempt(&mut self, id: NodeId, value: &Data<'_>) -> Outcome {
        let before = std::mem::replace(&mut self.trying, true);
        let outcome = self.apply(id, value);
        self.trying = before;
        outcome
    }

    /// Applies `rule` to a member or an item.
    fn descend(&mut self, rule: Rest, key: Key<'_>, value: &Data<'_>) -> Outcome {
        let start = self.evaluated.len();
        let valid = match rule {
            Rest::Absent | Rest::Allowed => true,
            Rest::Forbidden => self.fail(|| NOT_ALLOWED.to_owned())?,
            Rest::Schema(id) => self.apply(id, value)?,
        };
        self.evaluated.truncate(start);
        if !valid && !self.trying {
            self.path.push(segment(key));
        }
        Ok(valid)
    }

    fn mark(&mut self, position: usize) -> Result<(), Stop> {
        if self.graph.has_unevaluated {
            if self.evaluated.len() == MAX_EVALUATED {
                return Err(Stop::Steps);
            }
            self.evaluated.push(position);
        }
        Ok(())
    }

    /// The keywords without subschemas.
    fn own(&mut self, node: &Node, value: &Data<'_>) -> Outcome {
        if node.never {
            return self.fail(|| NOT_ALLOWED.to_owned());
        }
        if !admits_type(node, value) {
            return self.fail(|| wrong_type(node, value));
        }
        if node.constant.is_some() || node.choices.is_some() {
            // The empty text is the identity of no value.
            let identity = match may_be_listed(node, value) {
                true => self.identity(value)?,
                false => String::new(),
            };
            if node.constant.as_ref().is_some_and(|only| *only != identity) {
                return self.fail(|| "the value differs from const".to_owned());
            }
            if (node.choices.as_ref()).is_some_and(|all| !all.contains(&identity)) {
                return self.fail(|| "the value is not in enum".to_owned());
            }
        }
        if let Some(assertions) = &node.assertions
            && !self.assertions(assertions, value)?
        {
            return Ok(false);
        }
        match (value, node.pattern, &node.object, &node.array) {
            (Data::String(text), Some(pattern), ..) => self.pattern(pattern, text),
            (Data::Object(members), _, Some(object), _) => self.present(&object.required, members),
            (Data::Array(items), .., Some(array)) if array.unique => self.unique(items),
            _ => Ok(true),
        }
    }

    fn identity(&mut self, value: &Data<'_>) -> Result<String, Stop> {
        let identity = data::identity(value);
        self.budget.steps(1)?;
        // The text of a container has many small parts, which cost more than the bytes of a string.
        let weight = if matches!(value, Data::String(_)) {
            1
        } else {
            8
        };
        self.budget.bytes(identity.len().saturating_mul(weight))?;
        Ok(identity)
    }

    fn assertions(&mut self, assertions: &Assertions, value: &Data<'_>) -> Outcome {
        match value {
            Data::Array(items) => {
                return self.count(assertions, ["minItems", "maxItems"], items.len());
            }
            Data::Object(members) => {
                return self.count(
                    assertions,
                    ["minProperties", "maxProperties"],
                    members.len(),
                );
            }
            Data::String(text) if assertions.get("format").is_some() => {
                self.budget.steps(4 + text.len())?
            }
            Data::String(text) => self.budget.name(text)?,
            // Fractions are divided with big integers.
            Data::Number(number) if assertions.multiple_of.is_some() => {
                let divisor = assertions.get("multipleOf").and_then(Value::as_f64);
                let bits: usize = number
                    .as_f64()
                    .into_iter()
                    .chain(divisor)
                    .map(extra_bits)
                    .sum();
                self.budget.steps(20 + bits / 8)?;
            }
            _ => {}
        }
        let value = &value.to_value();
        let validator = assertions.validator.get_or_init(|| compile(assertions));
        let validator = validator
            .as_ref()
            .map_err(|error| Stop::Keyword(error.clone()))?;
        if validator.is_valid(value) {
            return Ok(true);
        }
        self.fail(|| {
            let error = validator.validate(value).err();
            let masked = error.map(|error| error.masked_with("the value").to_string());
            excerpt(&masked.unwrap_or_default())
        })
    }

    /// The keywords for the number of items or members.
    fn count(&mut self, assertions: &Assertions, [min, max]: [&str; 2], count: usize) -> Outcome {
        self.budget.steps(1)?;
        for (keyword, beyond) in [(min, Ordering::Less), (max, Ordering::Greater)] {
            if let Some(limit) = assertions.get(keyword).and_then(Value::as_u64)
                && (count as u64).cmp(&limit) == beyond
            {
                return self.fail(|| format!("{keyword} is {limit}, but the value has {count}"));
            }
        }
        Ok(true)
    }

    fn pattern(&mut self, pattern: usize, text: &str) -> Outcome {
        let pattern = &self.graph.patterns[pattern];
        if pattern.is_match(text, &mut self.automata, &mut self.budget)? {
            return Ok(true);
        }
        let source = pattern.source();
        self.fail(|| format!("the value does not match the pattern {}", excerpt(source)))
    }

    fn present(&mut self, names: &BTreeSet<String>, members: &Members<'_>) -> Outcome {
        for name in names {
            self.budget.name(name)?;
            if !has_member(members, name) {
                return self.fail(|| format!("the property \"{}\" is missing", excerpt(name)));
            }
        }
        Ok(true)
    }

    fn unique(&mut self, items: &[Data<'_>]) -> Outcome {
        let mut seen = BTreeSet::new();
        for (index, item) in items.iter().enumerate() {
            self.budget.steps(6)?;
            if !seen.insert(self.identity(item)?) {
                return self.fail(|| format!("item {index} repeats an earlier one"));
            }
        }
        Ok(true)
    }

    fn references(&mut self, node: &Node, value: &Data<'_>) -> Outcome {
        for &reference in &node.references {
            let target = self.target(reference)?;
            if !self.apply_once(target, value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Like [`Self::apply`], but reuses an earlier result for the same array or object.
    fn apply_once(&mut self, id: NodeId, value: &Data<'_>) -> Outcome {
        if !value.is_container() {
            return self.apply(id, value);
        }
        self.budget.steps(2 + self.scopes.len())?;
        let application = (std::ptr::from_ref(value).addr(), id, self.scopes[..].into());
        match self.memo.get(&application).cloned() {
            Some(Some(positions)) => {
                self.budget.bytes(positions.len())?;
                positions.iter().try_for_each(|it| self.mark(*it))?;
                return Ok(true);
            }
            // A failure that needs its message is computed again.
            Some(None) if self.trying => return Ok(false),
            _ => {}
        }
        let (start, left) = (self.evaluated.len(), self.budget.left());
        let valid = self.apply(id, value)?;
        if left - self.budget.left() >= MEMO_STEPS {
            self.budget.bytes(64 + self.evaluated.len() - start)?;
            self.memo
                .insert(application, valid.then(|| self.evaluated[start..].into()));
        }
        Ok(valid)
    }

    /// The target of a reference. For a dynamic one, this is the outermost anchor of its name.
    fn target(&mut self, reference: Reference) -> Result<NodeId, Stop> {
        let Some(name) = reference.dynamic else {
            return Ok(reference.target);
        };
        for &resource in &self.scopes {
            self.budget.steps(1)?;
            if let Some(&target) = self.graph.dynamic_anchors.get(&(resource, name)) {
                return Ok(target);
            }
        }
        Ok(reference.target)
    }

    fn logic(&mut self, logic: &Logic, value: &Data<'_>) -> Outcome {
        for &id in logic.all_of.iter().flatten() {
            if !self.apply(id, value)? {
                return Ok(false);
            }
        }
        for (branches, exclusive) in [(&logic.any_of, false), (&logic.one_of, true)] {
            if let Some(branches) = branches
                && !self.alternatives(branches, exclusive, value)?
            {
                return Ok(false);
            }
        }
        if let Some(id) = logic.not
            && self.attempt(id, value)?
        {
            return self.fail(|| "the value matches the schema in not".to_owned());
        }
        let consequence = match logic.condition {
            Some(id) if self.attempt(id, value)? => logic.then,
            Some(_) => logic.otherwise,
            None => None,
        };
        match consequence {
            Some(id) => self.apply(id, value),
            None => Ok(true),
        }
    }

    /// `oneOf` if `exclusive`, and otherwise `anyOf`.
    fn alternatives(&mut self, branches: &[NodeId], exclusive: bool, value: &Data<'_>) -> Outcome {
        // If the type leaves one branch, as in a nullable object, its failure is the best message.
        self.budget.bytes(branches.len())?;
        if let Some(id) = only_candidate(self.graph, branches, value) {
            return self.apply(id, value);
        }
        let mut matches = 0;
        for &id in branches {
            matches += usize::from(self.attempt(id, value)?);
            if matches == 1 && !exclusive && !self.graph.has_unevaluated {
                break;
            }
        }
        match (matches, exclusive) {
            (0, false) => self.fail(|| "the value matches no branch of anyOf".to_owned()),
            (0, true) => self.fail(|| "the value matches no branch of oneOf".to_owned()),
            (2.., true) => self.fail(|| "the value matches several branches of oneOf".to_owned()),
            _ => Ok(true),
        }
    }

    fn dependencies(
        &mut self,
        object: &Object,
        members: &Members<'_>,
        value: &Data<'_>,
    ) -> Outcome {
        for (name, needed) in &object.dependent_names {
            self.budget.name(name)?;
            if has_member(members, name) && !self.present(needed, members)? {
                return Ok(false);
            }
        }
        for (name, &id) in &object.dependent_schemas {
            self.budget.name(name)?;
            if has_member(members, name) && !self.apply(id, value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn members(&mut self, object: &Object, members: &Members<'_>) -> Outcome {
        // Plain members come first, since one of them usually rules out a branch.
        self.budget.bytes(members.len())?;
        let of_kind = |is_container| {
            members
                .iter()
                .enumerate()
                .filter(move |(_, (_, value))| value.is_container() == is_container)
        };
        for (position, (name, value)) in of_kind(false).chain(of_kind(true)) {
            self.budget.name(name)?;
            let key = Key::Name(name);
            if let Some(id) = object.names
                && !self.name(id, name)?
            {
                return Ok(false);
            }
            let property = object.properties.get(&**name);
            if let Some(&id) = property
                && !self.descend(Rest::Schema(id), key, value)?
            {
                return Ok(false);
            }
            let mut listed = property.is_some();
            for &(pattern, id) in &object.patterns {
                if self.graph.patterns[pattern].is_match(
                    name,
                    &mut self.automata,
                    &mut self.budget,
                )? {
                    listed = true;
                    if !self.descend(Rest::Schema(id), key, value)? {
                        return Ok(false);
                    }
                }
            }
            if !listed && !self.descend(object.additional, key, value)? {
                return Ok(false);
            }
            if listed || object.additional != Rest::Absent {
                self.mark(position)?;
            }
        }
        Ok(true)
    }

    fn name(&mut self, id: NodeId, name: &str) -> Outcome {
        if self.attempt(id, &Data::String(name.into()))? {
            return Ok(true);
        }
        self.fail(|| format!("the name \"{}\" does not fit propertyNames", excerpt(name)))
    }

    fn items(&mut self, array: &Array, items: &[Data<'_>]) -> Outcome {
        for (index, item) in items.iter().enumerate() {
            self.budget.bytes(1)?;
            let rule = match (&array.tuple, array.items) {
                (Some(tuple), _) => tuple
                    .get(index)
                    .map_or(array.additional, |&id| Rest::Schema(id)),
                (None, all) => all.map_or(Rest::Absent, Rest::Schema),
            };
            if rule == Rest::Absent {
                break;
            }
            if !self.descend(rule, Key::Index(index), item)? {
                return Ok(false);
            }
            self.mark(index)?;
        }
        Ok(true)
    }

    fn contains(&mut self, array: &Array, items: &[Data<'_>]) -> Outcome {
        let Some(id) = array.contains else {
            return Ok(true);
        };
        let mut count = 0;
        for (index, item) in items.iter().enumerate() {
            let start = self.evaluated.len();
            let matches = self.attempt(id, item)?;
            self.evaluated.truncate(start);
            count += u64::from(matches);
            if matches && self.graph.nodes[id].draft == Draft::V2020 {
                self.mark(index)?;
            }
        }
        let allowed = array.min_contains.unwrap_or(1)..=array.max_contains.unwrap_or(u64::MAX);
        if allowed.contains(&count) {
            return Ok(true);
        }
        self.fail(|| format!("{count} items match the schema in contains"))
    }

    /// Whether each of `count` positions was evaluated since `start`. Afterwards all count as evaluated.
    fn take_evaluated(&mut self, start: usize, count: usize) -> Result<Vec<bool>, Stop> {
        self.budget.bytes(count + self.evaluated.len() - start)?;
        let mut seen = vec![false; count];
        for position in self.evaluated.drain(start..) {
            if let Some(flag) = seen.get_mut(position) {
                *flag = true;
            }
        }
        (0..count).try_for_each(|position| self.mark(position))?;
        Ok(seen)
    }

    fn unevaluated_members(&mut self, rule: Rest, members: &Members<'_>, start: usize) -> Outcome {
        if rule != Rest::Absent {
            let seen = self.take_evaluated(start, members.len())?;
            for ((name, value), seen) in members.iter().zip(seen) {
                if !seen && !self.descend(rule, Key::Name(name), value)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    fn unevaluated_items(&mut self, rule: Rest, items: &[Data<'_>], start: usize) -> Outcome {
        if rule != Rest::Absent {
            let seen = self.take_evaluated(start, items.len())?;
            for (index, (item, seen)) in items.iter().zip(seen).enumerate() {
                if !seen && !self.descend(rule, Key::Index(index), item)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}

const NOT_ALLOWED: &str = "the schema allows no value here";

fn compile(assertions: &Assertions) -> Result<Box<jsonschema::Validator>, Box<str>> {
    jsonschema::draft7::options()
        .offline()
        .should_validate_formats(true)
        .with_format("idn-email", formats::is_idn_email)
        .with_format("idn-hostname", formats::is_idn_hostname)
        .build(&Value::from_iter(assertions.keywords.iter().cloned()))
        .map(Box::new)
        .map_err(|error| format!("The schema is invalid: {}", excerpt(&error.to_string())).into())
}

/// The bits beyond 64 in the numerator or denominator of `number`, estimated from its exponent.
fn extra_bits(number: f64) -> usize {
    let [high, low, ..] = number.abs().to_be_bytes();
    let exponent = usize::from(u16::from_be_bytes([high, low]) >> 4);
    if number == 0.0 {
        0
    } else {
        exponent.abs_diff(1023).saturating_sub(64)
    }
}

/// A segment of a JSON pointer.
fn segment(key: Key<'_>) -> String {
    match key {
        Key::Name(name) => format!("/{}", excerpt(name).replace('~', "~0").replace('/', "~1")),
        Key::Index(index) => format!("/{index}"),
    }
}

fn type_of(value: &Data<'_>, draft: Draft) -> Type {
    match value {
        Data::Null => Type::Null,
        Data::Bool(_) => Type::Boolean,
        Data::Number(number) => match number.as_f64().filter(|_| number.is_f64()) {
            // In draft 4, 1.0 is no integer. Beyond 64 bits, the way in which a number was written is lost.
            Some(float) if draft == Draft::V4 && float.abs() < 2f64.powi(63) => Type::Number,
            Some(float) if float.fract() != 0.0 => Type::Number,
            _ => Type::Integer,
        },
        Data::String(_) => Type::String,
        Data::Array(_) => Type::Array,
        Data::Object(_) => Type::Object,
    }
}

fn admits_type(node: &Node, value: &Data<'_>) -> bool {
    node.types.as_ref().is_none_or(|types| {
        let found = type_of(value, node.draft);
        types.contains(&found) || (found == Type::Integer && types.contains(&Type::Number))
    })
}

/// False for an array or object if `const` and `enum` have none, so that its identity need not be computed.
fn may_be_listed(node: &Node, value: &Data<'_>) -> bool {
    let start = match value {
        Data::Array(_) => "[",
        Data::Object(_) => "{",
        _ => return true,
    };
    let choice = node
        .choices
        .as_ref()
        .and_then(|all| all.range(start.to_owned()..).next());
    node.constant
        .iter()
        .chain(choice)
        .any(|it| it.starts_with(start))
}

fn wrong_type(node: &Node, value: &Data<'_>) -> String {
    let types = node.types.iter().flatten();
    let names: Vec<_> = types.map(|kind| kind.name()).collect();
    let found = type_of(value, node.draft).name();
    match names.is_empty() {
        true => NOT_ALLOWED.to_owned(),
        false => format!("expected {}, but found {found}", names.join(" or ")),
    }
}

/// The one branch that admits the type of `value`, if all others refuse it.
fn only_candidate(graph: &Graph, branches: &[NodeId], value: &Data<'_>) -> Option<NodeId> {
    // A dynamic reference may lead elsewhere than to its `meaning`.
    let follow = graph.dynamic_anchors.is_empty();
    let mut candidates = branches.iter().copied().filter(|&id| {
        let id = if follow { graph.nodes[id].meaning } else { id };
        admits_type(&graph.nodes[id], value)
    });
    candidates.next().filter(|_| candidates.next().is_none())
}
