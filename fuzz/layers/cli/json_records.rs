#![no_main]

#[path = "../../../crates/tools/cli/src/tools/console_producer/json.rs"]
mod json;
#[path = "../../../crates/tools/cli/src/tools/console_producer/quote.rs"]
mod quote;

use ottla_operations::records::Record;

libfuzzer_sys::fuzz_target!(|line: &str| {
    let Ok(read) = json::parse(line) else { return };
    let (partition, timestamp) = (read.partition.unwrap_or(0), read.timestamp.unwrap_or(-1));
    let record = Record::new(partition, 0, timestamp, None, read.content);
    let printed = record.json_line("t");
    std::hint::black_box(json::is_exported(&printed));
    let again = json::parse(&printed).expect("a printed record loads");
    assert_eq!(again.content, record.content);
    assert_eq!(again.timestamp, Some(timestamp));
});
