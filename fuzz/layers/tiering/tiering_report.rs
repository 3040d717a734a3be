#![no_main]

use ottla_protocol::broker::{
    client_report::ClientReport, health_report::HealthReport, scrub_report::ScrubReport,
    use_report::UseReport,
};
use ottla_tiering::TieringReport;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    ottla_tiering::cut::fuzz(data);
    if let Ok(report) = TieringReport::decode(data) {
        assert_eq!(TieringReport::decode(&report.encode()).unwrap(), report);
    }
    if let Ok(report) = HealthReport::decode(data) {
        assert_eq!(HealthReport::decode(&report.encode()).unwrap(), report);
    }
    if let Ok(report) = ClientReport::decode(data) {
        assert_eq!(ClientReport::decode(&report.encode()).unwrap(), report);
    }
    if let Ok(report) = UseReport::decode(data) {
        assert_eq!(UseReport::decode(&report.encode()).unwrap(), report);
    }
    if let Ok(report) = ScrubReport::decode(data) {
        assert_eq!(ScrubReport::decode(&report.encode()).unwrap(), report);
        assert!(report.totals().lost_offsets >= report.omitted.lost_offsets);
    }
});
