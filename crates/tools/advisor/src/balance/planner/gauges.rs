//! The measures of a broker's load, their fair ranges, and the penalty for leaving them.
//!
//! A penalty grows with the square of the distance from the range, so the brokers that are furthest off come first.

/// The number of measures. The constants below are their positions in [`Amounts`].
pub(super) const MEASURES: usize = 5;
pub(super) const BYTES: usize = 0;
pub(super) const TRAFFIC: usize = 1;
pub(super) const REPLICAS: usize = 2;
pub(super) const LEADER_TRAFFIC: usize = 3;
pub(super) const LEADERS: usize = 4;

/// A whole number for each measure. Sums of them are exact, so they do not depend on the order of the moves.
pub(super) type Amounts = [f64; MEASURES];

/// The importance of each measure. Counts give way to load, since partitions differ in size.
const WEIGHTS: Amounts = [4.0, 3.0, 0.1, 1.0, 0.1];

/// The least amounts to which a difference is compared, so that a nearly idle cluster does not look skewed.
pub(super) const LEAST_SCALES: Amounts = [65_536.0, 1024.0, 20.0, 1024.0, 20.0];

/// The part of its fair share by which a broker's bytes or traffic may differ without a penalty.
const TOLERANCE: f64 = 0.04;

/// The same for a broker's share of one topic.
const TOPIC_TOLERANCE: f64 = 0.1;

/// The importance of a topic's replicas, and of its leaders.
const TOPIC_WEIGHTS: [f64; 2] = [0.2, 0.05];

/// One measure of one broker. The default has no penalty at any value.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Gauge {
    pub(super) value: f64,
    low: f64,
    high: f64,
    /// The amount that counts as 100%.
    scale: f64,
    weight: f64,
}

/// A broker's fair parts of the cluster's load.
#[derive(Clone, Copy, Debug)]
pub(super) struct Share {
    /// The part that each broker has if all have the same.
    pub(super) even: f64,
    /// The broker's part of all disk space.
    pub(super) disk: f64,
}

impl Share {
    /// The shares of the brokers that take part. Disks count as equal unless all their sizes are known.
    pub(super) fn of_all(capacities: &[Option<u64>], takes_part: &[bool]) -> Vec<Option<Self>> {
        let all = || capacities.iter().zip(takes_part);
        let sizes = all().filter(|it| *it.1);
        let sizes: Vec<_> = sizes.map(|it| it.0.filter(|size| *size > 0)).collect();
        let even = 1.0 / sizes.len().max(1) as f64;
        let total: Option<f64> = sizes.iter().map(|it| it.map(|size| size as f64)).sum();
        let share = |(capacity, takes_part): (&Option<u64>, &bool)| {
            let disk = capacity.zip(total);
            let disk = disk.map_or(even, |(size, total)| size as f64 / total);
            takes_part.then_some(Self { even, disk })
        };
        all().map(share).collect()
    }

    /// The broker's gauges for a cluster with the load `totals`, with their values at 0.
    pub(super) fn gauges(self, totals: &Amounts) -> [Gauge; MEASURES] {
        std::array::from_fn(|measure| {
            let (total, least) = (totals[measure], LEAST_SCALES[measure]);
            let mean = total * self.even;
            let fair = if measure == BYTES {
                total * self.disk
            } else {
                mean
            };
            let scale = fair.max(least);
            let (low, high) = match measure {
                REPLICAS => self.counts(total, 0.0),
                LEADERS => whole_range(mean, mean, 0.0),
                _ => (fair - TOLERANCE * scale, fair + TOLERANCE * scale),
            };
            Gauge {
                value: 0.0,
                low,
                high,
                scale,
                weight: WEIGHTS[measure] / (scale * mean.max(least)),
            }
        })
    }

    /// The broker's gauges for the replicas and the leaders of a topic, which has `counts` of them. `unit` is the part
    /// of a broker's load that one of its replicas makes up.
    pub(super) fn topic_gauges(self, counts: [f64; 2], unit: f64) -> [Gauge; 2] {
        std::array::from_fn(|kind| {
            let mean = counts[kind] * self.even;
            let (low, high) = match kind {
                0 => self.counts(counts[kind], TOPIC_TOLERANCE),
                _ => whole_range(mean, mean, TOPIC_TOLERANCE),
            };
            let scale = mean.max(1.0);
            Gauge {
                value: 0.0,
                low,
                high,
                scale,
                weight: TOPIC_WEIGHTS[kind] * unit / scale,
            }
        })
    }

    /// The fair numbers of `total` replicas: anything between an even share and one in proportion to the disks.
    fn counts(self, total: f64, tolerance: f64) -> (f64, f64) {
        let (least, most) = (self.even.min(self.disk), self.even.max(self.disk));
        whole_range(total * least, total * most, tolerance)
    }
}

/// The whole numbers next to `least` and `most`, or those within `tolerance` of them if that range is wider.
fn whole_range(least: f64, most: f64, tolerance: f64) -> (f64, f64) {
    // A share that is a whole number may be off by a rounding error.
    const ERROR: f64 = 1e-6;
    let low = (least + ERROR).floor();
    let high = (most - ERROR).ceil();
    (
        low.min((least * (1.0 - tolerance)).ceil()),
        high.max((most * (1.0 + tolerance)).floor()),
    )
}

impl Gauge {
    fn distance(&self, value: f64) -> f64 {
        let (below, above) = (self.low - value, value - self.high);
        let outside = if below > above { below } else { above };
        if outside > 0.0 { outside } else { 0.0 }
    }

    pub(super) fn penalty(&self) -> f64 {
        let distance = self.distance(self.value);
        self.weight * distance * distance
    }

    /// The change of the penalty if the value grows by `amount`.
    pub(super) fn change(&self, amount: f64) -> f64 {
        let (before, after) = (
            self.distance(self.value),
            self.distance(self.value + amount),
        );
        self.weight * (after * after - before * before)
    }

    /// The distance from the fair range beyond `slack`, as a part of the fair share.
    pub(super) fn excess(&self, slack: f64) -> f64 {
        if self.weight > 0.0 {
            (self.distance(self.value) - slack).max(0.0) / self.scale
        } else {
            0.0
        }
    }

    /// The signed difference from the fair share, as a part of it. A count within its range has none.
    pub(super) fn skew(&self, measure: usize) -> f64 {
        let fair = f64::midpoint(self.low, self.high);
        match measure {
            REPLICAS | LEADERS => {
                self.distance(self.value).copysign(self.value - fair) / fair.max(1.0)
            }
            _ => (self.value - fair) / self.scale,
        }
    }
}
