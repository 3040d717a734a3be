"""The scenario client-parity: ottla-client and the Java client under the same workloads and faults."""
