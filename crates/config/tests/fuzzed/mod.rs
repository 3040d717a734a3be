//! The fuzz targets of this crate.

use ottla_config::Properties;

/// Any file is read or refused, and what was read survives being written.
pub(crate) fn properties(data: &[u8]) {
    let readers = [Properties::parse, Properties::decode];
    for read in readers.iter().filter_map(|reader| reader(data).ok()) {
        for reader in readers {
            assert!(reader(&read.to_bytes()).unwrap().iter().eq(read.iter()));
        }
    }
}
