//! Converts Avro's JSON encoding to the binary one.
//!
//! The encoder accepts more than Java's: a union's value needs no wrapper if it fits only one branch, and a missing field takes its
//! default. An integer may be written as `2.0`, and a date or time as text.

use std::collections::BTreeSet;

use ottla_types::Saturate;
use serde_json::{Map, Value};

use super::{
    data::{Budget, Fault, descend},
    decimal::Decimal,
    model::{Graph, Id, Kind, Node, Record, Union},
    quoted, syntax,
    time::Time,
};
use crate::{DataError, Notation, Numbers, lossy};

pub(super) fn encode(graph: &Graph, json: &str, notation: &Notation) -> Result<Vec<u8>, DataError> {
    // The library would replace an object with such a member by the member's value.
    if json.contains("\"$serde_json::private::") {
        return Err(DataError::new(
            "Strings that start with $serde_json::private:: are not supported",
        ));
    }
    let value: Value = serde_json::from_str(json)
        .map_err(|error| DataError::new(format!("The value is not JSON: {error}")))?;
    let mut rounded = lossy::doubles(json)?;
    rounded.retain(|(place, double)| {
        !lossy::has_same_digits(&json[place.clone()], &format!("{double:e}"))
    });
    let mut writer = Writer {
        graph,
        out: Vec::new(),
        budget: Budget::default(),
        in_default: false,
        has_decimals_as_bytes: notation.numbers == Numbers::Standard,
        rounded: rounded.iter().map(|it| it.1.to_bits()).collect(),
    };
    // Confluent's serializers write no length if the whole schema is `bytes`.
    let root = &graph[graph.root];
    match (&root.kind, Decimal::of(root), &value) {
        (Kind::Bytes, Some(decimal), _) => return Ok(writer.decimal(decimal, &value)?),
        (Kind::Bytes, None, Value::String(text)) => return Ok(to_bytes(text)?),
        _ => {}
    }
    writer.value(graph.root, &value, 0)?;
    Ok(writer.out)
}

struct Writer<'a> {
    graph: &'a Graph,
    out: Vec<u8>,
    /// Counts also the values of branches that were tried in vain.
    budget: Budget,
    /// Whether the value is from a default. There, a union has no wrapper and takes the first branch that fits.
    in_default: bool,
    has_decimals_as_bytes: bool,
    /// The bits of the doubles that have lost digits when the JSON was parsed.
    rounded: BTreeSet<u64>,
}

impl Writer<'_> {
    fn value(&mut self, id: Id, value: &Value, depth: usize) -> Result<(), Fault> {
        let length = value.as_str().map_or(0, str::len);
        let node = &self.graph[id];
        if let Kind::Union(union) = &node.kind {
            self.budget.spend(1)?;
            return self.union(union, value, depth);
        }
        self.budget.spend(1 + Budget::weight(length))?;
        match (&node.kind, value) {
            (Kind::Record(record), Value::Object(members)) => {
                self.record(record, members, descend(depth)?)
            }
            (Kind::Array(item), Value::Array(items)) => self.items(*item, items, descend(depth)?),
            (Kind::Map(member), Value::Object(members)) => {
                self.members(*member, members, descend(depth)?)
            }
            _ => self.scalar(node, value),
        }
    }

    fn scalar(&mut self, node: &Node, value: &Value) -> Result<(), Fault> {
        if let Some(decimal) = Decimal::of(node).filter(|_| !self.in_default) {
            let bytes = self.decimal(decimal, value)?;
            match node.kind {
                Kind::Bytes => self.bytes(&bytes),
                _ => self.out.extend(bytes),
            }
            return Ok(());
        }
        let mismatch = || mismatch(&expectation(node), value);
        match (&node.kind, value) {
            (Kind::Null, Value::Null) => {}
            (Kind::Boolean, Value::Bool(truth)) => self.out.push(u8::from(*truth)),
            (Kind::Int, _) => {
                let number = self
                    .integer(node, value)?
                    .filter(|n| i32::try_from(*n).is_ok());
                self.long(number.ok_or_else(mismatch)?);
            }
            (Kind::Long, _) => self.long(self.integer(node, value)?.ok_or_else(mismatch)?),
            (Kind::Float, _) => {
                let number = self.real(value).ok_or_else(mismatch)?;
                let float = syntax::to_float(number);
                if float.is_infinite() && number.is_finite() {
                    return Err(mismatch());
                }
                self.out.extend(float.to_le_bytes());
            }
            (Kind::Double, _) => {
                let number = self.real(value).ok_or_else(mismatch)?;
                self.out.extend(number.to_le_bytes());
            }
            (Kind::String, Value::String(text)) => self.bytes(text.as_bytes()),
            (Kind::Bytes, Value::String(text)) => self.bytes(&to_bytes(text)?),
            (Kind::Fixed(size), Value::String(text)) if text.chars().count() == *size => {
                self.out.extend(to_bytes(text)?);
            }
            (Kind::Enum(symbols), Value::String(text)) => {
                self.count(*symbols.positions.get(text).ok_or_else(mismatch)?);
            }
            _ => return Err(mismatch()),
        }
        Ok(())
    }

    fn refuse_rounded(&self, value: &Value) -> Result<(), Fault> {
        match value.as_f64().filter(|_| value.is_f64()) {
            Some(double) if self.rounded.contains(&double.to_bits()) => Err(Fault::new(format!(
                "the number would be rounded to {value}"
            ))),
            _ => Ok(()),
        }
    }

    fn integer(&self, node: &Node, value: &Value) -> Result<Option<i64>, Fault> {
        Ok(match value {
            _ if self.in_default || value.is_i64() || value.is_u64() => value.as_i64(),
            Value::String(text) => Time::of(node).and_then(|it| it.number(text)),
            _ => {
                self.refuse_rounded(value)?;
                value.as_f64().and_then(|it| it.to_string().parse().ok())
            }
        })
    }

    fn decimal(&self, decimal: Decimal, value: &Value) -> Result<Vec<u8>, Fault> {
        let Some(text) = value.as_str().filter(|_| self.has_decimals_as_bytes) else {
            let bytes = decimal
                .bytes(value)
                .ok_or_else(|| mismatch(&decimal.expectation(), value))?;
            return self.refuse_rounded(value).map(|()| bytes);
        };
        let bytes = to_bytes(text)?;
        if decimal.is_printed(text) || !decimal.holds(&bytes) {
            return Err(mismatch(
                "a decimal as a number without quotes, or as its bytes in Avro's standard JSON",
                value,
            ));
        }
        Ok(bytes)
    }

    fn real(&self, value: &Value) -> Option<f64> {
        match syntax::big_integer(value) {
            Some(digits) if self.in_default => digits.parse().ok(),
            _ => syntax::to_double(value),
        }
    }

    fn record(
        &mut self,
        record: &Record,
        members: &Map<String, Value>,
        depth: usize,
    ) -> Result<(), Fault> {
        if !self.in_default {
            self.refuse_unknown_fields(record, members)?;
        }
        for field in &record.fields {
            let written = match (members.get(&field.name), &field.default) {
                (Some(value), _) => self.value(field.schema, value, depth),
                (None, Some(default)) => self.default(field.schema, default, depth),
                (None, None) => Err(Fault::new("the field is missing, and has no default")),
            };
            self.budget.spend(Budget::weight(field.name.len()))?;
            written.map_err(|fault| fault.in_field(&field.name))?;
        }
        Ok(())
    }

    fn refuse_unknown_fields(
        &mut self,
        record: &Record,
        members: &Map<String, Value>,
    ) -> Result<(), Fault> {
        let mut examined = 0;
        for key in members.keys() {
            examined += 1 + Budget::weight(key.len());
            if !record.positions.contains_key(key) {
                self.budget.spend(examined)?;
                return Err(Fault::new("the schema has no such field").in_field(key));
            }
        }
        Ok(())
    }

    fn default(&mut self, id: Id, default: &Value, depth: usize) -> Result<(), Fault> {
        let outer = std::mem::replace(&mut self.in_default, true);
        let written = self.value(id, default, depth);
        self.in_default = outer;
        written
    }

    fn items(&mut self, item: Id, items: &[Value], depth: usize) -> Result<(), Fault> {
        if !items.is_empty() {
            self.count(items.len());
        }
        for (index, value) in items.iter().enumerate() {
            let written = self.value(item, value, depth);
            written.map_err(|fault| fault.at_index(index))?;
        }
        self.count(0);
        Ok(())
    }

    fn members(&mut self, id: Id, members: &Map<String, Value>, depth: usize) -> Result<(), Fault> {
        if !members.is_empty() {
            self.count(members.len());
        }
        for (key, value) in members {
            self.budget.spend(Budget::weight(key.len()))?;
            self.bytes(key.as_bytes());
            let written = self.value(id, value, depth);
            written.map_err(|fault| fault.at_key(key))?;
        }
        self.count(0);
        Ok(())
    }

    fn union(&mut self, union: &Union, value: &Value, depth: usize) -> Result<(), Fault> {
        if let (Value::Null, Some(position)) = (value, union.positions.get("null")) {
            self.count(*position);
            return Ok(());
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
        value: &'v Value,
    ) -> Result<Option<(usize, &'v Value)>, Fault> {
        let members = value.as_object().filter(|members| members.len() == 1);
        match members.and_then(|members| members.iter().next()) {
            Some((label, inner)) if !self.in_default => {
                self.budget.spend(Budget::weight(label.len()))?;
                Ok(union.positions.get(label).map(|at| (*at, inner)))
            }
            _ => Ok(None),
        }
    }

    fn unwrapped(&mut self, union: &Union, value: &Value, depth: usize) -> Result<(), Fault> {
        let graph = self.graph;
        let start = self.out.len();
        let mut fitting = None;
        let mut faults = Vec::new();
        self.budget.spend(Budget::weight(union.branches.len()))?;
        // A branch that takes the value as it is comes before one that converts it to an integer.
        let converts = |id: Id| matches!(graph[id].kind, Kind::Int | Kind::Long) && !value.is_i64();
        let branches = union.branches.iter().enumerate();
        let direct = branches.clone().filter(|it| !converts(*it.1));
        for (position, id) in direct.chain(branches.filter(|it| converts(*it.1))) {
            if !self.may_fit(&graph[*id], value)
                || converts(*id) && fitting.is_some_and(|it| !converts(it))
            {
                continue;
            }
            match self.branch(union, position, value, depth) {
                Ok(()) if self.in_default => return Ok(()),
                Ok(()) => {
                    if let Some(first) = fitting.replace(*id) {
                        self.out.truncate(start);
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
            (None, _) => Err(mismatch(&branch_list(graph, union), value)),
        }
    }

    /// Whether `value` is of the JSON type that `node` needs.
    fn may_fit(&self, node: &Node, value: &Value) -> bool {
        match &node.kind {
            _ if value.is_number() && Decimal::of(node).is_some() => true,
            Kind::Null | Kind::Union(_) => false,
            Kind::Boolean => value.is_boolean(),
            Kind::Int | Kind::Long => {
                value.is_number() || value.is_string() && Time::of(node).is_some()
            }
            Kind::Float | Kind::Double => self.real(value).is_some(),
            Kind::Bytes | Kind::String | Kind::Enum(_) | Kind::Fixed(_) => value.is_string(),
            Kind::Array(_) => value.is_array(),
            Kind::Map(_) | Kind::Record(_) => value.is_object(),
        }
    }

    /// Writes the index and the value of a branch, or nothing if the value does not fit.
    fn branch(
        &mut self,
        union: &Union,
        position: usize,
        value: &Value,
        depth: usize,
    ) -> Result<(), Fault> {
        let start = self.out.len();
        self.count(position);
        let written = self.value(union.branches[position], value, depth);
        written.inspect_err(|_| self.out.truncate(start))
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.out.extend_from_slice(bytes);
    }

    fn count(&mut self, count: usize) {
        self.long(count.saturate());
    }

    fn long(&mut self, number: i64) {
        let mut zigzag = ((number << 1) ^ (number >> 63)).cast_unsigned();
        while zigzag >= 0x80 {
            self.out.push(zigzag.to_le_bytes()[0] | 0x80);
            zigzag >>= 7;
        }
        self.out.push(zigzag.to_le_bytes()[0]);
    }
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

fn mismatch(expected: &str, value: &Value) -> Fault {
    let found = match value {
        Value::String(text) => quoted(text),
        Value::Array(_) => "an array".to_owned(),
        Value::Object(_) => "an object".to_owned(),
        _ => value.to_string(),
    };
    Fault::new(format!("expected {expected}, but found {found}"))
}

fn ambiguous(first: &Node, second: &Node) -> Fault {
    let (first, second) = (quoted(first.label()), quoted(second.label()));
    Fault::new(format!(
        "the value fits both {first} and {second}, so it must name its branch, as in {{{first}: ...}}"
    ))
}
