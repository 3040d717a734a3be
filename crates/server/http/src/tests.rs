use std::{future::pending, io::ErrorKind, net::SocketAddr, time::Duration};

use axum::{
    Extension, Router,
    body::Body,
    extract::Request,
    routing::{get, post},
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

use crate::{Limits, Options, Peer, serve};

struct Server {
    address: SocketAddr,
    /// Receives a message when `/hang` or `/echo` is called, and closes when the router has been dropped.
    hanging: mpsc::UnboundedReceiver<()>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

async fn start(adjust: impl FnOnce(&mut Limits)) -> Server {
    let mut options = Options::default();
    adjust(&mut options.limits);
    let (entered, hanging) = mpsc::unbounded_channel();
    let peer =
        async |Extension(peer): Extension<Peer>| format!("{} {}", peer.address, peer.is_local());
    let reading = entered.clone();
    let echo = async move |request: Request<Body>| {
        reading.send(()).unwrap();
        axum::body::to_bytes(request.into_body(), 100)
            .await
            .unwrap()
    };
    let hang = async move || {
        entered.send(()).unwrap();
        pending::<()>().await;
    };
    let router = Router::new()
        .route("/", get(peer))
        .route("/echo", post(echo))
        .route("/large", get(async || vec![b'x'; 16 << 20]))
        .route("/hang", get(hang));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (stop, stopped) = oneshot::channel();
    Server {
        address: listener.local_addr().unwrap(),
        hanging,
        stop,
        task: tokio::spawn(serve(listener, router, options, async {
            drop(stopped.await)
        })),
    }
}

impl Server {
    async fn send(&self, text: &str) -> TcpStream {
        let mut socket = TcpStream::connect(self.address).await.unwrap();
        socket.write_all(text.as_bytes()).await.unwrap();
        socket
    }
}

/// All that arrives until the server closes or resets the connection.
async fn rest(mut socket: TcpStream) -> String {
    let mut bytes = Vec::new();
    drop(socket.read_to_end(&mut bytes).await);
    String::from_utf8(bytes).unwrap()
}

const GET: &str = "GET / HTTP/1.1\r\nConnection: close\r\n\r\n";
const HANG: &str = "GET /hang HTTP/1.1\r\n\r\n";

/// A request that lacks the last byte of its body.
const SLOW_BODY: &str = "POST /echo HTTP/1.1\r\nConnection: close\r\nContent-Length: 2\r\n\r\na";

/// Ways to allow two connections.
const TWO_CONNECTIONS: [fn(&mut Limits); 2] =
    [|it| it.connections = 2, |it| it.connections_per_address = 2];

#[tokio::test]
async fn handlers_see_the_peer_and_large_headers_are_refused() {
    let server = start(|limits| limits.header_bytes = 0).await;
    let socket = server.send(GET).await;
    let expected = format!("{} true", socket.local_addr().unwrap());
    assert!(rest(socket).await.ends_with(&expected));

    let mut large = "GET / HTTP/1.1\r\nA: ".to_owned();
    large.push_str(&"a".repeat(8192 - large.len()));
    assert!(
        rest(server.send(&large).await)
            .await
            .starts_with("HTTP/1.1 431")
    );
}

#[tokio::test]
async fn silent_connections_are_closed() {
    let server = start(|limits| limits.header_timeout = Duration::from_millis(1)).await;
    assert_eq!(rest(server.send("GET / HT").await).await, "");
    let server = start(|limits| limits.idle_timeout = Duration::from_millis(20)).await;
    assert_eq!(rest(server.send(HANG).await).await, "");
}

#[tokio::test]
async fn connections_beyond_a_limit_are_closed_while_all_others_are_busy() {
    let limits: [fn(&mut Limits); 2] =
        [|it| it.connections = 1, |it| it.connections_per_address = 1];
    for limit in limits {
        let mut server = start(limit).await;
        let first = server.send(HANG).await;
        server.hanging.recv().await.unwrap();
        assert_eq!(rest(server.send(GET).await).await, "");
        drop(first);
        let served = async {
            while !rest(server.send(GET).await)
                .await
                .starts_with("HTTP/1.1 200")
            {}
        };
        let limited = tokio::time::timeout(Duration::from_mins(2), served);
        limited.await.expect("the closed connection still counts");
    }
}

#[tokio::test]
async fn a_new_connection_replaces_one_that_waits_for_its_peer() {
    let texts = [
        "",
        "GET / HT",
        "GET / HTTP/1.1\r\n\r\n",
        SLOW_BODY,
        "GET /large HTTP/1.1\r\n\r\n",
    ];
    for (limit, text) in TWO_CONNECTIONS
        .into_iter()
        .flat_map(|limit| texts.map(|text| (limit, text)))
    {
        let mut server = start(limit).await;
        let busy = server.send(HANG).await;
        server.hanging.recv().await.unwrap();
        let waiting = server.send(text).await;
        if text == SLOW_BODY {
            server.hanging.recv().await.unwrap();
        } else if text.ends_with('\n') {
            waiting.readable().await.unwrap();
        }
        let answer = rest(server.send(GET).await).await;
        assert!(answer.starts_with("HTTP/1.1 200"), "{text:?}");
        assert!(rest(waiting).await.len() < 16 << 20, "{text:?}");
        let is_open = busy
            .try_read(&mut [0])
            .is_err_and(|it| it.kind() == ErrorKind::WouldBlock);
        assert!(is_open, "{text:?}");
    }
}

#[tokio::test]
async fn a_new_connection_replaces_the_oldest_of_a_backlog() {
    let mut server = start(|limits| limits.connections = 5).await;
    let mut backlog = Vec::new();
    for _ in 0..5 {
        backlog.push(server.send(HANG).await);
        server.hanging.recv().await.unwrap();
    }
    assert!(
        rest(server.send(GET).await)
            .await
            .starts_with("HTTP/1.1 200")
    );
    assert_eq!(rest(backlog.remove(0)).await, "");
}

#[tokio::test]
async fn a_slow_request_outlasts_idle_connections() {
    for limit in TWO_CONNECTIONS {
        let mut server = start(limit).await;
        let mut slow = server.send(SLOW_BODY).await;
        server.hanging.recv().await.unwrap();
        let mut idle = server.send("").await;
        for _ in 0..5 {
            let replaced = std::mem::replace(&mut idle, server.send("").await);
            assert_eq!(rest(replaced).await, "");
        }
        slow.write_all(b"b").await.unwrap();
        assert!(rest(slow).await.ends_with("\r\nab"));
    }
}

#[tokio::test]
async fn a_shutdown_ends_requests_that_never_complete() {
    let mut server = start(|limits| limits.shutdown_grace = Duration::ZERO).await;
    let socket = server.send(HANG).await;
    server.hanging.recv().await.unwrap();
    drop(server.stop);
    server.task.await.unwrap();
    assert!(server.hanging.is_closed(), "a task still holds the router");
    assert_eq!(rest(socket).await, "");
}
