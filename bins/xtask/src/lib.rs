//! Code generation, checks and the interop suite of the workspace, as a library so that tests can use them.

pub mod bad_input;
pub mod codegen;
pub mod compat;
pub mod crash;
pub mod dist;
mod extensions;
pub mod fuzz;
pub mod interop;
pub mod matrix;
pub mod packages;
pub mod platforms;
pub mod schema;
pub mod steps;
pub mod tidy;
pub mod tune;
