"""Delayed delivery with real clients, through kills of brokers and a visit to Apache Kafka.

A writer reads lines of `KEY ID DUE VALUE`, where `-` stands for none. At a line `commit` or `abort`, it writes the records since the last such line,
repeats them until that has succeeded, and prints `done`. A reader prints `record PARTITION OFFSET VALUE TIME` for each record that it gets.
"""
