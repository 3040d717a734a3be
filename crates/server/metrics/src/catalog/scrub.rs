//! The scan for damaged records, and their repair.

use crate::metric::declare;

declare! {
    title: "Damaged records",
    introduction: "Served by brokers, each for its own replicas, so several brokers can report the same lost offsets. [Damaged records](../operate/disks.md#damaged-records) has the remedies.",

    /// 1 if the periodic scan is on; 0 if `ottla.scrub.interval.ms` is -1.
    ENABLED: Gauge [] = Ottla "ottla_scrub_enabled";

    /// Seconds since the end of the last complete scan, in the log directory where that is longest ago. Absent until
    /// every log directory has had one.
    AGE: Gauge [] = Ottla "ottla_scrub_age_seconds";

    /// Bytes of segments that the scan has checked.
    SCANNED_BYTES: Counter [] = Ottla "ottla_scrub_scanned_bytes_total";

    /// Segments that were repaired from another replica or the bucket.
    REPAIRS: Counter [] = Ottla "ottla_scrub_repairs_total";

    /// Bytes that repairs have restored.
    REPAIRED_BYTES: Counter [] = Ottla "ottla_scrub_repaired_bytes_total";

    /// Ranges of offsets that the broker cannot read. `state` is `lost` if no copy has them, and `repairing` while the
    /// repair is under way or waits for a replica or the bucket.
    DAMAGED_RANGES: Gauge ["state"] = Ottla "ottla_scrub_damaged_ranges";

    /// Offsets in the lost ranges.
    LOST_OFFSETS: Gauge [] = Ottla "ottla_scrub_lost_offsets";

    /// The first offset of each lost range, for at most 100 ranges. `range` numbers those of a partition from 0.
    LOST_FIRST_OFFSET: Gauge ["topic", "partition", "range"] = Ottla "ottla_scrub_lost_first_offset";

    /// The last offset, inclusive, of each range in `ottla_scrub_lost_first_offset`.
    LOST_LAST_OFFSET: Gauge ["topic", "partition", "range"] = Ottla "ottla_scrub_lost_last_offset";

    /// The `.truncated` files, with committed records that their leader lacks, and the `.atOFFSET.quarantined` files, which contradict their log.
    SET_ASIDE_FILES: Gauge [] = Ottla "ottla_scrub_set_aside_files";
}
