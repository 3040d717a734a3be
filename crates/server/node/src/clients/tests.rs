use ottla_types::{Uuid, extensions::client_ids};

use super::*;

struct All;

impl Names for All {
    fn topic(&mut self, id: TopicId) -> Option<String> {
        Some(id.to_string())
    }

    fn shows_group(&mut self, _: &str) -> bool {
        true
    }
}

fn open(clients: &Clients, id: u64) -> Arc<Client> {
    clients.open(
        Mono(0),
        id,
        "[::ffff:10.0.0.1]:7".parse().unwrap(),
        &"L".into(),
    )
}

fn at(seconds: u64) -> Mono {
    Mono::from_ms(seconds * 1000)
}

fn write(clients: &Clients, client: &Client, now: Mono, topic: u128, bytes: usize) {
    let topic = Uuid(topic.to_be_bytes());
    clients.note_traffic(now, client, topic, Transfer::written(9, bytes));
}

#[test]
fn a_rate_is_right_from_the_start_and_ends_with_the_traffic() {
    let clients = Clients::default();
    let client = open(&clients, 1);
    for second in 0..100 {
        if second > 0 {
            let seen = client.describe(at(second), &mut All);
            assert_eq!((seen.bytes_in, seen.request_rate), (500, 1000), "{second}");
        }
        client.note_request(at(second));
        write(&clients, &client, at(second), 1, 500);
    }
    let seen = client.describe(at(120), &mut All);
    assert_eq!(
        (seen.bytes_in, seen.topics.len(), seen.idle_ms),
        (0, 1, 21_000)
    );
    assert_eq!(seen.address, "10.0.0.1");
    assert!(client.describe(at(4000), &mut All).topics.is_empty());
}

#[test]
fn the_topics_of_all_connections_are_bounded_and_their_bytes_still_count() {
    let clients = Clients::default();
    let (greedy, modest) = (open(&clients, 1), open(&clients, 2));
    clients.shared_topics.0.store(SHARED_TOPICS - 4, Relaxed);
    for client in [&greedy, &modest] {
        (0..100).for_each(|topic| write(&clients, client, at(0), topic, 1));
    }
    for (client, count) in [(&greedy, OWN_TOPICS + 4), (&modest, OWN_TOPICS)] {
        let seen = client.describe(at(1), &mut All);
        assert_eq!(
            (seen.topics.len(), seen.bytes_in, seen.has_more_topics),
            (count, 100, true)
        );
    }
    write(&clients, &greedy, at(4000), 500, 1);
    assert_eq!(clients.shared_topics.0.load(Relaxed), SHARED_TOPICS - 4);
    (0..100).for_each(|topic| write(&clients, &modest, at(5), topic, 1));
    [1, 2].into_iter().for_each(|id| clients.close(id));
    assert_eq!(clients.shared_topics.0.load(Relaxed), SHARED_TOPICS - 4);
    assert!(clients.from(0, 10).is_empty());
}

#[test]
fn the_texts_of_a_client_are_bounded() {
    let (client, long) = (open(&Clients::default(), 1), "é".repeat(16_000));
    client.set_role(&long, Role::Application);
    client.set_library(&long, &long);
    (0..100).for_each(|number| client.note_group(&format!("{}{long}", number / 10)));
    let seen = client.describe(at(0), &mut All);
    assert_eq!(
        Vec::from_iter(seen.groups.iter().map(|it| &it[..1])),
        ["6", "7", "8", "9"]
    );
    for text in [
        &seen.client_id,
        &seen.library,
        &seen.version,
        &seen.groups[0],
    ] {
        assert!(text.len() <= MAX_ID_BYTES + 3 && text.ends_with('…'));
    }
}

#[test]
fn a_client_id_alone_hides_no_client() {
    for id in [
        client_ids::BACKUP,
        client_ids::CONSOLE,
        "broker-1-fetcher-0",
    ] {
        assert!(Role::of(id, || true).is_internal() && !Role::of(id, || false).is_internal());
        assert!(!Role::of(id, || true).uses_topics(true));
    }
    for id in [client_ids::CONSOLE, client_ids::EXPORTER] {
        assert!(Role::of(id, || true).uses_topics(false));
    }
    for id in [
        "ottla-link-a",
        client_ids::RESTORE,
        "broker-7-orders",
        "broker-app",
    ] {
        assert_eq!(Role::of(id, || true), Role::Application);
    }
}
