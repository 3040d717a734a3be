//! ListTransactions (key 66), versions 0-2: the transactional ids that this node coordinates.
//!
//! KIPs: 664, 994 (duration), 1152 (pattern).

mod commits;

use std::{borrow::Cow, collections::BTreeSet};

use ottla_protocol::messages::{
    ListTransactionsRequest, ListTransactionsResponse, list_transactions_response::TransactionState,
};
use ottla_transactions::{Listed, Reply as Answer, Request};
use ottla_types::{ErrorCode, ProducerId, extensions::tags};
use regex::{Regex, RegexBuilder};

use crate::request::{Call, Reply, answer_when_complete};

/// The states that a transaction can be in.
const STATES: [&str; 8] = [
    "Empty",
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "CompleteCommit",
    "CompleteAbort",
    "Dead",
    "PrepareEpochFence",
];

/// The limits of a pattern that is cheap to compile and to match: the size of its text, and its compiled size.
const SMALL_TEXT: usize = 256;
const SMALL_COMPILED: usize = 256 << 10;
/// The time for compiling a larger pattern, up to the library's limit of 10 MiB.
const LARGE_PATTERN_NANOS: u64 = 50_000_000;
/// The longest id that a larger pattern is matched against. One match takes up to the product of both sizes.
const MAX_ID_FOR_LARGE: usize = 1024;

/// The filter of a ListTransactions request.
#[derive(Debug)]
struct Filter {
    /// All states if `None`.
    states: Option<BTreeSet<String>>,
    /// All producers if empty.
    producers: BTreeSet<ProducerId>,
    /// Only transactions that have been open for longer, in ms; negative for all.
    duration_ms: i64,
    /// The pattern must match the whole transactional id.
    pattern: Option<Regex>,
    is_large: bool,
    /// Whether the response says that ACLs hide a transaction. With a pattern, that would give the id away.
    admits_hidden: bool,
}

impl Filter {
    fn shows(&self, now_ms: i64, listed: &Listed) -> bool {
        let lasts = now_ms.saturating_sub(listed.started.0);
        self.states
            .as_ref()
            .is_none_or(|states| states.contains(listed.state.name()))
            && (self.producers.is_empty() || self.producers.contains(&listed.producer_id))
            && (self.duration_ms < 0 || lasts > self.duration_ms)
            && self
                .pattern
                .as_ref()
                .is_none_or(|pattern| pattern.is_match(&listed.transactional_id))
    }
}

pub(crate) fn handle(call: &mut Call<'_>, request: ListTransactionsRequest<'_>) -> Reply {
    if let Some(reply) = commits::answer(call, &request.unknown_tags) {
        return reply;
    }
    let pattern = request.transactional_id_pattern.as_deref();
    let pattern = pattern.filter(|pattern| !pattern.is_empty());
    let whole = pattern.map(|pattern| format!("^(?:{pattern})$"));
    let small = whole.as_ref().filter(|it| it.len() <= SMALL_TEXT);
    let small = small.and_then(|it| {
        RegexBuilder::new(it)
            .size_limit(SMALL_COMPILED)
            .build()
            .ok()
    });
    let is_large = whole.is_some() && small.is_none();
    if is_large && !call.may_compute(1, LARGE_PATTERN_NANOS) {
        return Reply::Close;
    }
    let pattern = whole.map(|whole| small.map_or_else(|| Regex::new(&whole), Ok));
    let Ok(pattern) = pattern.transpose() else {
        return refuse_pattern(call);
    };
    let has_states = !request.state_filters.is_empty();
    let states = request.state_filters.iter().map(ToString::to_string);
    let (states, unknown): (BTreeSet<_>, BTreeSet<_>) =
        states.partition(|state| STATES.contains(&&**state));
    let admits_hidden = request.unknown_tags.get(tags::HIDDEN_PRODUCERS).is_some()
        && !request.producer_id_filters.is_empty()
        && pattern.is_none();
    let producers = request.producer_id_filters.into_iter().map(ProducerId);
    let filter = Filter {
        states: has_states.then_some(states),
        producers: producers.collect(),
        duration_ms: request.duration_filter,
        pattern,
        is_large,
        admits_hidden,
    };
    let coordinators = &call.node.coordinators().transactions;
    let calls = coordinators.all().into_iter().map(|coordinator| {
        coordinators.ask(&coordinator, call.now, call.token, Request::List, call.out)
    });
    let calls = calls.collect();
    answer_when_complete(call, calls, move |call, answers| {
        respond(call, &filter, unknown, answers)
    })
}

fn refuse_pattern(call: &Call<'_>) -> Reply {
    call.respond(ListTransactionsResponse {
        error_code: ErrorCode::INVALID_REGULAR_EXPRESSION,
        ..ListTransactionsResponse::default()
    })
}

fn respond(
    call: &Call<'_>,
    filter: &Filter,
    unknown: BTreeSet<String>,
    answers: Vec<Answer>,
) -> Reply {
    let mut response = ListTransactionsResponse {
        unknown_state_filters: unknown.into_iter().map(Cow::Owned).collect(),
        ..ListTransactionsResponse::default()
    };
    let mut matches = 0;
    for answer in answers {
        match answer {
            Answer::Listed(listed) => {
                let mut shown = Vec::new();
                for it in &listed {
                    let length = it.transactional_id.len();
                    if filter.is_large && length > MAX_ID_FOR_LARGE {
                        return refuse_pattern(call);
                    }
                    if !call.may_compute(length, if filter.is_large { 1_000 } else { 30 }) {
                        return Reply::Close;
                    }
                    shown.extend(filter.shows(call.now.wall.0, it).then_some(it));
                }
                matches += shown.len();
                let visible = shown.into_iter().filter(|it| {
                    call.access()
                        .probing()
                        .transactional_id(&it.transactional_id)
                        .is_ok()
                });
                response
                    .transaction_states
                    .extend(visible.map(|it| TransactionState {
                        transactional_id: Cow::Owned(it.transactional_id.to_string()),
                        producer_id: it.producer_id.0,
                        transaction_state: Cow::Borrowed(it.state.name()),
                        ..TransactionState::default()
                    }));
            }
            Answer::Refused(code) => response.error_code = code,
            _ => {}
        }
    }
    if !response.error_code.is_none() {
        response.transaction_states.clear();
    } else if filter.admits_hidden && response.transaction_states.len() < matches {
        response.unknown_tags.push(tags::HIDDEN_PRODUCERS, &[]);
    }
    call.respond(response)
}
