//! [`ErrorCounts`]: the error codes in responses, by API.

use std::{collections::BTreeMap, sync::OnceLock};

use ottla_protocol::{ApiKey, Response};
use ottla_types::{ErrorCode, Saturate};

use crate::support::Counter;

/// Connections are spread over this many tables, so that threads seldom share a counter.
const SHARDS: usize = 8;
/// More than the highest API key.
const APIS: usize = 128;
/// More than the number of error codes, which begin with -1.
const CODES: usize = 160;

type Row = [Counter; CODES];

/// The counters. Those of an API are allocated for its first response.
#[derive(Debug)]
pub(crate) struct ErrorCounts(Box<[OnceLock<Box<Row>>]>);

impl Default for ErrorCounts {
    fn default() -> Self {
        Self((0..APIS * SHARDS).map(|_| OnceLock::new()).collect())
    }
}

impl ErrorCounts {
    /// Counts each error code of a response on the connection with this id. Returns whether any is an error.
    pub(crate) fn count<R: Response>(&self, connection: u64, version: i16, response: &R) -> bool {
        let api: usize = i32::from(R::API_KEY.0).saturate();
        let shard: usize = (connection % SHARDS as u64).saturate();
        let Some(row) = self.0.get(api * SHARDS + shard) else {
            return false;
        };
        let row = row.get_or_init(|| Box::new(std::array::from_fn(|_| Counter::default())));
        let (mut successes, mut has_error) = (0, false);
        response.for_each_error_code(version, &mut |code| match code {
            ErrorCode::NONE => successes += 1,
            code => {
                row[index_of(code)].add(1);
                has_error = true;
            }
        });
        row[index_of(ErrorCode::NONE)].add(successes);
        has_error
    }

    /// The totals that are not zero.
    pub(crate) fn totals(&self) -> BTreeMap<(ApiKey, ErrorCode), u64> {
        let mut totals = BTreeMap::new();
        for (api, shards) in (0..).zip(self.0.chunks(SHARDS)) {
            for row in shards.iter().filter_map(OnceLock::get) {
                for code in ErrorCode::ALL {
                    let count = row[index_of(*code)].get();
                    if count > 0 {
                        *totals.entry((ApiKey(api), *code)).or_default() += count;
                    }
                }
            }
        }
        totals
    }
}

/// A code outside the table counts as `UNKNOWN_SERVER_ERROR`.
fn index_of(code: ErrorCode) -> usize {
    let index = usize::try_from(i32::from(code.0) + 1).ok();
    index.filter(|index| *index < CODES).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_api_and_error_code_has_a_counter() {
        assert!(
            ApiKey::ALL
                .iter()
                .all(|api| usize::try_from(api.0).unwrap() < APIS)
        );
        assert!(
            ErrorCode::ALL
                .iter()
                .all(|code| index_of(*code) > 0 || code.0 == -1)
        );
    }
}
