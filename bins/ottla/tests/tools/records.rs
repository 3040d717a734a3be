//! `ottla produce` and `ottla consume`.

use std::{
    fs::{self, File},
    io::{BufRead as _, BufReader},
    ops::ControlFlow,
    process::Stdio,
    time::Duration,
};

use ottla_broker::{Broker, EmbeddedCluster};
use ottla_client::{
    ClientConfig, Consumer, ConsumerConfig, Decompressor, ProduceRecord, Producer, ProducerConfig,
    TopicPartition, TransactionConfig,
};
use ottla_operations::records::{Content, Record};
use ottla_records::Header;
use ottla_test_wait::{self as wait, block_on};
use ottla_types::SplitMix64;

use crate::{
    daily::{Running, await_line, lines},
    server::tool::{Ran, command, finish},
};

/// A node with the topics `t` and `copy`, of three partitions each, and `one`.
struct Site(EmbeddedCluster);

impl Site {
    fn start() -> Self {
        let topics = Broker::builder()
            .topic("t", 3)
            .topic("copy", 3)
            .topic("one", 1);
        Self(topics.set("log.retention.ms", -1).start().unwrap())
    }

    fn client(&self) -> ClientConfig {
        ClientConfig::new(self.0.bootstrap_servers()).unwrap()
    }

    fn command(&self, line: &str) -> std::process::Command {
        command(
            self.0.bootstrap_servers(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
    }

    fn run(&self, line: &str) -> Ran {
        finish(&mut self.command(line), "")
    }

    fn feed(&self, line: &str, input: impl AsRef<[u8]>) -> Ran {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, input).unwrap();
        let output = self
            .command(line)
            .stdin(File::open(&file).unwrap())
            .output()
            .unwrap();
        Ran {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            err: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// The first `count` records of a topic with three partitions, as the client reads them.
    fn read(&self, topic: &str, count: usize) -> Vec<Record> {
        let mut records = Vec::new();
        block_on(async {
            let mut consumer = Consumer::new(self.client(), ConsumerConfig::default());
            let partitions = [0, 1, 2].map(|index| TopicPartition::new(topic, index));
            consumer.assign(partitions.clone());
            for partition in &partitions {
                consumer.seek(partition, 0);
            }
            while records.len() < count {
                for batches in consumer.poll(Duration::from_secs(10)).await.unwrap() {
                    let index = batches.partition().partition.0;
                    let read = batches.for_each(&mut Decompressor::new(), |it| {
                        records.push(Record::from_view(index, &it.record, it.timestamp_type));
                        ControlFlow::Continue(())
                    });
                    read.unwrap();
                }
            }
        });
        records.sort_by_key(|it| (it.partition, it.offset));
        records
    }
}

#[track_caller]
fn assert_fails(ran: &Ran, cause: &str) {
    let is_plain = !ran.err.contains("Exception");
    assert!(
        ran.code == Some(1) && is_plain && ran.err.contains(cause),
        "{cause}: {ran:?}"
    );
}

fn text(random: &mut SplitMix64) -> Vec<u8> {
    let pieces = [
        "a",
        " ",
        "\n",
        "\r\n",
        "\0",
        "\"",
        "\\",
        "\u{7f}",
        "\u{85}",
        "\u{feff}",
        "\u{2028}",
        "\u{fffd}",
        "😀",
        "null",
        r#"{"base64":"AA=="}"#,
    ];
    let count = random.below(4);
    let piece = |_| pieces[usize::from(random.next().to_le_bytes()[0]) % pieces.len()].bytes();
    (0..count).flat_map(piece).collect()
}

fn bytes(random: &mut SplitMix64) -> Option<Vec<u8>> {
    match random.below(4) {
        0 => None,
        1 => Some(
            (0..random.below(300))
                .map(|_| random.next().to_le_bytes()[0])
                .collect(),
        ),
        _ => Some(text(random)),
    }
}

#[test]
fn generated_records_survive_consume_and_produce() {
    const COUNT: usize = 300;
    let (site, random) = (Site::start(), &mut SplitMix64::new(1));
    block_on(async {
        let producer = Producer::new(site.client(), ProducerConfig::default());
        for index in 0..COUNT {
            let names = vec![text(random); index % 3].into_iter();
            let headers = names.map(|name| (name, bytes(random))).collect();
            let content = Content::new(bytes(random), bytes(random), headers);
            let headers = content.headers.iter().map(|(key, value)| Header {
                key,
                value: value.as_deref(),
            });
            let time = random.below(1 << 40).cast_signed();
            let record = ProduceRecord {
                topic: "t",
                partition: Some(random.below(3).try_into().unwrap()),
                timestamp: Some([time, time, 0, -1][index % 4]),
                key: content.key.as_deref(),
                value: content.value.as_deref(),
                headers: &Vec::from_iter(headers),
            };
            producer.send(&record).await.unwrap();
        }
        producer.close().await;
    });
    let exported = site.run("consume t --until-end --output json");
    assert_eq!(exported.err, "");
    let lines = exported.ok();
    assert_eq!(lines.lines().count(), COUNT);
    site.feed("produce copy --input json --keep-partitions", &lines)
        .ok();
    assert_eq!(site.read("copy", COUNT), site.read("t", COUNT));

    site.feed("produce one --input json", &lines).ok();
    let merged = site.run("consume one --until-end --output json").ok();
    let content = |line: &str| line.split_once("\"timestamp\"").unwrap().1.to_owned();
    assert!(merged.lines().map(content).eq(lines.lines().map(content)));
    assert_fails(&site.feed("produce one", &lines), "add --input json");
    site.feed("produce one --input text", &lines).ok();
}

#[test]
fn aborted_records_are_left_out_and_open_transactions_are_awaited() {
    let site = Site::start();
    assert_eq!(site.run("consume t --until-end").ok(), "");
    block_on(async {
        let (config, id) = (ProducerConfig::default(), TransactionConfig::new("id"));
        let producer = Producer::transactional(site.client(), config, id).unwrap();
        producer.init_transactions().await.unwrap();
        for (partition, value) in [(0, "committed"), (0, "aborted"), (1, "open")] {
            producer.begin_transaction().unwrap();
            let record = ProduceRecord {
                topic: "t",
                partition: Some(partition),
                value: Some(value.as_bytes()),
                ..ProduceRecord::default()
            };
            producer.send(&record).await.unwrap().wait().await.unwrap();
            match value {
                "committed" => producer.commit_transaction().await.unwrap(),
                "aborted" => producer.abort_transaction().await.unwrap(),
                _ => {}
            }
        }
        site.feed("produce t --partition 1", "behind\n").ok();
        let all = "--isolation-level read_uncommitted";
        let printed = site
            .run(&format!("consume --include t|one --until-end {all}"))
            .ok();
        assert_eq!(printed.lines().count(), 4);
        let aborted = "consume t --until-end --partition 0 --offset 1";
        assert_eq!(site.run(aborted).ok(), "");
        assert_eq!(site.run(&format!("{aborted} {all}")).ok(), "aborted\n");

        let readers = [
            ("consume t --until-end", "behind committed"),
            (
                "console-consumer --include t|one --until-end",
                "behind committed",
            ),
            ("consume t --since 1h --until-end", "behind committed"),
            ("consume t --last 1", "behind"),
            (
                "consume t --from-beginning --max-messages 2",
                "behind committed",
            ),
        ];
        let mut readers = readers.map(|(line, expected)| {
            let mut command = site.command(line);
            command.stdout(Stdio::piped()).stderr(Stdio::piped());
            (Running(command.spawn().unwrap()), expected)
        });
        for (reader, _) in &mut readers {
            await_line(
                &mut lines(&mut reader.0.stderr),
                "Waiting for an open transaction in t-1 at offset 0",
            );
        }
        producer.abort_transaction().await.unwrap();
        for (mut reader, expected) in readers {
            let mut printed = Vec::from_iter(lines(&mut reader.0.stdout).map(Result::unwrap));
            printed.sort();
            assert_eq!(printed.join(" "), expected);
            assert!(reader.0.wait().unwrap().success());
        }
    });
}

#[test]
fn the_end_is_found_in_a_compacted_partition() {
    let site = Site::start();
    site.run(
        "topics --create --topic c --config cleanup.policy=compact --config delete.retention.ms=0",
    )
    .ok();
    let produce =
        "produce c --sync --reader-property parse.key=true --reader-property null.marker=-";
    site.feed(produce, "a\t1\na\t2\nb\t3\nb\t-\nc\t4\n").ok();
    // The first round keeps the tombstone.
    wait::until("the tombstone is removed", || {
        site.0.run_compaction("c").unwrap();
        site.run("consume c --until-end").ok() == "2\n4\n"
    });
}

#[test]
fn a_group_gets_later_records_in_its_next_run() {
    let site = Site::start();
    // More than a pipe holds, so that the consumer waits for this test.
    site.feed("produce one", format!("{}\n", "x".repeat(999)).repeat(400))
        .ok();
    for (count, protocol) in [(400, "classic"), (401, "consumer")] {
        let line = format!(
            "consume one --until-end --group {protocol} --command-property group.protocol={protocol} \
             --command-property max.partition.fetch.bytes=150000"
        );
        let mut consumer = site.command(&line).stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(consumer.stdout.take().unwrap()).lines();
        lines.next().unwrap().unwrap();
        site.feed("produce one", "later").ok();
        assert_eq!(1 + lines.count(), count);
        assert!(wait::for_exit(&mut consumer).success());
        assert_eq!(site.run(&line).ok(), "later\n");
        assert_eq!(site.run(&line).ok(), "");
    }
}

#[test]
fn files_from_windows_are_read_as_intended_or_refused() {
    let site = Site::start();
    for (options, file) in [
        ("", "\u{feff}Käse\r\nb\r\n"),
        (
            "--input json",
            "\u{feff}{\"value\":\"Käse\"}\r\n\r\n{\"value\":\"b\"}",
        ),
    ] {
        let line = format!("produce one {options}");
        site.feed(&line, file).ok();
        site.feed(&line, "\u{feff}").ok();
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            let utf16 = Vec::from_iter(file.encode_utf16().flat_map(order));
            site.feed(&line, &utf16).ok();
            assert_fails(&site.feed(&line, &utf16[2..]), "without a byte order mark");
        }
        assert_fails(&site.feed(&line, b"K\xe4se"), "Line 1 is neither UTF-8");
    }
    site.feed(
        "kafka-console-producer.sh --topic one",
        b"\xef\xbb\xbfK\xe4se",
    )
    .ok();
    let expected = "Käse\nb\n".repeat(6) + "\u{feff}K\u{fffd}se\n";
    assert_eq!(site.run("consume one --until-end").ok(), expected);
}

#[test]
fn a_file_with_a_line_that_is_no_record_is_not_loaded() {
    let site = Site::start();
    for (line, cause) in [
        (r#"{"id":7}"#, r#"unknown member "id""#),
        (r#"{"value":"a","value":"b"}"#, "twice"),
        (r#"{"key":"a"}"#, r#"no member "value""#),
        (r#"{"value":{"id":7}}"#, "must be a string"),
        (r#"{"value":{"base64":"!"}}"#, "Base64"),
        (r#"{"value":"","timestamp":1.5}"#, "milliseconds"),
        (r#"{"value":"","headers":{"a":"b"}}"#, "must be a list"),
        (r#"{"incomplete":"limit"}"#, "export is incomplete"),
        ("{", "one JSON object"),
    ] {
        let input = format!("{{\"value\":\"a\"}}\n{line}\n{{\"value\":\"b\"}}");
        let ran = site.feed("produce one --input json", input);
        for part in ["Line 2", cause] {
            assert_fails(&ran, part);
        }
    }
    assert_eq!(site.run("consume one --until-end").ok(), "");
}

#[test]
fn failures_exit_with_1_except_under_kafkas_names() {
    let site = Site::start();
    site.run("topics --create --topic keyed --config cleanup.policy=compact")
        .ok();
    assert_fails(
        &site.feed("console-producer --topic keyed", "a\nb\n"),
        "2 of 2 records",
    );
    let kafkas = site.feed("kafka-console-producer.sh --topic keyed", "a\n");
    assert!(
        kafkas.code == Some(0) && kafkas.err.contains("Exception"),
        "{kafkas:?}"
    );
    let directory = File::open(env!("CARGO_MANIFEST_DIR")).unwrap();
    let unread = site
        .command("produce one")
        .stdin(directory)
        .output()
        .unwrap();
    assert_eq!(unread.status.code(), Some(1));

    assert_fails(
        &site.run("consume tpyo --until-end"),
        "\"tpyo\" does not exist",
    );
    assert_fails(
        &site.run("consume t --until-end --partition 3"),
        "no partition 3",
    );
    assert_fails(
        &site.run("consume t --until-end --command-property auto.offset.reset=latest"),
        "skips the existing records",
    );
    for tool in ["console-consumer", "console-share-consumer"] {
        assert_fails(&site.run(&format!("{tool} --topic a/b")), "a/b");
        site.run(&format!("kafka-{tool}.sh --topic a/b")).ok();
        let idle = site.run(&format!("{tool} --topic t --timeout-ms 50"));
        assert!(
            idle.code == Some(0) && !idle.err.contains("Exception"),
            "{idle:?}"
        );
    }
}
