#![no_main]

use ottla_tiering::TieringReport;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    if let Ok(report) = TieringReport::decode(data) {
        assert_eq!(TieringReport::decode(&report.encode()).unwrap(), report);
    }
});
