//! The task that sends batches, and handles the responses.

use std::{future::pending, panic::resume_unwind, sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::future::Either;
use ottla_protocol::{
    ApiKey, Records,
    messages::{InitProducerIdRequest, InitProducerIdResponse, ProduceRequest, ProduceResponse},
};
use ottla_records::Compression;
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, TopicPartition};
use tokio::{
    sync::oneshot,
    task::{JoinError, spawn_blocking},
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    Acks, Shared,
    accumulator::{Drained, Failed},
    leaders,
};
use crate::{
    ClientError, Cluster, Connection, clock,
    cluster::{Abandon, Role},
    connection::Reply,
    coordinator::millis,
    record_requests::{add_produce, answer_for, result_of, version_for},
};

const LOGGER: &str = "org.apache.kafka.clients.producer.internals.Sender";

/// The last version of Produce under transaction version 1. With later ones, the leader adds the
/// partition to the transaction.
pub(super) const LAST_OF_VERSION_1: i16 = 11;

/// The limit up to which the pause between the attempts of a batch doubles: the default of `retry.backoff.max.ms`.
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// The size from which compressing a batch takes far longer than passing it to another thread.
const COMPRESSED_APART_BYTES: usize = 64 << 10;

/// Sends batches until the producer is closed and all of them are done.
pub(super) async fn run(shared: Arc<Shared>) {
    tokio::select! {
        () = send_batches(Arc::clone(&shared)) => {}
        () = leaders::follow(&shared) => {}
        () = acquire_identities(&shared) => {}
    }
}

async fn send_batches(shared: Arc<Shared>) {
    loop {
        give_up(&shared, shared.accumulator.expired(Instant::now()));
        leaders::check_connections(&shared);
        let drain = shared.accumulator.drain(Instant::now());
        if drain.finished {
            return;
        }
        if drain.needs_identity {
            shared.identity_wanted.notify_one();
        }
        if drain.needs_metadata {
            shared.leaders.wanted.notify_one();
        }
        let mut sent = !drain.by_leader.is_empty();
        for (leader, batches) in drain.by_leader {
            let batches = seal(&shared, batches).await;
            if batches.is_empty() {
                shared.accumulator.landed(leader);
            } else {
                dispatch(&shared, leader, batches);
            }
        }
        if let Some(transactions) = &shared.transactions
            && !drain.unadded.is_empty()
        {
            sent = true;
            transactions.add_partitions(&shared, &drain.unadded).await;
        }
        if sent {
            continue;
        }
        let alarm = drain
            .next
            .unwrap_or_else(|| clock::after(shared.config.delivery_timeout));
        tokio::select! {
            () = shared.work.notified() => {}
            () = sleep_until(alarm) => {}
        }
    }
}

/// Builds the batches of a request, and fails those that cannot be built. Large ones are compressed on threads of their own.
async fn seal(shared: &Shared, batches: Vec<Drained>) -> Vec<Drained> {
    let compresses = shared.config.compression != Compression::None;
    let sealing = batches.into_iter().map(|mut drained| {
        let is_slow = compresses && drained.batch.size() >= COMPRESSED_APART_BYTES;
        let work = move || (drained.batch.seal(drained.identity), drained);
        match is_slow {
            true => Either::Left(spawn_blocking(work)),
            false => Either::Right(async { Ok(work()) }),
        }
    });
    let mut sealed = Vec::new();
    for joined in Vec::from_iter(sealing) {
        match joined.await.map_err(JoinError::try_into_panic) {
            Ok((Ok(()), drained)) => sealed.push(drained),
            Ok((Err(error), it)) => give_up(shared, [(it.topic, it.partition, it.batch, error)]),
            Err(Ok(panic)) => resume_unwind(panic),
            // The runtime is shutting down, and drops this task too.
            Err(Err(_)) => pending().await,
        }
    }
    sealed
}

/// Fails `batches`, and their transaction.
pub(super) fn give_up(shared: &Shared, batches: impl IntoIterator<Item = Failed>) {
    for (topic, partition, mut batch, error) in batches {
        shared.accumulator.fail_transaction(&error);
        batch.give_up(&topic, &shared.config, &error);
        shared.accumulator.release(&topic, partition, &batch, true);
        shared.progress.notify_waiters();
    }
}

/// Requests a producer id whenever batches wait for one. Never returns.
async fn acquire_identities(shared: &Shared) {
    let config = shared.cluster.config();
    loop {
        shared.identity_wanted.notified().await;
        if !shared.accumulator.needs_identity() {
            continue;
        }
        let deadline = clock::after(shared.config.delivery_timeout);
        match init_producer_id(&shared.cluster, deadline).await {
            Ok(identity) => shared.accumulator.set_identity(identity),
            Err(error) => {
                report(shared, &error);
                sleep(config.retry_backoff).await;
            }
        }
        shared.work.notify_one();
    }
}

/// Reports the error of a request that all batches depend on, and fails them if it is permanent.
pub(super) fn report(shared: &Shared, error: &ClientError) {
    let config = shared.cluster.config();
    if !error.is_retriable() {
        config.error(LOGGER, format_args!("{}: {error}", error.exception()));
    }
    if !error.is_transient() {
        give_up(shared, shared.accumulator.refused(|_| Some(error.clone())));
    }
}

pub(super) async fn init_producer_id(
    cluster: &Cluster,
    deadline: Instant,
) -> Result<(ProducerId, ProducerEpoch), ClientError> {
    let connection = cluster.any(deadline, "initProducerId").await?;
    let request = |_| InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        producer_id: ProducerId::NONE.0,
        producer_epoch: ProducerEpoch::NONE.0,
        ..InitProducerIdRequest::default()
    };
    let (reply, _) = cluster.call_any(connection, request).await?;
    let response = reply.decode(InitProducerIdResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    Ok((
        ProducerId(response.producer_id),
        ProducerEpoch(response.producer_epoch),
    ))
}

/// Sends one request with `batches`. If `leader` is not connected, connects to it in a task, so
/// that the batches for other leaders do not wait for it.
fn dispatch(shared: &Arc<Shared>, leader: i32, batches: Vec<Drained>) {
    if let Some(connection) = shared.cluster.open_connection(leader) {
        send(shared, leader, connection, batches);
        return;
    }
    let shared = Arc::clone(shared);
    shared.accumulator.start_connecting(leader);
    tokio::spawn(async move {
        let (cluster, partitions) = (&shared.cluster, || led(&batches));
        let connect = cluster.connect(leader);
        let connected = cluster.unless_replaced(
            leader,
            Duration::ZERO,
            Abandon::IfAnyMoved,
            partitions,
            connect,
        );
        match connected.await {
            Ok(connection) => send(&shared, leader, connection, batches),
            Err(error) => {
                // Unsent batches do not use up a retry: another broker may be about to become the
                // leader.
                let unsent = batches.into_iter().map(|mut drained| {
                    drained.batch.attempts = drained.batch.attempts.saturating_sub(1);
                    drained
                });
                settle(&shared, leader, unsent.collect(), Err(error), 0);
            }
        }
        shared.accumulator.end_connecting(leader);
        shared.work.notify_one();
    });
}

/// Puts a request with `batches` on the connection; a task of its own handles the response.
fn send(shared: &Arc<Shared>, leader: i32, connection: Arc<Connection>, batches: Vec<Drained>) {
    leaders::watch(shared, leader, &connection);
    let shared = Arc::clone(shared);
    match start(&shared, &connection, &batches) {
        Ok(Started::Awaited(version, answer)) => {
            tokio::spawn(async move {
                let limit = shared.cluster.config().request_timeout;
                let response = connection.wait(ApiKey::PRODUCE, version, answer, limit);
                // Without idempotence, a batch that its leader may still acknowledge is not repeated early.
                let abandon = if shared.config.idempotent {
                    Abandon::IfAnyMoved
                } else {
                    Abandon::IfAllMoved
                };
                let reply = shared
                    .cluster
                    .unless_replaced(leader, Duration::ZERO, abandon, || led(&batches), response)
                    .await;
                let correlation = connection.last_correlation();
                settle(&shared, leader, batches, reply, correlation);
            });
        }
        Ok(Started::Unanswered(written)) => {
            tokio::spawn(async move {
                let limit = shared.cluster.config().request_timeout;
                let result = if matches!(timeout(limit, written).await, Ok(Ok(()))) {
                    Ok(())
                } else {
                    connection.close();
                    Err(ClientError::Disconnected)
                };
                forget(&shared, leader, batches, result);
            });
        }
        Err(error) => settle(&shared, leader, batches, Err(error), 0),
    }
}

/// The partitions of `batches`, which go to their leader.
fn led(batches: &[Drained]) -> Vec<(TopicPartition, Role)> {
    let partition = |it: &Drained| TopicPartition::new(Arc::clone(&it.topic), it.partition);
    batches
        .iter()
        .map(|it| (partition(it), Role::Leader))
        .collect()
}

/// Ends batches to which the broker does not respond: they count as written once they have been
/// sent.
fn forget(shared: &Shared, leader: i32, batches: Vec<Drained>, result: Result<(), ClientError>) {
    match result {
        Ok(()) => {
            for drained in &batches {
                drained.batch.settle(Ok(-1));
                shared.accumulator.release(
                    &drained.topic,
                    drained.partition,
                    &drained.batch,
                    false,
                );
            }
            shared.accumulator.landed(leader);
            shared.work.notify_one();
            shared.progress.notify_waiters();
        }
        Err(error) => settle(shared, leader, batches, Err(error), 0),
    }
}

/// A request that has been queued for sending.
enum Started {
    /// The broker responds. Holds the version of the request, and the receiver of the response.
    Awaited(i16, oneshot::Receiver<Bytes>),
    /// The broker does not respond. The receiver is notified when the request has been sent.
    Unanswered(oneshot::Receiver<()>),
}

/// Queues a request with `batches` for sending.
fn start(
    shared: &Shared,
    connection: &Connection,
    batches: &[Drained],
) -> Result<Started, ClientError> {
    let topic_ids = batches.iter().map(|it| it.topic_id);
    let mut version = version_for(connection, ApiKey::PRODUCE, topic_ids)?;
    let transactions = shared.transactions.as_ref();
    if transactions.is_some()
        && !shared
            .accumulator
            .with_transaction(|transaction| transaction.is_version_2)
    {
        version = version.min(LAST_OF_VERSION_1);
    }
    let mut request = ProduceRequest {
        transactional_id: transactions.map(|it| it.config.transactional_id.as_str().into()),
        acks: shared.config.acks.wire(),
        timeout_ms: millis(shared.cluster.config().request_timeout),
        ..ProduceRequest::default()
    };
    for drained in batches {
        let records = Records::Shared(vec![drained.batch.bytes().into()]);
        add_produce(
            &mut request,
            &drained.topic,
            drained.topic_id,
            drained.partition,
            records,
        );
    }
    if shared.config.acks == Acks::None {
        let written = connection.send_unanswered(version, &request)?;
        return Ok(Started::Unanswered(written));
    }
    let answer = connection.send(version, &request, shared.cluster.config().request_timeout)?;
    Ok(Started::Awaited(version, answer))
}

/// Ends the batches of a request, or puts them back to be sent again.
fn settle(
    shared: &Shared,
    leader: i32,
    batches: Vec<Drained>,
    reply: Result<Reply, ClientError>,
    correlation: i32,
) {
    let decoded = reply
        .as_ref()
        .map_err(Clone::clone)
        .and_then(|reply| reply.decode(ProduceResponse::decode));
    for drained in batches {
        let result = match &decoded {
            Ok(response) => result_of(
                response,
                &drained.topic,
                drained.topic_id,
                drained.partition,
            ),
            Err(error) => Err(error.clone()),
        };
        match result {
            Ok(offset) => {
                let response = decoded.as_ref().ok();
                let append_time = response.and_then(|it| append_time(it, &drained));
                drained.batch.settle_written(offset, append_time);
                shared.accumulator.release(
                    &drained.topic,
                    drained.partition,
                    &drained.batch,
                    false,
                );
            }
            Err(error) => {
                if let Ok(response) = &decoded {
                    note_leader(shared, response, &drained);
                }
                failed(shared, drained, &error, correlation);
            }
        }
    }
    shared.accumulator.landed(leader);
    shared.work.notify_one();
    shared.progress.notify_waiters();
}

/// The timestamp that the leader has given a batch, in a topic with `LogAppendTime`.
fn append_time(response: &ProduceResponse<'_>, drained: &Drained) -> Option<i64> {
    let partition = answer_for(
        response,
        &drained.topic,
        drained.topic_id,
        drained.partition,
    )?;
    Some(partition.log_append_time_ms).filter(|it| *it >= 0)
}

/// Passes on the leader that `response` names for a refused batch. A response without topic ids is ignored, since
/// its epoch may be from a deleted topic of the same name.
fn note_leader(shared: &Shared, response: &ProduceResponse<'_>, drained: &Drained) {
    let id = drained.topic_id;
    let topics = response
        .responses
        .iter()
        .filter(|it| !id.is_zero() && it.topic_id == id);
    let mut partitions = topics.flat_map(|topic| &topic.partition_responses);
    if let Some(told) = partitions.find(|it| it.index == drained.partition) {
        let (leader, epoch) = (
            told.current_leader.leader_id,
            told.current_leader.leader_epoch,
        );
        shared
            .cluster
            .note_leader((&drained.topic, id), told.index, leader, epoch);
    }
}

/// Splits a batch that is too large, puts it back if the error is transient, or else fails it.
fn failed(shared: &Shared, drained: Drained, error: &ClientError, correlation: i32) {
    let Drained {
        topic,
        partition,
        mut batch,
        ..
    } = drained;
    let backoff = shared.cluster.config().retry_backoff;
    if error.code() == Some(ErrorCode::MESSAGE_TOO_LARGE)
        && batch.count() > 1
        && let Some(parts) = batch.split(&shared.config)
    {
        let left = attempts_left(shared, batch.attempts.saturating_sub(1));
        shared.cluster.config().warn(
            LOGGER,
            format_args!(
                "Got error produce response in correlation id {correlation} on topic-partition {topic}-{partition}, splitting and retrying ({left} attempts left). Error: MESSAGE_TOO_LARGE"
            ),
        );
        shared
            .accumulator
            .requeue(&topic, partition, parts, backoff);
        return;
    }
    // A broker refuses the whole batch of an invalid record. One that has grown must not take more records with it than another.
    if matches!(
        error.code(),
        Some(ErrorCode::INVALID_RECORD | ErrorCode::INVALID_TIMESTAMP)
    ) && batch.memory > shared.config.batch_size
        && let Some(parts) = batch.split(&shared.config)
    {
        return shared
            .accumulator
            .requeue(&topic, partition, parts, Duration::ZERO);
    }
    // A former leader that is cut off from the controller lets requests time out.
    let suggests_move =
        |code: ErrorCode| code.needs_metadata_refresh() || code == ErrorCode::REQUEST_TIMED_OUT;
    if error.code().is_none_or(suggests_move) {
        shared.accumulator.mark_stale(&topic, partition);
    }
    batch.out_of_sequence = matches!(
        error.code(),
        Some(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID)
    );
    let may_retry = if batch.out_of_sequence {
        // The batch itself is not at fault, so this attempt does not use up a retry.
        batch.attempts = batch.attempts.saturating_sub(1);
        // A transaction cannot renumber its batches, so it only waits for an earlier one.
        shared.config.idempotent && !(shared.transactions.is_some() && batch.was_first)
    } else {
        error.is_transient() && batch.attempts <= shared.config.retries
    };
    if may_retry && batch.created.elapsed() < shared.config.delivery_timeout {
        let left = attempts_left(shared, batch.attempts);
        let what = error.code().map_or("NETWORK_EXCEPTION", ErrorCode::name);
        shared.cluster.config().warn(
            LOGGER,
            format_args!(
                "Got error produce response with correlation id {correlation} on topic-partition {topic}-{partition}, retrying ({left} attempts left). Error: {what}"
            ),
        );
        let backoff = backoff_after(batch.attempts, backoff);
        shared
            .accumulator
            .requeue(&topic, partition, [batch], backoff);
        return;
    }
    give_up(shared, [(topic, partition, batch, error.clone())]);
}

/// The pause after `attempts` failed attempts. It grows, so that a few retries outlast an election.
fn backoff_after(attempts: u32, first: Duration) -> Duration {
    let factor = 2u32.saturating_pow(attempts.saturating_sub(1));
    first.saturating_mul(factor).min(MAX_BACKOFF).max(first)
}

fn attempts_left(shared: &Shared, attempts: u32) -> u32 {
    shared
        .config
        .retries
        .min(i32::MAX.unsigned_abs())
        .saturating_sub(attempts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_between_attempts_doubles_up_to_a_second() {
        let pause =
            |attempts, first| backoff_after(attempts, Duration::from_millis(first)).as_millis();
        let pauses = [0, 1, 2, 3, 5, u32::MAX].map(|attempts| pause(attempts, 100));
        assert_eq!(pauses, [100, 100, 200, 400, 1000, 1000]);
        assert_eq!(pause(3, 5000), 5000);
    }
}
