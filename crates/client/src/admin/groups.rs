//! Groups of every kind: members, offsets and lag.
