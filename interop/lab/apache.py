"""Apache Kafka from its package registry: jars, tools, and this suite's Java programs compiled against them."""

import hashlib
import os
import shutil
import tempfile
import xml.etree.ElementTree
from pathlib import Path

from . import process
from .process import Failure, Skipped

HERE = Path(__file__).resolve().parent.parent
# The newest release that Ottla supports. Scenarios use the one in kafka/pom.xml, unless they name another.
NEWEST = "4.4.0"

TOOLS = {
    "kafka-acls": "org.apache.kafka.tools.AclCommand",
    "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
    "kafka-cluster": "org.apache.kafka.tools.ClusterTool",
    "kafka-configs": "kafka.admin.ConfigCommand",
    "kafka-console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
    "kafka-console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "kafka-console-share-consumer": "org.apache.kafka.tools.consumer.ConsoleShareConsumer",
    "kafka-consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "kafka-delete-records": "org.apache.kafka.tools.DeleteRecordsCommand",
    "kafka-dump-log": "org.apache.kafka.tools.DumpLogSegments",
    "kafka-features": "org.apache.kafka.tools.FeatureCommand",
    "kafka-get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
    "kafka-leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
    "kafka-log-dirs": "org.apache.kafka.tools.LogDirsCommand",
    "kafka-metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
    "kafka-producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-server-start": "kafka.Kafka",
    "kafka-share-groups": "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
    "kafka-storage": "kafka.tools.StorageTool",
    "kafka-streams-groups": "org.apache.kafka.tools.streams.StreamsGroupCommand",
    "kafka-topics": "org.apache.kafka.tools.TopicCommand",
    "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
    "kafka-verifiable-producer": "org.apache.kafka.tools.VerifiableProducer",
}
# The classes that the newest release has moved.
MOVED = {"kafka-configs": "org.apache.kafka.tools.ConfigCommand"}


def cache_folder():
    """Where everything that was fetched once stays."""
    cache = Path(os.environ.get("OTTLA_INTEROP_CACHE") or Path.home() / ".cache" / "ottla-interop")
    cache.mkdir(parents=True, exist_ok=True)
    return cache


class Apache:
    """One fetched Apache Kafka. Fetched at first use; Skipped when there is no JDK or no Maven."""

    def __init__(self, cache, release=None):
        """With a release such as "4.4.0", the server, tools and clients are of that release, without MirrorMaker."""
        self.cache = cache
        self.release = release
        self._classes = None

    def tool(self, name, *args):
        """The command line of one of Apache's tools."""
        main = (TOOLS | MOVED if self.release == NEWEST else TOOLS)[name]
        return self._java("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m") + [main, *args]

    def server(self, properties):
        return self._java("-Xms256m", "-Xmx1g") + [TOOLS["kafka-server-start"], properties]

    def mirror_maker(self, properties, options):
        """The command line of MirrorMaker 2, with these JVM options."""
        return self._java(*options) + ["org.apache.kafka.connect.mirror.MirrorMaker", properties]

    def program(self, *args, options=()):
        """The command line of a program in interop/java."""
        return self._java("-Xmx1g", *options, classes=self._compiled()) + ["Interop", *args]

    def old_tool(self, program, *args):
        """The command line of a program of the Apache Kafka that still had ZooKeeper."""
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m"]
        log = "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"
        return java + [log, "-cp", f"{self.fetch('zookeeper.xml')}/*", program, *args]

    def fetch(self, pom="pom.xml", version=None):
        """The folder with everything that belongs on the class path, by a list of dependencies in interop/kafka.

        A `version` replaces the one that the list names.
        """
        for tool in ("java", "javac", "mvn"):
            if shutil.which(tool) is None:
                raise Skipped(f"no {tool} on the PATH")
        pom = HERE / "kafka" / ("server.xml" if self.release and not version else pom)
        version = version or self.release or xml.etree.ElementTree.parse(pom).findtext(".//{*}kafka.version")
        home = self.cache / f"apache-kafka-{version}{'-zookeeper' if pom.stem == 'zookeeper' else ''}"
        stamp = home / "complete"
        if not stamp.exists() or stamp.read_bytes() != pom.read_bytes():
            libs = home / "libs"
            libs.mkdir(parents=True, exist_ok=True)
            argv = ["mvn", "-B", "-q", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={libs}"]
            argv.append(f"-Dkafka.version={version}")
            try:
                process.run(argv, timeout_s=600)
            except Failure as failure:
                raise Skipped(f"Apache Kafka {version} could not be fetched: {failure}") from None
            stamp.write_bytes(pom.read_bytes())
        return home / "libs"

    def _java(self, *options, classes=None):
        libs = f"{self.fetch()}/*"
        path = libs if classes is None else f"{classes}{os.pathsep}{libs}"
        log = f"-Dlog4j2.configurationFile={HERE / 'kafka' / 'log4j2.yaml'}"
        return ["java", *options, log, "-cp", path]

    def _compiled(self):
        """The folder of the compiled programs, one for each state of their sources."""
        if self._classes is None:
            sources = sorted((HERE / "java").glob("*.java"))
            state = hashlib.sha256(b"".join(source.read_bytes() for source in sources)).hexdigest()[:16]
            classes = self.cache / f"java-{state}"
            if not classes.exists():
                making = Path(tempfile.mkdtemp(dir=self.cache))
                process.run(["javac", "-cp", f"{Apache(self.cache).fetch()}/*", "-d", making, *sources], timeout_s=120)
                making.rename(classes)
            self._classes = classes
        return self._classes
