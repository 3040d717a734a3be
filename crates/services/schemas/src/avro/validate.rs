//! The checks of a new schema and its references: the spelling of names, and the types of defaults.

use serde_json::Value;

use super::{
    model::{Field, Graph, Id, Kind, Named},
    quoted, syntax,
};
use crate::fault::Budget;
use crate::{SchemaError, limits};

pub(super) fn validate(graph: &Graph) -> Result<(), SchemaError> {
    let mut defaults = Defaults {
        graph,
        budget: Budget::default(),
    };
    for node in &graph.nodes {
        if let Some(named) = &node.named {
            check_type_names(named)?;
        }
        match &node.kind {
            Kind::Enum(symbols) => symbols.symbols.iter().try_for_each(|s| check_name(s))?,
            Kind::Record(record) => {
                for field in &record.fields {
                    check_name(&field.name)?;
                    defaults.check(field, node.label())?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

fn check_type_names(named: &Named) -> Result<(), SchemaError> {
    named.name.full().split('.').try_for_each(check_name)?;
    let mut aliases = named.aliases.iter();
    aliases.try_for_each(|alias| check_name(alias.short()))
}

fn check_name(name: &str) -> Result<(), SchemaError> {
    if name.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_alphanumeric() || c == '_')
    {
        return Ok(());
    }
    Err(SchemaError::new(format!(
        "The name {} must start with a letter or _, and have only letters, digits and _",
        quoted(name)
    )))
}

struct Defaults<'a> {
    graph: &'a Graph,
    budget: Budget,
}

impl Defaults<'_> {
    fn check(&mut self, field: &Field, record: &str) -> Result<(), SchemaError> {
        let Some(default) = &field.default else {
            return Ok(());
        };
        let node = &self.graph[field.schema];
        // Only here, and not inside a union or a collection, can a default be "NaN" or "Infinity".
        let is_real = matches!(node.kind, Kind::Float | Kind::Double);
        if (is_real && default.is_string()) || self.fits(field.schema, default)? {
            return Ok(());
        }
        Err(SchemaError::new(format!(
            "The default of the field {} in {} does not fit its type {}",
            quoted(&field.name),
            quoted(record),
            quoted(node.label())
        )))
    }

    /// Java's rules, which look at neither the symbols of an enum nor the size of a fixed type.
    fn fits(&mut self, id: Id, value: &Value) -> Result<bool, SchemaError> {
        let digits = syntax::big_integer(value);
        self.spend(digits.unwrap_or_default())?;
        let (graph, is_big) = (self.graph, digits.is_some());
        Ok(match (&graph[id].kind, value) {
            (Kind::Union(union), _) => {
                for branch in &union.branches {
                    if self.fits(*branch, value)? {
                        return Ok(true);
                    }
                }
                false
            }
            (Kind::Float | Kind::Double, _) => value.is_number() || is_big,
            _ if is_big => false,
            (Kind::Null, _) => value.is_null(),
            (Kind::Boolean, _) => value.is_boolean(),
            (Kind::Int, _) => value.as_i64().is_some_and(|n| i32::try_from(n).is_ok()),
            (Kind::Long, _) => value.is_i64(),
            (Kind::String | Kind::Bytes | Kind::Enum(_) | Kind::Fixed(_), _) => value.is_string(),
            (Kind::Array(id), Value::Array(items)) => self.all_fit(*id, items.iter())?,
            (Kind::Map(id), Value::Object(members)) => self.all_fit(*id, members.values())?,
            (Kind::Record(record), Value::Object(members)) => {
                for field in &record.fields {
                    self.spend(&field.name)?;
                    let fits = match members.get(&field.name) {
                        Some(member) => self.fits(field.schema, member)?,
                        None => field.default.is_some(),
                    };
                    if !fits {
                        return Ok(false);
                    }
                }
                true
            }
            _ => false,
        })
    }

    fn all_fit<'v>(
        &mut self,
        id: Id,
        values: impl Iterator<Item = &'v Value>,
    ) -> Result<bool, SchemaError> {
        for value in values {
            if !self.fits(id, value)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn spend(&mut self, text: &str) -> Result<(), SchemaError> {
        if self.budget.spend(1 + Budget::weight(text.len())).is_ok() {
            return Ok(());
        }
        Err(SchemaError::new(format!(
            "Checking the schema's defaults takes more than {} steps",
            limits::DATA_VALUES
        )))
    }
}
