//! Whether a reader's schema can read all data of a writer's schema.
//!
//! The findings, their order and their paths are those of `SchemaCompatibility` in Avro for Java. Two of its habits show in
//! the paths: a pair of types keeps the path at which it was first compared, and paths start again inside a reader's union.

use std::{collections::BTreeMap, mem, rc::Rc};

use super::{
    model::{Enum, Field, Graph, Id, Kind, Named, Node, Record, Union},
    normalize, quoted,
};
use crate::{SchemaError, limits};

/// Java compares the fields of branches even if their names differ, which can change the paths of later findings. In a union
/// with more branches than this, that would take too many steps.
const SMALL_UNION: usize = 20;

/// The bytes of names and messages that count as one step.
const STEP_BYTES: usize = 50;

type Findings = Vec<Rc<str>>;

/// The findings, in the words of Confluent's API. The reader is the "new" schema.
pub(super) fn incompatibilities(
    reader: &Graph,
    writer: &Graph,
) -> Result<Vec<String>, SchemaError> {
    let mut comparison = Comparison {
        reader,
        writer,
        compared: BTreeMap::new(),
        path: Vec::new(),
        depth: 0,
        steps: 0,
    };
    match comparison.pair(reader.root, writer.root) {
        Ok(findings) => Ok(findings.iter().map(ToString::to_string).collect()),
        Err(Stop::Ambiguous(message)) => Ok(vec![message]),
        Err(Stop::Limit(error)) => Err(error),
    }
}

/// The reason why a comparison ends early.
enum Stop {
    /// A field matches several of the writer's fields. Java gives up, and Confluent calls the schemas incompatible.
    Ambiguous(String),
    Limit(SchemaError),
}

#[derive(Clone, Copy)]
enum Segment {
    Word(&'static str),
    Branch(usize),
    FieldType(usize),
    Field(usize),
}

#[derive(Clone, Copy)]
enum Problem {
    Name,
    FixedSize,
    EnumSymbols,
    MissingDefault,
    Type,
    UnionBranch,
}

struct Comparison<'a> {
    reader: &'a Graph,
    writer: &'a Graph,
    /// The findings of each pair. A pair in progress has none, which ends the recursion of a recursive type.
    compared: BTreeMap<(Id, Id), Findings>,
    path: Vec<Segment>,
    depth: usize,
    steps: usize,
}

impl Comparison<'_> {
    fn pair(&mut self, reader: Id, writer: Id) -> Result<Findings, Stop> {
        self.spend(1, 0)?;
        if let Some(findings) = self.compared.get(&(reader, writer)).cloned() {
            self.spend(findings.len(), 0)?;
            return Ok(findings);
        }
        if self.depth > limits::AVRO_TYPE_DEPTH {
            return Err(Stop::Limit(SchemaError::new(format!(
                "The compared types are nested more than {} levels deep",
                limits::AVRO_TYPE_DEPTH
            ))));
        }
        self.compared.insert((reader, writer), Vec::new());
        self.depth += 1;
        let mut findings = self.types(reader, writer)?;
        self.depth -= 1;
        findings.truncate(limits::AVRO_FINDINGS);
        self.spend(findings.len(), 0)?;
        self.compared.insert((reader, writer), findings.clone());
        Ok(findings)
    }

    fn pair_at(&mut self, segment: Segment, reader: Id, writer: Id) -> Result<Findings, Stop> {
        self.path.push(segment);
        let findings = self.pair(reader, writer);
        self.path.pop();
        findings
    }

    /// Compares a pair inside a union, where only the verdict counts.
    fn can_read(&mut self, reader: Id, writer: Id) -> Result<bool, Stop> {
        let path = mem::take(&mut self.path);
        let findings = self.pair(reader, writer);
        self.path = path;
        Ok(findings?.is_empty())
    }

    fn types(&mut self, reader_id: Id, writer_id: Id) -> Result<Findings, Stop> {
        let (reader, writer) = (&self.reader[reader_id], &self.writer[writer_id]);
        match (&reader.kind, &writer.kind) {
            (_, Kind::Union(union)) => self.writer_union(reader_id, union),
            (Kind::Union(union), _) => self.reader_union(union, writer_id),
            (Kind::Array(r), Kind::Array(w)) => self.pair_at(Segment::Word("items"), *r, *w),
            (Kind::Map(r), Kind::Map(w)) => self.pair_at(Segment::Word("values"), *r, *w),
            (Kind::Long, Kind::Int)
            | (Kind::Float, Kind::Int | Kind::Long)
            | (Kind::Double, Kind::Int | Kind::Long | Kind::Float)
            | (Kind::Bytes, Kind::String)
            | (Kind::String, Kind::Bytes) => Ok(Vec::new()),
            (r, w) if r.name() == w.name() => self.same_kind(reader, writer, writer_id),
            (r, w) => {
                let (r, w) = (java_name(r), java_name(w));
                let detail = format!("reader type: {r} not compatible with writer type: {w}");
                self.finding(Problem::Type, None, &detail)
            }
        }
    }

    fn same_kind(&mut self, reader: &Node, writer: &Node, writer_id: Id) -> Result<Findings, Stop> {
        let mut findings = Vec::new();
        if !self.names_match(reader, writer)? {
            let detail = format!("expected: {}", writer.label());
            findings = self.finding(Problem::Name, Some(Segment::Word("name")), &detail)?;
        }
        findings.extend(match (&reader.kind, &writer.kind) {
            (Kind::Record(r), Kind::Record(w)) => self.fields(r, w, writer_id)?,
            (Kind::Enum(r), Kind::Enum(w)) => self.symbols(r, w)?,
            (Kind::Fixed(r), Kind::Fixed(w)) if r != w => {
                let detail = format!("expected: {w}, found: {r}");
                self.finding(Problem::FixedSize, Some(Segment::Word("size")), &detail)?
            }
            _ => Vec::new(),
        });
        Ok(findings)
    }

    fn names_match(&mut self, reader: &Node, writer: &Node) -> Result<bool, Stop> {
        let (Some(reader), Some(writer)) = (&reader.named, &writer.named) else {
            return Ok(true);
        };
        let names = 1 + reader.aliases.len();
        self.spend(names - 1, names.saturating_mul(writer.name.full().len()))?;
        Ok(reader.name.short() == writer.name.short() || has_alias(reader, writer))
    }

    fn writer_union(&mut self, reader: Id, writer: &Union) -> Result<Findings, Stop> {
        let mut findings = Vec::new();
        for (position, branch) in writer.branches.iter().enumerate() {
            let segment = Segment::Branch(position);
            if !matches!(self.reader[reader].kind, Kind::Union(_)) {
                findings.extend(self.pair_at(segment, reader, *branch)?);
            } else if !self.can_read(reader, *branch)? {
                findings.extend(self.missing_branch(Some(segment), *branch)?);
            }
        }
        Ok(findings)
    }

    fn reader_union(&mut self, reader: &Union, writer: Id) -> Result<Findings, Stop> {
        let (readers, writers) = (self.reader, self.writer);
        for branch in &reader.branches {
            if reader.branches.len() > SMALL_UNION
                && !self.names_match(&readers[*branch], &writers[writer])?
            {
                self.spend(1, 0)?;
            } else if self.can_read(*branch, writer)? {
                return Ok(Vec::new());
            }
        }
        self.missing_branch(None, writer)
    }

    fn missing_branch(&mut self, at: Option<Segment>, writer: Id) -> Result<Findings, Stop> {
        let kind = java_name(&self.writer[writer].kind);
        let detail = format!("reader union lacking writer type: {kind}");
        self.finding(Problem::UnionBranch, at, &detail)
    }

    fn fields(
        &mut self,
        reader: &Record,
        writer: &Record,
        writer_id: Id,
    ) -> Result<Findings, Stop> {
        let mut findings = Vec::new();
        for (position, field) in reader.fields.iter().enumerate() {
            let at = Segment::FieldType(position);
            let kind = &self.reader[field.schema].kind;
            findings.extend(match (self.written_type(field, writer)?, kind) {
                (Some(written), _) => self.pair_at(at, field.schema, written)?,
                (None, _) if field.default.is_some() => continue,
                // Java compares the enum with the whole record here, so it reports a mismatch of types.
                (None, Kind::Enum(symbols)) if symbols.default.is_some() => {
                    self.pair_at(at, field.schema, writer_id)?
                }
                (None, _) => {
                    let at = Some(Segment::Field(position));
                    self.finding(Problem::MissingDefault, at, &field.name)?
                }
            });
        }
        Ok(findings)
    }

    /// The type of the writer's field that has the name or an alias of `field`.
    fn written_type(&mut self, field: &Field, writer: &Record) -> Result<Option<Id>, Stop> {
        let mut found = None;
        for name in [&field.name].into_iter().chain(&field.aliases) {
            self.spend(1, name.len())?;
            if let Some(position) = writer.positions.get(name)
                && found.replace(writer.fields[*position].schema).is_some()
            {
                return Err(Stop::Ambiguous(format!(
                    "The name and aliases of the field {} in the new schema match more than one field in the old schema",
                    quoted(&field.name)
                )));
            }
        }
        Ok(found)
    }

    fn symbols(&mut self, reader: &Enum, writer: &Enum) -> Result<Findings, Stop> {
        if reader.default.is_some() {
            return Ok(Vec::new());
        }
        let mut missing = Vec::new();
        for symbol in &writer.symbols {
            self.spend(1, symbol.len())?;
            if !reader.positions.contains_key(symbol) {
                missing.push(symbol.as_str());
            }
        }
        if missing.is_empty() {
            return Ok(Vec::new());
        }
        missing.sort_by(|left, right| normalize::java_order(left, right));
        let detail = format!("[{}]", missing.join(", "));
        self.finding(
            Problem::EnumSymbols,
            Some(Segment::Word("symbols")),
            &detail,
        )
    }

    fn finding(
        &mut self,
        problem: Problem,
        last: Option<Segment>,
        detail: &str,
    ) -> Result<Findings, Stop> {
        let segments: Vec<_> = self.path.iter().chain(&last).map(Segment::text).collect();
        let message = problem.message(&format!("/{}", segments.join("/")), detail);
        self.spend(0, message.len())?;
        Ok(vec![message.into()])
    }

    fn spend(&mut self, steps: usize, bytes: usize) -> Result<(), Stop> {
        self.steps += steps + bytes / STEP_BYTES;
        if self.steps > limits::COMPARISON_STEPS {
            return Err(Stop::Limit(SchemaError::new(format!(
                "Comparing the schemas takes more than {} steps",
                limits::COMPARISON_STEPS
            ))));
        }
        Ok(())
    }
}

/// Java gives a leading dot to an alias that leaves its type's namespace for none, so that one matches no name.
fn has_alias(reader: &Named, writer: &Named) -> bool {
    let mut aliases = reader.aliases.iter();
    (reader.name.namespace().is_empty() || !writer.name.namespace().is_empty())
        && aliases.any(|alias| alias.full() == writer.name.full())
}

fn java_name(kind: &Kind) -> String {
    kind.name().to_ascii_uppercase()
}

impl Segment {
    fn text(&self) -> String {
        match self {
            Self::Word(word) => (*word).to_owned(),
            Self::Branch(position) => position.to_string(),
            Self::FieldType(position) => format!("fields/{position}/type"),
            Self::Field(position) => format!("fields/{position}"),
        }
    }
}

impl Problem {
    /// The form is part of Confluent's API: tools search these messages.
    fn message(self, path: &str, detail: &str) -> String {
        let (code, description) = match self {
            Self::Name => (
                "NAME_MISMATCH",
                format!("The name of the schema has changed (path '{path}')"),
            ),
            Self::FixedSize => (
                "FIXED_SIZE_MISMATCH",
                format!(
                    "The size of FIXED type field at path '{path}' in the new schema does not match with the old schema"
                ),
            ),
            Self::EnumSymbols => (
                "MISSING_ENUM_SYMBOLS",
                format!(
                    "The new schema is missing enum symbols '{detail}' at path '{path}' in the old schema"
                ),
            ),
            Self::MissingDefault => (
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                format!(
                    "The field '{detail}' at path '{path}' in the new schema has no default value and is missing in the old schema"
                ),
            ),
            Self::Type => (
                "TYPE_MISMATCH",
                format!(
                    "The type (path '{path}') of a field in the new schema does not match with the old schema"
                ),
            ),
            Self::UnionBranch => (
                "MISSING_UNION_BRANCH",
                format!(
                    "The new schema is missing a type inside a union field at path '{path}' in the old schema"
                ),
            ),
        };
        format!("{{errorType:'{code}', description:'{description}', additionalInfo:'{detail}'}}")
    }
}
