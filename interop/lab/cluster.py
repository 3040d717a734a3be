"""A cluster of several nodes, of either server."""

import base64
import tempfile
import threading
import uuid

from . import process, servers
from .process import Failure
from .proxy import Proxy

PROPERTIES = """\
process.roles={roles}
node.id={id}
{quorum}
controller.listener.names=CONTROLLER
listeners={listeners}
advertised.listeners={advertised}
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,REPLICATION:PLAINTEXT
log.dirs={data}
offsets.topic.replication.factor={replicas}
offsets.topic.num.partitions=5
transaction.state.log.replication.factor={replicas}
transaction.state.log.min.isr={in_sync}
transaction.state.log.num.partitions=5
share.coordinator.state.topic.replication.factor={replicas}
share.coordinator.state.topic.min.isr={in_sync}
share.coordinator.state.topic.num.partitions=5
group.initial.rebalance.delay.ms=0
"""
# Who is gone is noticed sooner than by default.
HASTY = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"]
LINES = 2000


class Cluster:
    def __init__(self, apache, ottla, home, members, replicas=1, settings=HASTY, severable=False, joining=None):
        """Members are pairs of a server and its roles. Brokers that are severable can be cut off from each other.

        With `joining`, the voters are kept in the metadata log, and the controller of that id is none at first.
        """
        self.apache, self.nodes, self.brokers, self._proxies = apache, {}, [], {}
        controllers = {id: process.free_port() for id, (_, roles) in enumerate(members, 1) if "controller" in roles}
        at = {id: port if joining else self._through_proxy(id, port) for id, port in controllers.items()}
        self.controllers = {id: f"127.0.0.1:{port}" for id, port in at.items()}
        voters = [f"{id}@{address}" for id, address in self.controllers.items() if id != joining]
        quorum = f"controller.quorum.voters={','.join(voters)}"
        if joining:
            quorum = f"controller.quorum.bootstrap.servers={','.join(self.controllers.values())}"
            voters = [f"{voter}:{_random_id()}" for voter in voters]
        cluster = _random_id()
        for id, (server, roles) in enumerate(members, 1):
            listeners, proxied = {}, {}
            if "broker" in roles:
                listeners["PLAINTEXT"] = process.free_port()
                self.brokers.append(f"127.0.0.1:{listeners['PLAINTEXT']}")
            if severable:
                listeners["REPLICATION"] = process.free_port()
                proxied["REPLICATION"] = self._through_proxy(id, listeners["REPLICATION"])
            if "controller" in roles:
                listeners["CONTROLLER"] = controllers[id]
            folder = home / f"node-{id}"
            folder.mkdir(parents=True)
            text = PROPERTIES.format(
                roles=roles,
                id=id,
                quorum=quorum,
                listeners=_addresses(listeners),
                advertised=_addresses(listeners | proxied),
                data=folder / "data-1",
                replicas=replicas,
                in_sync=min(replicas, 2),
            )
            own = ["inter.broker.listener.name=REPLICATION"] if severable else []
            (folder / "node-1.properties").write_text(text + "".join(f"{line}\n" for line in [*settings, *own]))
            node = servers.ApacheNode(apache, folder) if server == "apache" else servers.OttlaNode(ottla, folder)
            initial = []
            if joining:
                initial = ["--no-initial-controllers"] if id == joining else ["--initial-controllers", ",".join(voters)]
            process.run(apache.tool("kafka-storage", "format", "-t", cluster, "-c", node.properties, *initial), 60)
            self.nodes[id] = node

    def _through_proxy(self, id, port):
        """The port at which the other nodes reach this one of node `id`."""
        proxy = Proxy(port)
        self._proxies.setdefault(id, []).append(proxy)
        return proxy.port

    def cut(self, id):
        """Nobody reaches the node any more."""
        for proxy in self._proxies[id]:
            proxy.cut()

    def heal(self, id):
        for proxy in self._proxies[id]:
            proxy.heal()

    def __enter__(self):
        # Voters wait for each other.
        starts = [threading.Thread(target=self._start, args=(node,)) for node in self.nodes.values()]
        self.failures = []
        for start in starts:
            start.start()
        for start in starts:
            start.join()
        if self.failures:
            raise self.failures[0]
        return self

    def _start(self, node):
        try:
            node.start()
        except Failure as failure:
            self.failures.append(failure)

    def __exit__(self, *_):
        for node in self.nodes.values():
            if node._process is not None:
                node.kill()
        for proxy in (proxy for proxies in self._proxies.values() for proxy in proxies):
            proxy.close()

    def tool(self, name, *args, without=None, timeout_s=60):
        brokers = [broker for broker in self.brokers if broker != without]
        return process.run(self.apache.tool(name, "--bootstrap-server", ",".join(brokers), *args), timeout_s)

    def leader(self, without=None):
        """The node whose controller is active, asked without one that is down; -1 while there is none."""
        down = self.nodes[without].bootstrap if without else None
        try:
            status = self.tool("kafka-metadata-quorum", "describe", "--status", without=down)
        except Failure:
            return -1
        leaders = [line.split()[1] for line in status.splitlines() if line.startswith("LeaderId:")]
        return int(leaders[0]) if leaders else -1

    def create(self, topic, replicas=1):
        self.tool("kafka-topics", "--create", "--topic", topic, "--partitions", "6", "--replication-factor", str(replicas))

    def wait_in_sync(self, topic, timeout_s=60):
        """Until no partition of the topic lacks a replica."""
        args = ["--describe", "--topic", topic, "--under-replicated-partitions"]
        process.wait_until(lambda: not self.tool("kafka-topics", *args).strip(), timeout_s, f"{topic} is in sync")

    def consume(self, topic, count, allow_fewer=False):
        args = ["--topic", topic, "--group", f"readers-of-{topic}", "--from-beginning"]
        args += ["--max-messages", str(count), "--timeout-ms", "10000" if allow_fewer else "30000"]
        return sorted(self.tool("kafka-console-consumer", *args).split())

    def live(self, topic, shown):
        """A topic's life: made, written to, read by groups, configured, grown, deleted; and transactions."""
        self.create(topic)
        lines = sorted(f"{topic}-{number}" for number in range(LINES))
        with self.producing(topic, lines):
            pass
        if (found := self.consume(topic, LINES)) != lines:
            raise Failure(f"{len(found)} of {LINES} lines of {topic} came back, {len(set(found))} different ones")
        process.run(self.apache.program("share", ",".join(self.brokers), topic, str(LINES)), 120)
        self.create(f"{topic}-transactions")
        process.run(self.apache.program("transact", ",".join(self.brokers), f"{topic}-transactions"), 120)
        change = ["--alter", "--entity-type", "topics", "--entity-name", topic]
        self.tool("kafka-configs", *change, "--add-config", "retention.ms=777000")
        self.tool("kafka-topics", "--alter", "--topic", topic, "--partitions", "8")
        described = self.tool("kafka-topics", "--describe", "--topic", topic)
        for wanted in ("retention.ms=777000", "PartitionCount: 8"):
            if wanted not in described:
                raise Failure(f"{topic} lacks {wanted}: {described}")
        self.tool("kafka-topics", "--delete", "--topic", topic)
        if topic in self.tool("kafka-topics", "--list").split():
            raise Failure(f"{topic} was deleted and is still listed")
        shown.append(f"{topic} was made, filled, read, configured, grown and deleted, and transactions ended")

    def producing(self, topic, lines=None, options=()):
        return Producer(self, topic, lines, options)


def _random_id():
    return base64.urlsafe_b64encode(b"\x01" + uuid.uuid4().bytes[1:]).decode().rstrip("=")


def _addresses(ports):
    return ",".join(f"{listener}://127.0.0.1:{port}" for listener, port in ports.items())


class Producer:
    """A console producer, which is idempotent: it gets the lines that are given, or one after the other meanwhile."""

    def __init__(self, cluster, topic, lines, options):
        args = ["--topic", topic, "--bootstrap-server", ",".join(cluster.brokers), *options]
        argv = cluster.apache.tool("kafka-console-producer", *args)
        pipe, null = process.subprocess.PIPE, process.subprocess.DEVNULL
        # A pipe would fill up with warnings while nodes are down, and block the producer.
        self._log = tempfile.TemporaryFile()
        self._process = process.start(argv, stdin=pipe, stdout=null, stderr=self._log)
        self._given, self.sent, self._ended = lines, [], threading.Event()
        self._thread = threading.Thread(target=self._send)

    def __enter__(self):
        self._thread.start()
        return self.sent

    def _send(self):
        if self._given is not None:
            self._process.stdin.write("".join(f"{line}\n" for line in self._given).encode())
            return
        while not self._ended.wait(0.01):
            line = f"line-{len(self.sent):07}"
            self._process.stdin.write(f"{line}\n".encode())
            self._process.stdin.flush()
            self.sent.append(line)

    def __exit__(self, error, *_):
        self._ended.set()
        self._thread.join()
        with self._log:
            if error is not None:
                process.end(self._process, process.signal.SIGKILL)
                return
            self._process.communicate(timeout=150)
            process.end(self._process)
            self._log.seek(0)
            err = self._log.read()
        if b"] ERROR " in err:
            raise Failure(f"the producer complains{process.last_lines(err)}")
