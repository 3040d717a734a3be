"""Prints, as JSON, what Testcontainers for Python gives a container engine to start Kafka. No engine is contacted.

Arguments: IMAGE PUBLISHED_PORT default|kraft
"""

import importlib
import json
import shlex
import sys
from unittest.mock import patch

image, port, mode = sys.argv[1:]
kafka = importlib.import_module("testcontainers.community.kafka")
files: dict[str, str] = {}
with patch("testcontainers.core.container.DockerClient"), patch.object(kafka.DockerContainer, "start"), \
        patch.object(kafka, "LogMessageWaitStrategy"):
    container = kafka.KafkaContainer(image)
    container.get_container_host_ip = lambda: "localhost"
    container.get_exposed_port = lambda _: port
    container.create_file = lambda content, path: files.update({path: content.decode()})
    (container.with_kraft() if mode == "kraft" else container).start()
print(json.dumps({
    "environment": container.env,
    "command": shlex.split(container._command),
    "files": files,
    "port": container.port,
    "awaited": container.wait_for.pattern,
}))
