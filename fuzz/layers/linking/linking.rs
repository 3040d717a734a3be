#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| ottla_cluster_links::fuzz(data));
