//! SCRAM credentials and delegation tokens.
