//! ACLs: creation, listing and deletion.
