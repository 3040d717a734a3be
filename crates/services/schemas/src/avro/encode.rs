//! Converts Avro's JSON encoding to the binary one.
//!
//! The encoder accepts more than Java's: a union's value needs no wrapper if it fits only one branch, and a missing field takes its
//! default. An integer may be written as `2.0`, and a date or time as text.

use ottla_types::{Saturate, java};
use serde_json::Value;

use super::{
    decimal::{self, Decimal},
    model::{Graph, Id, Kind, Node, Record, Union},
    syntax,
    time::Time,
};
use crate::{
    DataError, Notation, Numbers,
    document::{Document, Json, Type},
    fault::{Budget, Fault, descend, quoted},
    number,
    output::Output,
};

type Outcome = Result<(), Fault>;

pub(super) fn encode(graph: &Graph, json: &str, notation: &Notation) -> Result<Vec<u8>, DataError> {
    let document = Document::parse(json)?;
    let value = document.root();
    let mut writer = Writer {
        graph,
        notation,
        out: Output::new(notation, json.len() / 2),
        budget: Budget::default(),
        in_default: false,
    };
    // Confluent's serializers write no length if the whole schema is `bytes`.
    match graph[graph.root].kind {
        Kind::Bytes => return Ok(writer.binary(&graph[graph.root], value)?),
        _ => writer.value(graph.root, value, 0)?,
    }
    Ok(writer.out.bytes)
}

struct Writer<'a> {
    graph: &'a Graph,
    notation: &'a Notation,
    out: Output,
    /// Counts also the values of branches that were tried in vain.
    budget: Budget,
    /// Whether the value is from a default. There, a union has no wrapper and takes the first branch that fits.
    in_default: bool,
}

impl Writer<'_> {
    fn value(&mut self, id: Id, value: Json<'_>, depth: usize) -> Outcome {
        let node = &self.graph[id];
        self.budget.spend(1)?;
        match (&node.kind, value.kind()) {
            (Kind::Union(union), _) => self.union(union, value, depth),
            (Kind::Record(record), Type::Object) => self.record(record, value, descend(depth)?),
            (Kind::Array(item), Type::Array) => self.items(*item, value, descend(depth)?),
            (Kind::Map(member), Type::Object) => {
                self.members(node, *member, value, descend(depth)?)
            }
            (_, Type::Array | Type::Object) => Err(value.mismatch(&expectation(node))),
            _ => self.scalar(node, value),
        }
    }

    fn scalar(&mut self, node: &Node, value: Json<'_>) -> Outcome {
        self.budget.spend(Budget::weight(value.raw().len()))?;
        let mismatch = || value.mismatch(&expectation(node));
        match (&node.kind, value.kind()) {
            (Kind::Null, Type::Null) => Ok(()),
            (Kind::Boolean, Type::Bool(truth)) => self.out.put([u8::from(truth)]),
            (Kind::Int, _) => {
                let number = self
                    .integer(node, value)
                    .filter(|it| i32::try_from(*it).is_ok());
                self.long(number.ok_or_else(mismatch)?)
            }
            (Kind::Long, _) => self.long(self.integer(node, value).ok_or_else(mismatch)?),
            (Kind::Float, _) => self.out.put(
                number::real::<f32>(value)
                    .ok_or_else(mismatch)?
                    .to_le_bytes(),
            ),
            (Kind::Double, _) => self.out.put(
                number::real::<f64>(value)
                    .ok_or_else(mismatch)?
                    .to_le_bytes(),
            ),
            (Kind::String, _) => self.bytes(value.string().ok_or_else(mismatch)?.as_bytes()),
            (Kind::Bytes, _) => self.bytes(&self.binary(node, value)?),
            (Kind::Fixed(size), _) => {
                let bytes = Some(self.binary(node, value)?).filter(|it| it.len() == *size);
                self.out.put(bytes.ok_or_else(mismatch)?)
            }
            (Kind::Enum(symbols), _) => {
                let position = value.string().and_then(|it| symbols.positions.get(&*it));
                self.count(*position.ok_or_else(mismatch)?)
            }
            _ => Err(mismatch()),
        }
    }

    fn integer(&self, node: &Node, value: Json<'_>) -> Option<i64> {
        match value.number() {
            Some(digits) if self.in_default => digits.parse().ok(),
            Some(digits) => number::integer(digits),
            None => Time::of(node)
                .filter(|_| !self.in_default)?
                .number(&value.string()?),
        }
    }

    /// The content of a value of the type `bytes`, or of a fixed type.
    fn binary(&self, node: &Node, value: Json<'_>) -> Result<Vec<u8>, Fault> {
        let text = value.string();
        let numbers = self.notation.numbers;
        let is_doubtful = |text: &str| {
            decimal::resembles_number(text, numbers) && !decimal::is_marked(value.raw())
        };
        let Some(decimal) = Decimal::of(node) else {
            let text = text.ok_or_else(|| value.mismatch(&expectation(node)))?;
            if decimal::is_declared(node) && is_doubtful(&text) {
                return Err(value.mismatch(
                    "the bytes of a decimal, since this type cannot be converted from digits",
                ));
            }
            return to_bytes(&text);
        };
        match text {
            Some(text) if self.in_default && decimal::resembles_number(&text, Numbers::Guarded) => {
                Err(Fault::new(format!(
                    "the field is missing, and Avro reads its default {} as bytes, which are another number. Give the value",
                    quoted(&text)
                )))
            }
            Some(text) if self.in_default => to_bytes(&text),
            Some(text) if numbers.is_standard() || decimal::is_marked(value.raw()) => {
                let bytes = to_bytes(&text)
                    .ok()
                    .filter(|it| !is_doubtful(&text) && decimal.holds(it));
                bytes.ok_or_else(|| value.mismatch(decimal::standard_expectation(numbers)))
            }
            _ => {
                let bytes = text
                    .as_deref()
                    .or_else(|| value.number())
                    .and_then(|it| decimal.bytes(it));
                bytes.ok_or_else(|| value.mismatch(&decimal.expectation()))
            }
        }
    }

    fn record(&mut self, record: &Record, object: Json<'_>, depth: usize) -> Outcome {
        let mut values = vec![None; record.fields.len()];
        self.budget.spend(Budget::weight(values.len()))?;
        for (examined, (name, value)) in object.members().enumerate() {
            self.budget.spend(Budget::weight(name.len()))?;
            // Members usually come in the order of the fields.
            let expected = record
                .fields
                .get(examined)
                .filter(|it| it.name == name)
                .map(|_| examined);
            match expected.or_else(|| record.positions.get(&*name).copied()) {
                Some(position) => values[position] = Some(value),
                None if self.in_default => {}
                None => {
                    self.budget.spend(examined)?;
                    return Err(Fault::new("the schema has no such field").in_field(&name));
                }
            }
        }
        for (index, (field, value)) in record.fields.iter().zip(&values).enumerate() {
            let written = match (value, &field.default) {
                (Some(value), _) => self.value(field.schema, *value, depth),
                (None, Some(default)) => self.default(field.schema, default, depth),
                (None, None) => Err(Fault::new("the field is missing, and has no default")),
            };
            if let Err(fault) = written {
                self.budget
                    .spend(values[index..].iter().flatten().count())?;
                return Err(fault.in_field(&field.name));
            }
        }
        Ok(())
    }

    fn default(&mut self, id: Id, default: &Value, depth: usize) -> Outcome {
        let mut text = String::new();
        syntax::write(&mut text, default);
        self.budget.spend(Budget::weight(text.len()))?;
        let document = Document::index(&text).map_err(|error| Fault::new(error.to_string()))?;
        let outer = std::mem::replace(&mut self.in_default, true);
        let written = self.value(id, document.root(), depth);
        self.in_default = outer;
        written
    }

    /// Begins the one block of an array or map.
    fn block(&mut self, count: usize) -> Outcome {
        self.budget.spend(Budget::weight(count))?;
        if count > 0 { self.count(count) } else { Ok(()) }
    }

    fn items(&mut self, item: Id, array: Json<'_>, depth: usize) -> Outcome {
        self.block(array.items().count())?;
        for (index, value) in array.items().enumerate() {
            self.value(item, value, depth)
                .map_err(|fault| fault.at_index(index))?;
        }
        self.count(0)
    }

    fn members(&mut self, map: &Node, id: Id, object: Json<'_>, depth: usize) -> Outcome {
        let mut members = Vec::from_iter(object.members());
        if self.notation.orders_maps_as_java {
            let has_strings = map
                .properties
                .get("avro.java.string")
                .is_some_and(|it| it == "String");
            let hash = if has_strings {
                java::string_hash
            } else {
                utf8_hash
            };
            java::sort_by_hash_code(&mut members, |(key, _)| hash(key));
        }
        self.block(members.len())?;
        for (key, value) in members {
            self.budget.spend(Budget::weight(key.len()))?;
            self.bytes(key.as_bytes())?;
            self.value(id, value, depth)
                .map_err(|fault| fault.at_key(&key))?;
        }
        self.count(0)
    }

    fn union(&mut self, union: &Union, value: Json<'_>, depth: usize) -> Outcome {
        if let (Type::Null, Some(position)) = (value.kind(), union.positions.get("null")) {
            return self.count(*position);
        }
        let depth = descend(depth)?;
        let Some((position, inner)) = self.wrapped(union, value)? else {
            return self.unwrapped(union, value, depth);
        };
        match self.branch(union, position, inner, depth) {
            // The key may also be that of a map or record without a wrapper.
            Err(fault) if !fault.is_limit() => {
                let written = self.unwrapped(union, value, depth);
                written.map_err(|other| if other.is_limit() { other } else { fault })
            }
            written => written,
        }
    }

    /// The branch and the value of an object whose only key is the label of a branch.
    fn wrapped<'v>(
        &mut self,
        union: &Union,
        value: Json<'v>,
    ) -> Result<Option<(usize, Json<'v>)>, Fault> {
        let is_single = value.kind() == Type::Object && value.items().nth(2).is_none();
        match (is_single && !self.in_default)
            .then(|| value.members().next())
            .flatten()
        {
            Some((label, inner)) => {
                self.budget.spend(Budget::weight(label.len()))?;
                Ok(union.positions.get(&*label).map(|at| (*at, inner)))
            }
            None => Ok(None),
        }
    }

    fn unwrapped(&mut self, union: &Union, value: Json<'_>, depth: usize) -> Outcome {
        let graph = self.graph;
        let start = self.out.bytes.len();
        let mut fitting = None;
        let mut faults = Vec::new();
        self.budget.spend(Budget::weight(union.branches.len()))?;
        // A branch that takes the value as it is comes before one that converts it to an integer.
        let is_integer = value.raw().parse::<i64>().is_ok();
        let converts = |id: Id| matches!(graph[id].kind, Kind::Int | Kind::Long) && !is_integer;
        let branches = union.branches.iter().enumerate();
        let direct = branches.clone().filter(|it| !converts(*it.1));
        for (position, id) in direct.chain(branches.filter(|it| converts(*it.1))) {
            if !may_fit(&graph[*id], value)
                || converts(*id) && fitting.is_some_and(|it| !converts(it))
            {
                continue;
            }
            match self.branch(union, position, value, depth) {
                Ok(()) if self.in_default => return Ok(()),
                Ok(()) => {
                    if let Some(first) = fitting.replace(*id) {
                        self.out.bytes.truncate(start);
                        return Err(ambiguous(&graph[first], &graph[*id]));
                    }
                }
                Err(fault) if fault.is_limit() => return Err(fault),
                Err(fault) => faults.push(fault),
            }
        }
        match (fitting, faults.pop()) {
            (Some(_), _) => Ok(()),
            (None, Some(fault)) if faults.is_empty() => Err(fault),
            (None, _) => Err(value.mismatch(&branch_list(graph, union))),
        }
    }

    /// Writes the index and the value of a branch, or nothing if the value does not fit.
    fn branch(&mut self, union: &Union, position: usize, value: Json<'_>, depth: usize) -> Outcome {
        let start = self.out.bytes.len();
        self.count(position)?;
        let written = self.value(union.branches[position], value, depth);
        written.inspect_err(|_| self.out.bytes.truncate(start))
    }

    fn bytes(&mut self, bytes: &[u8]) -> Outcome {
        self.count(bytes.len())?;
        self.out.put(bytes)
    }

    fn count(&mut self, count: usize) -> Outcome {
        self.long(count.saturate())
    }

    fn long(&mut self, number: i64) -> Outcome {
        self.out
            .varint(((number << 1) ^ (number >> 63)).cast_unsigned())
    }
}

/// Whether `value` is of the JSON type that `node` needs.
fn may_fit(node: &Node, value: Json<'_>) -> bool {
    match (&node.kind, value.kind()) {
        (Kind::Int | Kind::Long | Kind::Float | Kind::Double, Type::Number)
        | (Kind::Boolean, Type::Bool(_))
        | (Kind::Bytes | Kind::String | Kind::Enum(_) | Kind::Fixed(_), Type::String)
        | (Kind::Array(_), Type::Array)
        | (Kind::Map(_) | Kind::Record(_), Type::Object) => true,
        (Kind::Float | Kind::Double, Type::String) => number::real::<f64>(value).is_some(),
        (_, Type::Number) => Decimal::of(node).is_some(),
        (_, Type::String) => Time::of(node).is_some(),
        _ => false,
    }
}

/// The `hashCode` of Avro's class `Utf8`, since release 1.12.1.
fn utf8_hash(text: &str) -> i32 {
    text.bytes().fold(1_i32, |hash, byte| {
        hash.wrapping_mul(31)
            .wrapping_add(byte.cast_signed().into())
    })
}

fn to_bytes(text: &str) -> Result<Vec<u8>, Fault> {
    let byte = |character| {
        u8::try_from(character).map_err(|_| {
            Fault::new(format!(
                "bytes are written as the characters U+0000 to U+00FF, but this has U+{:04X}",
                u32::from(character)
            ))
        })
    };
    text.chars().map(byte).collect()
}

fn expectation(node: &Node) -> String {
    if let Some(time) = Time::of(node) {
        return time.expectation();
    }
    match &node.kind {
        _ if let Some(decimal) = Decimal::of(node) => decimal.expectation(),
        Kind::Null => "null".to_owned(),
        Kind::Bytes => "a string of bytes".to_owned(),
        Kind::Fixed(size) => format!("a string of {size} bytes"),
        Kind::Enum(_) => format!("a symbol of {}", quoted(node.label())),
        Kind::Record(_) => format!("the record {}", quoted(node.label())),
        kind @ (Kind::Int | Kind::Array(_)) => format!("an {}", kind.name()),
        kind => format!("a {}", kind.name()),
    }
}

fn branch_list(graph: &Graph, union: &Union) -> String {
    let ids = union.branches.iter().take(10);
    let mut labels: Vec<_> = ids.map(|id| quoted(graph[*id].label())).collect();
    if union.branches.len() > labels.len() {
        labels.push("...".to_owned());
    }
    format!("a value of the union [{}]", labels.join(", "))
}

fn ambiguous(first: &Node, second: &Node) -> Fault {
    let (first, second) = (quoted(first.label()), quoted(second.label()));
    Fault::new(format!(
        "the value fits both {first} and {second}, so it must name its branch, as in {{{first}: ...}}"
    ))
}
