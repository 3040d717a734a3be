"""The scenario damage: consumers read partitions whose files are damaged, before any scan."""
