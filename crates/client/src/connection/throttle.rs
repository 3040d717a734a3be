//! The throttle time in a response (KIP-219).

use std::time::Duration;

use ottla_protocol::{ApiKey, messages::ProduceResponse};
use ottla_types::Saturate;

use super::Reply;

/// First version of Produce that ends with tagged fields.
const FLEXIBLE_PRODUCE: i16 = 9;

impl Reply {
    /// For how long the broker reads no further request, because of a quota of bytes or controller mutations.
    ///
    /// Other APIs are throttled for a second at most, which merely delays the next response. A malformed response
    /// gives `None` here, and an error when its caller decodes it.
    pub(super) fn throttle_time(&self) -> Option<Duration> {
        let milliseconds = match self.api {
            ApiKey::PRODUCE => {
                // The field is the last one. This saves decoding the usual response twice.
                let zeros: &[u8] = if self.version >= FLEXIBLE_PRODUCE {
                    &[0; 5]
                } else {
                    &[0; 4]
                };
                if self.frame.ends_with(zeros) {
                    return None;
                }
                self.decode(ProduceResponse::decode).ok()?.throttle_time_ms
            }
            ApiKey::FETCH
            | ApiKey::SHARE_FETCH
            | ApiKey::CREATE_TOPICS
            | ApiKey::CREATE_PARTITIONS
            | ApiKey::DELETE_TOPICS => self.decode(|body, _| body.i32()).ok()?,
            _ => return None,
        };
        (milliseconds > 0).then(|| Duration::from_millis(milliseconds.saturate()))
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::{Response, encode_response, messages::FetchResponse};

    use super::*;

    fn throttle_of<R: Response>(mut response: R, version: i16, milliseconds: i32) -> Option<u128> {
        response.set_throttle_time_ms(milliseconds);
        let frame = encode_response(version, 1, &response).unwrap();
        let reply = Reply {
            api: R::API_KEY,
            version,
            frame: frame.to_vec().unwrap().split_off(4).into(),
        };
        reply.throttle_time().map(|time| time.as_millis())
    }

    #[test]
    fn the_throttle_time_is_found_at_either_end() {
        for (milliseconds, expected) in [(0, None), (-1, None), (1 << 24, Some(1 << 24))] {
            for version in [8, 9, 12] {
                assert_eq!(
                    throttle_of(ProduceResponse::default(), version, milliseconds),
                    expected
                );
                assert_eq!(
                    throttle_of(FetchResponse::default(), version, milliseconds),
                    expected
                );
            }
        }
    }
}
