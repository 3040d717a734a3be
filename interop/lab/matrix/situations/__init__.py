"""The situations, in one module for each group. Importing a module registers its situations.

To add a situation, write a function in its group's module, and run it with `--server-kind apache --record`.
"""

from . import compaction, copies, events, handover, logs, remote, resets

__all__ = ["compaction", "copies", "events", "handover", "logs", "remote", "resets"]
