//! Applies a response to the partitions that it concerns.

use std::{sync::Arc, time::Duration};

use ottla_client::{ClientError, ErrorCode, TopicPartition};

use super::{
    Copier, MAX_BACKOFF,
    lane::SMALL_RESPONSE_BYTES,
    partition::{Answer, Append, Round, is_damage},
    progress,
    reader::{Reader, Request, Response},
};
use crate::{
    Cause, Problem,
    store::{Change, Fact, Value},
};

/// The longest pause of a partition that the link's user may not read.
const DENIED_BACKOFF: Duration = Duration::from_secs(30);

pub(super) struct Fetched {
    pub(super) reader: Reader,
    pub(super) request: Request,
    pub(super) result: Result<Response, ClientError>,
}

/// The decision about one answer.
struct Step {
    name: TopicPartition,
    outcome: Result<Option<Append>, Problem>,
    /// Whether it depends on changes of the links' state.
    has_changes: bool,
    max_backoff: Duration,
}

/// Whether the problem is stored, since its evidence may vanish. Damage is not, so copying continues after a repair.
fn is_final(problem: &Problem) -> bool {
    problem.is_failure() && problem.cause != Cause::Missing
}

impl Copier<'_> {
    pub(super) async fn take_fetched(&mut self, fetched: Fetched) {
        let Fetched {
            reader,
            request,
            result,
        } = fetched;
        let Some(lane) = self.lanes.get_mut(&request.broker) else {
            return;
        };
        lane.end(reader, &request, result.as_ref());
        let contact = Arc::clone(&lane.contact);
        // Apache Kafka throttles with a response that has no partitions.
        let has_news =
            (result.as_ref()).is_ok_and(|it| it.throttle.is_zero() || !it.answers.is_empty());
        let mut response = result.unwrap_or_else(|error| {
            self.source.is_refused |= error.is_authentication_failure();
            let members = lane.members.iter().filter_map(|it| self.partitions.get(it));
            let asked = members.filter_map(|it| it.asked.as_ref());
            let connection = request.clients.fetcher.connection_to(request.broker);
            Response {
                answers: asked
                    .map(|it| (it.0.clone(), request.failed(error.clone())))
                    .collect(),
                connection: connection.unwrap_or_default(),
                is_by_name: self.source.fetches_by_name,
                ..Response::default()
            }
        });
        self.source.fetches_by_name = response.is_by_name;
        if let Some(rate) = self.bytes_per_second {
            let cost =
                Duration::from_micros(response.bytes.saturating_mul(1_000_000) / rate.max(1));
            self.limited_until = self.limited_until.max(request.began.0) + cost;
        }
        let heard_ms = contact.lock().heard.map(|it| it.1);
        let (steps, changes) = self.decide(&request, &mut response, heard_ms);
        let stored = self
            .context
            .store
            .write(&changes, self.context.now_ms())
            .await;
        let unstored = stored.err().map(Problem::passing);
        for step in steps {
            self.carry_out(step, unstored.as_ref(), (&request, &response));
        }
        if has_news {
            contact.lock().heard = Some(request.began);
        }
        self.report_starvation(request.broker);
    }

    /// `heard_ms` is the time of the previous response, at which the idle partitions were complete.
    fn decide(
        &mut self,
        request: &Request,
        response: &mut Response,
        heard_ms: Option<i64>,
    ) -> (Vec<Step>, Vec<Change>) {
        let (mut steps, mut changes, now_ms) = (Vec::new(), Vec::new(), self.context.now_ms());
        for (position, answer) in std::mem::take(&mut response.answers) {
            let name = position.partition;
            let partition = self.partitions.get_mut(&name);
            let Some(partition) = partition.filter(|it| it.lane == Some(request.broker)) else {
                continue;
            };
            // Without a question, the answer is meant for a predecessor.
            let Some((_, asked_at)) = partition.asked else {
                continue;
            };
            partition.end_idle(heard_ms);
            let mut max_backoff = MAX_BACKOFF;
            if let Answer::Failed(error, _) = &answer {
                if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) {
                    max_backoff = DENIED_BACKOFF;
                } else if !is_damage(error) {
                    self.source.stale.insert(Arc::clone(&name.topic));
                }
            }
            let earlier = changes.len();
            let mut round = Round {
                records: &self.context.store.read(),
                decompressor: &mut self.decompressor,
                changes: &mut changes,
                connection: &response.connection,
                gap: response.gaps.get(&name.topic),
                began_ms: request.began.1,
                now_ms,
                is_empty: response.bytes == 0 && response.throttle.is_zero(),
                has_room: response.throttle.is_zero()
                    && response.bytes < SMALL_RESPONSE_BYTES.min(request.max_bytes / 2),
                newest_epoch: None,
            };
            partition.source = None;
            let outcome = match partition.position().filter(|it| it.end == asked_at.end) {
                Some(at) => partition.decide((at, answer), &mut round),
                None => Ok(None),
            };
            if let Some(failure) = outcome.as_ref().err().filter(|it| is_final(it)) {
                let value = Some(Value::Failure(failure.clone()));
                changes.push(
                    partition
                        .binding
                        .fact(Fact::Failure(partition.index()), value),
                );
            }
            let has_changes = changes.len() > earlier;
            steps.push(Step {
                name,
                outcome,
                has_changes,
                max_backoff,
            });
        }
        (steps, changes)
    }

    /// `unstored` is the reason why the changes of the response were not stored.
    fn carry_out(
        &mut self,
        step: Step,
        unstored: Option<&Problem>,
        (request, response): (&Request, &Response),
    ) {
        let Some(partition) = self.partitions.get_mut(&step.name) else {
            return;
        };
        let unstored = unstored.filter(|_| step.has_changes);
        if unstored.is_some() {
            partition.undo();
        }
        let follows_start = request.follows_start && !partition.binding.keeps_history;
        let outcome = step.outcome.and_then(|append| {
            unstored.cloned().map_or(Ok(()), Err)?;
            if append.as_ref().is_some_and(|it| it.has_commit) {
                progress::note_commit(self.context, partition);
            }
            let has_grown = append.map(|it| partition.append(it)).transpose()?.is_some();
            if let Some(deletable) = response.deletable.get(&step.name).filter(|_| follows_start) {
                partition.follow_start(*deletable)?;
            }
            Ok(has_grown || !partition.is_behind())
        });
        let has_advanced = outcome == Ok(true);
        if has_advanced {
            partition.settle(follows_start);
        }
        progress::answered(self.context, partition, request.began.0, has_advanced);
        match outcome {
            Ok(_) if partition.is_idle => {}
            Ok(_) => {
                if let Some(lane) = self.lanes.get_mut(&request.broker) {
                    lane.active.insert(step.name);
                }
            }
            Err(problem) => {
                let has_ended = is_final(&problem) && unstored.is_none();
                self.fail(&step.name, problem, step.max_backoff);
                if has_ended && let Some(it) = self.partitions.remove(&step.name) {
                    self.failed.push((Arc::clone(&it.binding), it.index()));
                }
            }
        }
    }

    fn report_starvation(&mut self, broker: i32) {
        let Some(lane) = self.lanes.get_mut(&broker).filter(|it| it.is_starved()) else {
            return;
        };
        let problem = Problem::passing(format!(
            "Broker {broker} of the source has throttled every fetch for more than a minute. Raise the link's quota there: \
             other clients may use it up, or a batch may be larger than it admits at once."
        ));
        lane.active.clone_from(&lane.members);
        for partition in lane.members.iter().filter_map(|it| self.partitions.get(it)) {
            progress::failed(self.context, partition, problem.clone());
        }
    }
}
