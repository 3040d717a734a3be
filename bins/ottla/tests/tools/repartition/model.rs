//! A fault at each step of a repartition. After it, the name must refer to one whole topic, and the command must be able
//! to end when it is repeated.

use std::{cell::Cell, future::poll_fn, pin::pin, task::Poll, time::Duration};

use ottla_client::{Admin, relay::Failure};
use ottla_operations::repartition::{Event, Options, Situation, Step, Tool};
use ottla_test_wait::{block_on, retry, sample_or_all};
use ottla_types::SplitMix64;

use super::{SETTINGS, history::History};
use crate::server::{cluster::Cluster, disk::Disk, separate};

/// The steps, each with whether the finish runs it.
const STEPS: [(Step, bool); 10] = [
    (Step::Hold, false),
    (Step::Create, false),
    (Step::Copy, false),
    (Step::Seal, true),
    (Step::Copy, true),
    (Step::Translate, true),
    (Step::Detach, true),
    (Step::Swap, true),
    (Step::Swap, true),
    (Step::CleanUp, true),
];
/// The time after which a run with a fault is killed too, since it may wait for the end of that fault.
const PATIENCE: Duration = Duration::from_secs(3);

/// A fault that begins some time after the start of a step.
struct Fault<'a> {
    step: Step,
    /// The number of times that the command waits for the cluster between the start of the step and the fault.
    waits: u64,
    /// Returns whether the command goes on.
    begin: &'a dyn Fn() -> bool,
    end: &'a dyn Fn(),
}

/// Runs the copy to `partitions`, or the finish. Returns the repeats that its plan names.
async fn command(
    admin: &Admin,
    topic: &str,
    partitions: Option<u32>,
    observe: &dyn Fn(Event),
) -> Result<Option<u64>, Failure> {
    let mut options = Options::default();
    (
        options.partitions,
        options.allows_repeats,
        options.range_bytes,
    ) = (partitions, true, 100);
    let tool = Tool::new(admin, topic, options, observe);
    match tool.plan().await? {
        Situation::Planned(plan) if partitions.is_some() => tool.copy(&plan).await.map(|_| None),
        Situation::Planned(plan) => tool
            .finish(&plan)
            .await
            .map(|_| Some(plan.groups[0].repeats)),
        Situation::Swapped => tool.complete().await.map(|_| None),
        _ => Ok(None),
    }
}

/// Runs a command with a fault. Returns whether the command has reached the fault's step.
fn interrupt(history: &History, partitions: Option<u32>, fault: &Fault<'_>) -> bool {
    let (admin, waits) = (history.admin(), Cell::new(None));
    let observe = |event| {
        if event == Event::Began(fault.step) && waits.get().is_none() {
            waits.set(Some(0));
        }
    };
    block_on(async {
        let mut run = pin!(command(&admin, &history.topic, partitions, &observe));
        let has_ended = poll_fn(|context| match run.as_mut().poll(context) {
            Poll::Ready(_) => Poll::Ready(true),
            Poll::Pending if waits.replace(waits.get().map(|it| it + 1)) == Some(fault.waits) => {
                Poll::Ready(false)
            }
            Poll::Pending => Poll::Pending,
        });
        let has_ended = has_ended.await;
        let goes_on = (fault.begin)();
        if goes_on && !has_ended {
            drop(tokio::time::timeout(PATIENCE, run).await);
        }
    });
    (fault.end)();
    waits.get().is_some()
}

/// Repartitions a new topic with one fault.
#[expect(
    clippy::print_stdout,
    reason = "the output of a failed test names its case"
)]
fn case(
    bootstrap: &str,
    topic: &str,
    (step, in_finish): (Step, bool),
    random: &mut SplitMix64,
    fault: Fault<'_>,
) {
    let count = [1, 2, 6][usize::try_from(random.next() % 3).unwrap()];
    println!(
        "{topic}: {step:?}, finish: {in_finish}, after {} waits, to {count}",
        fault.waits
    );
    let mut history = History::create(bootstrap, topic, 3, "");
    history.write(80);
    history.commit(topic, |partition, count| count * (partition + 1) / 4);
    let attempt = |history: &History, partitions| {
        block_on(command(&history.admin(), topic, partitions, &|_| ()))
    };
    let repeat = |history: &History, partitions| {
        retry(|| {
            let outcome = attempt(history, partitions);
            // A full disk may erase the deleted copy. The topic then stays as it is.
            if outcome
                .as_ref()
                .is_err_and(|it| it.to_string().contains("complete replica"))
            {
                let admin = history.admin();
                drop(block_on(
                    Tool::new(&admin, topic, Options::default(), &|_| ()).cancel(),
                ));
                drop(attempt(history, Some(count)));
            }
            outcome.map_err(|it| it.to_string())
        })
    };
    let mut planned = None;
    for (partitions, is_finish) in [(Some(count), false), (None, true)] {
        if is_finish == in_finish {
            ottla_test_wait::until("the command reaches the step", || {
                interrupt(&history, partitions, &fault)
            });
            let found = history.check_whole();
            assert!(found == 3 || is_finish && u32::try_from(found) == Ok(count));
        }
        planned = repeat(&history, partitions);
        history.write(20);
    }
    history.check(count.try_into().unwrap());
    let repeats = u64::try_from(history.repeats(topic)).unwrap();
    assert!(planned.is_none_or(|it| it == repeats) && (count != 6 || repeats == 0));
    let topics = block_on(history.admin().list_topics()).unwrap();
    assert!(
        topics.iter().all(|it| !it.name.contains("repartition")),
        "{topics:?}"
    );
}

/// Runs a case for each of `steps`.
#[expect(clippy::disallowed_methods, reason = "`.ci/long` sets a new seed")]
fn each_step(
    bootstrap: &str,
    name: &str,
    steps: &[(Step, bool)],
    begin: &dyn Fn() -> bool,
    end: &dyn Fn(),
) {
    let seed = std::env::var("SEED").map_or(1, |it| it.parse().unwrap());
    let mut random = SplitMix64::new(seed);
    for (index, step) in steps.iter().enumerate() {
        let fault = Fault {
            step: step.0,
            waits: random.next() % 16,
            begin,
            end,
        };
        case(
            bootstrap,
            &format!("{name}-{index}"),
            *step,
            &mut random,
            fault,
        );
    }
}

#[test]
fn the_tool_is_killed_at_each_step() {
    let server = super::start(&[]);
    let steps = STEPS.repeat(sample_or_all(1, 5));
    each_step(server.address(), "tool", &steps, &|| false, &|| ());
}

#[test]
fn a_leader_or_the_controller_is_killed_at_each_step() {
    if separate::controller().is_some() {
        return;
    }
    let cluster = Cluster::start_with(
        3,
        "default.replication.factor=3\noffsets.topic.num.partitions=3\n",
    );
    let steps = sample_or_all(&STEPS[7..8], &STEPS[..]);
    let (controller, victim) = (Cell::new(0), Cell::new(0));
    let end = || {
        cluster.control(&format!("restart {}", victim.get()));
        retry(|| {
            let ran = cluster
                .run("topics --describe --under-replicated-partitions --bootstrap-server {B}");
            (ran.code == Some(0) && ran.out.is_empty())
                .then_some(())
                .ok_or(ran.out)
        });
        controller.set(
            block_on(cluster.admin().describe_quorum())
                .unwrap()
                .leader
                .id,
        );
    };
    controller.set(
        block_on(cluster.admin().describe_quorum())
            .unwrap()
            .leader
            .id,
    );
    // Each node leads one of the topic's three partitions, so another one than the controller is a leader.
    for &(name, distance) in sample_or_all(
        &[("controller", 0)][..],
        &[("controller", 0), ("leader", 1)],
    ) {
        let begin = || {
            victim.set((controller.get() + distance - 1) % 3 + 1);
            cluster.control(&format!("kill {}", victim.get()));
            true
        };
        each_step(cluster.bootstrap(), name, steps, &begin, &end);
    }
}

#[test]
fn the_disk_fills_at_each_step() {
    let Some(disk) = Disk::mount() else { return };
    let server = disk.start_server(&[&SETTINGS[..], &["log.index.size.max.bytes=4096"]].concat());
    let begin = || {
        disk.take(0);
        disk.fill();
        true
    };
    let steps = sample_or_all(&STEPS[4..5], &STEPS[..]);
    each_step(server.address(), "disk", steps, &begin, &|| {
        disk.make_room()
    });
}

#[test]
fn late_commands_harm_no_topic_that_was_swapped_in() {
    let server = super::start(&[]);
    let mut history = History::create(server.address(), "orders", 3, "");
    history.write(40);
    history.commit("orders", |_, count| count);
    block_on(command(&history.admin(), "orders", Some(6), &|_| ())).unwrap();
    let plan = |admin| async move {
        let tool = Tool::new(admin, "orders", Options::default(), &|_| ());
        let Ok(Situation::Planned(plan)) = tool.plan().await else {
            panic!("no plan");
        };
        plan
    };
    let admin = history.admin();
    let late = block_on(plan(&admin));
    let fault = Fault {
        step: Step::CleanUp,
        waits: 0,
        begin: &|| false,
        end: &|| (),
    };
    assert!(interrupt(&history, None, &fault));

    let admin = history.admin();
    let tool = Tool::new(&admin, "orders", Options::default(), &|_| ());
    assert!(block_on(tool.finish(&late)).is_err());
    history.write(20);
    super::refused(
        &server,
        "topics repartition orders --cancel",
        "too late to cancel",
    );
    let topics = block_on(history.admin().list_topics()).unwrap();
    let id = topics.iter().find(|it| it.name == "orders").unwrap().id;
    super::run(&server, "topics delete orders").ok();
    let cancelled = super::run(&server, "topics repartition orders --cancel").ok();
    assert!(
        cancelled.contains("Only the journal was removed."),
        "{cancelled}"
    );
    super::run(&server, &format!("topics undelete orders:{id} --execute")).ok();
    history.check(6);
}
