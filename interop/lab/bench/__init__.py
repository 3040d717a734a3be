"""The parts that the benchmarks of a three-node cluster share."""
