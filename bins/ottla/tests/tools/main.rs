//! The command-line tools and the client, against servers that run as processes.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod admin;
mod backup_rounds;
mod client;
mod clients;
mod cluster;
mod cluster_file;
mod commands;
mod conventions;
mod cut;
mod daily;
mod data;
mod delivery;
mod drain;
mod group_status;
mod groups;
mod health;
mod inputs;
mod listings;
mod loads;
mod local_cluster;
mod manual;
mod mirror;
#[path = "../page/mod.rs"]
mod page;
mod profiles;
mod records;
mod repartition;
mod replicas;
mod resign;
mod rest_proxy;
mod restore;
mod schemas;
mod search;
#[path = "../server/mod.rs"]
mod server;
mod slips;
mod spellings;
mod storage;
mod system_topics;
mod tiering;
mod undelete;
mod users;
mod why;
