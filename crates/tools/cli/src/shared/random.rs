//! Random ids.

use ottla_types::Uuid;

use crate::java::exception::Exception;

/// A random id that Apache Kafka could generate.
pub(crate) fn random_uuid() -> Result<Uuid, Exception> {
    loop {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes).map_err(|error| Exception::kafka(error.to_string()))?;
        if let Some(id) = Uuid::from_entropy(bytes) {
            return Ok(id);
        }
    }
}
