//! Partitions: reassignments, leader elections, log directories and the deletion of records.
