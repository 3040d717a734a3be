//! Transactions and producers, as an administrator sees them.
