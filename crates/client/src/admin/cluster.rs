//! The cluster as a whole: its id, its nodes, its features and its metadata quorum.
