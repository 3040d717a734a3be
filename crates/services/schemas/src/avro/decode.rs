//! Reads Avro's binary encoding, to check it or to convert it to Avro's JSON encoding.
//!
//! A check allocates nothing for valid data. It passes over the types that take no bytes, so its time depends on the size of
//! the data and not on the size of the schema.

use super::{
    decimal::{self, Decimal},
    model::{Graph, Id, Kind, Node, Record, Union},
    time::Time,
};
use crate::{
    DataError, Notation,
    fault::{Budget, Fault, descend},
    limits::CHECK_STEPS,
    output::Output,
};

type Outcome = Result<(), Fault>;

pub(super) fn check(graph: &Graph, data: &[u8]) -> Result<(), DataError> {
    Reader::<false>::read(graph, data, &Notation::default())?;
    Ok(())
}

pub(super) fn decode(graph: &Graph, data: &[u8], notation: &Notation) -> Result<String, DataError> {
    Ok(Reader::<true>::read(graph, data, notation)?.into_text()?)
}

/// Without `PRINT`, the output stays empty.
struct Reader<'a, const PRINT: bool> {
    graph: &'a Graph,
    rest: &'a [u8],
    notation: &'a Notation,
    out: Output,
    budget: Budget,
    /// The values read so far. With nested records, one byte can hold a hundred.
    steps: usize,
}

impl<'a, const PRINT: bool> Reader<'a, PRINT> {
    fn read(graph: &'a Graph, data: &'a [u8], notation: &'a Notation) -> Result<Output, Fault> {
        let mut reader = Self {
            graph,
            rest: data,
            notation,
            out: Output::new(notation, if PRINT { 2 * data.len() } else { 0 }),
            budget: Budget::default(),
            steps: 0,
        };
        // Confluent's serializers write no length if the whole schema is `bytes`.
        match graph[graph.root].kind {
            Kind::Bytes => reader.bytes(&graph[graph.root], data.len())?,
            _ => reader.value(graph.root, 0)?,
        }
        match reader.rest.len() {
            0 => Ok(reader.out),
            1 => Err(Fault::new("1 byte follows the end of the value")),
            left => Err(Fault::new(format!(
                "{left} bytes follow the end of the value"
            ))),
        }
    }

    fn print(&mut self, write: impl FnOnce(&mut Output) -> Outcome) -> Outcome {
        if PRINT { write(&mut self.out) } else { Ok(()) }
    }

    fn value(&mut self, id: Id, depth: usize) -> Outcome {
        let node = &self.graph[id];
        self.steps += 1;
        if self.steps > CHECK_STEPS {
            return Err(Fault::new(format!(
                "the record has more than {CHECK_STEPS} values"
            )));
        }
        if PRINT {
            self.budget.spend(1)?;
        } else if node.empty {
            return Ok(());
        }
        match &node.kind {
            Kind::Null => self.print(|out| out.put("null")),
            Kind::Boolean => match self.array()? {
                [byte @ (0 | 1)] => self.print(|out| out.json(&(byte == 1))),
                [byte] => Err(Fault::new(format!("the byte {byte} is not a boolean"))),
            },
            Kind::Int => self.int().and_then(|it| self.integer(node, it.into())),
            Kind::Long => self.long().and_then(|it| self.integer(node, it)),
            Kind::Float => self
                .array()
                .and_then(|it| self.print(|out| out.float(f32::from_le_bytes(it)))),
            Kind::Double => self
                .array()
                .and_then(|it| self.print(|out| out.double(f64::from_le_bytes(it)))),
            Kind::Bytes => self.length().and_then(|length| self.bytes(node, length)),
            Kind::Fixed(size) => self.bytes(node, *size),
            Kind::String => self
                .string()
                .and_then(|text| self.print(|out| out.json(text))),
            Kind::Enum(symbols) => {
                let symbol = self.choice(&symbols.symbols, "the enum has no symbol")?;
                self.print(|out| out.json(symbol))
            }
            Kind::Union(union) => self.union(union, depth),
            Kind::Record(record) => self.record(record, descend(depth)?),
            Kind::Array(item) => self.items(*item, descend(depth)?),
            Kind::Map(member) => self.members(*member, descend(depth)?),
        }
    }

    fn record(&mut self, record: &Record, depth: usize) -> Outcome {
        if !PRINT {
            for field in record.occupied.iter().map(|at| &record.fields[*at]) {
                self.value(field.schema, depth)
                    .map_err(|fault| fault.in_field(&field.name))?;
            }
            return Ok(());
        }
        self.out.put("{")?;
        for field in &record.fields {
            self.out.name(&field.name)?;
            self.value(field.schema, depth)
                .map_err(|fault| fault.in_field(&field.name))?;
        }
        self.out.put("}")
    }

    fn union(&mut self, union: &Union, depth: usize) -> Outcome {
        let id = *self.choice(&union.branches, "the union has no branch")?;
        let branch = &self.graph[id];
        if matches!(branch.kind, Kind::Null) {
            return self.print(|out| out.put("null"));
        }
        if !PRINT || self.is_bare(union, branch) {
            return self.value(id, descend(depth)?);
        }
        self.out.put("{")?;
        self.out.name(branch.label())?;
        self.value(id, descend(depth)?)?;
        self.out.put("}")
    }

    /// Whether the value of `branch` is printed without its name.
    fn is_bare(&self, union: &Union, branch: &Node) -> bool {
        let short = || (branch.named.as_ref()).map_or_else(|| branch.label(), |it| it.name.short());
        let is_only =
            || union.branches.len() - usize::from(union.positions.contains_key("null")) == 1;
        // The encoder would take such a value for one with its name.
        let may_seem_named = || match &branch.kind {
            Kind::Map(member) => matches!(
                self.graph[*member].kind,
                Kind::Map(_) | Kind::Record(_) | Kind::Union(_)
            ),
            Kind::Record(record) => {
                matches!(&record.fields[..], [only] if union.positions.contains_key(&only.name))
            }
            _ => false,
        };
        self.notation.has_bare_unions && !self.notation.uses(short())
            || self.notation.has_bare_options && is_only() && !may_seem_named()
    }

    fn choice<'c, T>(&mut self, choices: &'c [T], problem: &str) -> Result<&'c T, Fault> {
        let index = self.int()?;
        let choice = usize::try_from(index).ok().and_then(|at| choices.get(at));
        choice.ok_or_else(|| Fault::new(format!("{problem} with the index {index}")))
    }

    fn items(&mut self, item: Id, depth: usize) -> Outcome {
        let mut index = 0;
        self.print(|out| out.put("["))?;
        self.blocks(|reader, count| {
            if !PRINT && reader.graph[item].empty {
                return reader.budget.spend(count);
            }
            for _ in 0..count {
                reader.print(Output::separate)?;
                reader
                    .value(item, depth)
                    .map_err(|fault| fault.at_index(index))?;
                index += 1;
            }
            Ok(())
        })?;
        self.print(|out| out.put("]"))
    }

    fn members(&mut self, member: Id, depth: usize) -> Outcome {
        self.print(|out| out.put("{"))?;
        self.blocks(|reader, count| {
            for _ in 0..count {
                let key = reader.string()?;
                reader.print(|out| out.name(key))?;
                reader
                    .value(member, depth)
                    .map_err(|fault| fault.at_key(key))?;
            }
            Ok(())
        })?;
        self.print(|out| out.put("}"))
    }

    /// Calls `read` with the count of each block of an array or map. A negative count is followed by the block's size.
    fn blocks(&mut self, mut read: impl FnMut(&mut Self, usize) -> Outcome) -> Outcome {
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

    fn integer(&mut self, node: &Node, number: i64) -> Outcome {
        let text = (PRINT && self.notation.has_times_as_text).then(|| Time::of(node)?.text(number));
        match text.flatten() {
            Some(text) => self.out.json(&text),
            None => self.print(|out| out.json(&number)),
        }
    }

    /// Bytes are a string with one character for each, unless they are a decimal.
    fn bytes(&mut self, node: &Node, length: usize) -> Outcome {
        let bytes = self.take(length)?;
        if !PRINT {
            return Ok(());
        }
        let form = self.notation.numbers;
        if let Some(json) = Decimal::of(node).and_then(|it| it.json(bytes, form)) {
            return self.out.put(json);
        }
        let text = String::from_iter(bytes.iter().copied().map(char::from));
        match decimal::is_declared(node) && decimal::resembles_number(&text, form) {
            true => self.out.put(decimal::marked(&text)),
            false => self.out.json(&text),
        }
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
