//! The state and the lag of the copies of other clusters' topics.

use std::time::Duration;

use ottla_cluster_links::{Service, State, Status, TopicStatus};
use ottla_metrics::{Scrape, catalog::linking};

pub(super) fn collect(scrape: &mut Scrape, service: &Service) {
    if !scrape.wants(&linking::STATE) {
        return;
    }
    let is_first = service.is_first();
    for link in Status::of(&[service.report()]).links {
        if is_first {
            let problems = link.remarks.iter().filter(|it| it.is_problem);
            scrape.add(&linking::PROBLEMS, &[&link.name], problems.count());
            if let Some(age) = link.groups_age_ms().map(Duration::from_millis) {
                scrape.add(&linking::GROUP_AGE, &[&link.name], age.as_secs_f64());
            }
        }
        for topic in &link.topics {
            if is_first || topic.reported().next().is_some() {
                collect_copy(scrape, &link.name, topic);
            }
        }
    }
}

fn collect_copy(scrape: &mut Scrape, link: &str, topic: &TopicStatus) {
    let (name, labels) = (&*topic.name, [link, &topic.name]);
    scrape.add(&linking::STATE, &[link, name, topic.state.name()], 1);
    if topic.state == State::Stopped {
        return;
    }
    scrape.add(&linking::PARTITIONS, &labels, topic.partitions.len());
    let measured = || topic.reported().filter_map(|it| Some((it.index, it.lag?)));
    scrape.add(&linking::MEASURED_PARTITIONS, &labels, measured().count());
    for (index, lag) in measured() {
        let labels = [link, name, &index.to_string()];
        scrape.add(&linking::PARTITION_LAG, &labels, lag);
    }
    if topic.reported().next().is_none() {
        return;
    }
    scrape.add(&linking::LOST, &labels, topic.lost_offsets());
    if let Some(lag) = topic.reported_lag() {
        scrape.add(&linking::LAG, &labels, lag);
    }
    if let Some(age) = topic.progress_age_ms().map(Duration::from_millis) {
        scrape.add(&linking::PROGRESS_AGE, &labels, age.as_secs_f64());
    }
    if let Some(age) = topic.source_age() {
        scrape.add(&linking::SOURCE_AGE, &labels, age.as_secs_f64());
    }
}
