//! Reads Avro's binary encoding, to check it or to convert it to Avro's JSON encoding.
//!
//! A check allocates nothing for valid data. It passes over the types that take no bytes, so its time depends on the size of
//! the data and not on the size of the schema.

use serde_json::{Map, Value};

use super::{
    data::{Budget, Fault, descend},
    decimal::Decimal,
    model::{Enum, Graph, Id, Kind, Node, Record, Union},
    syntax,
    time::Time,
};
use crate::{DataError, Notation, limits::CHECK_STEPS};

pub(super) fn check(graph: &Graph, data: &[u8]) -> Result<(), DataError> {
    Reader::<false>::read(graph, data, &Notation::default())?;
    Ok(())
}

pub(super) fn decode(graph: &Graph, data: &[u8], notation: &Notation) -> Result<Value, DataError> {
    Ok(Reader::<true>::read(graph, data, notation)?)
}

/// Without `BUILD`, the values that the methods return mean nothing.
struct Reader<'a, const BUILD: bool> {
    graph: &'a Graph,
    rest: &'a [u8],
    notation: &'a Notation,
    budget: Budget,
    /// The values read so far. With nested records, one byte can hold a hundred.
    steps: usize,
}

impl<'a, const BUILD: bool> Reader<'a, BUILD> {
    fn read(graph: &'a Graph, data: &'a [u8], notation: &'a Notation) -> Result<Value, Fault> {
        let mut reader = Self {
            graph,
            rest: data,
            notation,
            budget: Budget::default(),
            steps: 0,
        };
        // Confluent's serializers write no length if the whole schema is `bytes`.
        let value = match graph[graph.root].kind {
            Kind::Bytes => reader.bytes(&graph[graph.root], data.len())?,
            _ => reader.value(graph.root, 0)?,
        };
        match reader.rest.len() {
            0 => Ok(value),
            1 => Err(Fault::new("1 byte follows the end of the value")),
            left => Err(Fault::new(format!(
                "{left} bytes follow the end of the value"
            ))),
        }
    }

    fn value(&mut self, id: Id, depth: usize) -> Result<Value, Fault> {
        let node = &self.graph[id];
        self.steps += 1;
        if self.steps > CHECK_STEPS {
            return Err(Fault::new(format!(
                "the record has more than {CHECK_STEPS} values"
            )));
        }
        if BUILD {
            self.budget.spend(1)?;
        } else if node.empty {
            return Ok(Value::Null);
        }
        match &node.kind {
            Kind::Null => Ok(Value::Null),
            Kind::Boolean => self.boolean(),
            Kind::Int => self.int().map(|it| self.integer(node, it.into())),
            Kind::Long => self.long().map(|it| self.integer(node, it)),
            Kind::Float => Ok(Self::float(f32::from_le_bytes(self.array()?))),
            Kind::Double => Ok(Self::real(f64::from_le_bytes(self.array()?))),
            Kind::Bytes => self.length().and_then(|length| self.bytes(node, length)),
            Kind::Fixed(size) => self.bytes(node, *size),
            Kind::String => self.string().and_then(|text| self.text(text)),
            Kind::Enum(symbols) => self.symbol(symbols),
            Kind::Union(union) => self.union(union, depth),
            Kind::Record(record) => self.record(record, descend(depth)?),
            Kind::Array(item) => self.items(*item, descend(depth)?),
            Kind::Map(member) => self.members(*member, descend(depth)?),
        }
    }

    fn record(&mut self, record: &Record, depth: usize) -> Result<Value, Fault> {
        if !BUILD {
            for field in record.occupied.iter().map(|at| &record.fields[*at]) {
                let value = self.value(field.schema, depth);
                value.map_err(|fault| fault.in_field(&field.name))?;
            }
            return Ok(Value::Null);
        }
        let mut members = Map::new();
        for field in &record.fields {
            let value = self.value(field.schema, depth);
            let value = value.map_err(|fault| fault.in_field(&field.name))?;
            members.insert(self.copy(&field.name)?, value);
        }
        Ok(members.into())
    }

    fn union(&mut self, union: &Union, depth: usize) -> Result<Value, Fault> {
        let id = *self.choice(&union.branches, "the union has no branch")?;
        let branch = &self.graph[id];
        if matches!(branch.kind, Kind::Null) {
            return Ok(Value::Null);
        }
        let value = self.value(id, descend(depth)?)?;
        let is_named = || {
            self.notation.uses(
                branch
                    .named
                    .as_ref()
                    .map_or_else(|| branch.label(), |it| it.name.short()),
            )
        };
        if !BUILD || self.notation.has_bare_unions && !is_named() {
            return Ok(value);
        }
        Ok(Map::from_iter([(self.copy(branch.label())?, value)]).into())
    }

    fn symbol(&mut self, symbols: &Enum) -> Result<Value, Fault> {
        let symbol = self.choice(&symbols.symbols, "the enum has no symbol")?;
        self.text(symbol)
    }

    fn choice<'c, T>(&mut self, choices: &'c [T], problem: &str) -> Result<&'c T, Fault> {
        let index = self.int()?;
        let choice = usize::try_from(index).ok().and_then(|at| choices.get(at));
        choice.ok_or_else(|| Fault::new(format!("{problem} with the index {index}")))
    }

    fn items(&mut self, item: Id, depth: usize) -> Result<Value, Fault> {
        let mut items = Vec::new();
        let mut index = 0;
        self.blocks(|reader, count| {
            if !BUILD && reader.graph[item].empty {
                return reader.budget.spend(count);
            }
            for _ in 0..count {
                let value = reader.value(item, depth);
                let value = value.map_err(|fault| fault.at_index(index))?;
                if BUILD {
                    items.push(value);
                }
                index += 1;
            }
            Ok(())
        })?;
        Ok(Value::Array(items))
    }

    fn members(&mut self, member: Id, depth: usize) -> Result<Value, Fault> {
        let mut members = BUILD.then(Map::new);
        self.blocks(|reader, count| {
            for _ in 0..count {
                let key = reader.string()?;
                let value = reader.value(member, depth);
                let value = value.map_err(|fault| fault.at_key(key))?;
                if let Some(members) = &mut members {
                    members.insert(reader.copy(key)?, value);
                }
            }
            Ok(())
        })?;
        Ok(members.map_or(Value::Null, Value::Object))
    }

    /// Calls `read` with the count of each block of an array or map. A negative count is followed by the block's size.
    fn blocks(
        &mut self,
        mut read: impl FnMut(&mut Self, usize) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        loop {
            let count = self.long()?;
            if count == 0 {
                return Ok(());
            }
            let stated = (count < 0).then(|| self.length()).transpose()?;
            let before = self.rest.len();
            read(
                self,
                usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX),
            )?;
            let size = before - self.rest.len();
            if let Some(stated) = stated.filter(|stated| *stated != size) {
                return Err(Fault::new(format!(
                    "a block has {size} bytes, but states {stated}"
                )));
            }
        }
    }

    fn integer(&self, node: &Node, number: i64) -> Value {
        let text = (BUILD && self.notation.has_times_as_text).then(|| Time::of(node)?.text(number));
        text.flatten().map_or_else(|| number.into(), Value::String)
    }

    fn boolean(&mut self) -> Result<Value, Fault> {
        match self.array()? {
            [byte @ (0 | 1)] => Ok(Value::Bool(byte == 1)),
            [byte] => Err(Fault::new(format!("the byte {byte} is not a boolean"))),
        }
    }

    /// A float with its shortest digits, such as 19.99 for 19.989999771118164.
    fn float(number: f32) -> Value {
        #[expect(
            clippy::cast_possible_truncation,
            reason = "this is how the value is encoded again"
        )]
        let is_same = |it: &f64| (*it as f32).to_bits() == number.to_bits();
        let short = BUILD.then(|| format!("{number:e}").parse().ok()).flatten();
        Self::real(short.filter(is_same).unwrap_or_else(|| number.into()))
    }

    fn real(number: f64) -> Value {
        if BUILD {
            syntax::from_double(number)
        } else {
            Value::Null
        }
    }

    /// Bytes are a string with one character for each, unless they are a decimal.
    fn bytes(&mut self, node: &Node, length: usize) -> Result<Value, Fault> {
        let bytes = self.take(length)?;
        if !BUILD {
            return Ok(Value::Null);
        }
        let decimal = Decimal::of(node).and_then(|it| it.value(bytes, self.notation.numbers));
        let value = decimal
            .unwrap_or_else(|| Value::String(bytes.iter().copied().map(char::from).collect()));
        self.budget
            .spend(Budget::weight(value.as_str().map_or(0, str::len)))?;
        Ok(value)
    }

    fn text(&mut self, text: &str) -> Result<Value, Fault> {
        if BUILD {
            self.copy(text).map(Value::String)
        } else {
            Ok(Value::Null)
        }
    }

    fn copy(&mut self, text: &str) -> Result<String, Fault> {
        self.budget.spend(Budget::weight(text.len()))?;
        Ok(text.to_owned())
    }

    fn string(&mut self) -> Result<&'a str, Fault> {
        let length = self.length()?;
        str::from_utf8(self.take(length)?)
            .map_err(|error| Fault::new(format!("a string is not UTF-8: {error}")))
    }

    fn length(&mut self) -> Result<usize, Fault> {
        let length = self.long()?;
        usize::try_from(length).map_err(|_| Fault::new(format!("{length} is not a length")))
    }

    fn int(&mut self) -> Result<i32, Fault> {
        let number = self.varint(5)?;
        i32::try_from(number).map_err(|_| Fault::new(format!("{number} is too large for an int")))
    }

    fn long(&mut self) -> Result<i64, Fault> {
        self.varint(10)
    }

    fn varint(&mut self, max_bytes: u32) -> Result<i64, Fault> {
        let mut zigzag = 0u64;
        for position in 0..max_bytes {
            let [byte] = self.array()?;
            if position == 9 && byte > 1 {
                break;
            }
            zigzag |= u64::from(byte & 0x7f) << (7 * position);
            if byte < 0x80 {
                return Ok((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed());
            }
        }
        Err(Fault::new("a number has too many bits"))
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Fault> {
        let (bytes, rest) = self.rest.split_first_chunk().ok_or_else(ended)?;
        self.rest = rest;
        Ok(*bytes)
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], Fault> {
        let (bytes, rest) = self.rest.split_at_checked(length).ok_or_else(ended)?;
        self.rest = rest;
        Ok(bytes)
    }
}

fn ended() -> Fault {
    Fault::new("the data ends too early")
}
