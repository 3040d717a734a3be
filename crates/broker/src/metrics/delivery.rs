//! The records that wait for their delivery.

use std::time::Duration;

use ottla_delivery::{Report, Service};
use ottla_metrics::{Scrape, catalog::delivery};
use ottla_types::Saturate;

pub(super) fn collect(scrape: &mut Scrape, service: &Service) {
    for Report { partition, status } in service.reports() {
        let labels = [&*partition.topic, &partition.partition.0.to_string()];
        if let Some(waiting) = status.waiting {
            scrape.add(&delivery::WAITING, &labels, waiting.count);
        }
        let late = Duration::from_millis(status.late_ms.saturate());
        scrape.add(&delivery::LATENESS, &labels, late.as_secs_f64());
        scrape.add(
            &delivery::STALLED,
            &labels,
            u8::from(status.problem.is_some()),
        );
    }
}
