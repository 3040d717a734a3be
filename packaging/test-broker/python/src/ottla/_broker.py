"""The options and requests of `ottla test-broker`, as a class."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from ._log import Log
from ._process import Process
from ._types import BrokerError, Description, Node, Security, Settings, Topic


class Broker:
    """A throwaway Kafka-compatible cluster on 127.0.0.1, in a child process.

    `with Broker(topics={"orders": 3}) as broker:` starts and stops it. It also stops, and removes its files, if this process is killed.
    Any thread may call its methods. They raise `BrokerError` on failure, or after `timeout`.

    Args:
        nodes: The number of nodes, from 1 to 9. Their ids start at 1.
        topics: Names or `Topic`s, or a mapping from names to numbers of partitions.
        settings: Broker settings for all nodes. Unknown ones are refused.
        ports: The port for clients of each node. By default, and for 0, any free port.
        directory: A directory that keeps the data, for a later start.
        schema_registry: Whether to serve the schema registry.
        console: Whether to serve the web console.
        secure: Whether clients need SASL_SSL with SCRAM-SHA-512, and ACLs apply.
        timeout: The time limit of the start and of each call, in seconds.
    """

    def __init__(self, *, nodes: int = 1, topics: Iterable[str | Topic] | Mapping[str, int] = (), settings: Settings | None = None,
                 ports: Sequence[int] = (), directory: str | os.PathLike[str] | None = None, schema_registry: bool = False,
                 console: bool = False, secure: bool = False, timeout: int = 60) -> None:
        self._options = [f"--nodes={nodes}", f"--timeout={timeout}", *_topic_options(topics)]
        self._options += [f"--set={key}={value}" for key, value in _texts(settings or {}).items()]
        if isinstance(ports, (int, str)):
            raise TypeError(f"ports must be a list with one port for each node, such as [{ports}].")
        if ports:
            self._options.append(f"--port={','.join(map(str, ports))}")
        if directory == "":
            raise ValueError("directory is empty. Give a path, or None for a temporary directory.")
        if directory is not None:
            self._options.append(f"--dir={os.path.abspath(directory)}")
        flags = {"--schema-registry": schema_registry, "--console": console, "--secure": secure}
        if not all(isinstance(is_set, bool) for is_set in flags.values()):
            raise TypeError("schema_registry, console and secure must be True or False.")
        self._options += [flag for flag, is_set in flags.items() if is_set]
        self._timeout = timeout
        self._process: Process | None = None
        self._description: Description | None = None
        self._log: Log | None = None
        # The lock of `start` and `stop`.
        self._lock = threading.RLock()

    def __enter__(self) -> Self:
        return self if self._process else self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> Self:
        """Starts the cluster, and returns when its topics have leaders and groups can commit."""
        with self._lock:
            if self._process:
                raise BrokerError("The broker is running already.")
            process = Process(self._options, self._timeout)
            try:
                self._description = _description(process.first_line())
                self._log = Log(self._description.log_file)
            except BaseException:
                process.stop()
                raise
            self._process = process
        return self

    def stop(self) -> None:
        """Stops the cluster and removes its files. Raises if it has died unnoticed. Does nothing in a forked child."""
        if (process := self._process) and not process.is_ours:
            return
        with self._lock:
            if not self._process:
                return
            try:
                self._process.stop()
            finally:
                self._process = None
                if self._log:
                    self._log.close()

    def log(self) -> str:
        """The log of all nodes so far, also after the stop. The variable OTTLA_LOG=debug gives more detail."""
        return self._log.read().decode(errors="replace") if self._log else ""

    @property
    def bootstrap_servers(self) -> str:
        """The addresses of all nodes, separated by commas."""
        return self._facts.bootstrap_servers

    @property
    def librdkafka(self) -> dict[str, Any]:
        """A new dictionary with all that confluent-kafka needs to connect."""
        return dict(self._facts.librdkafka)

    @property
    def java(self) -> dict[str, str]:
        """A new dictionary with all that the Java client needs to connect."""
        return dict(self._facts.java)

    @property
    def security(self) -> Security | None:
        """The login and the authority for other clients, with `secure`."""
        return self._facts.security

    @property
    def nodes(self) -> tuple[Node, ...]:
        """All nodes, running or not."""
        return self._facts.nodes

    @property
    def cluster_id(self) -> str:
        """The id of the cluster."""
        return self._facts.cluster_id

    @property
    def version(self) -> str:
        """The version of Ottla."""
        return self._facts.version

    @property
    def schema_registry_url(self) -> str | None:
        """The URL at node 1, with `schema_registry`."""
        return self._facts.schema_registry_url

    @property
    def console_url(self) -> str | None:
        """The URL at node 1, with `console`."""
        return self._facts.console_url

    @property
    def directory(self) -> Path:
        """The parent of the nodes' log directories."""
        return self._facts.directory

    @property
    def log_file(self) -> Path:
        """The file that `log` reads."""
        return self._facts.log_file

    @property
    def control_socket(self) -> Path | None:
        """A Unix socket for the requests of other processes, unless the temporary directory's path is too long for one."""
        return self._facts.control_socket

    @property
    def pid(self) -> int:
        """The id of the broker's process."""
        return self._running.pid

    def describe(self) -> Description:
        """Asks the broker for the facts that the properties have."""
        self._description = description = _description(self._request("describe"))
        return description

    def create_topic(self, name: str, partitions: int | None = None, *, replication_factor: int | None = None,
                     configs: Settings | None = None) -> None:
        """Creates a topic, and waits until it has leaders. An existing topic is an error."""
        self._request("create_topic", name=name, partitions=partitions, replication_factor=replication_factor,
                      configs=_texts(configs) if configs else None)

    def stop_node(self, node: int) -> None:
        """Stops a node cleanly. If a majority remains, the others have taken over."""
        self._request("stop_node", node=node)

    def kill_node(self, node: int) -> None:
        """Halts a node as if its process had been killed. The others have yet to notice."""
        self._request("kill_node", node=node)

    def start_node(self, node: int) -> None:
        """Starts a node again at its old address. With a majority running, waits until it serves and is in sync."""
        self._request("start_node", node=node)

    def leader(self, topic: str, partition: int = 0) -> int | None:
        """The id of the partition's leader, if it has one."""
        leader: int | None = self._request("leader", topic=topic, partition=partition)["leader"]
        return leader

    def move_leader(self, topic: str, partition: int = 0, node: int | None = None) -> int:
        """Makes `node`, or else another in-sync replica, the leader and the preferred replica. Returns its id."""
        leader: int = self._request("move_leader", topic=topic, partition=partition, node=node)["leader"]
        return leader

    def run_retention(self, topic: str) -> None:
        """Closes the topic's segments, and deletes those beyond `retention.ms` or `retention.bytes`."""
        self._request("run_retention", topic=topic)

    def run_compaction(self, topic: str) -> None:
        """Closes the topic's segments, and compacts them whatever the dirty ratio."""
        self._request("run_compaction", topic=topic)

    def fail_next(self, api: str, error: str, *, count: int = 1, client_id: str | None = None) -> None:
        """Answers the next requests of an API, such as "Produce", with an error, such as "NOT_LEADER_OR_FOLLOWER"."""
        self._request("fail_next", api=api, error=error, count=count, client_id=client_id)

    def drop_response(self, api: str, *, count: int = 1, client_id: str | None = None) -> None:
        """Carries out the next requests of an API, and closes their connection in place of the response."""
        self._request("drop_response", api=api, count=count, client_id=client_id)

    def pending_faults(self) -> int:
        """The number of requests that `fail_next` and `drop_response` still wait for."""
        pending: int = self._request("pending_faults")["pending"]
        return pending

    def clear_faults(self) -> None:
        """Cancels the pending faults."""
        self._request("clear_faults")

    def reset(self) -> None:
        """Makes the cluster as it was after its start, on the same ports. Create new clients afterwards. Refused with `directory`."""
        self._request("reset")
        self.describe()

    @property
    def _running(self) -> Process:
        if process := self._process:
            return process
        raise BrokerError("The broker is not running. Use it in a `with` statement, or call start().")

    @property
    def _facts(self) -> Description:
        if self._description:
            return self._description
        raise BrokerError("The broker has not been started. Use it in a `with` statement, or call start().")

    def _request(self, command: str, **arguments: object) -> dict[str, Any]:
        return self._running.request(command, arguments)


def _texts(settings: Settings) -> dict[str, str]:
    """The settings with their values in Kafka's spelling."""
    for key, value in settings.items():
        if not isinstance(value, (str, int, float)):
            raise TypeError(f"The value of {key} must be a string, a number or a boolean, not {value!r}.")
    return {key: str(value).lower() if isinstance(value, bool) else str(value) for key, value in settings.items()}


def _topic_options(topics: Iterable[str | Topic] | Mapping[str, int]) -> list[str]:
    if isinstance(topics, str):
        raise TypeError(f"topics must be a list or a mapping, such as [{topics!r}].")
    if isinstance(topics, Mapping):
        topics = [Topic(name, partitions) for name, partitions in topics.items()]
    options = []
    for entry in topics:
        topic = Topic(entry) if isinstance(entry, str) else entry
        options.append(f"--topic={topic.name}" + ("" if topic.partitions is None else f":{topic.partitions}"))
        options += [f"--topic-config={topic.name}:{key}={value}" for key, value in _texts(topic.configs).items()]
    return options


def _description(line: Mapping[str, Any]) -> Description:
    """The known fields of the first line. Later releases may add others."""
    login, socket = line["security"], line["control_socket"]
    security = Security(login["protocol"], login["mechanism"], login["username"], login["password"], Path(login["ca_file"])) if login else None
    return Description(
        version=line["version"], bootstrap_servers=line["bootstrap_servers"], cluster_id=line["cluster_id"],
        nodes=tuple(Node(node["id"], node["address"], node["schema_registry_url"], node["console_url"]) for node in line["nodes"]),
        schema_registry_url=line["schema_registry_url"], console_url=line["console_url"],
        java=line["java"], librdkafka=line["librdkafka"], security=security,
        directory=Path(line["directory"]), log_file=Path(line["log_file"]), control_socket=Path(socket) if socket else None)
