//! An HTTP client that shows the connection, so that a test can cut it.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
};

use serde_json::Value;

/// A proxy, with the headers that each request gets.
#[derive(Clone)]
pub(super) struct Site {
    address: SocketAddr,
    headers: String,
}

/// A response whose body has not been read.
pub(super) struct Reply {
    pub(super) status: u16,
    head: String,
    pub(super) socket: BufReader<TcpStream>,
    /// The part of a chunked body that has arrived, and has not been returned.
    pending: String,
}

impl Site {
    pub(super) const fn new(address: SocketAddr) -> Self {
        Self {
            address,
            headers: String::new(),
        }
    }

    pub(super) fn with(&self, header: &str) -> Self {
        Self {
            address: self.address,
            headers: format!("{}{header}\r\n", self.headers),
        }
    }

    pub(super) fn format(&self, format: &str) -> Self {
        self.with(&format!(
            "Content-Type: application/vnd.kafka.{format}.v2+json"
        ))
    }

    /// Sends a request such as `GET /topics` on a new connection. The body gets a length unless the headers describe it.
    pub(super) fn send(&self, request: &str, body: &str) -> TcpStream {
        let mut text = format!("{request} HTTP/1.1\r\n{}", self.headers);
        if !text.contains("Host:") {
            text += &format!("Host: {}\r\n", self.address);
        }
        if !text.contains("Content-Length:") && !text.contains("Transfer-Encoding:") {
            text += &format!("Content-Length: {}\r\n", body.len());
        }
        let mut socket = TcpStream::connect(self.address).unwrap();
        socket
            .write_all(format!("{text}\r\n{body}").as_bytes())
            .unwrap();
        socket
    }

    pub(super) fn open(&self, request: &str, body: &str) -> Reply {
        Reply::of(self.send(request, body))
    }

    /// The body of a request that must succeed; null if it is empty.
    #[track_caller]
    pub(super) fn ok(&self, request: &str, body: &str) -> Value {
        let reply = self.open(request, body);
        let (status, text) = (reply.status, reply.text());
        assert!(status < 300, "{request}: {status} {text}");
        if text.is_empty() {
            Value::Null
        } else {
            text.parse().unwrap()
        }
    }

    /// The body of a request that must fail with `code`.
    #[track_caller]
    pub(super) fn fails(&self, code: u32, request: &str, body: &str) -> Value {
        let reply = self.open(request, body);
        let (status, text) = (reply.status, reply.text());
        let error: Value = text.parse().unwrap_or_default();
        assert!(
            error["error_code"] == code && code.to_string().starts_with(&status.to_string()),
            "{request}: {status} {text}"
        );
        error
    }
}

impl Reply {
    pub(super) fn of(socket: TcpStream) -> Self {
        let (mut socket, mut head) = (BufReader::new(socket), String::new());
        while !head.ends_with("\r\n\r\n") {
            assert_ne!(socket.read_line(&mut head).unwrap(), 0, "{head}");
        }
        Self {
            status: head[9..12].parse().unwrap(),
            head,
            socket,
            pending: String::new(),
        }
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.head
            .lines()
            .find_map(|it| it.strip_prefix(name)?.strip_prefix(": "))
    }

    /// The whole body, which must have a length.
    pub(super) fn text(mut self) -> String {
        let mut body = vec![
            0;
            self.header("content-length")
                .map_or(0, |it| it.parse().unwrap())
        ];
        self.socket.read_exact(&mut body).unwrap();
        String::from_utf8(body).unwrap()
    }

    /// The chunked body up to the next `end`; `None` after the last chunk.
    pub(super) fn until(&mut self, end: &str) -> Option<String> {
        while !self.pending.contains(end) {
            let mut size = String::new();
            self.socket.read_line(&mut size).unwrap();
            let size =
                Some(usize::from_str_radix(size.trim(), 16).unwrap()).filter(|it| *it > 0)?;
            let mut chunk = vec![0; size + 2];
            self.socket.read_exact(&mut chunk).unwrap();
            self.pending += str::from_utf8(&chunk[..size]).unwrap();
        }
        let (first, rest) = self.pending.split_once(end)?;
        let first = first.to_owned();
        self.pending = rest.to_owned();
        Some(first)
    }
}

/// The values of the JSON member `member` in the records of a response.
pub(super) fn each(records: &Value, member: &str) -> Value {
    records
        .as_array()
        .unwrap()
        .iter()
        .map(|it| it[member].clone())
        .collect()
}
