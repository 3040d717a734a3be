"""Data directories that mix the files of several moments of one node, on Ottla and on Apache Kafka."""
