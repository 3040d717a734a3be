//! The limits that a service sets for one connection.

use crate::{
    bench::{Bench, OTHER, PRODUCE, frame},
    script::{Event, Verb},
};

#[test]
fn a_frame_limit_applies_to_frames_that_are_buffered_already() {
    let bench = Bench::new();
    let mut client = bench.connect();
    let frames = [
        frame(OTHER, Verb::LimitFrames, "5"),
        frame(OTHER, Verb::LimitFrames, "10"),
        frame(OTHER, Verb::Echo, "7 bytes"),
        frame(OTHER, Verb::Echo, "too long"),
    ];
    client.write(&frames.concat());
    for text in ["5", "10", "7 bytes"] {
        client.expect_answer(text);
    }
    client.expect_end();
}

#[test]
fn a_deadline_closes_a_connection_whose_request_waits() {
    let bench = Bench::new();
    let mut client = bench.connect();
    client.send(PRODUCE, Verb::Park, "waits");
    client.send(PRODUCE, Verb::CloseAfter, "5");
    client.expect_end();
    bench.expect_parked("waits");
    bench.expect_handled("5");
    bench.expect(Event::Closed(1));
}

#[test]
fn a_muted_connection_answers_but_starts_no_request() {
    let mut bench = Bench::new();
    let mut client = bench.connect();
    let frames = [
        frame(OTHER, Verb::Mute, "5"),
        frame(OTHER, Verb::Mute, "3600000"),
        frame(OTHER, Verb::Echo, "never"),
    ];
    client.write(&frames.concat());
    for text in ["5", "3600000"] {
        client.expect_answer(text);
        bench.expect_handled(text);
    }
    bench.begin_stop();
    client.expect_end();
    bench.expect(Event::Closed(0));
}
