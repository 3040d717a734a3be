//! The distribution of latencies.

use hdrhistogram::Histogram;

use crate::java::exception::Exception;

/// Latencies in whole milliseconds. Percentiles are exact up to 32 s, and have four significant digits above.
#[derive(Debug)]
pub(crate) struct Latencies(Histogram<u64>);

impl Latencies {
    pub(crate) fn new() -> Result<Self, Exception> {
        let histogram = Histogram::new_with_max(u32::MAX.into(), 4);
        let failed = |error| Exception::kafka(format!("Cannot create a histogram: {error}"));
        histogram.map(Self).map_err(failed)
    }

    /// Adds `count` latencies of `millis` each.
    pub(crate) fn record(&mut self, millis: u64, count: u64) {
        self.0.saturating_record_n(millis, count);
    }

    /// The element at index `len * thousandths / 1000` of the sorted latencies; 0 if there are none.
    pub(crate) fn percentile(&self, thousandths: u16) -> u64 {
        let index = u128::from(self.0.len()) * u128::from(thousandths) / 1000;
        let mut seen = 0;
        let step = self.0.iter_recorded().find(|step| {
            seen += u128::from(step.count_at_value());
            seen > index
        });
        step.map_or(0, |step| self.0.lowest_equivalent(step.value_iterated_to()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_an_element_of_the_sorted_latencies() {
        let mut latencies = Latencies::new().expect("valid");
        assert_eq!(latencies.percentile(500), 0);
        latencies.record(0, 50);
        latencies.record(7, 49);
        latencies.record(30_001, 1);
        let percentiles = [490, 500, 980, 990, 999].map(|it| latencies.percentile(it));
        assert_eq!(percentiles, [0, 7, 7, 30_001, 30_001]);
    }
}
