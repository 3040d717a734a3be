//! The limits that a service sets for one connection.

use ottla_net::Limits;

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

#[test]
fn before_a_login_no_request_starts_while_an_answer_is_unsent() {
    let bench = Bench::with_limits(Limits {
        unsent_bytes: usize::MAX,
        ..Limits::default()
    });
    for api_key in [OTHER, PRODUCE] {
        let mut client = bench.connect_with_receive_buffer(4096);
        let frames = [
            frame(OTHER, Verb::LoginBytes, "0"),
            frame(OTHER, Verb::CloseAfter, "500"),
            frame(api_key, Verb::Large, "16000000"),
            frame(api_key, Verb::Echo, "never"),
        ];
        client.write(&frames.concat());
        let mut events =
            std::iter::from_fn(|| Some(bench.event()).filter(|it| *it != Event::Closed(0)));
        assert!(events.all(|it| it != Event::Handled("never".to_owned())));
    }
}

#[test]
fn connections_without_a_login_share_a_budget() {
    let bench = Bench::new();
    let marked = |bytes: &[&str]| {
        let mut client = bench.connect();
        for text in bytes {
            client.send(OTHER, Verb::LoginBytes, text);
            client.expect_answer(text);
            bench.expect_handled(text);
        }
        client
    };
    let mut logged_in = marked(&["33000000", "none"]);
    let (mut large, mut small) = (marked(&["33000000"]), marked(&["100"]));
    // This incomplete frame exceeds the rest of the budget.
    let text = "x".repeat(1_000_000);
    let bytes = frame(OTHER, Verb::Echo, &text);
    small.write(&bytes[..bytes.len() - 1]);
    large.expect_end();
    small.write(b"x");
    small.expect_answer(&text);
    logged_in.send(OTHER, Verb::Echo, "served");
    logged_in.expect_answer("served");
}

#[test]
fn a_login_leaves_the_budget_before_the_next_request_starts() {
    let bench = Bench::new();
    let marked = |bytes| {
        let mut client = bench.connect();
        client.send(OTHER, Verb::LoginBytes, bytes);
        client.expect_answer(bytes);
        bench.expect_handled(bytes);
        client
    };
    // Only one of the two fits, so the eviction shows that `first` is counted.
    let mut first = marked("20000000");
    marked("30000000").expect_end();
    bench.expect(Event::Closed(0));

    let gate = bench.gate.lock().expect("no panic");
    let frames = [
        frame(OTHER, Verb::LoginBytes, "none"),
        frame(OTHER, Verb::Block, "busy"),
    ];
    first.write(&frames.concat());
    bench.expect_handled("none");
    bench.expect_handled("busy");
    // These two exceed the budget. `first` would be the largest, if it were still counted.
    let (_smaller, mut larger) = (marked("17000000"), marked("18000000"));
    larger.expect_end();
    drop(gate);

    first.expect_answer("none");
    first.expect_answer("busy");
    // A connection checks for an eviction before it resumes a parked request.
    first.send(OTHER, Verb::ParkBriefly, "served");
    first.expect_answer("expired");
}

#[test]
fn a_silent_connection_is_checked_at_the_time_that_the_service_has_set() {
    let bench = Bench::new();
    let mut client = bench.connect();
    client.send(OTHER, Verb::CheckAfter, "5");
    client.expect_answer("5");
    client.expect_end();
}
