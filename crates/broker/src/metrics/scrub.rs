//! The scan for damaged records, and their repair.

use ottla_metrics::{Scrape, catalog::scrub};
use ottla_protocol::broker::scrub_report::{DamagedRange, ScrubReport};

/// The most lost ranges with series of their own. A failing disk can have thousands.
const MAX_LOST_RANGES: usize = 100;

pub(super) fn collect(scrape: &mut Scrape, report: &ScrubReport) {
    scrape.set(&scrub::ENABLED, report.is_enabled);
    if let Some(age) = report.scan_age {
        scrape.set(&scrub::AGE, age.as_secs_f64());
    }
    scrape.set(&scrub::SCANNED_BYTES, report.scanned_bytes);
    scrape.set(&scrub::REPAIRS, report.repairs);
    scrape.set(&scrub::REPAIRED_BYTES, report.repaired_bytes);
    let totals = report.totals();
    scrape.add(
        &scrub::DAMAGED_RANGES,
        &["repairing"],
        totals.repairing_ranges,
    );
    scrape.add(&scrub::DAMAGED_RANGES, &["lost"], totals.lost_ranges);
    scrape.set(&scrub::LOST_OFFSETS, totals.lost_offsets);
    scrape.set(&scrub::SET_ASIDE_FILES, totals.set_aside_files);
    collect_lost(scrape, &report.damaged);
}

fn collect_lost(scrape: &mut Scrape, damaged: &[DamagedRange]) {
    let mut lost = Vec::from_iter(damaged.iter().filter(|it| it.is_lost));
    lost.sort_by_key(|&it| (&*it.topic, it.partition.0, it.first.0));
    lost.truncate(MAX_LOST_RANGES);
    for ranges in lost.chunk_by(|a, b| a.topic == b.topic && a.partition == b.partition) {
        for (number, range) in ranges.iter().enumerate() {
            let (partition, number) = (range.partition.0.to_string(), number.to_string());
            let labels = [&*range.topic, &*partition, &*number];
            scrape.add(&scrub::LOST_FIRST_OFFSET, &labels, range.first.0);
            scrape.add(&scrub::LOST_LAST_OFFSET, &labels, range.last.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_metrics::Selection;
    use ottla_types::{Offset, PartitionIndex};

    use super::*;

    #[test]
    fn all_lost_ranges_count_and_the_first_have_series() {
        let mut report = ScrubReport::default();
        report.damaged.extend((0..=150).rev().map(|n| {
            let (first, last) = (Offset(n * 10), Offset(n * 10 + 1));
            DamagedRange::new("t".into(), PartitionIndex(3), first, last, n > 0)
        }));
        let mut scrape = Scrape::new(Selection::default());
        collect(&mut scrape, &report);
        let text = scrape.finish();
        for line in [
            r#"ottla_scrub_damaged_ranges{state="repairing"} 1"#,
            r#"ottla_scrub_damaged_ranges{state="lost"} 150"#,
            "ottla_scrub_lost_offsets 300",
            r#"ottla_scrub_lost_first_offset{topic="t",partition="3",range="0"} 10"#,
            r#"ottla_scrub_lost_last_offset{topic="t",partition="3",range="1"} 21"#,
        ] {
            assert!(text.lines().any(|it| it == line), "{line}: {text}");
        }
        assert_eq!(text.matches("lost_last_offset{").count(), MAX_LOST_RANGES);
        assert!(!text.contains("ottla_scrub_age_seconds"));
    }
}
