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

#[test]
fn a_lingering_connection_stays_open_until_the_peer_closes_it_or_sends_more() {
    let bench = Bench::new();
    for sends_more in [false, true] {
        let mut client = bench.connect();
        client.send(OTHER, Verb::Linger, "3600000");
        client.expect_answer("3600000");
        bench.expect_handled("3600000");

        // The first connection outlives a second one, whose time runs out.
        let mut other = bench.connect();
        other.send(OTHER, Verb::Linger, "5");
        other.expect_answer("5");
        other.expect_end();
        bench.expect_handled("5");
        bench.expect(Event::Closed(0));
        assert_eq!(bench.event_so_far(), None);

        if sends_more {
            client.send(OTHER, Verb::Echo, "never");
        } else {
            client.end_requests();
        }
        client.expect_end();
        bench.expect(Event::Closed(0));
    }
}
