//! The schemas that a schema refers to, directly and indirectly.

use std::collections::BTreeSet;

use ottla_schemas::{Import, Schema, limits};

use super::{
    Definition, Entry, Reference, RegistryClient, RegistryError, Version, entry::qualified,
};

/// The name of each reference with its text. Each comes after those that it needs.
pub(super) type Imports = Vec<(String, String)>;

impl RegistryClient {
    /// Parses `definition` with everything that it refers to. `subject` gives the context of its references.
    pub async fn parse(
        &self,
        definition: &Definition,
        subject: &str,
    ) -> Result<Schema, RegistryError> {
        parse(definition, &self.imports(definition, subject).await?)
    }

    pub(super) async fn imports(
        &self,
        definition: &Definition,
        subject: &str,
    ) -> Result<Imports, RegistryError> {
        let (mut imports, mut names, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
        // The schemas on the way down, each with its references that are left.
        let mut open = vec![(None, pending(&definition.references, subject)?)];
        while let Some((_, left)) = open.last_mut() {
            let Some(reference) = left.pop() else {
                imports.extend(open.pop().and_then(|(import, _)| import));
                continue;
            };
            if !names.insert(reference.name.clone()) {
                continue;
            }
            if names.len() > limits::IMPORTS {
                return Err(too_many());
            }
            let Entry { definition, .. } = self.referenced(&reference).await?;
            let names = definition.references.iter();
            bytes += definition.schema.len()
                + (names.map(|it| it.name.len() + it.subject.len())).sum::<usize>();
            if bytes > limits::IMPORT_BYTES {
                return Err(RegistryError::invalid(format!(
                    "The schema's references have more than {} bytes.",
                    limits::IMPORT_BYTES
                )));
            }
            let left = pending(&definition.references, &reference.subject)?;
            open.push((Some((reference.name, definition.schema)), left));
        }
        Ok(imports)
    }

    async fn referenced(&self, reference: &Reference) -> Result<Entry, RegistryError> {
        let version = match reference.version {
            -1 => Version::Latest,
            number => Version::Number(number),
        };
        let entry = self.version(&reference.subject, version).await;
        entry.map_err(|error| error.during(format_args!("The reference {}", reference.name)))
    }
}

/// The references with qualified subjects, last first.
fn pending(references: &[Reference], referrer: &str) -> Result<Vec<Reference>, RegistryError> {
    if references.len() > limits::IMPORTS {
        return Err(too_many());
    }
    let qualify =
        |it: &Reference| Reference::new(&it.name, qualified(&it.subject, referrer), it.version);
    Ok(references.iter().rev().map(qualify).collect())
}

fn too_many() -> RegistryError {
    let limit = limits::IMPORTS;
    RegistryError::invalid(format!("The schema has more than {limit} references."))
}

pub(super) fn parse(definition: &Definition, imports: &Imports) -> Result<Schema, RegistryError> {
    let imports = Vec::from_iter(imports.iter().map(|(name, text)| Import::new(name, text)));
    Schema::parse(definition.format()?, &definition.schema, &imports)
        .map_err(|error| RegistryError::invalid(format!("The schema is invalid: {error}")))
}
