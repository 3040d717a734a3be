//! Listeners, sockets, connection limits.

use super::rows;

rows! {
    List "listeners" = "PLAINTEXT://:9092", SomeItems, High PerBroker,
        "Addresses the node listens on, `NAME://host:port`; an empty host means every interface. A dynamic change adds or removes listeners. Ottla refuses one that gives a running listener another address.";
    List "advertised.listeners" = null, SomeItems, High ReadOnly,
        "Addresses that clients and other nodes connect to; by default the value of `listeners`.";
    String "listener.security.protocol.map" = "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", Unchecked, Low PerBroker,
        "Security protocol of each listener name, `NAME:PROTOCOL`. The protocol of a running listener cannot change.";
    Int "socket.send.buffer.bytes" = "102400", Unchecked, High ReadOnly,
        "Socket send buffer of accepted connections. With -1, the operating system sizes it. The default value is treated as 212992.";
    Int "socket.receive.buffer.bytes" = "102400", Unchecked, High ReadOnly,
        "Socket receive buffer of accepted connections. With -1 or the default value, the operating system sizes it.";
    Int "socket.request.max.bytes" = "104857600", AtLeast(1), High ReadOnly,
        "Largest request frame accepted.";
    Int "socket.listen.backlog.size" = "50", AtLeast(1), Medium ReadOnly,
        "Connections the kernel may hold before they are accepted.";
    Int "max.connections.per.ip" = "2147483647", AtLeast(0), Medium ClusterWide,
        "Maximum connections from one IP address.";
    String "max.connections.per.ip.overrides" = "", Unchecked, Medium ClusterWide,
        "Per-host overrides of `max.connections.per.ip`, `host:count`.";
    Int "max.connections" = "2147483647", AtLeast(0), Medium ClusterWide,
        "Maximum connections on all broker listeners together, and separately on the controller listeners. A dedicated inter-broker listener may exceed the limit; the least recently used client connection is then closed. A listener prefix limits one listener in addition.";
    Int "max.connection.creation.rate" = "2147483647", AtLeast(0), Medium ClusterWide,
        "Maximum new connections per second on all client listeners together; further ones wait. A listener prefix limits one listener.";
    Long "connections.max.idle.ms" = "600000", Unchecked, Medium ReadOnly,
        "A connection without traffic for this long is closed.";
    Int "connection.failed.authentication.delay.ms" = "100", AtLeast(0), Low ReadOnly,
        "Delay before a connection that failed to authenticate is closed.";
    Int "queued.max.requests" = "500", AtLeast(1), High ReadOnly,
        "Maximum number of queued requests before the broker stops reading from connections.";
    Long "queued.max.request.bytes" = "-1", Unchecked, Medium ReadOnly,
        "Memory for requests that are being received. Above it, requests over 64 KiB are read one at a time. 0 or less: 512 MiB, or a quarter of the cgroup memory limit if that is less.";
    Int "num.network.threads" = "3", AtLeast(1), High ClusterWide,
        "Network threads per listener.";
}
